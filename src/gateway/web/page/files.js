// files.js: one path of the tree: its content or entries, its tabs and its actions.

import {accessTab} from './access.js';
import {askCreate, askDelete, askRename, askUpload, askVersion} from './actions.js';
import {every, mayWrite, want} from './api.js';
import {changeList, showChange} from './changes.js';
import {clientsTab} from './clients.js';
import {Code} from './code.js';
import {compareTab} from './compare.js';
import {askCopy} from './copy.js';
import {download} from './diff.js';
import {button, Chooser, h, note, redraw, table} from './dom.js';
import {hasDraft} from './editor.js';
import {bytesOf, decode, describeFormat} from './encoding.js';
import {entryTable} from './entries.js';
import {askExport} from './export.js';
import {keptEditNotices} from './kept_edits.js';
import {isInGateway, storedAs} from './keys.js';
import {askFreeze, frozenList, lockList, trialList} from './locks.js';
import {groupName, userName} from './people.js';
import {reloadersTab, reloadNotice} from './reloaders.js';
import {openRollouts} from './rollouts.js';
import {ruleBadges, rulesTab} from './rules.js';
import {searchResults} from './search.js';
import {breadcrumbs, callout, Cursor, empty, fileLink, heading, loaded, tabs} from './widgets.js';
import {byName, bytes, clock, content, keyOf, name, pathOf, versionOf} from './words.js';

const PAGE = 200;
const TYPING_MS = 250;

const cursor = new Cursor();
let place = {}; // the state of the path that is shown

const baseName = (entry) => entry.path.split('/').at(-1);

function directory(key) {
  if (place.filter) return searchResults({q: place.filter, path: key, in: 'path'});
  const after = cursor.position(key);
  const order = (a, b) =>
    (b.type === 'directory') - (a.type === 'directory') || byName(a.path, b.path);
  const query = {path: key, limit: PAGE, after, attributes: isInGateway(key), last_change: true};
  // Several pages keep the server's order, so that each continues the one before.
  return loaded(want('list', query), ({entries, next, ...page}) => [
    entryTable(page, after || next ? entries : entries.sort(order)),
    entries.length === 0 && empty(after ? 'No more entries' : 'This directory is empty'),
    cursor.pager(next),
    entries.length > 0 && h('div', {class: 'buttons footer'},
      key && mayWrite() && button('Copy to…', () => askCopy(key)),
      button('Export…', () => askExport(key)))]);
}

function filterInput() {
  const own = place;
  const oninput = ({target}) => {
    clearTimeout(own.timer);
    own.timer = setTimeout(() => {
      own.filter = target.value;
      redraw();
    }, TYPING_MS);
  };
  return h('input', {key: 'filter', type: 'search', placeholder: 'Find a path below',
    'aria-label': 'Find a path below', value: own.filter, oninput});
}

// Decodes each version once.
function showVersion(entry, line) {
  const version = `${versionOf(entry)} ${line}`;
  if (place.version === version) return;
  const decoded = decode(bytesOf(entry));
  Object.assign(place, {version, format: decoded?.format,
    code: decoded && new Code(name(entry.path), decoded.text, {line})});
}

function file(entry) {
  return [
    entry.size === 0 ? empty('This file is empty') : place.code?.view() ?? empty('Binary file'),
    h('div', {class: 'bar footer'}, note(place.format && describeFormat(place.format)),
      button('Download', () => download(baseName(entry), bytesOf(entry))))];
}

function present(key, node, text) {
  if (node.type === 'directory') return directory(key);
  if (node.type === 'link') {
    return [h('p', null, 'Symbolic link to ', h('code', null, name(node.symlink))),
      loaded(want('entry', {path: key, content: false}),
        (target) => h('p', null, 'On this host it resolves to ', fileLink(target)))];
  }
  return loaded(text, file);
}

// The lines are decoded as in the editor.
function blame(key, {lines: runs}) {
  const texts = place.code.original.replace(/\r?\n$/, '').split(/\r?\n/);
  const lines = runs.flatMap((run, i) =>
    texts.slice(run.line - 1, (runs[i + 1]?.line ?? Infinity) - 1)
      .map((text, k) => ({...run, line: run.line + k, text})));
  const author = (line, rows) => (line === rows[0] || lines[line.line - 2].rev !== line.rev) &&
    (line.rev ? [button(`${name(line.user)} · ${line.rev}`, () => showChange(line.rev, key),
      {class: 'plain'}), note([clock(line.time_ns / 1e6), ' ', name(line.message ?? '')])]
      : 'before visible history');
  return place.lines.list(lines, (line) => line.text, (rows) => table('Blame', [
    ['Author and revision', (line) => author(line, rows), 'author'],
    ['Line', (line) => line.line, 'number minor'],
    ['Text', (line) => content(line.text), 'code'],
  ], rows));
}

