// metrics.js: the last hour as small graphs; writes by stage, who is busiest, what was slow.

import {every, want} from './api.js';
import {chart} from './chart.js';
import {h, note, section, table} from './dom.js';
import {fileLink, heading, hostLink, loaded} from './widgets.js';
import {clock, count, duration, micro, name, rate} from './words.js';

// govfsd reports a latency of 0 for an interval without writes.
const LATENCY = {print: duration, least: 1, zeroIsGap: true};

const GRAPHS = [
  {key: 'changes_per_s', title: 'Changes per second', print: rate, least: 1},
  {key: 'p50_ms', title: 'Write latency, median', ...LATENCY},
  {key: 'p99_ms', title: 'Write latency, p99', ...LATENCY},
  {key: 'behind_s', title: 'Maximum replication lag', print: (s) => duration(1000 * s), least: 1},
  {key: 'locks', title: 'Lock holders and waiters', print: count, least: 2},
  {key: 'alarms', title: 'Alarms', print: count, least: 2},
];

const STAGES = {
  request: 'the whole system call',
  proposal: 'part of request: the Raft commit',
  disk: 'part of proposal: writing the local Raft log',
  peers: 'part of proposal: replication to a quorum',
  apply: 'part of proposal: updating the local database',
  replay: 'delivery of remote changes to the kernel',
};

const graph = (points, metric) => chart(metric, points.map(({time_s, [metric.key]: value}) =>
  ({time_s, value: metric.zeroIsGap && value === 0 ? undefined : value})));

function hour({points}) {
  if (points.length === 0) return note('Data appears ten seconds after govfsd starts.');
  return h('div', {class: 'graphs'}, GRAPHS.map((one) => graph(points, one)));
}

function busiest(title, rows, cell) {
  return h('div', null, table(title, [[title, cell],
    ['Per second', (row) => rate(row.per_s), 'number']], rows));
}

export function metricsView(snapshot) {
  const {paths, programs, hosts} = snapshot.busiest;
  return [
    heading('Metrics', null, h('a', {href: 'metrics'}, 'Prometheus metrics')),
    section('The last hour', null, loaded(want('hour', {}, every(5)), hour)),
    section(`Writes on ${snapshot.name}, by stage`, null, table('Stages', [
      ['Stage', (row) => row.stage],
      ['Description', (row) => STAGES[row.stage], 'minor'],
      ['Per second', (row) => rate(row.per_s), 'number'],
      ['Median', (row) => micro(row.p50_us), 'number'],
      ['p99', (row) => micro(row.p99_us), 'number'],
    ], snapshot.stages)),
    section('Busiest', null, hosts.length === 0 ? note('No changes in the last ten seconds.')
      : h('div', {class: 'graphs'}, busiest('Path', paths, (row) => fileLink(row)),
        busiest('Program', programs, (row) => name(row.program)),
        busiest('Host', hosts, (row) => hostLink(row.host)))),
    section(`Slow calls on ${snapshot.name}`, null, snapshot.slow.length === 0
      ? note('No call took over 100 ms in the last ten minutes.') : table('Slow calls', [
        ['When', (row) => clock(1000 * row.time_s), 'minor'],
        ['Call', (row) => row.call],
        ['Path', (row) => (row.path === undefined ? '–' : fileLink(row))],
        ['Program', (row) => name(row.program), 'minor'],
        ['Duration', (row) => duration(row.took_ms), 'number'],
      ], snapshot.slow)),
  ];
}
