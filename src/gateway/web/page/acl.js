// acl.js: decodes the extended attributes that hold POSIX ACLs.

import {groupName, userName} from './people.js';

/** @typedef {{tag: number, bits: number, id: number}} Grant */

// The tags of acl(5), as Linux stores them.
export const [OWNER, USER, OWNING_GROUP, GROUP, MASK, OTHERS] = [1, 2, 4, 8, 16, 32];

/** @param {string} [value] in hexadecimal @returns {Grant[]} */
export const decodeAcl = (value = '') =>
  (value.slice('0x02000000'.length).match(/.{16}/g) ?? []).map((entry) => {
    const view = new DataView(Uint8Array.from(entry.match(/../g) ?? [],
      (byte) => parseInt(byte, 16)).buffer);
    return {tag: view.getUint16(0, true), bits: view.getUint16(2, true),
      id: view.getUint32(4, true)};
  });

/** @param {Grant} grant */
function subjectOf({tag, id}) {
  if (tag === USER) return `user:${userName(id)}`;
  if (tag === GROUP) return `group:${groupName(id)}`;
  return {[OWNER]: 'user:', [OWNING_GROUP]: 'group:', [MASK]: 'mask:'}[tag] ?? 'other:';
}

/** In the notation of getfacl(1). @param {string} value in hexadecimal */
export const formatAcl = (value) => decodeAcl(value).map((grant) => `${subjectOf(grant)}:${
  [...'rwx'].map((letter, i) => (grant.bits & 4 >> i ? letter : '-')).join('')}`).join(', ');