function actions(key, node, rules, query) {
  const rollBack = key && button('Roll back…', () => askVersion(key));
  const line = Number(query.get('line'));
  const allows = (action) => rules.allowed?.includes(action);
  // An emergency override bypasses a freeze window, but not a freeze.
  if (rules.freezes?.some(({window}) => !window || !allows('break_glass'))) return null;
  if (!node) return rules.writable && rollBack;
  return [
    allows('freeze') && !rules.frozen && button('Freeze…', () => askFreeze(key)),
    allows('remove') &&
      [button('Rename…', () => askRename(key)), button('Delete…', () => askDelete(key))],
    rules.writable && [rollBack,
      node.type === 'directory' && [button('Upload…', () => askUpload(key)),
        button('New…', () => askCreate(key), {class: 'primary'})],
      node.type === 'file' && place.code !== null &&
        h('a', {class: 'button primary', href: `#/edit/${key}${line ? `?&line=${line}` : ''}`},
          hasDraft(key) ? 'Edit (unsaved changes)' : 'Edit')]];
}

function notices(snapshot, key, node, rules) {
  const here = (one) => one.path !== undefined && pathOf(keyOf(one)) === pathOf(key);
  // The status report omits private paths.
  const locks = rules?.lock ? [rules.lock] : snapshot.locks.filter(here);
  const own = rules?.trials ?? [];
  const trials = [...own, ...snapshot.trials.filter((one) => one.path !== undefined &&
    !own.some(({rev}) => rev === one.rev) &&
    `${pathOf(key)}/`.startsWith(`${pathOf(keyOf(one))}/`))];
  return h('div', null,
    openRollouts().filter((rollout) => rollout.files.some(here)).map(({id}) => callout('info',
      h('a', {href: `#/rollouts/${id}`}, `Rollout ${id}`),
      ' is delivering a new version of this file. The committed version is shown here.')),
    keptEditNotices(key),
    node?.type === 'file' && reloadNotice(key),
    rules?.frozen && callout('info', frozenList(rules.freezes)),
    trials.length > 0 && callout('warning', trialList(trials)),
    locks.length > 0 && callout('neutral', lockList(snapshot, locks)));
}

const summary = (node) => [node.type === 'file' && bytes(node.size), `revision ${node.rev}`,
  `owner ${userName(node.uid)}`, `group ${groupName(node.gid)}`,
  node.lifetime && `lifetime ${node.lifetime}`, storedAs(node)].filter(Boolean).join(' · ');

export function filesView(snapshot, {rest, tab, query}) {
  const key = rest.replace(/\/+$/, '');
  if (place.key !== key) place = {key, filter: '', lines: new Chooser('lines', 1000)};
  const found = want('entry',
    {path: key, follow: false, content: false, committed: true, attributes: true});
  const node = found.value;
  const isFile = node?.type === 'file';
  const text = isFile && want('entry', {path: key, committed: true}, versionOf(node));
  if (text.value) showVersion(text.value, Number(query.get('line')));
  const rules = want('rules', {path: key, follow: false}, `${snapshot.rev} ${every(3)}`);
  const overview = () => {
    if (found.error?.code === 'out_of_scope') return directory(key); // may lead to allowed paths
    return found.error?.code === 'not_found'
      ? empty('This path does not exist', 'See History for earlier versions.')
      : loaded(found, () => present(key, node, text));
  };
  const choices = [
    ['', node?.type === 'directory' ? 'Entries' : 'Content', overview],
    ['history', 'History', () => changeList({path: key})],
    isFile && place.code !== null && ['blame', 'Blame', () => loaded(text, (entry) =>
      loaded(want('blame', {path: key, runs: true}, versionOf(entry)), (all) => blame(key, all)))],
    ['compare', 'Compare', () => compareTab(key, query, node?.type !== 'directory')],
    ['rules', 'Rules', () => loaded(rules, (value) => rulesTab(key, value))],
    node && node.type !== 'link' &&
      ['access', 'Access', () => accessTab(key, node, rules.value?.allowed ?? [])],
    isFile && ['clients', 'Clients', () => clientsTab(snapshot, node)],
    node && ['reloaders', 'Reloaders', () => reloadersTab(snapshot, key)],
  ].filter(Boolean);
  const [current, , body] = choices.find(([id]) => id === tab) ?? choices[0];
  return [
    heading(breadcrumbs(key, node?.attributes),
      [node && summary({...node, ...!current && text.value && {rev: text.value.rev}}),
        ' ', ruleBadges(rules.value)],
      mayWrite() && (node || found.error) && (rules.value || rules.error) &&
        actions(key, node, rules.value ?? {}, query)),
    notices(snapshot, key, node, rules.value),
    h('section', null,
      h('div', {class: 'bar tabbed'}, tabs(`#/files/${key}`, current, choices),
        !current && node?.type === 'directory' && filterInput()),
      h('div', {key: `tab ${current}`}, body())),
  ];
}
