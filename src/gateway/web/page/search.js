// search.js: finds text in the paths and contents of files, and among hosts and services.

import {cached, expireCache, scan, want} from './api.js';
import {field, h, note} from './dom.js';
import {decodedUrl, isInGateway, shownName, shownPath} from './keys.js';
import {allServices, serviceLink, serviceName} from './services.js';
import {checkbox, Cursor, empty, fileLink, form, heading, hostLink, icon, loaded, select}
  from './widgets.js';
import {byName, content, count, name, resolve, some} from './words.js';

/** @typedef {import('./types.js').Entry} Entry */

const PAGE = 50;
const MOST_NAMED = 10; // hosts, and services
const cursor = new Cursor();

/** @param {import('./types.js').Fields} fields */
export function startSearch(fields) {
  location.hash = `#/search?&${new URLSearchParams(fields)}`;
  expireCache();
}

/** @param {Entry} entry @param {RegExp} pattern captures the search text */
function result(entry, pattern) {
  const marked = (/** @type {string} */ text) =>
    text.split(pattern).map((part, i) => (i % 2 ? h('mark', null, part) : part));
  const url = isInGateway(entry.path) && decodedUrl(shownName(entry));
  return h('li', null, icon(entry.type), h('div', {class: 'grow'},
    fileLink(entry, '', marked(shownPath(entry))), url && note(marked(url)),
    entry.matches?.map(({line, text}) => h('div', {class: 'match'}, fileLink(entry,
      `?&line=${line}`, [h('span', null, line), marked(content(text.trimEnd()))])))));
}

/** @param {{q: string, path: string, match_case?: boolean}} search */
function deletedResults({q, path, match_case}) {
  /** @type {Entry[]} */
  const deleted = want('search', {q, path, match_case, deleted: true}, 0).value?.deleted ?? [];
  return deleted.length > 0 && [h('h2', null, 'Deleted or renamed'),
    h('ul', {class: 'rows'}, deleted.map((one) => h('li', null, fileLink(one, '?history'))))];
}

/**
 * A search reads the whole subtree, so it is not repeated when the tree changes.
 * @param {{q: string, path: string, in: string, match_case?: boolean}} search
 */
export function searchResults(search) {
  const parameters = {...search, limit: PAGE, attributes: true, after: cursor.position(search)};
  const pattern = new RegExp(`(${search.q.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`,
    search.match_case ? '' : 'i');
  /** @type {() => Promise<{entries: Entry[], next?: string}>} */
  const load = () => scan('search', parameters, 'entries', PAGE);
  return loaded(cached(['search', parameters], load, 0), ({entries, next}) => [
    entries.length === 0 ? [empty('No matches', 'Only files that you may read are searched.'),
      search.in !== 'content' && deletedResults(search)]
      : [note(some(entries.length, 'result') + (next || parameters.after ? ' on this page' : '')),
        h('ul', {class: 'rows results'}, entries.map((entry) => result(entry, pattern)))],
    cursor.pager(next)]);
}

/**
 * @param {string} title @param {string} view that lists all of them
 * @param {{label: string, link: unknown, detail: string}[]} found
 */
function namedResults(title, view, found) {
  // The shortest name is the closest match: h4 comes before h40.
  found.sort((a, b) => a.label.length - b.label.length || byName(a.label, b.label));
  return found.length > 0 && h('div', {key: view, class: 'found'}, h('h2', null, title),
    h('ul', {class: 'rows results'}, found.slice(0, MOST_NAMED).map(({link, detail}) =>
      h('li', null, icon(view), link, note(name(detail))))),
    found.length > MOST_NAMED && note([`And ${count(found.length - MOST_NAMED)} more in `,
      h('a', {href: `#/${view}`}, title), '.']));
}

/** @param {import('./types.js').Snapshot} snapshot @param {string} q @param {boolean} matchCase */
function hostsAndServices({hosts = []}, q, matchCase) {
  const matches = (text = '') =>
    (matchCase ? text.includes(q) : text.toLowerCase().includes(q.toLowerCase()));
  const services = (allServices().value ?? []).filter((one) => matches(serviceName(one.name)));
  const lists = [
    namedResults('Hosts', 'hosts', hosts
      .filter(({host, address, labels}) => [host, address, labels].some(matches))
      .map(({host, role, address, labels}) => ({label: host, link: hostLink(host),
        detail: [role, address, labels].filter(Boolean).join(' · ')}))),
    namedResults('Services', 'services', services.map((one) =>
      ({label: one.name, link: serviceLink(one), detail: `${some(one.up, 'instance')} up`})))];
  return lists.some(Boolean) && [lists, h('h2', null, 'Files')];
}

/** @param {import('./types.js').Snapshot} snapshot @param {import('./types.js').Route} route */
export function searchView(snapshot, {query}) {
  const {q = '', below = '/', where = 'both', exact} = Object.fromEntries(query);
  const path = resolve('', below.trim());
  return [heading('Search'), h('section', null,
    form({key: String(query), class: 'fields'}, startSearch,
      field('Text', 'q', {value: q, required: true}), field('Below', 'below', {value: below}),
      select('In', 'where', [['both', 'Paths and contents'], ['path', 'Paths'],
        ['content', 'Contents']], where),
      checkbox('Match case', 'exact', Boolean(exact)), h('button', {class: 'primary'}, 'Search')),
    h('div', null, q && where !== 'content' && !path &&
      hostsAndServices(snapshot, q, Boolean(exact))),
    q && searchResults({q, path, in: where, match_case: Boolean(exact)}))];
}
