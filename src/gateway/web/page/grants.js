// grants.js: the etcd grants and other ACL entries of a user ID, which outlive an account.

import {cached, get} from './api.js';
import {Chooser, h, note, section, table} from './dom.js';
import {shownPath} from './keys.js';
import {callout, empty, fileLink, loaded} from './widgets.js';
import {count, keyOf, name} from './words.js';

/** @typedef {import('./types.js').Named & {prefix: string, read_only: boolean}} EtcdGrant */
/** @typedef {{grants: EtcdGrant[], incomplete: boolean, next?: string}} Listing */

const MOST_GRANTS = 10000;
const MOST_IN_WARNING = 10;

const chooser = new Chooser('grants', 25);

/** @param {EtcdGrant} grant */
const accessOf = ({read_only}) => (read_only ? 'read-only' : 'read-write');

/** @param {{uid: number, sync?: boolean, acls?: boolean}} query @returns {Promise<Listing>} */
async function loadGrants(query, most = MOST_GRANTS) {
  /** @type {Listing} */
  const all = await get('grants', query);
  while (all.next && all.grants.length < most) {
    const page = await get('grants', {...query, after: all.next});
    Object.assign(all, {grants: all.grants.concat(page.grants), next: page.next,
      incomplete: all.incomplete || page.incomplete});
  }
  return all;
}

/** Null if the ID has no grants. @param {number} uid @param {string} consequence */
async function grantWarning(uid, consequence) {
  const listing = await loadGrants({uid, sync: true}).catch((error) => String(error.message));
  // A failed listing must not keep an administrator from removing an account.
  if (typeof listing === 'string') {
    return callout('warning', `The etcd grants of user ID ${uid} could not be listed: ${listing}`);
  }
  const {grants} = listing;
  return grants.length === 0 ? null : [
    callout('warning', `User ID ${uid} has etcd grants. ${consequence}`,
      grants.slice(0, MOST_IN_WARNING).map((grant) =>
        h('div', null, h('code', null, name(grant.prefix)), ` (${accessOf(grant)})`)),
      grants.length > MOST_IN_WARNING && `And ${count(grants.length - MOST_IN_WARNING)} more.`),
    note(['To withdraw one, run ', h('code', null, `gov account revoke ${uid} PREFIX`),
      ' as root on a host.'])];
}

/** Null if no ACL outside /etcd names the ID. @param {number} uid @param {string} consequence */
async function aclWarning(uid, consequence) {
  const listing = await loadGrants({uid, sync: true, acls: true}, MOST_IN_WARNING + 1)
    .catch((error) => String(error.message));
  if (typeof listing === 'string') {
    return callout('warning', `The ACL entries of user ID ${uid} could not be listed: ${listing}`);
  }
  const {grants} = listing;
  return grants.length === 0 ? null : [
    callout('warning', `User ID ${uid} has ACL entries. ${consequence}`,
      grants.slice(0, MOST_IN_WARNING).map((grant) =>
        h('div', null, h('code', null, shownPath(grant)), ` (${accessOf(grant)})`)),
      grants.length > MOST_IN_WARNING && 'And more.'),
    note(['To remove them, run ', h('code', null, `setfacl -R -n -x u:${uid},d:u:${uid} PATH`),
      ' as root on a host.'])];
}

/** Null if the ID has neither. @param {number} uid @param {string} consequence */
export async function accessWarning(uid, consequence) {
  const found = await Promise.all([grantWarning(uid, consequence), aclWarning(uid, consequence)]);
  return found.some(Boolean) ? found : null;
}

/** @param {EtcdGrant[]} rows */
const grantTable = (rows) => table('etcd grants', [
  ['Key prefix', (grant) => fileLink(grant, '?access', name(grant.prefix)), 'half'],
  ['Grant', accessOf],
], rows, keyOf);

/**
 * The listing reads all of /etcd, so it is not repeated when the tree changes.
 * @param {{account: string, uid: number, read_only: boolean, paths: string[]}} owner
 */
export function grantSection({account, uid, read_only, paths}) {
  const show = (/** @type {Listing} */ {grants, incomplete, next}) => [
    incomplete && callout('info', 'You may not list all of /etcd, so grants may be missing here. ' +
      'An administrator sees all of them.'),
    next && callout('info', "Only the first grants are shown. 'gov account grants' lists all."),
    grants.length > 0 && (read_only || paths.length > 0) &&
      callout('info', "The account's restrictions under Access also apply to these grants."),
    grants.length > 0 ? chooser.list(grants, (grant) => grant.prefix, grantTable)
      : !incomplete && empty('No etcd grants', uid === 0 && 'User ID 0 needs none.'),
    h('div', {class: 'footer'}, note(['To add one, run ',
      h('code', null, `gov account grant ${name(account)} PREFIX`), ' as root on a host. ',
      "Owners, groups and other ACL entries also give access; see a path's Access tab."]))];
  return section('etcd grants', null,
    loaded(cached(['grants', uid], () => loadGrants({uid}), 0), show));
}
