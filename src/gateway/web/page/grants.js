// grants.js: the etcd grants and other ACL entries of a user ID, which outlive an account.

import {cached, scan} from './api.js';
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

/** @param {number} uid @param {string} consequence @param {boolean} acls those outside /etcd */
async function listingWarning(uid, consequence, acls) {
  const what = acls ? 'ACL entries' : 'etcd grants';
  /** @type {Listing | string} */
  const listing = await scan('grants', {uid, sync: true, acls}, 'grants',
    acls ? MOST_IN_WARNING + 1 : MOST_GRANTS).catch((error) => String(error.message));
  // A failed listing must not keep an administrator from removing an account.
  if (typeof listing === 'string') {
    return callout('warning', `The ${what} of user ID ${uid} could not be listed: ${listing}`);
  }
  const more = listing.grants.length - MOST_IN_WARNING;
  return listing.grants.length > 0 && [
    callout('warning', `User ID ${uid} has ${what}. ${consequence}`,
      listing.grants.slice(0, MOST_IN_WARNING).map((grant) => h('div', null,
        h('code', null, acls ? shownPath(grant) : name(grant.prefix)), ` (${accessOf(grant)})`)),
      more > 0 && (acls ? 'And more.' : `And ${count(more)} more.`)),
    note([acls ? 'To remove them, run ' : 'To withdraw one, run ', h('code', null,
      acls ? `setfacl -R -n -x u:${uid},d:u:${uid} PATH` : `gov account revoke ${uid} PREFIX`),
    ' as root on a host.'])];
}

/** Null if the ID has neither. @param {number} uid @param {string} consequence */
export async function accessWarning(uid, consequence) {
  const found = await Promise.all([false, true].map((acls) =>
    listingWarning(uid, consequence, acls)));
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
    loaded(cached(['grants', uid], () => scan('grants', {uid}, 'grants', MOST_GRANTS), 0), show));
}
