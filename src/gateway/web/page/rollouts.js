// rollouts.js: the list of rollouts, and the live view of one with the version on each host.

import {askUndo} from './actions.js';
import {change, every, mayWrite, want} from './api.js';
import {revisionDiff} from './changes.js';
import {diffs} from './diff.js';
import {ask, button, Chooser, h, note, section, table} from './dom.js';
import {keptEditSection} from './kept_edits.js';
import {shownPath} from './keys.js';
import {may} from './permissions.js';
import {failureMessage, reloaderTable} from './reloaders.js';
import {attempt, badge, callout, empty, fileLink, heading, hostLink, loaded, reasonField}
  from './widgets.js';
import {byName, clock, duration, keyOf, name, parentOf, since, some} from './words.js';

/** @typedef {import('./types.js').Rollout} Rollout */
/** @typedef {import('./types.js').RolloutHost} RolloutHost */

/** @type {Record<string, string>} */
const TONES = {finished: 'ok', rolled_back: 'critical', new: 'ok', pending: 'warning',
  old: 'neutral'};

const FILES_ASKED_FOR_PERMISSION = 20;

const chooser = new Chooser('rollouts', 50);
const hostChooser = new Chooser('hosts', 25);

/** @returns {Rollout[]} */
export const openRollouts = () => want('rollouts', {}, every(3)).value?.rollouts ?? [];

/** @returns {{value?: {rollouts: Rollout[]}, error?: Error}} */
export const allRollouts = () => want('rollouts', {all: true}, every(2));

/** @param {import('./types.js').Plan} plan */
export const describePlan = ({rings, manual, wait_s: soak, check}) => name([
  rings.replaceAll(',', ' → '), soak && `${duration(1000 * soak)} per ring`,
  manual && 'promoted manually', check && `health check: ${check}`].filter(Boolean).join(', '));

/** @param {Rollout} rollout */
const toneOf = ({state, stalled}) => (stalled ? 'warning' : TONES[state] ?? 'info');
/** @param {Rollout} rollout */
const stateBadge = (rollout) => badge(toneOf(rollout), rollout.state.replace('_', ' '));
/** @param {Rollout} rollout */
const explain = ({state, text}) => (state === 'paused'
  ? 'This ring has the new version. Check the service, then promote or abort.' : name(text));
/** @param {Rollout} rollout */
const titleOf = ({id, message}) => `#${id} ${name(message)}`;

/** A changed directory stands for the paths below it. @param {Rollout['files']} files */
function topFiles(files) {
  const keys = new Set(files.map((file) => keyOf(file)));
  return files.filter((file) => !keys.has(parentOf(keyOf(file))));
}

/** @param {Rollout} rollout */
const maySteer = ({files}) => mayWrite() && topFiles(files).slice(0, FILES_ASKED_FOR_PERMISSION)
  .map(({what = 'changed', ...file}) =>
    (what === 'changed' && file.type !== 'link' ? keyOf(file) : parentOf(keyOf(file))))
  .every((key) => may('write', key) || may('set_mode', key));

/** @param {Rollout} rollout */
function actions({id, open, rev, plan, ring_index}) {
  if (!open) return rev && button('Roll back…', () => attempt('Roll back', () => askUndo(rev)));
  /** @param {string} verb @param {string} route @param {object} body @param {string} effect */
  const action = (verb, route, body, effect, kind = '') => button(`${verb}…`, () =>
    ask(`${verb} rollout ${id}`, [h('p', null, effect), reasonField()], verb, async ({message}) => {
      const reply = await change(`rollouts/${id}/${route}`, {...body, message});
      return `Rollout ${id}: ${explain(reply)}`;
    }, route === 'abort' ? 'danger' : 'primary'), {class: kind});
  const next = plan.rings.split(',')[ring_index + 1];
  // ring_index keeps two people who both promote from skipping a ring.
  return [action('Abort', 'abort', {}, 'All hosts return to the old version.'),
    action('Finish', 'promote', {full: true}, 'The new version is committed for all hosts now.',
      next ? '' : 'primary'),
    next && action('Promote', 'promote', {ring_index},
      `The hosts of the ring "${name(next)}" get the new version.`, 'primary')];
}

