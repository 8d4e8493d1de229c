// api.js: the client of /api/v1: the login, requests, a cache for views, and the status report.
//
// Everything is polled.  A browser allows six connections to a server across all tabs, so a
// stream per tab would stall the seventh.

import {cancelSignal, redraw, say} from './dom.js';

const POLL_MS = 1000;
const HIDDEN_POLL_MS = 10000;
const SILENT_MS = 4000;
const READ_TIMEOUT_MS = 30000;
const SYNC_MS = 3000;
const ROLE_S = 5; // how soon a change of the account's role shows
const OVERDUE_MS = 2000; // from then on, a view says that it is being refreshed

// fetch() rejects a relative URL if the page's address contains a basic auth password.
export const API = new URL('api/v1/', location.origin + location.pathname).href;

// Two consoles on sub-paths of one origin share localStorage.
const CSRF_KEY = `govfs-csrf ${location.pathname}`;

export const session = {
  /** @type {'unknown' | 'anonymous' | 'active'} */
  state: 'unknown',
  user: /** @type {import('./types.js').User} */ ({}),
  /** @type {import('./types.js').Snapshot | null} */
  snapshot: null,
  trouble: '', // why the status report is not live
  refusal: '', // why the login form is shown
};

export const mayWrite = () => !session.user.read_only;
export const seesCluster = () => session.user.paths.length === 0;
export const mayOperate = () => mayWrite() && (session.user.operator || session.user.privileged);
export const managesAccounts = () => session.user.privileged && seesCluster();
export const usesSingleSignOn = () => !localStorage.getItem(CSRF_KEY);

