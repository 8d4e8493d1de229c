// changes.js: who has changed what; what a change did; and taking it back.

import {change, run, want} from './api.js';
import {ask, button, Chooser, field, h, note, section} from './dom.js';
import {clock, content, count, keyOf, name, pathOf, some} from './words.js';

const MOST_LINES = 2000;
const MOST_FILES = 50;
const MOST_NAMES = 5;
const MOST_CHANGES = 500; // as the server asks for

const chooser = new Chooser('changes', 50);

export const fileLink = (object, tab = '') =>
  h('a', {href: `#/files/${keyOf(object)}${tab}`, class: 'path'}, `/${name(object.path)}`);

// What was wanted, once it is there.
export function whenThere({value, error}, show) {
  if (error) return h('p', {class: 'problem'}, error);
  return value ? show(value) : note('Loading…');
}

function diffLines(text) {
  const all = content(text).replace(/\n$/, '').split('\n');
  const hunk = all.findIndex((line) => line.startsWith('@@'));
  const lines = all.filter((line, i) => (hunk >= 0 && i >= hunk) ||
    !/^(diff --git|index |--- |\+\+\+ )/.test(line));
  const kinds = {'+': 'added', '-': 'removed', '@': 'hunk'};
  return [h('pre', {tabindex: 0}, lines.slice(0, MOST_LINES).map((line) =>
    h('div', {class: kinds[line[0]]}, line || ' '))),
  lines.length > MOST_LINES && note(`${count(lines.length - MOST_LINES)} more lines.`)];
}

function diffs(files) {
  return [files.slice(0, MOST_FILES).map((file) => [
    h('h3', null, h('span', {class: 'path'}, `/${name(file.path)}`), ` ${file.what}`),
    diffLines(file.diff ?? 'Binary file.')]),
  files.length > MOST_FILES && note(`And ${some(files.length - MOST_FILES, 'more file')}.`)];
}

// Shows something that has to be asked for first.
async function askAfter(title, verb, what, then) {
  try {
    then((await run(verb, what)).lines);
  } catch (error) {
    ask(title, h('p', {class: 'problem'}, error.message));
  }
}

export function showChange(rev) {
  const title = `Revision ${rev}`;
  askAfter(title, 'show', {word: rev}, (files) => ask(title, diffs(files)));
}

// word: a revision, a tag or a time; '': as before its last change.
export function askRestore(key, word) {
  const title = `Roll back /${pathOf(key)}`;
  askAfter(title, 'preview', {key, word}, (files) => {
    if (files.length === 0) return ask(title, h('p', null, 'Nothing would change.'));
    // Not the user's input: '' and '2h' can mean another revision by the time of the click.
    const [{restore}] = files;
    const pinned = {key: keyOf(restore), word: restore.to, ifRev: restore.if_rev};
    return ask(title, [h('p', null, 'These changes will be committed atomically:'), diffs(files),
      field('Reason (logged)', 'why', {maxlength: 250})], 'Roll back', async ({why}) => {
      const {lines: [done]} = await change('restore', {...pinned, why});
      return `/${pathOf(pinned.key)} was restored to revision ${done.was}.`;
    });
  });
}

function changed(file) {
  const lines = file.added !== undefined && ` +${file.added} −${file.removed}`;
  return h('div', {class: 'changed'},
    h('span', null, fileLink(file, '?history'), ` ${file.what}`,
      file.from && ` from /${name(file.from)}`, h('span', {class: 'note'}, lines)),
    file.before && file.what !== 'renamed' && button('Roll back…',
      () => askRestore(keyOf(file), file.before),
      {'aria-label': `Roll back /${name(file.path)} to before this change`}));
}

function entry(one) {
  const files = one.changes.slice(0, MOST_NAMES);
  return h('li', {key: one.rev},
    h('div', {class: 'when'}, clock(one.time), note(`revision ${one.rev}`)),
    h('div', {class: 'grow'},
      h('strong', null, one.who), one.host && ` on ${one.host}`,
      one.program && `, using ${one.program}`,
      one.message && h('q', null, one.message),
      files.map(changed),
      one.n > MOST_NAMES && note(`And ${count(one.n - MOST_NAMES)} more.`),
      one.alike > 0 && note(`And ${some(one.alike, 'similar earlier change')}.`),
      one.traceparent && note(`Trace ${one.traceparent.split('-')[1]}`)),
    button('Diff', () => showChange(one.rev), {'aria-label': `Diff of revision ${one.rev}`}));
}

const textOf = (one) => [one.who, one.host, one.program, one.message,
  ...one.changes.map((file) => file.path)].join(' ');

// A program that writes one file all day would be all that there is to see.
function folded(changes) {
  const kept = [];
  for (const one of changes) {
    const last = kept.at(-1);
    if (last && textOf(last) === textOf(one)) last.alike += 1;
    else kept.push({...one, alike: 0});
  }
  return kept;
}

export function changeList(choose, changes, none, fold = (all) => all) {
  if (changes.length === 0) return note(none);
  return [choose.list(fold(changes), textOf,
    (rows) => h('ol', {class: 'rows'}, rows.map(entry))),
    changes.length >= MOST_CHANGES &&
      note(`Showing the newest ${MOST_CHANGES} changes. Run 'gov log' for more.`)];
}

export function changesView(snapshot, rest, tab) {
  const midnight = Math.floor(new Date(snapshot.time_ms).setHours(0, 0, 0, 0) / 1000);
  const spans = [['', 'Today', `@${midnight}`], ['week', 'Seven days', '7d'], ['all', 'All', '']];
  const [current, , word] = spans.find(([key]) => key === tab) || spans[0];
  return section('Change history', chooser.input(),
    h('nav', {class: 'tabs', 'aria-label': 'Time range'}, spans.map(([key, title]) =>
      h('a', {href: `#/changes?${key}`, 'aria-current': key === current && 'page'}, title))),
    whenThere(want('log', {word}), ({lines}) =>
      changeList(chooser, lines, 'No changes in this period.', folded)));
}
