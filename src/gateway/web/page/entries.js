// entries.js: a directory's entries with their last changes, and the proposals and rollouts that
// are open for them.  The number of requests does not depend on the number of entries.

import {every, want} from './api.js';
import {h, note, table} from './dom.js';
import {decodedUrl, isInGateway, shownName} from './keys.js';
import {userName} from './people.js';
import {openRollouts} from './rollouts.js';
import {callout, fileLink, icon} from './widgets.js';
import {bytes, clock, count, keyOf, name, octetsOf} from './words.js';

/** @typedef {import('./types.js').Entry} Entry */
/**
 * @typedef {{list: string, title: string, id: number, message: string, text: string,
 *   entries: Set<string>}} Work a proposal or rollout, and the entries that it changes
 */

const MOST_NOTICES = 5;

/** A key is spelled differently if any of its names is not UTF-8. @param {string} key */
const namesOf = (key) => key.split('/').filter(Boolean).map((part) => octetsOf(part).join());

/** @param {string} key @returns {Work[]} */
function proposalsBelow(key) {
  /** @type {import('./types.js').Proposal[]} */
  const proposals = want('proposals', {path: `/${key}`}, every(3)).value?.proposals ?? [];
  return proposals.map(({id, message, state, by, entries}) => ({
    list: 'reviews', title: 'Proposal', id, message,
    text: `by ${name(by)} ${state === 'stale' ? 'is stale' : 'is waiting for review'}` +
      (entries ? '.' : '; it may change files here.'),
    entries: new Set(entries?.flatMap((one) => namesOf(keyOf(one, 'name'))))}));
}

/** @param {string} key @returns {Work[]} */
function rolloutsBelow(key) {
  const directory = namesOf(key);
  return openRollouts().flatMap(({id, message, by, ring, files}) => {
    const below = files.map((file) => namesOf(keyOf(file)))
      .filter((names) => directory.every((part, i) => names[i] === part));
    return below.length === 0 ? [] : {list: 'rollouts', title: 'Rollout', id, message,
      text: `by ${name(by)} is in the ring ${name(ring)}.`,
      entries: new Set(below.map((names) => names[directory.length]))};
  });
}

/** @param {Work[]} works */
const workNotices = (works) => works.length > 0 && callout('info',
  works.slice(0, MOST_NOTICES).map(({list, title, id, message, text}) => h('p', null,
    h('a', {href: `#/${list}/${id}`}, `${title} ${id}${message && `: ${name(message)}`}`), ' ',
    text)),
  works.length > MOST_NOTICES && h('p', null, `And ${count(works.length - MOST_NOTICES)} more in `,
    h('a', {href: '#/reviews'}, 'Reviews'), ' or ', h('a', {href: '#/rollouts'}, 'Rollouts'), '.'));

/** @param {Entry} entry @param {Work[]} works */
function workLinks(entry, works) {
  const own = namesOf(keyOf(entry)).at(-1) ?? '';
  return works.filter(({entries}) => entries.has(own)).map(({list, title, id}) =>
    [' ', h('a', {class: 'badge info', href: `#/${list}/${id}`}, `${title} ${id}`)]);
}

/** @param {Entry} entry */
const lastChange = ({last_change: last}) => (!last ? '–' : [
  h('strong', null, name(last.user) || userName(last.uid)),
  last.kind && ` (${last.kind})`, last.message && [' ', h('q', null, name(last.message))]]);

/** A rollback restores the old mtime. @param {Entry} entry */
const modified = ({last_change: last, mtime_ns: time}) =>
  (time ? clock((last?.time_ns ?? time) / 1e6) : '–');

/** @param {import('./types.js').Named} page @param {Entry[]} entries in the order to show */
export function entryTable(page, entries) {
  const works = [...proposalsBelow(keyOf(page)), ...rolloutsBelow(keyOf(page))];
  const label = (/** @type {Entry} */ one) =>
    [icon(one.type), shownName(one), one.type === 'directory' && '/'];
  return [h('div', {key: 'work'}, workNotices(works)), entries.length > 0 && table('Entries', [
    ['Name', (one) => [fileLink(one, '', label(one)),
      one.symlink && h('span', {class: 'note'}, ` → ${name(one.symlink)}`), workLinks(one, works),
      isInGateway(one.path) && decodedUrl(shownName(one)) &&
        note(decodedUrl(shownName(one)) || '')]],
    ['Last change', lastChange, 'reason'],
    ['Size', (one) => (one.type === 'file' ? bytes(one.size) : '–'), 'number minor'],
    ['Revision', (one) => one.rev, 'number minor'],
    ['Modified', modified, 'number minor'],
  ], entries, keyOf)];
}
