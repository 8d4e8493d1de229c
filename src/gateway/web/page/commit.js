// commit.js: the dialog that every change to files goes through.  It shows the result of a dry
// run, asks how to deliver the change, and commits exactly what it showed.

import {change, dryRun, seesCluster} from './api.js';
import {diffs} from './diff.js';
import {ask, field, h, note} from './dom.js';
import {loadNames} from './people.js';
import {mayBreakGlass} from './permissions.js';
import {callout, checkbox, reasonField, select} from './widgets.js';
import {keyOf, parseSeconds, pathField, some} from './words.js';

/** @typedef {import('./types.js').Fields} Fields */
/** @typedef {import('./types.js').Preview} Preview */

const FILES_ASKED_FOR_OVERRIDE = 20;

/**
 * Throws the error that the change would get, unless breaking glass can override it.
 * @param {string} route @param {object} body @returns {Promise<Preview>}
 */
export function preview(route, body) {
  return dryRun(route, {...body, propose: true}).catch((error) => {
    if (error.code !== 'freeze_window' || !error.reply.files) throw error;
    return {...error.reply, failure: error.message};
  });
}

/** @param {Preview} shown @param {Fields} fields */
function deliveryFields({files, rollout_warning: warning}, {delivery, advance}) {
  // No other delivery can change the attributes of an existing path.
  const created = new Set(files.filter(({what}) => what === 'created').map(({path}) => path));
  if (files.some((file) => file.attributes && !created.has(file.path))) return null;
  const choices = [['now', 'All hosts at once']];
  // Pending rollbacks are confirmed from the status report.
  if (seesCluster()) choices.push(['confirm', 'All hosts, and roll back unless confirmed']);
  choices.push(['temporary', 'All hosts, for a limited time']);
  if (files.every((file) => file.what === 'changed' && file.type === 'file' && 'diff' in file)) {
    choices.push(['rollout', 'Rollout, ring by ring']);
  }
  return [h('div', {key: 'delivery', class: 'fields'}, select('Delivery', 'delivery', choices),
    ['confirm', 'temporary'].includes(delivery) &&
      field('Roll back after', 'after', {value: '10m', required: true}),
    delivery === 'rollout' && [field('Rings', 'rings', {value: '10%,50%,all', required: true}),
      select('Next ring', 'advance', [['manual', 'When promoted'], ['timed', 'After a soak time']]),
      advance === 'timed' && field('Soak time', 'soak', {value: '10m', required: true})]),
  delivery === 'rollout' && warning && callout('warning', `${warning}.`),
  delivery === 'rollout' &&
    note('A ring is a host label or a percentage of the hosts, for example canary,25%,all.')];
}

/** @param {Fields} fields */
function deliveryOptions({delivery, after, rings, soak}) {
  if (delivery === 'confirm') return {confirm_s: parseSeconds(after)};
  if (delivery === 'temporary') return {for_s: parseSeconds(after)};
  if (delivery !== 'rollout') return {};
  return {rollout: {rings: rings.replaceAll(' ', ''),
    ...soak ? {wait_s: parseSeconds(soak)} : {manual: true}}};
}

/** Goes to where the change can be followed. @param {import('./types.js').Commit} commit */
function announce({rev, proposal, rollout, warning = ''}) {
  if (proposal) {
    location.hash = `#/reviews/${proposal}`;
    return `Proposal ${proposal} is waiting for review.`;
  }
  if (rollout) {
    location.hash = `#/rollouts/${rollout}`;
    return `Rollout ${rollout} has started.`;
  }
  return rev ? `Committed as revision ${rev}. ${warning}` : 'Nothing changed.';
}

/**
 * @param {{title: string, verb: string, route?: string, body: object, done?: () => void,
 *   tone?: string, replaces?: {id: number, message: string, delivery: object}}} request
 *   `route` is changes (default) or restore; `replaces` is a proposal, whose delivery is kept
 * @returns {Promise<string | void>}
 */
export async function reviewAndCommit(request) {
  const {title, verb, route = 'changes', body, done, tone, replaces} = request;
  const isContentOnly = 'content_only' in body && body.content_only;
  // A file whose content never changed has no earlier content, but may have had other access.
  const shown = await preview(route, body).catch((error) => {
    if (!isContentOnly || error.code !== 'not_found') throw error;
    return null;
  });
  if (!shown || (isContentOnly && shown.files.length === 0)) {
    const withAccess = {...body, content_only: false};
    if ((await preview(route, withAccess)).files.length > 0) {
      return ask(title, h('p', null, 'Only access differs: the owner, mode or attributes. ' +
        'Rolling that back can restore permissions that were revoked.'),
      'Review access rollback', () => reviewAndCommit({...request, body: withAccess}));
    }
  }
  if (!shown) return ask(title, h('p', null, 'Nothing would change.'));
  const {base, files, needs, restored, failure} = shown;
  if (files.length === 0) return ask(title, h('p', null, 'Nothing would change.'));
  await loadNames(files);
  if (replaces) {
    return ask(title, [note('The new proposal keeps the delivery, and starts with no approvals.'),
      diffs(files), reasonField(true, replaces.message)], verb, async ({message}) => announce(
      await change('proposals', {...body, ...replaces.delivery, replaces: replaces.id, message})));
  }
  const mayOverride = (failure || needs > 0) &&
    await mayBreakGlass(files.slice(0, FILES_ASKED_FOR_OVERRIDE).map((file) => keyOf(file)));
  if (failure && !mayOverride) throw new Error(failure);
  // "Before the last change" can mean another revision by the time of the click.
  const pinned = restored
    ? {paths: restored.map((one) => ({...pathField(keyOf(one)), to: one.to})), if_rev: base,
      content_only: shown.content_only}
    : {...body, base};
  const content = (/** @type {Fields} */ fields) => [
    failure && callout('warning', failure),
    shown.warning && callout('warning', shown.warning),
    needs > 0 && callout('info', `This change needs ${some(needs, 'approval')}.`),
    diffs(files),
    reasonField(needs > 0 || Boolean(fields.break_glass)),
    deliveryFields(shown, fields),
    mayOverride &&
      checkbox('Break glass: bypass approval and freeze windows (logged)', 'break_glass'),
  ];
  const label = (/** @type {Fields} */ fields) => (needs > 0 && !fields.break_glass ? 'Propose'
    : fields.delivery === 'rollout' ? 'Start rollout' : verb);
  return ask(title, content, label, async (fields) => {
    const commit = await change(route, {...pinned, ...deliveryOptions(fields),
      message: fields.message, ...fields.break_glass ? {break_glass: true} : {propose: true}});
    done?.();
    return announce(commit);
  }, tone);
}
