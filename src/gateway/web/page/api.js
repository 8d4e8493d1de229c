// api.js: the server: logging in, asking, and the snapshot as it moves.

import {cancelSignal, redraw} from './dom.js';

// `trouble`: why the snapshot isn't live.  The ticket is this origin's alone, port included.
export const session = {
  ticket: localStorage.getItem('ticket'), person: '', snapshot: null, trouble: '', refusal: '',
};

const SILENT_MS = 4000;
const AGAIN_MS = 1000;

export function logOut(refusal = '') {
  localStorage.removeItem('ticket');
  Object.assign(session, {ticket: null, snapshot: null, refusal});
  answers.clear();
  redraw();
}

async function request(verb, what, options, ticket = session.ticket) {
  const {key = '', word = '', why = '', ifRev = ''} = what;
  const query = `path=${key}&word=${encodeURIComponent(word)}&why=${encodeURIComponent(why)}`;
  const response = await fetch(`api/${verb}?${query}&if_rev=${ifRev}`,
    {...options, headers: {Authorization: `Bearer ${ticket}`}});
  if (response.ok) return response;
  const text = await response.text();
  const error = new Error(text.startsWith('{') ? JSON.parse(text).error : text);
  if (response.status === 401 && ticket === session.ticket) logOut(error.message);
  throw error;
}

const unreached = (error, more = '') => (error instanceof TypeError
  ? new Error(`Cannot reach the web UI's server.${more}`) : error);

// Whatever came of the command.
export async function call(verb, what = {}, method = 'GET', signal = null) {
  try {
    return await (await request(verb, what, {method, signal})).json();
  } catch (error) {
    throw unreached(error, method === 'POST'
      ? ' The change may have been applied; check before retrying.' : '');
  }
}

// Throws what gov has said, if it has failed.
export async function run(verb, what, method, signal) {
  const answer = await call(verb, what, method, signal);
  if (answer.code) throw new Error(answer.error.replace(/^gov: /gm, '').trim());
  return answer;
}

export async function change(verb, what) {
  const answer = await run(verb, what, 'POST', cancelSignal());
  answers.forEach((kept) => Object.assign(kept, {rev: 0, at: 0}));
  return answer;
}

export async function logIn(code) {
  try {
    const typed = code.replace(/^.*#login=/, '').replace(/[^0-9a-z]/gi, '');
    const {ticket} = await (await request('login', {}, {method: 'POST'}, typed || '-')).json();
    localStorage.setItem('ticket', ticket);
    Object.assign(session, {ticket, refusal: ''});
  } catch (error) {
    session.refusal = unreached(error).message;
  }
  redraw();
}

// ---- what views have asked for ----

const answers = new Map();
const KEPT = 16;

// {value}, {error}, or neither yet.  It is asked for anew when the tree has changed: not more
// often than `every` ms, and for no more than a tenth of the time.
export function want(verb, what = {}, every = 2000, rev = session.snapshot.rev) {
  const id = JSON.stringify([verb, what]);
  const kept = answers.get(id) || {at: 0, took: 0};
  answers.delete(id);
  answers.set(id, kept);
  if (answers.size > KEPT) answers.delete(answers.keys().next().value);
  const now = Date.now();
  if (!kept.asks && (kept.rev !== rev || kept.error) &&
      now - kept.at > Math.max(every, 10 * kept.took)) {
    Object.assign(kept, {asks: true, rev});
    run(verb, what)
      .then((value) => ({value, error: ''}), (error) => ({error: error.message}))
      .then((got) => {
        Object.assign(kept, got, {asks: false, at: kept.rev && Date.now(), took: Date.now() - now});
        redraw();
      });
  }
  return kept;
}

// ---- the snapshot ----

// RFC 7386.
function merged(old, patch) {
  if (typeof patch !== 'object' || Array.isArray(patch)) return patch;
  const next = {...old};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete next[key];
    else next[key] = merged(next[key], value);
  }
  return next;
}

// Not by EventSource, which can't send a ticket.
async function* events(signal) {
  const response = await request('events', {}, {signal});
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = ''; ;) {
    const {done, value} = await reader.read();
    if (done) return;
    const whole = (text + value).split('\n\n');
    text = whole.pop();
    for (const event of whole) {
      const [, name, data] = event.match(/^event: (\w+)\ndata: (.*)$/s);
      yield [name, JSON.parse(data)];
    }
  }
}

function setTrouble(trouble) {
  session.trouble = trouble;
  redraw();
}

async function listen() {
  const SILENT = "This host's govfsd is not responding";
  const {ticket} = session;
  const end = new AbortController();
  let snapshot = {};
  let watch;
  try {
    for await (const [name, data] of events(end.signal)) {
      if (session.ticket !== ticket) break;
      clearTimeout(watch);
      watch = setTimeout(() => setTrouble(SILENT), SILENT_MS);
      if (name === 'hello') session.person = data.person;
      if (name === 'patch') session.snapshot = snapshot = merged(snapshot, data);
      if (name !== 'hello') setTrouble(name === 'silent' ? SILENT : '');
    }
  } catch (error) {
    setTrouble(unreached(error).message.replace(/\.\s*$/, ''));
  }
  clearTimeout(watch);
  end.abort();
}

export async function follow() {
  for (;;) {
    if (session.ticket) await listen();
    await new Promise((go) => setTimeout(go, session.ticket ? AGAIN_MS : 50));
  }
}
