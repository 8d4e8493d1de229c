// locks.js: who holds what, what is frozen or is to go back; and doing something about it.

import {change} from './api.js';
import {fileLink} from './changes.js';
import {ask, button, Chooser, field, h, note, section} from './dom.js';
import {clock, count, duration, keyOf, name, pathOf, since} from './words.js';

const WHY = {maxlength: 120};

const chooser = new Chooser('locks', 50);

const who = (one) => `${name(one.program)} (process ${one.pid}) on ${one.host || 'a former host'}`;

function askBreak(lock) {
  const path = `/${name(lock.path)}`;
  ask(`Break the lock on ${path}`, [
    h('p', null, `It is taken from ${lock.holders.map(who).join(', ')}, and `,
      lock.waiters.length > 0 ? `${who(lock.waiters[0])} gets it` : 'is free', ' at once.'),
    h('p', null, 'The holder is not asked. gov lock ends its command; another program finds out ',
      'only when it next uses the file, and until then both may be at work.'),
    field('Why (for the log)', 'why', WHY),
  ], 'Break the lock', async ({why}) => {
    await change('break', {key: keyOf(lock), word: lock.token, why});
    return `The lock on ${path} is broken.`;
  });
}

function lockers(snapshot, verb, listed, n) {
  return [listed.map((one) => h('div', {class: verb === 'Waiting' && 'note'},
    `${verb}: `, h('strong', null, who(one)), `, for ${since(snapshot, one.since_s)}`,
    !one.exclusive && ', shared', one.kind === 'range' && ', a range of bytes',
    one.delay_ms && `; it is gone, and gov.lock_delay keeps it for ${duration(one.delay_ms)}`)),
  n > listed.length && note(`And ${count(n - listed.length)} more.`)];
}

export function lockList(snapshot, locks) {
  return h('ul', {class: 'rows'}, locks.map((lock) => h('li', {key: lock.token},
    h('div', {class: 'grow'},
      lock.path === undefined ? 'A file that was removed' : fileLink(lock),
      lockers(snapshot, 'Held by', lock.holders, lock.n_holders),
      lockers(snapshot, 'Waiting', lock.waiters, lock.n_waiters)),
    lock.path !== undefined && button('Break…', () => askBreak(lock),
      {'aria-label': `Break the lock on /${name(lock.path)}`}))));
}

export function askFreeze(key) {
  ask(`Freeze /${pathOf(key)}`, [
    h('p', null, 'Nobody can change it, or what is below it, on any host, root neither. ',
      'Reading and locks go on.'),
    field('Why (who is refused is told)', 'why', {...WHY, required: true}),
    field('Until, as 2h or 06:00; if empty, until it is thawed', 'word', {maxlength: 60}),
  ], 'Freeze', async ({why, word}) => {
    await change('freeze', {key, why, word: word.trim()});
    return `/${pathOf(key)} is frozen.`;
  });
}

function askThaw(frozen) {
  const path = `/${name(frozen.path)}`;
  ask(`Thaw ${path}`, h('p', null, `${frozen.by} has frozen it: `, h('q', null, frozen.why)),
    'Thaw', async () => {
      await change('thaw', {key: keyOf(frozen)});
      return `${path} can be changed again.`;
    });
}

export function frozenList(snapshot, all) {
  return h('ul', {class: 'rows'}, all.map((frozen) => h('li', {key: keyOf(frozen)},
    h('span', {class: 'badge frozen'}, 'frozen'),
    h('div', {class: 'grow'}, fileLink(frozen), ' by ', h('strong', null, frozen.by),
      ` for ${since(snapshot, frozen.since_s)}, until `,
      frozen.until_s ? clock(1000 * frozen.until_s) : 'it is thawed', h('q', null, frozen.why)),
    button('Thaw…', () => askThaw(frozen), {'aria-label': `Thaw /${name(frozen.path)}`}))));
}

function askTrial(trial, verb, label, outcome) {
  const what = `revision ${trial.rev}`;
  return button(`${label}…`, () => ask(`${label} ${what}`,
    h('p', null, `${trial.by} has made it. ${outcome}`), label, async () => {
      await change(verb, {word: trial.rev});
      return `Revision ${trial.rev} is ${verb === 'undo' ? 'taken back' : 'confirmed'}.`;
    }), {'aria-label': `${label} ${what}`});
}

export function trialList(all) {
  return h('ul', {class: 'rows'}, all.map((trial) => h('li', {key: trial.rev},
    h('div', {class: 'grow'}, `Revision ${trial.rev} by `, h('strong', null, trial.by),
      trial.path !== undefined && [', at ', fileLink(trial)], ' goes back in ',
      h('strong', null, trial.left_s > 0 ? duration(1000 * trial.left_s) : 'a moment'),
      trial.temporary ? '.' : ', unless it is confirmed.'),
    askTrial(trial, 'confirm', 'Confirm', 'It stays for good.'),
    askTrial(trial, 'undo', 'Take back', 'Files that others have changed since stay.'))));
}

export function locksView(snapshot) {
  const {locks, frozen} = snapshot;
  const unlisted = locks.reduce((n, lock) => n - lock.n_holders - lock.n_waiters,
    snapshot.n_lockers);
  const textOf = (lock) => `${lock.path} ${[...lock.holders, ...lock.waiters].map(who)}`;
  return [
    section('Locks', locks.length > 5 && chooser.input(),
      locks.length === 0 ? note('Nobody holds a lock.')
        : chooser.list(locks, textOf, (rows) => lockList(snapshot, rows)),
      unlisted > 0 && note(`${count(unlisted)} more holders and waiters are not listed: too ` +
        'many, or not for everybody to see. .gov/locks has those that you may.')),
    section('Frozen', null, frozen.length > 0 ? frozenList(snapshot, frozen)
      : note('Nothing is frozen. Each file and directory has a button for that, under Files.')),
  ];
}
