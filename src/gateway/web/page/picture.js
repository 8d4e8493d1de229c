// picture.js: who leads, who feeds whom and what is late, as SVG.
//
// The leader is on top.  Each host that it feeds starts a column, which holds the observers
// downstream of that host.  In a large cluster, healthy observers that feed no host are dots in
// one box per upstream.  The layout is in pixels, so that text is never scaled.

import {h} from './dom.js';
import {serviceName} from './services.js';
import {linkTo} from './widgets.js';
import {duration, group, rate, some} from './words.js';

const CARD = {width: 156, height: 62};
const LINE = 17;
const DOT = 17;
const DOTS_ACROSS = 8;
const GAP = {x: 14, y: 12, level: 40};
const INDENT = 24;
const MARGIN = 12;
const MOST_CARDS = 24;
const MOST_SIBLINGS = 4;
const MOST_INSTANCES = 4;
const LETTERS = 20;

export const stateOf = (host) => {
  if (host.late) return 'late';
  if (host.up) return 'up';
  return host.state === 'left' ? 'stopped' : 'down';
};

export function describe(host) {
  const state = stateOf(host);
  if (state === 'late') return `lagging by ${duration(host.behind_ms)}`;
  if (host.catching_up !== undefined) return `catching up, ${host.catching_up} %`;
  if (state !== 'up') return state;
  return host.replayed === undefined ? 'up' : 'in sync';
}

const observes = (host) => host.role === 'observer';
const cut = (text) => (text.length > LETTERS ? `${text.slice(0, LETTERS - 1)}…` : text);

// Cards and boxes, each with the key of its upstream in `from`.
function itemsOf(snapshot, hosts, services) {
  const fed = group(hosts.filter(observes), (host) => host.feeder);
  const instances = group(services.flatMap((service) => Object.entries(service.hosts)
    .map(([host, n]) => ({host, n, service: service.name}))), (one) => one.host);
  const troubled = hosts.filter((host) => ['late', 'down'].includes(stateOf(host)));
  const few = hosts.filter(observes).length <= MOST_CARDS;
  const isCard = (host) => !observes(host) || fed.has(host.host) ||
    (few && fed.get(host.feeder).length <= MOST_SIBLINGS) ||
    troubled.slice(0, MOST_CARDS).includes(host);
  const cards = hosts.filter(isCard).map((host) => {
    const own = instances.get(host.host) || [];
    const lines = Math.min(own.length, MOST_INSTANCES);
    return {key: host.host, host, own, width: CARD.width,
      height: CARD.height + (lines && lines * LINE + 8),
      from: observes(host) ? host.feeder : host.host !== snapshot.leader && snapshot.leader};
  });
  const boxes = [...group(hosts.filter((host) => !isCard(host)), (host) => host.feeder)]
    .map(([from, dots]) => ({key: `of ${from}`, dots, from, width: CARD.width,
      height: 34 + Math.ceil(dots.length / DOTS_ACROSS) * DOT}));
  return [...cards, ...boxes];
}

// A column is an item with everything downstream of it, indented as in a file tree.  Positions
// are relative to the column.  Stale reports can form a cycle, whose first host starts a column.
function columnsOf(items, leader) {
  const downstream = group(items, (item) => item.from);
  const keys = new Set(items.map((item) => item.key));
  const unplaced = new Set(items.filter((item) => item !== leader));
  const add = (column, item, x, parent) => {
    if (!unplaced.delete(item)) return;
    Object.assign(item, {x, y: column.height, parent});
    column.items.push(item);
    column.width = Math.max(column.width, x + item.width);
    column.height += item.height + GAP.y;
    downstream.get(item.key)?.forEach((next) => add(column, next, x + INDENT, item));
  };
  const isTop = (item) => item.from === leader?.key || !keys.has(item.from);
  return [...items.filter(isTop), ...items].map((top) => {
    const column = {items: [], width: 0, height: 0};
    add(column, top, 0, top.from === leader?.key ? leader : undefined);
    return column;
  }).filter((column) => column.items.length > 0);
}

function rowsOf(columns, width) {
  const rows = [];
  let used = Infinity;
  for (const column of columns) {
    if (used + column.width > width) {
      rows.push([]);
      used = 0;
    }
    rows.at(-1).push(column);
    used += column.width + GAP.x;
  }
  return rows;
}

// Sets each item's position and returns the height.  The left margin stays free for the leader's
// edges to the lower rows.
function place(items, leader, width) {
  let y = leader ? 4 + leader.height + GAP.level : 4;
  if (leader) Object.assign(leader, {x: (width - leader.width) / 2, y: 4});
  for (const row of rowsOf(columnsOf(items, leader), width - MARGIN)) {
    const free = width - MARGIN - row.reduce((sum, column) => sum + column.width, 0);
    const gap = Math.min(90, free / Math.max(1, row.length - 1));
    let x = Math.max(MARGIN, (free + MARGIN - gap * (row.length - 1)) / 2);
    for (const column of row) {
      column.items.forEach((item) => Object.assign(item, {x: item.x + x, y: item.y + y}));
      x += column.width + gap;
    }
    y += Math.max(...row.map((column) => column.height)) - GAP.y + GAP.level;
  }
  return y - GAP.level + 4;
}

