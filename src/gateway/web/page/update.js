// update.js: replaces a stale proposal by one that is merged with the present files.

import {get} from './api.js';
import {reviewAndCommit} from './commit.js';
import {ask, h, note} from './dom.js';
import {bytesOf, decode, encode, toBase64} from './encoding.js';
import {shownPath} from './keys.js';
import {attempt, select} from './widgets.js';
import {keyOf} from './words.js';

/** @typedef {import('./types.js').Named & {content?: string, content_base64?: string}} Change */
/** @typedef {import('./types.js').Named & {text: string, markers: boolean}} Conflict */
/** @typedef {import('./types.js').Proposal & {merged_at: number, changes: Change[],
 *   conflicts: Conflict[]}} Merged */

const MARKER = /^(<{7} mine|\|{7} before|>{7} theirs)\r?$/m;

/** A text area would change mixed line ends. @param {Merged} merged @param {Conflict} conflict */
function editableText({changes}, conflict) {
  const change = changes.find((one) => keyOf(one) === keyOf(conflict) &&
    (one.content ?? one.content_base64) !== undefined);
  const decoded = change && decode(bytesOf(change));
  if (decoded && decoded.format.lineEnds !== 'mixed') return {change, ...decoded};
  throw new Error(`${shownPath(conflict)} has a conflict, and cannot be edited here. ` +
    "Run 'gov proposals --merge', or propose the change again.");
}

/** @param {Merged} merged @param {Change[]} changes */
function propose({id, message, merged_at: base, rollout, confirm_s, for_s}, changes) {
  if (changes.length === 0) throw new Error('No change is left. Withdraw the proposal instead.');
  return reviewAndCommit({title: `Update proposal ${id}`, verb: 'Propose', body: {changes, base},
    replaces: {id, message, delivery: {rollout, confirm_s, for_s}}});
}

/** @param {Merged} merged */
function askResolution(merged) {
  const {id, conflicts} = merged;
  const texts = conflicts.map((one) => (one.markers ? editableText(merged, one) : null));
  ask(`Update proposal ${id}: resolve conflicts`, conflicts.map((conflict, i) => {
    const text = texts[i]?.text;
    if (text === undefined) {
      return select(`${shownPath(conflict)}: ${conflict.text}`, `conflict${i}`,
        [['drop', 'Leave the file as it is now'], ['keep', 'Keep my change']]);
    }
    return [h('label', null, shownPath(conflict),
      h('textarea', {name: `conflict${i}`, rows: 14, wrap: 'off', spellcheck: 'false'}, text)),
    note('Both sides changed the marked lines. Keep what you want, and delete the markers.')];
  }), 'Show the diff', (fields) => {
    let {changes} = merged;
    conflicts.forEach((conflict, i) => {
      const answer = fields[`conflict${i}`];
      const own = texts[i];
      if (!own) {
        if (answer === 'drop') changes = changes.filter((one) => keyOf(one) !== keyOf(conflict));
        return;
      }
      if (MARKER.test(answer)) {
        throw new Error(`${shownPath(conflict)} still has conflict markers.`);
      }
      const resolved = {content: undefined, content_base64: toBase64(encode(answer, own.format))};
      changes = changes.map((one) => (one === own.change ? {...one, ...resolved} : one));
    });
    return propose(merged, changes);
  });
}

/** @param {number} id */
export const askUpdate = (id) => attempt(`Update proposal ${id}`, async () => {
  const merged = await get(`proposals/${id}`, {merge: true, sync: true});
  return merged.conflicts.length > 0 ? askResolution(merged) : propose(merged, merged.changes);
});
