// locks.js: who holds what, what is frozen or is to go back; and doing something about it.

import {change, every, get, mayWrite, session, want} from './api.js';
import {ask, button, cancelSignal, Chooser, field, h, note, say, section} from './dom.js';
import {shownKey, shownPath} from './keys.js';
import {may} from './permissions.js';
import {badge, checkbox, empty, fileLink, heading, loaded, omissions} from './widgets.js';
import {clock, count, duration, keyOf, name, parseTime, pathField, since} from './words.js';

const WHY = {maxlength: 120};
const BREAK_POLL_MS = 300;

const chooser = new Chooser('locks', 50);

// Root and the user who made a freeze or a timed change can end it.
const mayEnd = ({uid}) => mayWrite() && (session.user.privileged || uid === session.user.uid);

const who = (one) => `${name(one.program)} (process ${one.pid}) on ${one.host || 'a former host'}`;

/**
 * Polls until the broken lock is released.  Closing the dialog ends the wait, but not the break.
 * @param {string} key
 * @param {{released: boolean, remaining_ms: number, node: string, fencing_token: number}} reply
 *   of the break
 */
async function awaitRelease(key, reply) {
  const signal = cancelSignal();
  for (let state = reply; !state.released;) {
    await new Promise((resolve) => { setTimeout(resolve, BREAK_POLL_MS); });
    state = await get('locks/break',
      {path: key, node: reply.node, fencing_token: reply.fencing_token});
    signal?.throwIfAborted();
    if (!state.released) {
      say(`The lock is broken. Waiting up to ${duration(state.remaining_ms)} for its holder to ` +
        'stop or its lease to end…');
    }
  }
}

function askBreak(lock) {
  const path = shownPath(lock);
  ask(`Break the lock on ${path}`, [
    h('p', null, `The lock is taken from ${lock.holders.map(who).join(', ')}, and `,
      lock.waiters.length > 0 ? `${who(lock.waiters[0])} acquires it` : 'is free',
      " once the holder's host has released it, or its lease has ended."),
    h('p', null, "A command run by 'gov lock' is terminated first. Any other holder finds out ",
      'only when it next uses the file; until then, the old and new holders may both be running.'),
    field('Reason (logged)', 'why', WHY),
    checkbox('Force: free the lock at once, even if its holder still runs', 'force'),
  ], 'Break the lock', async ({why, force}) => {
    await awaitRelease(keyOf(lock), await change('locks/break',
      {...pathField(keyOf(lock)), fencing_token: lock.token, why, force: Boolean(force)}));
    return `The lock on ${path} is broken.`;
  }, 'danger');
}

function lockers(snapshot, verb, listed, n) {
  return [listed.map((one) => h('div', {class: verb === 'Waiting' && 'note'},
    `${verb}: `, h('strong', null, who(one)), `, for ${since(snapshot, one.since_s)}`,
    !one.exclusive && ', shared', one.kind === 'range' && ', byte range',
    one.broken && '; broken, waiting for its release',
    one.delay_ms && `; holder lost, gov.lock_delay keeps the lock for ${duration(one.delay_ms)}`)),
  n > listed.length && note(`And ${count(n - listed.length)} more.`)];
}

export function lockList(snapshot, locks) {
  return h('ul', {class: 'rows'}, locks.map((lock) => h('li', {key: lock.token},
    h('div', {class: 'grow'},
      lock.path === undefined ? 'A file that was removed' : fileLink(lock),
      lockers(snapshot, 'Held by', lock.holders, lock.n_holders),
      lockers(snapshot, 'Waiting', lock.waiters, lock.n_waiters)),
    lock.path !== undefined && may('break_lock', keyOf(lock)) &&
      button('Break…', () => askBreak(lock),
        {'aria-label': `Break the lock on ${shownPath(lock)}`}))));
}

export function askFreeze(key) {
  ask(`Freeze ${shownKey(key)}`, [
    h('p', null, 'Blocks writes to this path and everything below it, on all hosts, even by root. ',
      'Reads and locks keep working, and a timed rollback that is pending still runs.'),
    field('Reason (shown to refused writers)', 'why', {...WHY, required: true}),
    field('End time, for example 2h or 06:00 (default: until thawed)', 'word', {maxlength: 60}),
  ], 'Freeze', async ({why, word}) => {
    const until = word.trim() ? parseTime(word.trim(), session.snapshot.time_ms, 1) : undefined;
    if (Number.isNaN(until)) throw new Error(`"${word}" is not a duration, time or date.`);
    await change('freeze', {...pathField(key), why, until_ns: until && until * 1e6});
    return `${shownKey(key)} is frozen.`;
  });
}

