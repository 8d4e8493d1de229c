// acl_editor.js: edits the ACL or the default ACL of one path.
//
// setfacl recalculates the mask, which gives other entries back what a chmod has taken from them.
// Here that needs the user's consent, and the review lists everybody who gains.

import {
  aclOf, BITS, describeBits, describeSubject, effectiveBits, encodeAcl, grantsOf, GROUP, isNamed,
  MASK, maskOf, OTHERS, OWNING_GROUP, SETGID, USER, verbsOf,
} from './acl.js';
import {session} from './api.js';
import {reviewAndCommit} from './commit.js';
import {ask, field, h, note, table} from './dom.js';
import {shownPath} from './keys.js';
import {loadNames, resolveId} from './people.js';
import {callout, checkbox, select} from './widgets.js';
import {keyOf, pathField} from './words.js';

/** @typedef {import('./acl.js').Grant} Grant */
/** @typedef {import('./types.js').Fields} Fields */

const LARGEST_ID = 2 ** 32 - 2;

/** Names the entry in the form. @param {Grant} grant */
const idOf = (grant) => (isNamed(grant) ? `acl${grant.tag}-${grant.id}` : `acl${grant.tag}`);
/** @param {Grant[]} acl @param {Grant} grant */
const findIn = (acl, grant) => acl.find((one) => idOf(one) === idOf(grant));
/** @param {Fields} fields @param {string} id */
const checkedBits = (fields, id) =>
  BITS.reduce((bits, bit) => (fields[`${id}-${bit}`] ? bits | bit : bits), 0);

/** @param {Grant[]} acl */
const loadSubjects = (acl) =>
  loadNames(acl.filter(isNamed).map(({tag, id}) => (tag === USER ? {uid: id} : {gid: id})));

/** @param {Grant[]} acl @param {number} bits */
const withMask = (acl, bits) => [...acl.filter(({tag}) => tag !== MASK), {tag: MASK, bits, id: 0}];

/** The three entries of a mode.  The group gains nothing without its mask. @param {Grant[]} acl */
const minimal = (acl) => acl.filter((one) => !isNamed(one) && one.tag !== MASK)
  .map((one) => ({...one, bits: effectiveBits(one, acl)}));

class AclEdit {
  /** @param {import('./types.js').Entry} node @param {import('./acl.js').Kind} kind */
  constructor(node, kind) {
    this.node = node;
    this.kind = kind;
    this.title = `Edit the ${kind === 'default' ? 'default ' : ''}ACL of ${shownPath(node)}`;
    this.old = kind === 'access' ? grantsOf(node) : aclOf(node, kind);
    this.rows = this.old.length > 0 ? this.old : minimal(grantsOf(node));
  }

  /** @param {string} id @param {number} bits */
  boxes(id, bits) {
    return verbsOf(this.node, this.kind).map((verb, i) =>
      checkbox(verb, `${id}-${BITS[i]}`, Boolean(bits & BITS[i])));
  }

  /** @param {Fields} fields */
  form(fields) {
    const isDefault = this.kind === 'default';
    const row = (/** @type {Grant} */ one) => h('fieldset', null,
      h('legend', null, describeSubject(one, this.node, this.kind)),
      this.boxes(idOf(one), one.bits),
      isNamed(one) && checkbox('Remove entry', `${idOf(one)}-remove`));
    return [
      this.node.type === 'directory' && note([
        isDefault && 'New files and directories get this ACL, and the umask does not apply. ',
        'Existing entries of the directory are not changed.']),
      h('div', {class: 'acl', hidden: Boolean(fields.remove_all)}, this.rows.map(row),
        h('div', {class: 'fields'},
          select('Add an entry for', 'kind',
            [['users', 'A user or account'], ['groups', 'A group']]),
          field('Name or ID', 'subject', {autocapitalize: 'none'})),
        h('fieldset', null, h('legend', null, 'The new entry'),
          this.boxes('new', this.node.type === 'directory' ? 5 : 4))),
      isDefault && this.old.length > 0 && checkbox('Remove the default ACL', 'remove_all')];
  }

  /** @param {Fields} fields @returns {Promise<Grant[]>} */
  async parse(fields) {
    const acl = this.rows.filter((one) => !fields[`${idOf(one)}-remove`])
      .map((one) => ({...one, bits: checkedBits(fields, idOf(one))}));
    if (!fields.subject.trim()) return acl;
    const isUser = fields.kind === 'users';
    const added = {tag: isUser ? USER : GROUP, bits: checkedBits(fields, 'new'),
      id: await resolveId(isUser ? 'users' : 'groups', fields.subject)};
    if (added.id > LARGEST_ID) throw new Error(`The largest ID is ${LARGEST_ID}.`);
    if (findIn(acl, added)) throw new Error(`"${fields.subject}" already has an entry above.`);
    await loadSubjects([added]);
    if (maskOf(acl) !== undefined) return [...acl, added];
    // The first mask keeps the group bits of the mode.
    return withMask([...acl, added], acl.find(({tag}) => tag === OWNING_GROUP)?.bits ?? 0);
  }