// No edge passes behind a card, where it would seem to start at that card.
function edge(to, leader) {
  const from = to.parent;
  const bottom = from.y + from.height;
  const [first, own] = [bottom + GAP.level / 2, to.y - GAP.level / 2];
  const d = from !== leader ? `M${from.x + INDENT / 2} ${bottom}V${to.y + 16}H${to.x}`
    : `M${from.x + from.width / 2} ${bottom}V${first}${own > first + 1 ? `H2V${own}` : ''}` +
      `H${to.x + to.width / 2}V${to.y}`;
  return h('path', {key: to.key, class: `edge ${to.host ? stateOf(to.host) : 'up'}`, d});
}

const at = ({x, y}) => `transform: translate(${x}px, ${y}px)`;

function card(item, leads, dimmed) {
  const {host, own} = item;
  const shown = own.length > MOST_INSTANCES ? own.slice(0, MOST_INSTANCES - 1) : own;
  const lines = shown.map((one) => cut(`${one.n} × ${serviceName(one.service)}`));
  if (shown.length < own.length) lines.push(`and ${own.length - shown.length} more`);
  const part = [leads ? 'leader' : host.role.replace('leader', 'voter'),
    host.drained && 'drained', host.zone].filter(Boolean).join(' · ');
  const writes = host.up && !host.late && host.writes_per_s > 0
    ? ` · ${rate(host.writes_per_s)}/s` : '';
  return h('a', {key: item.key, href: linkTo(host.host), style: at(item),
    class: `card ${stateOf(host)}${leads ? ' leads' : ''}`, 'data-dimmed': dimmed(host)},
  h('title', null, host.late ? `${host.host} is lagging: ${host.late}` : host.host),
  h('rect', {width: item.width, height: item.height, rx: 9}),
  h('circle', {cx: 15, cy: 16, r: 5}),
  h('text', {x: 27, y: 21, class: 'name'},
    host.host.length > 15 ? `${host.host.slice(0, 14)}…` : host.host),
  h('text', {x: 10, y: 38, class: 'part'}, cut(part)),
  h('text', {x: 10, y: 54, class: 'state'}, describe(host) + writes),
  lines.length > 0 && h('path', {d: `M0 ${CARD.height}H${item.width}`, class: 'rule'}),
  lines.map((line, i) =>
    h('text', {x: 10, y: CARD.height + (i + 1) * LINE, class: 'instance'}, line)));
}

// The table of hosts has them for the keyboard.
function box(item, dimmed) {
  const label = `${item.dots.length} ${item.from ? `via ${item.from}` : 'disconnected'}`;
  return h('g', {key: item.key, class: 'box', style: at(item)},
    h('rect', {width: item.width, height: item.height, rx: 9}),
    h('text', {x: 10, y: 18, class: 'part'}, cut(label)),
    item.dots.map((host, i) => h('a', {key: host.id, href: linkTo(host.host), tabindex: -1,
      'aria-hidden': 'true', class: stateOf(host), 'data-dimmed': dimmed(host)},
    h('circle', {r: 6, cx: 18 + (i % DOTS_ACROSS) * DOT,
      cy: 35 + Math.floor(i / DOTS_ACROSS) * DOT},
    h('title', null, `${host.host}: ${describe(host)}`)))));
}

// Hosts without an instance of the service `selected` are dimmed.
export function picture(snapshot, hosts, services, selected, width) {
  const items = itemsOf(snapshot, hosts, services);
  const leader = items.find((item) => item.host && !observes(item.host) &&
    item.key === snapshot.leader);
  const dimmed = (host) => selected !== undefined && !Object.hasOwn(selected.hosts, host.host);
  const height = Math.max(0, place(items, leader, width));
  // Edges share segments, so those of hosts in trouble are drawn last.
  const isTroubled = (item) => Number(Boolean(item.host) && stateOf(item.host) !== 'up');
  return h('svg', {viewBox: `0 0 ${width} ${height}`, role: 'group',
    class: `picture${snapshot.changes_per_s > 0 ? ' flows' : ''}`,
    'aria-label': `${some(hosts.length, 'host')}: leader and replication topology`},
  h('g', null, items.filter((item) => item.parent).sort((a, b) => isTroubled(a) - isTroubled(b))
    .map((item) => edge(item, leader))),
  h('g', null, items.map((item) =>
    (item.host ? card(item, item.key === snapshot.leader, dimmed) : box(item, dimmed)))));
}
