// permissions.js: which actions to offer on a path.  govfsd decides again when one is submitted.

import {get, mayWrite, session} from './api.js';
import {Lookup} from './lookup.js';

/** @typedef {'write' | 'set_mode' | 'break_lock' | 'break_glass'} Action */

/** @type {Lookup<string[]>} */
const actions = new Lookup(async (key) => {
  const {writable, allowed} = await get('rules', {path: key});
  return writable ? [...allowed, 'write'] : allowed;
});

const isUnrestricted = () => session.user.privileged && session.user.paths.length === 0;

/** False until govfsd has answered. @param {Action} action @param {string} key */
export const may = (action, key) =>
  mayWrite() && (isUnrestricted() || Boolean(actions.get(key)?.includes(action)));

/** @param {string[]} keys */
export async function mayBreakGlass(keys) {
  if (isUnrestricted()) return true;
  for (const key of keys) {
    if ((await actions.fetch(key))?.includes('break_glass')) return true;
  }
  return false;
}
