// past_access.js: describes a past change of access or of a rule, in the sentences of a review.

import {describeAttribute} from './diff.js';
import {accessEffects, accessPhrases} from './effects.js';
import {remainingAccess} from './sharing.js';
import {keyOf, name, revealed} from './words.js';

/** @typedef {import('./types.js').Entry} Entry */
/** @typedef {import('./types.js').FileDiff} FileDiff */
/**
 * @typedef {{mode: number, uid: number, gid: number, attributes?: Record<string, string>}} Version
 *   has no attributes if the user could not read the path at that revision
 * @typedef {import('./types.js').Named & {was?: Version, is?: Version}} HistoryName
 */

/** @type {Record<number, string>} by the file type in a mode */
const TYPES = {0o04: 'directory', 0o10: 'file'};

/** @param {HistoryName} file @param {Version} version @returns {Entry} */
const entryOf = (file, {mode, ...version}) => /** @type {any} */ ({...file, ...version,
  type: TYPES[mode >> 12], mode: (mode & 0o7777).toString(8).padStart(4, '0')});

/** @param {Record<string, string>} before @param {Record<string, string>} after */
const changedAttributes = (before, after) => Object.fromEntries(Object.keys({...before, ...after})
  .filter((key) => before[key] !== after[key]).map((key) => [key, after[key] ?? null]));

/**
 * The change as its review has shown it.  Without both ACLs, any sentence could be wrong.
 * @param {HistoryName} file @returns {FileDiff & {was: Entry, is: Entry} | undefined}
 */
export function metadataChange({was: before, is: after, ...file}) {
  if (!before?.attributes || !after?.attributes) return undefined;
  const [was, is] = [entryOf(file, before), entryOf(file, after)];
  if (!was.type || was.type !== is.type) return undefined;
  const fields = /** @type {const} */ (['mode', 'uid', 'gid']).filter((key) => was[key] !== is[key]);
  return {...file, what: 'changed', was, is,
    attributes: changedAttributes(before.attributes, after.attributes),
    ...Object.fromEntries(fields.map((key) => [key, is[key]]))};
}

/** For a row of History. @param {HistoryName} file @returns {Promise<string[]>} */
export async function metadataPhrases(file) {
  const change = metadataChange(file);
  if (!change) return [];
  const rules = Object.entries(change.attributes ?? {}).filter(([key]) => key.startsWith('gov.'));
  return [...await accessPhrases(change.was, change),
    ...rules.map((rule) => revealed(name(describeAttribute(rule))))];
}

/** For the diff of a revision. @param {HistoryName[]} names */
export async function revisionEffects(names) {
  const changes = names.flatMap((file) => metadataChange(file) ?? []);
  return [await accessEffects(changes, new Map(changes.map((one) => [keyOf(one), one.was]))),
    await remainingAccess(changes)];
}
