// grants.js: the etcd grants of a user ID.  They are ACL entries, so they outlive an account.

import {cached, get} from './api.js';
import {Chooser, h, note, section, table} from './dom.js';
import {callout, empty, fileLink, loaded} from './widgets.js';
import {count, keyOf, name} from './words.js';

/** @typedef {import('./types.js').Named & {prefix: string, read_only: boolean}} EtcdGrant */
/** @typedef {{grants: EtcdGrant[], incomplete: boolean, next?: string}} Listing */

const MOST_GRANTS = 10000;
const MOST_IN_WARNING = 10;

const chooser = new Chooser('grants', 25);

/** @param {EtcdGrant} grant */
const accessOf = ({read_only}) => (read_only ? 'read-only' : 'read-write');

/** @param {number} uid @param {boolean} [sync] @returns {Promise<Listing>} */
async function loadGrants(uid, sync) {
  /** @type {Listing} */
  const all = await get('grants', {uid, sync});
  while (all.next && all.grants.length < MOST_GRANTS) {
    const page = await get('grants', {uid, sync, after: all.next});
    Object.assign(all, {grants: all.grants.concat(page.grants), next: page.next,
      incomplete: all.incomplete || page.incomplete});
  }
  return all;
}

/** Null if the ID has no grants. @param {number} uid @param {string} consequence */
export async function grantWarning(uid, consequence) {
  const listing = await loadGrants(uid, true).catch((error) => String(error.message));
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
    loaded(cached(['grants', uid], () => loadGrants(uid), 0), show));
}
