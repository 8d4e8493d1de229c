// people.js: the names of users and groups.  An ID without a name is shown as a number.

import {get} from './api.js';
import {Lookup} from './lookup.js';
import {name} from './words.js';

/** @typedef {'users' | 'groups'} Kind */
/** @typedef {{name: string, id: number, account: boolean}} NamedId */

/** @param {Kind} kind @param {string} word @returns {Promise<NamedId[]>} */
const find = async (kind, word) => (await get('names', {[kind]: word}))[kind];

/**
 * Several accounts can share an ID, which then names none of them.
 * @param {NamedId[]} all @param {string} id
 */
function nameAmong(all, id) {
  const found = all.filter((one) => String(one.id) === id);
  return (found.find((one) => !one.account) ?? (found.length === 1 ? found[0] : null))?.name;
}

/** @param {Kind} kind */
const namesOf = (kind) => new Lookup(async (id) => nameAmong(await find(kind, id), id));

const users = namesOf('users');
const groups = namesOf('groups');

/** @param {number} uid */
export const userName = (uid) => name(users.get(String(uid)) ?? String(uid));
/** @param {number} gid */
export const groupName = (gid) => name(groups.get(String(gid)) ?? String(gid));

/**
 * A dialog is not redrawn when a name arrives, so it loads its names first.
 * @param {({uid?: number, gid?: number} | undefined)[]} owners
 */
export async function loadNames(owners) {
  for (const {uid, gid} of owners.map((owner) => owner ?? {})) {
    if (uid !== undefined) await users.fetch(String(uid));
    if (gid !== undefined) await groups.fetch(String(gid));
  }
}

/**
 * @param {Kind} kind @param {string} text a name or a number
 * @param {boolean} mustBeUnique otherwise a local user wins over an account of the same name
 */
export async function resolveId(kind, text, mustBeUnique = false) {
  const word = text.trim();
  if (/^\d+$/.test(word)) return Number(word);
  const [found, ...others] = (await find(kind, word)).filter((one) => one.name === word);
  if (mustBeUnique && others.some((one) => one.id !== found.id)) {
    throw new Error(`"${word}" is both a local user and an account with another ID. Enter the ID.`);
  }
  if (found) return found.id;
  throw new Error(`This host knows no ${kind === 'users' ? 'user' : 'group'} "${word}". ` +
    'For a name from a directory service, enter its number.');
}
