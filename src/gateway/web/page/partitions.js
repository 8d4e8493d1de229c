// partitions.js: the overview's list of partitions.

import {note, section, table} from './dom.js';
import {badge, hostLink} from './widgets.js';

/**
 * @typedef {{host: string, state: string, selected: boolean}} PartitionHost
 * @typedef {{name: string, state: string, health: string, problem: string, leader: string,
 *   selector: string, hosts: PartitionHost[]}} Partition
 */

/** @type {Record<string, string>} */
const TONES = {ok: 'ok', degraded: 'warning', down: 'critical'};

/** @param {PartitionHost} host */
function hostWithState({host, state, selected}) {
  const shown = state === 'up' && !selected ? 'leaving' : state;
  return [hostLink(host), shown !== 'up' && ` (${shown})`, ' '];
}

/** @param {Partition} partition */
function healthOf({health, state, problem}) {
  return [badge(TONES[health] ?? 'info', health === 'pending' ? state : health),
    problem && note(problem)];
}

/** gov partition stores the label db as "db,ring=db". @param {string} selector */
const asTyped = (selector) =>
  selector.split(',').filter((word, i, words) => word !== `ring=${words[i - 1]}`).join(',');

/** @param {{partitions?: Partition[]}} snapshot */
export function partitionSection({partitions}) {
  return partitions && section('Partitions', null, table('Partitions', [
    ['Partition', (one) => one.name],
    ['Health', healthOf],
    ['Leader', (one) => hostLink(one.leader)],
    ['Hosts', (one) => one.hosts.map(hostWithState)],
    ['Labels', (one) => asTyped(one.selector), 'minor'],
  ], partitions, (one) => one.name));
}
