// files.js: the tree: what is there, its history, and who wrote which line.

import {want} from './api.js';
import {askRestore, changeList, showChange, whenThere} from './changes.js';
import {ask, button, Chooser, field, h, note, table} from './dom.js';
import {askFreeze, frozenList, lockList} from './locks.js';
import {byName, bytes, clock, content, count, keyOf, name, pathOf} from './words.js';

const MOST_LINES = 5000;

let choosers = {};

// Filters are those of one place.
function choosersOf(key) {
  if (choosers.key !== key) {
    choosers = {key, names: new Chooser('entries', 200), history: new Chooser('changes', 50)};
  }
  return choosers;
}

function crumbs(key) {
  const parts = key.split('/').filter(Boolean);
  return h('h2', {class: 'path'}, h('a', {href: '#/files/', 'aria-label': 'Root'}, '/'),
    parts.map((part, i) => (i === parts.length - 1 ? pathOf(part)
      : [h('a', {href: `#/files/${parts.slice(0, i + 1).join('/')}`}, pathOf(part)), '/'])));
}

function directory(key, node) {
  const isDirectory = (one) => one.type === 'directory';
  const link = (one) => h('a', {class: 'path',
    href: `#/files/${key}${key && '/'}${keyOf(one, 'name')}`},
  name(one.name), isDirectory(one) && '/');
  if (node.names.length === 0) return note('This directory is empty.');
  node.sorted ??= node.names.sort((a, b) =>
    isDirectory(b) - isDirectory(a) || byName(a.name, b.name));
  return [choosersOf(key).names.list(node.sorted, (one) => one.name, (rows) => table('Entries', [
    ['Name', link],
    ['Size', (one) => (one.type === 'file' ? bytes(one.size) : one.type), 'number minor'],
    ['Modified', (one) => clock(1000 * one.time_s), 'number'],
  ], rows, (one) => keyOf(one, 'name'))),
  node.more && note(`Only the first ${count(node.names.length)} entries are shown.`)];
}

function present(key, node) {
  if (node.absent) return note('This path does not exist. See History for earlier versions.');
  if (node.problem) return h('p', {class: 'problem'}, `${node.problem}.`);
  if (node.names) return directory(key, node);
  if (node.text === undefined) return note('Binary file.');
  if (node.type === 'link') return h('p', null, 'Symlink to ', h('code', null, name(node.text)));
  node.shown ??= content(node.text);
  return node.text ? h('pre', {tabindex: 0}, node.shown) : note('This file is empty.');
}

function blame({lines}) {
  const first = (line) => lines[line.line - 2]?.rev !== line.rev;
  const author = (line) => first(line) && (line.rev
    ? button(`${line.user} · ${line.rev}`, () => showChange(line.rev), {class: 'plain'})
    : 'before retained history');
  return [table('Blame', [
    ['Author and revision', author, 'author'],
    ['Line', (line) => line.line, 'number minor'],
    ['Text', (line) => content(line.text ?? '?'), 'code'],
  ], lines.slice(0, MOST_LINES)),
  lines.length > MOST_LINES && note("Run 'gov blame' to see the remaining lines.")];
}

function askWhen(key) {
  ask(`Roll back /${pathOf(key)}`, field('Revision, tag or time (for example ' +
    '10:00, 2h or yesterday); leave empty to undo the last change', 'word', {maxlength: 60}),
  'Preview changes', async ({word}) => {
    setTimeout(() => askRestore(key, word.trim()));
    return '';
  });
}

export function filesView(snapshot, rest, tab) {
  const key = rest.replace(/\/+$/, '');
  const looked = want('look', {key});
  const node = looked.value || {};
  const here = (one) => one.path !== undefined && pathOf(keyOf(one)) === pathOf(key);
  const above = (one) => !one.path || `${pathOf(key)}/`.startsWith(`${pathOf(keyOf(one))}/`);
  const frozen = snapshot.frozen.filter(above);
  const locks = snapshot.locks.filter(here);
  const tabs = [['', node.names ? 'Entries' : 'Content'], ['history', 'History'],
    node.type === 'file' && ['blame', 'Blame']].filter(Boolean);
  const bodies = {
    history: () => whenThere(want('log', {key}), ({lines}) => changeList(choosersOf(key).history,
      lines, 'No changes in the retained history. Ephemeral and TTL files have no history.')),
    blame: () => whenThere(want('blame', {key}), blame),
  };
  const current = Object.hasOwn(bodies, tab) ? tab : '';
  return h('section', null,
    h('div', {class: 'bar'}, crumbs(key), h('div', {class: 'buttons'},
      key && button('Restore an earlier version…', () => askWhen(key)),
      node.type && !frozen.some(here) && button('Freeze…', () => askFreeze(key)))),
    note(node.type && [`${node.owner}, mode ${node.mode}`,
      node.type === 'file' && `, ${bytes(node.size)}`, `, changed ${clock(1000 * node.time_s)}`]),
    h('div', null, frozen.length > 0 && frozenList(snapshot, frozen),
      locks.length > 0 && lockList(snapshot, locks)),
    h('div', {class: 'bar'},
      h('nav', {class: 'tabs', 'aria-label': 'Views of this path'}, tabs.map(([to, title]) =>
        h('a', {href: `#/files/${key}?${to}`, 'aria-current': to === current && 'page'}, title))),
      !current && node.names?.length > 10 && choosersOf(key).names.input()),
    h('div', {key: `tab ${current}`},
      current ? bodies[current]() : whenThere(looked, () => present(key, node))));
}
