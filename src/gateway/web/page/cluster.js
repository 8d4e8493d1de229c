// cluster.js: alarms, the picture, all hosts; and one of them.

import {call} from './api.js';
import {ask, button, Chooser, h, note, section, table} from './dom.js';
import {fileLink} from './changes.js';
import {lockList, trialList} from './locks.js';
import {describe, linkTo, picture, stateOf} from './picture.js';
import {byName, duration, rate, since, some} from './words.js';

const hostChooser = new Chooser('hosts', 25);
const alarmChooser = new Chooser('alarms', 10);

export const hostLink = (host) => (host ? h('a', {href: linkTo(host)}, host) : '–');

const badge = (host) => h('span', {class: `badge ${stateOf(host)}`}, describe(host));
const micro = (us) => (us ? duration(us / 1000) : '–');

function hostsOf(snapshot) {
  const observes = (host) => Number(host.role === 'observer');
  return Object.values(snapshot.hosts)
    .sort((a, b) => observes(a) - observes(b) || byName(a.host, b.host));
}

function alarmList(snapshot, alarms) {
  return h('ul', {class: 'rows'}, alarms.map((alarm) =>
    h('li', {key: `${alarm.code} ${alarm.host}`},
      h('span', {class: `badge ${alarm.level}`}, alarm.code),
      h('div', {class: 'grow'}, alarm.text, note(`To do: ${alarm.remedy}`)),
      h('span', {class: 'note'}, `for ${since(snapshot, alarm.since_s)}`))));
}

function jobList(jobs) {
  return table('Jobs', [
    ['Job', (job) => job.what],
    ['Host', (job) => hostLink(job.host)],
    ['Step', (job) => job.step],
    ['Progress', (job) => h('progress', {max: 100, value: job.percent, 'aria-label': job.what})],
  ], jobs);
}

function hostTable(hosts) {
  return table('Hosts', [
    ['Host', (host) => hostLink(host.host)],
    ['Role', (host) => host.role],
    ['State', (host) => [badge(host), host.late && note(host.late)]],
    ['Zone', (host) => host.zone || '–', 'minor'],
    ['Upstream', (host) => hostLink(host.feeder), 'minor'],
    ['Revision', (host) => host.replayed ?? '–', 'number minor'],
    ['Writes/s', (host) => rate(host.writes_per_s ?? 0), 'number minor'],
    ['Write p99', (host) => micro(host.p99_us), 'number minor'],
  ], hosts, (host) => host.id);
}

async function syncAll() {
  const {lines: [all], error} = await call('sync', {}, 'POST');
  if (!all) throw new Error(error);
  if (all.behind.length > 0) {
    throw new Error(`After 10 s these hosts have not reached revision ${all.rev}: ` +
      `${all.behind.join(', ')}.`);
  }
  return `All running hosts have reached revision ${all.rev}.` +
    (all.down.length > 0 ? ` Down: ${all.down.join(', ')}.` : '');
}

function askSync() {
  ask('Wait for all hosts', h('p', null, 'Waits up to 10 s until every running host has ',
    'all committed changes, and lists the hosts that lag. No data is modified.'),
  'Wait', syncAll);
}

// Within a section, in the units of the style sheet: on a wall the picture grows with the text.
// On a telephone it shrinks a little, so that two cards fit beside each other.
function pictureWidth() {
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const main = document.getElementById('main');
  const padding = parseFloat(getComputedStyle(main).paddingLeft);
  return Math.max(340, Math.floor((main.clientWidth - 4 * padding) * 16 / rem));
}

export function clusterView(snapshot) {
  const hosts = hostsOf(snapshot);
  const rank = (host) => ['down', 'late'].indexOf(stateOf(host)) >>> 0;
  const urgent = [...hosts].sort((a, b) => rank(a) - rank(b));
  const {alarms, jobs, trials} = snapshot;
  return [
    alarms.length > 1 && section('Alarms', null,
      alarmChooser.list(alarms, (alarm) => alarm.text, (rows) => alarmList(snapshot, rows))),
    trials.length > 0 && section('Pending automatic rollbacks', null, trialList(trials)),
    section('Topology', button('Wait for all hosts…', askSync),
      picture(snapshot, hosts, pictureWidth())),
    jobs.length > 0 && section('Running jobs', null, jobList(jobs)),
    section('Hosts', hosts.length > 10 && hostChooser.input(), hostChooser.list(urgent,
      (host) => `${host.host} ${host.role} ${host.labels} ${stateOf(host)} ${describe(host)}`,
      hostTable)),
  ];
}

function facts(snapshot, host) {
  const fed = hostsOf(snapshot).filter((other) => other.feeder === host.host);
  const session = snapshot.sessions.find((one) => one.host === host.host);
  return h('dl', null, [
    ['Role', host.role],
    ['Address', host.address],
    ['Labels', host.labels],
    ['Upstream', host.feeder && hostLink(host.feeder)],
    ['Downstream', fed.length > 0 && fed.map((other) => [hostLink(other.host), ' '])],
    ['Serving', host.replayed !== undefined && `revision ${host.replayed}` +
      (host.late || !host.up ? `, ${some(host.lag, 'revision')} behind` : '')],
    ['Writes', host.writes_per_s > 0 && `${rate(host.writes_per_s)} per second; median ` +
      `${micro(host.p50_us)}, p99 ${micro(host.p99_us)}`],
    ['Disk', host.disk_p99_us > 0 && `p99 ${micro(host.disk_p99_us)}`],
    ['Session', session ? `${session.state}; locks are released ${duration(session.ttl_ms)} ` +
      'after the host becomes unreachable' : 'none'],
  ].filter(([, value]) => value).map(([title, value]) =>
    [h('dt', null, title), h('dd', null, value)]));
}

export function hostView(snapshot, rest) {
  const host = hostsOf(snapshot).find((one) => linkTo(one.host) === `#/host/${rest}`);
  if (!host) return note('There is no such host.');
  const own = (one) => one.host === host.host;
  const alarms = snapshot.alarms.filter(own);
  const instances = snapshot.instances.filter(own);
  const locks = snapshot.locks.filter((lock) => [...lock.holders, ...lock.waiters].some(own));
  return [
    section(host.host, badge(host), alarms.length > 0 && alarmList(snapshot, alarms),
      facts(snapshot, host)),
    instances.length > 0 && section('Instances', null, h('ul', {class: 'columns'},
      instances.map((one) => h('li', null, fileLink(one)))),
    snapshot.more_instances && note('Incomplete list: status/ has too many files to scan.')),
    locks.length > 0 && section('Locks', null, lockList(snapshot, locks)),
  ];
}
