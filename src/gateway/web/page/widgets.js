// widgets.js: the building blocks that views share.

import {ask, field, fieldsOf, h, note, pager} from './dom.js';
import {shownNames, shownPath} from './keys.js';
import {count, keyOf, pathOf} from './words.js';

const MOST_OMISSIONS = 10;

/** @type {Record<string, string>} outlines on a 24 by 24 grid */
const ICONS = {
  cluster: 'M9 3h6v6H9zM3 16h6v5H3zM15 16h6v5h-6zM12 9v3M6 16v-4h12v4',
  services: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  directory: 'M3 5h6l2 3h10v11H3z',
  file: 'M6 3h8l4 4v14H6zM14 3v4h4',
  link: 'M5 19v-8h14M14 6l5 5-5 5',
  reviews: 'M4 4h16v13H9l-5 4zM8 10l3 3 5-5',
  rollouts: 'M4 20v-5h4v5zM10 20V10h4v10zM16 20V4h4v16z',
  changes: 'M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M12 7v5l3 3',
  hosts: 'M3 4h18v7H3zM3 14h18v7H3zM7 7.5h1M7 17.5h1',
  alarms: 'M4 17h16l-2-3V9A6 6 0 0 0 6 9v5zM10 21h4',
  locks: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
  metrics: 'M3 13h4l3-8 4 14 3-6h4',
  accounts: 'M5 8a3 3 0 1 0 6 0 3 3 0 1 0-6 0M2 19a6 5 0 0 1 12 0' +
    'M15 5a3 3 0 0 1 0 6M17 14a5 5 0 0 1 5 5',
  menu: 'M4 6h16M4 12h16M4 18h16',
  account: 'M8 8a4 4 0 1 0 8 0 4 4 0 1 0-8 0M4 21a8 6 0 0 1 16 0',
};

/** @param {string} kind */
export const icon = (kind) => h('svg', {class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true'},
  h('path', {d: ICONS[kind]}));

/** @param {string} tone @param {string} text */
export const badge = (tone, text) => h('span', {class: `badge ${tone}`}, text);

/** @param {string} tone @param {...unknown} body */
export const callout = (tone, ...body) => h('div', {class: `callout ${tone}`}, body);

/** @param {string} title @param {unknown} [hint] */
export const empty = (title, hint) =>
  h('div', {class: 'empty'}, h('strong', null, title), hint && note(hint));

/** @param {unknown} title @param {unknown} [detail] @param {...unknown} actions */
export const heading = (title, detail, ...actions) => h('div', {key: 'heading', class: 'heading'},
  h('div', null, h('h1', null, title), detail && note(detail)),
  h('div', {class: 'buttons'}, actions));

/** @param {{path?: string}} object @param {string} suffix @param {unknown} [label] */
export const fileLink = (object, suffix = '', label) => (object.path === undefined ? 'a hidden path'
  : h('a', {href: `#/files/${keyOf(object)}${suffix}`, class: 'path'},
    label ?? shownPath({...object, path: object.path})));

/** Lists the paths that an action skips. @param {string} why @param {{path: string}[]} entries */
export const omissions = (why, entries) => entries.length > 0 && callout('warning', why,
  entries.slice(0, MOST_OMISSIONS).map((entry) => h('div', {class: 'path'}, shownPath(entry))),
  entries.length > MOST_OMISSIONS && `And ${count(entries.length - MOST_OMISSIONS)} more.`);

/** @param {string} [host] */
export const hostLink = (host) =>
  (host ? h('a', {href: `#/host/${encodeURIComponent(host)}`}, host) : '–');

/** @param {string} key @param {Record<string, string>} [attributes] of the last component */
export function breadcrumbs(key, attributes) {
  const parts = key.split('/').filter(Boolean);
  const names = key ? shownNames({path: parts.map(pathOf).join('/'), attributes}) : [];
  return ['Files', ...names].map((label, i) => (i === parts.length ? label
    : [h('a', {href: `#/files/${parts.slice(0, i).join('/')}`}, label),
      h('span', {class: 'separator'}, '/'), h('wbr')]));
}

/** @param {string} base @param {string} current @param {string[][]} choices tab and title */
export const tabs = (base, current, choices) =>
  h('nav', {key: 'tabs', class: 'tabs', 'aria-label': 'Tabs'}, choices.map(([tab, title]) =>
    h('a', {key: tab, href: `${base}?${tab}`, 'aria-current': tab === current && 'page'}, title)));

/** @param {[string, unknown][]} rows a row without a value is left out */
export const facts = (rows) => h('dl', null, rows.filter(([, value]) => value)
  .map(([title, value]) => [h('dt', null, title), h('dd', null, value)]));

/** @param {string} label @param {string} id @param {string[][]} options @param {string} [chosen] */
export const select = (label, id, options, chosen) => h('label', {key: id}, label,
  h('select', {name: id}, options.map(([value, text]) =>
    h('option', {value, selected: value === chosen}, text))));

/** @param {unknown} label @param {string} id */
export const checkbox = (label, id, checked = false) =>
  h('label', {key: id, class: 'check'}, h('input', {type: 'checkbox', name: id, checked}), label);

export const reasonField = (required = false, value = '') =>
  field('Reason (logged)', 'message', {maxlength: 250, required, value});

/**
 * @param {object} attributes
 * @param {(fields: import('./types.js').Fields) => unknown} submit
 * @param {...unknown} body
 */
export function form(attributes, submit, ...body) {
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    submit(/** @type {import('./types.js').Fields} */ (fieldsOf(event.target)));
  };
  return h('form', {...attributes, onsubmit}, body);
}

/**
 * @template T
 * @param {{value?: T, error?: Error}} result
 * @param {(value: T) => unknown} show
 */
export function loaded({value, error}, show) {
  if (error) return callout('critical', error.message);
  return value ? show(value) : h('p', {class: 'empty note'}, 'Loading…');
}

/**
 * Runs an action that starts outside a dialog, and shows its failure in one.
 * @param {string} title @param {() => Promise<unknown>} action
 */
export const attempt = (title, action) =>
  action().catch((error) => ask(title, h('p', {class: 'problem'}, error.message)));

// The position in a list that the server returns page by page.
export class Cursor {
  /** @type {string[]} */
  #starts = [];
  #list = '';

  /** @param {unknown} list identifies the list; another list starts at its first page */
  position(list) {
    if (JSON.stringify(list) !== this.#list) this.#starts = [];
    this.#list = JSON.stringify(list);
    return this.#starts.at(-1);
  }

  /** @param {string} next the server's cursor for the next page, if there is one */
  pager(next = '') {
    return pager(`Page ${this.#starts.length + 1}`, this.#starts.length > 0, Boolean(next),
      (/** @type {number} */ step) => (step > 0 ? this.#starts.push(next) : this.#starts.pop()));
  }
}