function askThaw(frozen) {
  const path = shownPath(frozen);
  ask(`Thaw ${path}`, h('p', null, `Frozen by ${frozen.by}: `, h('q', null, frozen.why)),
    'Thaw', async () => {
      await change('thaw', pathField(keyOf(frozen)));
      return `${path} can be changed again.`;
    });
}

export function frozenList(all) {
  return h('ul', {class: 'rows'}, all.map((frozen) => h('li', null,
    badge('info', frozen.window ? 'freeze window' : 'frozen'),
    h('div', {class: 'grow'}, fileLink(frozen),
      frozen.by && [' by ', h('strong', null, name(frozen.by))],
      frozen.since_s && ` for ${since(session.snapshot, frozen.since_s)}`, ', until ',
      frozen.until_s ? clock(1000 * frozen.until_s) : 'it is thawed',
      frozen.why && h('q', null, name(frozen.why))),
    !frozen.window && frozen.path !== undefined && mayEnd(frozen) &&
      button('Thaw…', () => askThaw(frozen)))));
}

// The pending rollback has ended, so the dialog must not offer it again.
function showSkipped(rev, {message, reply: {skipped = []}}) {
  ask(`Revision ${rev} is not completely rolled back`,
    omissions('These files have changed since, and keep their content:', skipped) ||
      h('p', {class: 'problem'}, message));
}

function askTrial(trial, verb, label, outcome) {
  const what = `revision ${trial.rev}`;
  return button(`${label}…`, () => ask(`${label} ${what}`,
    h('p', null, `${trial.by} made this change. ${outcome}`), label, async () => {
      try {
        const {warning} = await change('confirm', {rev: trial.rev, undo: verb === 'undo'});
        return `Revision ${trial.rev} is ${verb === 'undo' ? 'rolled back' : 'confirmed'}.` +
          (warning ? ` Warning: ${warning}.` : '');
      } catch (error) {
        if (error.code !== 'incomplete') throw error;
        return showSkipped(trial.rev, error);
      }
    }), {'aria-label': `${label} ${what}`});
}

// `files` are those that the user may see; the status report names only world-readable paths.
function trialRow(trial, files) {
  const place = trial.path === undefined ? files[0] : trial;
  const skipped = files.filter((file) => file.skipped);
  const left = h('strong', null, trial.left_s > 0 ? duration(1000 * trial.left_s) : 'a moment');
  return h('li', {key: trial.rev},
    h('div', {class: 'grow'}, `Revision ${trial.rev} by `, h('strong', null, trial.by),
      place && [', at ', fileLink(place)],
      place !== trial && files.length > 1 && ` and ${count(files.length - 1)} more`,
      skipped.length > 0 ? ', is due for rollback in ' : ' will be rolled back in ', left,
      trial.temporary ? '.' : ', unless it is confirmed.',
      omissions('The rollback will skip these files, because they have changed again:', skipped)),
    (files[0]?.may_end ?? mayEnd(trial)) && [
      askTrial(trial, 'confirm', 'Confirm', 'Confirming cancels the automatic rollback.'),
      askTrial(trial, 'undo', 'Roll back', 'Files modified since then are left unchanged.')]);
}

export function trialList(all) {
  const pending = want('pending', {path: ''}).value?.pending ?? [];
  return h('ul', {class: 'rows'},
    all.map((trial) => trialRow(trial, pending.filter(({rev}) => rev === trial.rev))));
}

// The status report has only the world-readable paths, except for root.
export const wantLocks = (snapshot) =>
  (session.user.privileged ? {value: snapshot} : want('locks', {}, every(1)));

export const allFreezes = ({frozen, freeze_windows: windows}) =>
  [...frozen, ...windows.map((one) => ({...one, window: true}))];

function lockSections(snapshot, lists) {
  const {locks} = lists;
  const frozen = allFreezes(lists);
  const unlisted = locks.reduce((n, lock) => n - lock.n_holders - lock.n_waiters, lists.n_lockers);
  const textOf = (lock) => `${lock.path && shownPath(lock)} ` +
    [...lock.holders, ...lock.waiters].map(who);
  return [
    section('Locks', (locks.length > 5 || chooser.text) && chooser.input(),
      locks.length === 0 ? unlisted === 0 && empty('No locks are held')
        : chooser.list(locks, textOf, (rows) => lockList(snapshot, rows)),
      unlisted > 0 && note(`Not listed: ${count(unlisted)} of the holders and waiters, ` +
        'because there are too many, or you may not read their paths.')),
    section('Frozen', null, frozen.length > 0 ? frozenList(frozen)
      : empty(session.user.privileged ? 'Nothing is frozen' : 'No path that you may read is frozen',
        'To freeze a file or directory, open it under Files.')),
  ];
}

export const locksView = (snapshot) => [heading('Locks and freezes'),
  loaded(wantLocks(snapshot), (lists) => lockSections(snapshot, lists))];
