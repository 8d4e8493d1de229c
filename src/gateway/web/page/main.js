// main.js: which view is shown, and what stands above all of them.

import {follow, logIn, logOut, session} from './api.js';
import {changesView} from './changes.js';
import {clusterView, hostView} from './cluster.js';
import {button, field, h, note, render} from './dom.js';
import {filesView} from './files.js';
import {locksView} from './locks.js';
import {metricsView} from './metrics.js';
import {clock, rate} from './words.js';

// #/NAME/REST?TAB
const views = new Map([
  ['cluster', {title: 'Cluster', show: clusterView}],
  ['files', {title: 'Files', show: filesView}],
  ['changes', {title: 'Changes', show: changesView}],
  ['locks', {title: 'Locks', show: locksView}],
  ['metrics', {title: 'Metrics', show: metricsView}],
  ['host', {under: 'cluster', show: hostView}],
]);
const LEVELS = {ok: 'Healthy', warning: 'Warning', critical: 'Critical'};

const element = (id) => document.getElementById(id);

function route() {
  const [, name, rest = '', tab = ''] =
    location.hash.match(/^#\/(\w+)\/?([^?&]*)(?:\?(\w*))?/) || [];
  return views.has(name) ? {name, rest, tab} : {name: 'cluster', rest: '', tab: ''};
}

function head(snapshot, name) {
  const current = views.get(name).under || name;
  const waiting = snapshot?.locks.filter((lock) => lock.n_waiters > 0).length;
  const tab = ([key, {title}]) => title &&
    h('a', {href: `#/${key}`, 'aria-current': key === current && 'page'}, title,
      key === 'locks' && waiting > 0 &&
        h('span', {class: 'count', title: 'locks with waiters'}, waiting));
  return [
    h('h1', null, h('img', {src: 'icon.svg', alt: ''}), 'govfs',
      snapshot && h('small', null, ` on ${snapshot.name}`)),
    snapshot && h('nav', {'aria-label': 'Views'}, [...views].map(tab)),
    snapshot && h('div', {class: 'who'},
      h('span', {class: 'minor'},
        `revision ${snapshot.rev} · ${rate(snapshot.changes_per_s)} changes/s · `),
      session.person, button('Log out', () => logOut())),
  ];
}

function health(snapshot) {
  if (session.trouble && session.ticket) {
    return h('div', {class: 'banner critical'}, h('strong', null, 'Not live'),
      h('p', null, `${session.trouble}. `, snapshot && `Last update: ${clock(snapshot.time_ms)}. `,
        "Reconnecting. Meanwhile, use the web UI or 'gov top' on another host."));
  }
  return snapshot && h('div', {class: `banner ${snapshot.level}`},
    h('strong', null, LEVELS[snapshot.level]),
    h('p', null, snapshot.summary,
      snapshot.what_to_do && h('span', {class: 'remedy'}, `To do: ${snapshot.what_to_do}`)));
}

function loginView() {
  const onsubmit = (event) => {
    event.preventDefault();
    logIn(new FormData(event.target).get('code'));
  };
  return h('section', {key: 'login', class: 'login'}, h('form', {onsubmit},
    h('h2', null, 'Log in'),
    h('p', null, 'Run ', h('code', null, 'gov web'), ' on this host and paste the login code ',
      'that it prints. You get the permissions of the user who ran the command.'),
    field('Code', 'code', {required: true, autofocus: true, placeholder: 'XXXX-XXXX-XXXX-XXXX'}),
    h('p', {role: 'alert', class: 'problem'}, session.refusal),
    h('button', {class: 'primary'}, 'Log in')));
}

function draw() {
  const {snapshot, ticket, trouble} = session;
  const {name, rest, tab} = route();
  const level = trouble ? 'Not live' : LEVELS[snapshot?.level];
  document.title = snapshot ? `${level} · govfs on ${snapshot.name}` : 'govfs';
  document.body.classList.toggle('stale', Boolean(trouble));
  render(element('head'), head(snapshot, name));
  render(element('health'), health(snapshot));
  render(element('main'), !ticket ? loginView() : !snapshot ? note('Connecting…')
    : h('div', {key: `${name}/${rest}`}, views.get(name).show(snapshot, rest, tab)));
}

let due = false;

function drawSoon() {
  if (due) return;
  due = true;
  setTimeout(() => {
    due = false;
    draw();
  });
}

// The code leaves the address at once: it is neither kept in the history, nor shown on a wall.
async function arrive() {
  if (!location.hash.startsWith('#login=')) return;
  const code = location.hash;
  history.replaceState(null, '', '#/cluster');
  await logIn(code);
}

addEventListener('redraw', drawSoon);
addEventListener('resize', drawSoon);
addEventListener('hashchange', async () => {
  await arrive();
  draw();
  if (document.activeElement === document.body) element('main').focus({preventScroll: true});
  scrollTo(0, 0);
});
await arrive();
draw();
follow();
