// acl.js: decodes, encodes and describes POSIX ACLs.

import {groupName, userName} from './people.js';

/** @typedef {{tag: number, bits: number, id: number}} Grant */
/** @typedef {'access' | 'default'} Kind */
/** @typedef {import('./types.js').Entry} Entry */

// The tags of acl(5), as Linux stores them.
export const [OWNER, USER, OWNING_GROUP, GROUP, MASK, OTHERS] = [1, 2, 4, 8, 16, 32];
export const BITS = [4, 2, 1];
export const SETGID = 0o2000;

const HEADER = '0x02000000';
const NO_ID = 0xffffffff;

/** @param {Grant} grant */
export const isNamed = ({tag}) => tag === USER || tag === GROUP;
/** @param {Grant} grant */
const isMasked = (grant) => isNamed(grant) || grant.tag === OWNING_GROUP;
/** @param {Grant[]} acl */
export const maskOf = (acl) => acl.find(({tag}) => tag === MASK)?.bits;
/** @param {Grant} grant @param {Grant[]} acl */
export const effectiveBits = (grant, acl) => grant.bits & (isMasked(grant) ? maskOf(acl) ?? 7 : 7);

/** @param {string} [value] in hexadecimal @returns {Grant[]} */
export const decodeAcl = (value = '') =>
  (value.slice(HEADER.length).match(/.{16}/g) ?? []).map((entry) => {
    const view = new DataView(Uint8Array.from(entry.match(/../g) ?? [],
      (byte) => parseInt(byte, 16)).buffer);
    return {tag: view.getUint16(0, true), bits: view.getUint16(2, true),
      id: view.getUint32(4, true)};
  });

/** @param {Grant[]} acl in any order */
export const encodeAcl = (acl) =>
  HEADER + [...acl].sort((a, b) => a.tag - b.tag || a.id - b.id).flatMap((grant) => {
    const view = new DataView(new ArrayBuffer(8));
    view.setUint16(0, grant.tag, true);
    view.setUint16(2, grant.bits, true);
    view.setUint32(4, isNamed(grant) ? grant.id : NO_ID, true);
    return Array.from(new Uint8Array(view.buffer), (byte) => byte.toString(16).padStart(2, '0'));
  }).join('');

/** @param {Entry} node @param {Kind} kind */
export const aclOf = ({attributes}, kind) => decodeAcl(attributes?.[`system.posix_acl_${kind}`]);

/** The access ACL, also of a path that has only a mode. @param {Entry} node @returns {Grant[]} */
export function grantsOf(node) {
  const mode = parseInt(node.mode, 8);
  const acl = aclOf(node, 'access');
  // With an ACL, the mode's group bits are the mask.
  return [{tag: OWNER, bits: mode >> 6 & 7, id: 0}, ...acl.filter(isMasked),
    {tag: acl.length > 0 ? MASK : OWNING_GROUP, bits: mode >> 3 & 7, id: 0},
    {tag: OTHERS, bits: mode & 7, id: 0}];
}

/** @param {Entry} node @param {Kind} kind */
export function verbsOf({type}, kind = 'access') {
  if (kind === 'default') return ['Read', 'Write', 'Enter'];
  return type === 'directory' ? ['List', 'Change', 'Enter'] : ['Read', 'Write', 'Execute'];
}

/** @param {number} bits @param {Entry} node @param {Kind} kind */
export const describeBits = (bits, node, kind) =>
  verbsOf(node, kind).filter((_, i) => bits & BITS[i]).join(', ').toLowerCase() || 'nothing';

/** @param {Grant} grant @param {Entry} node @param {Kind} kind */
export function describeSubject({tag, id}, node, kind) {
  if (tag === USER) return `User ${userName(id)}`;
  if (tag === GROUP) return `Group ${groupName(id)}`;
  if (tag === MASK) return 'Mask (limits users and groups)';
  if (tag === OTHERS) return 'Everyone else';
  if (kind === 'default') return tag === OWNER ? 'Its owner' : 'Its group';
  return tag === OWNER ? `Owner ${userName(node.uid)}` : `Group ${groupName(node.gid)}`;
}

/** @param {Grant} grant */
function subjectOf({tag, id}) {
  if (tag === USER) return `user:${userName(id)}`;
  if (tag === GROUP) return `group:${groupName(id)}`;
  return {[OWNER]: 'user:', [OWNING_GROUP]: 'group:', [MASK]: 'mask:'}[tag] ?? 'other:';
}

/** In the notation of getfacl(1). @param {string} value in hexadecimal */
export const formatAcl = (value) => decodeAcl(value).map((grant) => `${subjectOf(grant)}:${
  [...'rwx'].map((letter, i) => (grant.bits & 4 >> i ? letter : '-')).join('')}`).join(', ');
