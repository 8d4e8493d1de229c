// access.js: shows and changes a path's owner, group and mode, and shows its ACL.

import {decodeAcl, GROUP, MASK, OTHERS, OWNER, OWNING_GROUP, USER} from './acl.js';
import {reviewAndCommit} from './commit.js';
import {ask, button, field, h, note, table} from './dom.js';
import {shownKey} from './keys.js';
import {groupName, loadNames, resolveId, userName} from './people.js';
import {checkbox} from './widgets.js';
import {pathField} from './words.js';

/** @typedef {import('./types.js').Entry} Entry */
/** @typedef {import('./acl.js').Grant} Grant */

const SETGID = 0o2000;
const BITS = [4, 2, 1];

/** @param {Entry} node */
const verbsOf = ({type}) =>
  (type === 'directory' ? ['List', 'Change', 'Enter'] : ['Read', 'Write', 'Execute']);

/** @param {Entry} node @param {'access' | 'default'} kind */
const aclOf = ({attributes}, kind) => decodeAcl(attributes?.[`system.posix_acl_${kind}`]);

/** @param {Entry} node @returns {Grant[]} */
function grantsOf(node) {
  const mode = parseInt(node.mode, 8);
  const acl = aclOf(node, 'access');
  // With an ACL, the mode's group bits are the mask.
  return [{tag: OWNER, bits: mode >> 6, id: 0},
    ...acl.filter(({tag}) => [USER, OWNING_GROUP, GROUP].includes(tag)),
    {tag: acl.length > 0 ? MASK : OWNING_GROUP, bits: mode >> 3, id: 0},
    {tag: OTHERS, bits: mode, id: 0}];
}

/** @param {string} title @param {Grant[]} grants @param {Entry} node @param {boolean} isDefault */
function grantTable(title, grants, node, isDefault) {
  const mask = grants.find(({tag}) => tag === MASK)?.bits ?? 7;
  const who = (/** @type {Grant} */ {tag, id}) => {
    if (tag === USER) return `User ${userName(id)}`;
    if (tag === GROUP) return `Group ${groupName(id)}`;
    if (tag === OTHERS) return 'Everyone else';
    if (isDefault) return tag === OWNER ? 'Its owner' : 'Its group';
    return tag === OWNER ? `Owner ${userName(node.uid)}` : `Group ${groupName(node.gid)}`;
  };
  const what = (/** @type {Grant} */ {tag, bits}) => {
    const effective = tag === OWNER || tag === OTHERS ? bits : bits & mask;
    const verbs = isDefault ? ['Read', 'Write', 'Enter'] : verbsOf(node);
    return verbs.filter((_, i) => effective & BITS[i]).join(', ').toLowerCase() || 'nothing';
  };
  return table(title, [[title, who, 'half'], ['May', what]],
    grants.filter(({tag}) => tag !== MASK));
}

/** @param {string} key @param {Entry} node @param {boolean} maySetOwner */
async function askAccess(key, node, maySetOwner) {
  await loadNames([node]);
  const title = `Change access to ${shownKey(key)}`;
  const old = {owner: userName(node.uid), group: groupName(node.gid), mode: parseInt(node.mode, 8)};
  const isDirectory = node.type === 'directory';
  const classes = ['Owner', aclOf(node, 'access').length > 0 ? 'Group and ACL entries, at most'
    : 'Group', 'Everyone else'];
  const bitOf = (/** @type {number} */ row, /** @type {number} */ i) => BITS[i] << (6 - 3 * row);
  const box = (/** @type {string} */ label, /** @type {number} */ bit) =>
    checkbox(label, `bit${bit.toString(8)}`, Boolean(old.mode & bit));
  const editable = [...classes.flatMap((_, row) => BITS.map((_, i) => bitOf(row, i))),
    ...isDirectory ? [SETGID] : []];
  ask(title, [
    h('div', {class: 'fields'},
      field('Owner', 'owner', {value: old.owner, required: true, readonly: !maySetOwner}),
      field('Group', 'group', {value: old.group, required: true})),
    classes.map((label, row) => h('fieldset', null, h('legend', null, label),
      verbsOf(node).map((verb, i) => box(verb, bitOf(row, i))))),
    isDirectory && [box('New entries get this group (setgid)', SETGID),
      note('Existing entries of the directory are not changed.')],
  ], 'Continue', async (fields) => {
    const mode = editable.reduce((bits, bit) =>
      (fields[`bit${bit.toString(8)}`] ? bits | bit : bits & ~bit), old.mode);
    const uid = fields.owner === old.owner ? undefined : await resolveId('users', fields.owner);
    const gid = fields.group === old.group ? undefined : await resolveId('groups', fields.group);
    if (mode === old.mode && uid === undefined && gid === undefined) return 'Nothing changed.';
    const change = {...pathField(key), uid, gid, mode: mode === old.mode ? undefined : mode};
    return reviewAndCommit({title, verb: 'Change', body: {changes: [change]}});
  });
}

/** @param {string} key @param {Entry} node with its attributes @param {string[]} allowed */
export function accessTab(key, node, allowed) {
  const inherited = aclOf(node, 'default');
  return [
    grantTable('Who', grantsOf(node), node, false),
    inherited.length > 0 && grantTable('For a new entry', inherited, node, true),
    h('div', {class: 'bar footer'}, note(`Mode ${node.mode}`), allowed.includes('set_mode') &&
      button('Change access…', () => askAccess(key, node, allowed.includes('set_owner')))),
  ];
}