/** @type {[RegExp, string][]} govfsd's advice names commands; other wording is shown as it is */
const CONTROLS = [
  [/run 'gov freeze' to see/, 'open it under Files to see'],
  [/run 'gov freeze' to list the frozen paths/, 'see Locks'],
  [/run 'gov rules PATH'/, 'open its Rules tab'],
  [/use --break-glass/, 'tick "Break glass"'],
  [/give --until a future time/, 'enter a later end time'],
  [/run 'gov rollout --abort \w+'/, 'abort the rollout under Rollouts'],
  [/run 'gov rollout( --status( PATH)?)?'/, 'open Rollouts'],
  [/run 'gov proposals( --all)?'/, 'open Reviews'],
  [/run 'gov log'/, 'open History'],
  [/'gov confirm' or .* --undo'/, 'Confirm on its page, or press Roll back there'],
  [/run 'gov status' to list (?=them|the pending)/, 'open the Overview to list '],
  [/see 'gov account set'/, 'to change it, open it under Accounts and press Edit'],
  [/see 'gov (account|token) list'/, 'see Accounts'],
  [/with 'chmod o=', or accept that with --public/,
    'with "Change access", or tick "let everyone read new files"'],
  [/run 'gov status' for details/, 'see the Overview'],
  [/'gov status' shows the labels/, 'Hosts shows the labels'],
  [/raise it with 'gov quota --max-file SIZE'/, "an administrator can raise this cluster's limit"],
  [/the request reaches beyond the token's.*/, "this is outside your account's allowed paths"],
  [/the token is read-only.*/, 'your account is read-only'],
  [/^the account name or password is wrong$/, '$&, or the account is suspended'],
  [/set the rule again instead/, 'set the rule again on its Rules tab'],
  [/"(confirm|for)_s" must be at most \d+/, '"Roll back after" must be at most 366 days'],
];

export class ApiError extends Error {
  constructor(reply) {
    super(CONTROLS.reduce((text, [command, control]) => text.replace(command, control),
      String(reply.cause)));
    this.reply = reply;
    /** @type {string} */
    this.code = reply.code;
    /** @type {import('./types.js').ValidatorError[]} */
    this.errors = reply.errors ?? [];
  }
}

async function request(method, route, body, signal) {
  const csrf = localStorage.getItem(CSRF_KEY);
  let response;
  let reply;
  try {
    response = await fetch(API + route, {method, signal, body: JSON.stringify(body),
      cache: 'no-store',
      headers: {'X-Govfs-CSRF': csrf ?? '1', ...body && {'Content-Type': 'application/json'}}});
    reply = await response.json();
  } catch {
    const cause = response ? `Unexpected HTTP ${response.status} reply` : 'Cannot reach the server';
    const isRead = method === 'GET' || body?.dry_run;
    throw new ApiError({code: 'unreachable', cause: `${cause}.` +
      (isRead ? '' : ' The request may have been applied; check before retrying.')});
  }
  if (response.ok) return reply;
  if (reply.code === 'unauthenticated' && csrf === localStorage.getItem(CSRF_KEY)) {
    if (reply.user) session.refusal = reply.cause;
    endLogin(csrf ? 'Your login has ended. Log in again.' : session.refusal);
  }
  throw new ApiError(reply);
}

// Behind a load balancer, a read can reach a host that has not applied our last write yet.
let syncUntil = 0;

// The parameters `path` and `old_path` are keys (see words.js), which are already encoded.
export function get(route, parameters = {}) {
  const query = Object.entries({sync: Date.now() < syncUntil || undefined, ...parameters})
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${name.endsWith('path')
      ? value.replace(/[+&#]/g, encodeURIComponent) : encodeURIComponent(value)}`).join('&');
  return request('GET', route + (query && `?${query}`), undefined,
    AbortSignal.timeout(READ_TIMEOUT_MS));
}

// Follows `next` until `list` has `wanted` items, because a page of a scan can be empty.
export async function scan(route, parameters, list, wanted) {
  const reply = await get(route, parameters);
  while (reply.next && reply[list].length < wanted) {
    const page = await get(route, {...parameters, after: reply.next});
    for (const key in page) if (Array.isArray(page[key])) reply[key] = reply[key].concat(page[key]);
    Object.assign(reply, {next: page.next, incomplete: reply.incomplete || page.incomplete});
  }
  return reply;
}

// Without a quorum a dry run waits for the write timeout, so report the host's health meanwhile.
export async function dryRun(route, body) {
  let waiting = true;
  const showProgress = (reason = '') => waiting && say(`Checking the change… ${reason}`);
  const explain = ({code, message}) =>
    showProgress(code === 'no_quorum' ? `Waiting for a quorum: ${message}` : message);
  const timer = setInterval(() =>
    get('healthz', {sync: undefined}).then(() => showProgress(), explain), POLL_MS);
  showProgress();
  try {
    return await request('POST', route, {...body, dry_run: true});
  } finally {
    waiting = false;
    clearInterval(timer);
    say('');
  }
}

// Closing the dialog that made the change aborts the request.
export async function change(route, body, method = 'POST') {
  const reply = await request(method, route, body, cancelSignal());
  syncUntil = Date.now() + SYNC_MS;
  expireCache();
  return reply;
}

// ---- the cache ----

const cache = new Map();
let epoch = 0;

// Changes whenever the cache expires.
export const cacheEpoch = () => epoch;

export function expireCache() {
  epoch += 1;
  cache.forEach((entry) => Object.assign(entry, {expired: true}));
  redraw();
}

// Call after each draw.  A view that is opened again must not show its old data, so the replies
// that were not drawn are dropped.  Returns whether the refresh of a drawn one is overdue.
export function sweepCache() {
  cache.forEach((entry, id) => (entry.isDrawn ? entry.isDrawn = false : cache.delete(id)));
  return [...cache.values()].some(({value, loading}) =>
    value && loading && Date.now() - loading > OVERDUE_MS);
}

/**
 * Returns the last result of load(), and starts it again if `version` has changed: at most once
 * a second, and for at most a tenth of the time.
 * @template T
 * @param {unknown} identity
 * @param {() => Promise<T>} load
 * @param {unknown} version
 * @returns {{value?: T, error?: ApiError}}
 */
export function cached(identity, load, version = session.snapshot.rev) {
  const id = JSON.stringify(identity);
  const entry = cache.get(id) ?? {expired: true};
  cache.set(id, Object.assign(entry, {isDrawn: true}));
  const start = Date.now();
  const outdated = (entry.version !== version || entry.error) && start >= entry.notBefore;
  if (!entry.loading && (entry.expired || outdated)) {
    Object.assign(entry, {loading: start, expired: false, version});
    load().then((value) => ({value, error: undefined}), (error) => ({value: undefined, error}))
      .then((result) => {
        const pause = Math.min(Math.max(POLL_MS, 10 * (Date.now() - start)), HIDDEN_POLL_MS);
        Object.assign(entry, result, {loading: false, notBefore: start + pause});
        redraw();
      });
  }
  return entry;
}

export const want = (route, parameters = {}, version) =>
  cached([route, parameters], () => get(route, parameters), version);

// The version of data that can change without a new revision.
export const every = (seconds) => Math.floor(Date.now() / 1000 / seconds);

// ---- the login and the status report ----

let generation = 0; // of the login; replies for an earlier one are dropped
let wake = () => {};
let roleVersion = 0;

function resetSession(state, refusal = '') {
  generation += 1;
  Object.assign(session, {state, refusal, snapshot: null, trouble: ''});
  cache.clear();
  epoch += 1;
  say('');
  document.getElementById('dialog').close();
  wake();
  redraw();
}

export function endLogin(refusal) {
  localStorage.removeItem(CSRF_KEY);
  resetSession('anonymous', refusal);
}

export async function logIn(credentials) {
  try {
    const {csrf} = await request('POST', 'login', {...credentials, cookie: true});
    localStorage.setItem(CSRF_KEY, csrf);
    resetSession('unknown');
  } catch (error) {
    session.refusal = error.message;
    redraw();
  }
}

export async function logOut() {
  endLogin(await request('POST', 'logout', {}).then(() => '',
    (error) => `This browser is logged out, but the login was not revoked: ${error.message}`));
}

// An account with allowed paths may not read the status report.
async function readStatus(user) {
  if (user.paths.length === 0) return get('snapshot', {sync: undefined});
  const {newest} = await get('revision');
  return {rev: newest, time_ms: Date.now(), alarms: [], locks: [], frozen: [], trials: []};
}

/** @param {import('./types.js').User} user */
const roleOf = ({uid, groups, operator, read_only, paths}) =>
  JSON.stringify([uid, groups, operator, read_only, paths]);

async function poll() {
  const own = generation;
  const update = (values) => {
    if (own === generation) Object.assign(session, values);
    redraw();
  };
  const timer = setTimeout(update, SILENT_MS, {trouble: "This host's govfsd is not responding"});
  try {
    const known = session.state === 'active' && !session.trouble && roleVersion === every(ROLE_S);
    roleVersion = every(ROLE_S);
    const user = known ? session.user : await get('whoami', {sync: undefined});
    if (session.state === 'active' && roleOf(user) !== roleOf(session.user)) expireCache();
    update({state: 'active', user, snapshot: await readStatus(user), trouble: ''});
  } catch (error) {
    update({trouble: error.message.replace(/\.$/, '')});
  }
  clearTimeout(timer);
}

export async function follow() {
  addEventListener('storage', ({key}) => key === CSRF_KEY && resetSession('unknown'));
  document.addEventListener('visibilitychange', () => wake());
  for (;;) {
    if (session.state !== 'anonymous') await poll();
    await new Promise((resolve) => {
      wake = resolve;
      setTimeout(resolve, document.hidden ? HIDDEN_POLL_MS : POLL_MS);
    });
  }
}