  /** @param {Fields} fields */
  async submit(fields) {
    if (fields.remove_all) return this.review([]);
    const acl = await this.parse(fields);
    const added = (/** @type {Grant} */ one) => one.bits & ~(findIn(this.rows, one)?.bits ?? 0);
    const blocked = acl.reduce((bits, one) => bits | (added(one) & ~effectiveBits(one, acl)), 0);
    if (!blocked) return this.review(acl);
    const raised = withMask(acl, (maskOf(acl) ?? 0) | blocked);
    const gainsMore = acl.some((one) =>
      effectiveBits(one, raised) & ~effectiveBits(one, acl) & ~added(one));
    const hasLoweredMask = (maskOf(this.rows) ?? 0) & blocked;
    return gainsMore || hasLoweredMask ? this.askMask(acl, raised, blocked) : this.review(raised);
  }

  /**
   * @param {Grant[]} acl @param {Grant[]} raised
   * @param {number} blocked the added permissions that the mask lacks
   */
  askMask(acl, raised, blocked) {
    ask(this.title, [
      callout('warning', 'The mask blocks permissions that you added: ' +
        `${describeBits(blocked, this.node, this.kind)}. Raising it affects these entries.`),
      this.differences(acl, raised, ['With this mask', 'If it is raised']),
      checkbox('Raise the mask', 'raise'),
    ], (/** @type {Fields} */ {raise}) => (raise ? 'Raise and continue' : 'Keep the mask'),
    ({raise}) => this.review(raise ? raised : acl));
  }

  /** @param {Grant[]} before @param {Grant[]} after @param {string[]} titles of these two */
  differences(before, after, titles) {
    const access = (/** @type {Grant[]} */ acl, /** @type {Grant} */ subject) => {
      const own = findIn(acl, subject);
      return own ? describeBits(effectiveBits(own, acl), this.node, this.kind) : 'no entry';
    };
    const rows = [...after, ...before.filter((one) => !findIn(after, one))]
      .filter((one) => access(before, one) !== access(after, one)).sort((a, b) => a.tag - b.tag);
    return rows.length === 0 ? note('No effective permission changes.')
      : table('Effective permissions', [
        ['Who', (one) => describeSubject(one, this.node, this.kind)],
        [titles[0], (one) => access(before, one)],
        [titles[1], (one) => access(after, one)],
      ], rows);
  }

  /** Effects that follow from the rules of Linux, and not from the entries. @param {Grant[]} acl */
  warnings(acl) {
    const {privileged, gid, groups} = session.user;
    const keepsSetgid = this.kind === 'default' || privileged ||
      [gid, ...groups].includes(this.node.gid);
    return [
      !keepsSetgid && Boolean(parseInt(this.node.mode, 8) & SETGID) &&
        callout('warning', "This clears the setgid bit, because you are not in the path's group."),
      maskOf(acl) === 0 && acl.some(({tag, bits}) => tag === OTHERS && bits) && callout('warning',
        'With an empty mask, named users and groups get the permissions of everyone else.')];
  }

  /** @param {Grant[]} edited empty: remove the ACL */
  async review(edited) {
    if (encodeAcl(edited) === encodeAcl(this.old)) return 'Nothing changed.';
    const acl = edited.some(isNamed) ? edited : minimal(edited);
    const change = {...pathField(keyOf(this.node)), if_access: this.node.access_tag,
      attributes: {[`system.posix_acl_${this.kind}`]: acl.length > 0 ? encodeAcl(acl) : null}};
    return reviewAndCommit({title: this.title, verb: 'Change', body: {changes: [change]},
      ignoresContent: true,
      summary: [this.warnings(acl), this.differences(this.old, acl, ['Before', 'After'])]});
  }
}

/** @param {import('./types.js').Entry} node @param {import('./acl.js').Kind} kind */
export async function askAcl(node, kind) {
  const edit = new AclEdit(node, kind);
  await loadNames([node]);
  await loadSubjects(edit.rows);
  ask(edit.title, (/** @type {Fields} */ fields) => edit.form(fields), 'Continue',
    (fields) => edit.submit(fields));
}
