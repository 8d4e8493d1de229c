// subtree.js: reads everything below a directory, as it was at one moment.

import {get} from './api.js';
import {bytes, count, keyOf, octetsOf} from './words.js';

/** @typedef {import('./types.js').Entry} Entry */
/** @typedef {Entry & {relative: string}} Member `relative` is a key; empty for the directory */

const MOST_ENTRIES = 20000;
const MOST_BYTES = 64 << 20;
const ATTEMPTS = 3;

/** @param {string} key @param {boolean} content */
async function listAll(key, content) {
  /** @type {Entry[]} */
  const entries = [];
  const revisions = new Set();
  let size = 0;
  let after;
  do {
    const page = await get('list',
      {path: key, recursive: true, committed: true, attributes: content, content, after});
    entries.push(...page.entries);
    revisions.add(page.at);
    for (const entry of page.entries) size += entry.refusal ? 0 : entry.size ?? 0;
    if (entries.length > MOST_ENTRIES || size > MOST_BYTES) {
      throw new Error(`The directory exceeds ${count(MOST_ENTRIES)} entries or ` +
        `${bytes(MOST_BYTES)}. Choose a subdirectory, or use tar on a mount.`);
    }
    after = page.next;
  } while (after);
  return {entries, isOneRevision: revisions.size === 1};
}

/** @param {string} key */
const encodeAll = (key) =>
  octetsOf(key).map((byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');

/**
 * Encodes every byte, because keyOf() spells a directory differently in a path that is not UTF-8.
 * @param {Entry} entry @param {number} depth
 */
const relativeKey = (entry, depth) => keyOf(entry).split('/').slice(depth).map(encodeAll).join('/');

/** @param {Entry[]} entries */
const versionOf = (entries) =>
  JSON.stringify(entries.map((one) => [keyOf(one), one.node, one.rev, one.attr_rev]));

/**
 * An old revision lacks the files that have no history, so the pages are read from the present.
 * If they span revisions, a second listing must show that no entry has changed.
 * @param {string} key @returns {Promise<Member[]>} each directory before its entries
 */
export async function readSubtree(key) {
  const top = await get('entry', {path: key, content: false, attributes: true});
  if (top.type !== 'directory') throw new Error(`/${top.path} is not a directory.`);
  const depth = top.path ? top.path.split('/').length : 0;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const {entries, isOneRevision} = await listAll(key, true);
    if (isOneRevision || versionOf(entries) === versionOf((await listAll(key, false)).entries)) {
      return [top, ...entries].map((entry) =>
        ({...entry, relative: relativeKey(entry, depth)}));
    }
  }
  throw new Error('The directory kept changing while it was read. Try again later.');
}

/** An entry outside the account's allowed paths has no mode. @param {Entry} entry */
export const isReadable = ({refusal, mode}) => !refusal && mode !== undefined;