/** @param {Rollout} rollout */
function rings({plan, hosts, ring_index: current}) {
  return h('ol', {key: 'rings', class: 'tiles'}, plan.rings.split(',').map((ring, i) => {
    const own = hosts.filter((host) => host.ring_index === i);
    const updated = own.filter((host) => host.version === 'new').length;
    return h('li', {class: 'tile', 'aria-current': i === current && 'step'},
      `Ring ${i + 1}${i === current ? ' (current)' : ''}`, h('strong', null, name(ring)),
      h('progress', {max: own.length || 1, value: updated, 'aria-label': `Ring ${i + 1}`}),
      h('span', null, `${updated} of ${some(own.length, 'host')} updated`));
  }));
}

/** @param {RolloutHost[]} hosts */
function hostTable(hosts) {
  hosts.sort((a, b) => a.ring_index - b.ring_index || byName(a.name, b.name));
  return hostChooser.list(hosts, (host) => `${host.name} ${host.ring} ${host.version}`,
    (rows) => table('Versions', [
      ['Host', (host) => hostLink(host.name)],
      ['Ring', (host) => name(host.ring)],
      ['Version', ({version = 'old'}) => badge(TONES[version], version)],
      ['Status', (host) => (host.online ? 'online' : badge('critical', 'offline'))],
    ], rows, (host) => host.name));
}

/** @param {import('./types.js').Snapshot} snapshot @param {Rollout} rollout */
function reloaderSection(snapshot, {open, hosts, reloaders = []}) {
  const later = new Set(hosts.filter((host) => host.version === 'old').map((host) => host.name));
  return reloaders.length > 0 && section(open ? 'Reloaders' : 'Reloaders of the current content',
    null, reloaderTable(snapshot, reloaders.map((one) =>
      (one.state === 'pending' && later.has(one.host) ? {...one, state: 'later ring'} : one))));
}

/** @param {import('./types.js').Snapshot} snapshot @param {Rollout} rollout */
function detail(snapshot, rollout) {
  const {open, files, proposal, rev, failure} = rollout;
  return [
    heading([titleOf(rollout), ' ', stateBadge(rollout)],
      [`Started by ${name(rollout.by)} at ${clock(1000 * rollout.since_s)} · `,
        describePlan(rollout.plan),
        proposal > 0 && [' · ', h('a', {href: `#/reviews/${proposal}`}, `proposal ${proposal}`)]],
      maySteer(rollout) && actions(rollout)),
    callout(toneOf(rollout), explain(rollout), failure && failureMessage(failure)),
    open && rollout.warning && callout('warning', rollout.warning),
    keptEditSection(rollout),
    open && [rings(rollout), section('Hosts', hostChooser.input(), hostTable(rollout.hosts))],
    reloaderSection(snapshot, rollout),
    section('Changes', null, open ? diffs(files) : rev ? revisionDiff(rev)
      : files.map((file) => h('p', null,
        file.what === 'created' ? shownPath(file) : fileLink(file)))),
  ];
}

/** @param {import('./types.js').Snapshot} snapshot @param {import('./types.js').Route} route */
export function rolloutsView(snapshot, {rest}) {
  if (rest) {
    return loaded(want(`rollouts/${Number(rest)}`, {}, every(1)), (one) => detail(snapshot, one));
  }
  const list = (/** @type {Rollout[]} */ rows) => table('Rollouts', [
    ['Rollout', (one) => [h('a', {href: `#/rollouts/${one.id}`}, titleOf(one)),
      note([one.path && shownPath(one), one.n_files > 1 && ` and ${one.n_files - 1} more`])]],
    ['Author', (one) => name(one.by), 'minor'],
    ['State', stateBadge],
    ['Ring', (one) => (one.open ? name(one.ring) : '–')],
    ['Age', (one) => since(snapshot, one.since_s), 'number minor'],
  ], rows, (one) => one.id);
  return [heading('Rollouts', null, chooser.input()), h('section', null,
    loaded(allRollouts(), ({rollouts}) => (rollouts.length === 0
      ? empty('No rollouts', 'To start one, edit a file and choose a rollout when you save it.')
      : chooser.list(rollouts.sort((a, b) => Number(b.open) - Number(a.open) || b.id - a.id),
        (one) => `${titleOf(one)} ${one.path} ${one.by} ${one.state}`, list))))];
}
