// widgets.js: the building blocks that views share.

import {ask, field, fieldsOf, h, note, pager} from './dom.js';
import {shownNames, shownPath} from './keys.js';
import {count, keyOf, pathOf} from './words.js';

const MOST_OMISSIONS = 10;

/** @param {string} kind */
export const icon = (kind) => h('svg', {class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true'},
  h('use', {href: `#icon-${kind}`}));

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

export const linkTo = (/** @type {string} */ host) => `#/host/${encodeURIComponent(host)}`;
export const hostLink = (host = '') => (host ? h('a', {href: linkTo(host)}, host) : '–');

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
