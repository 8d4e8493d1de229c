// alarms.js: the active alarms, and the ones that have ended.

import {every, want} from './api.js';
import {Chooser, h, note, section, table} from './dom.js';
import {badge, empty, heading, hostLink, loaded} from './widgets.js';
import {clock, duration, since} from './words.js';

/** @typedef {import('./types.js').Alarm} Alarm */
/** @typedef {import('./types.js').Snapshot} Snapshot */

const activeChooser = new Chooser('alarms', 10);
const historyChooser = new Chooser('alarms', 50);

/** @param {Alarm} alarm */
const textOf = ({code, level, host, text}) => [code, level, host, text].join(' ');

/** @param {Snapshot} snapshot @param {Alarm[]} alarms */
export const alarmList = (snapshot, alarms) => h('ul', {class: 'rows'}, alarms.map((alarm) =>
  h('li', null, badge(alarm.level, alarm.code),
    h('div', {class: 'grow'}, alarm.text, note(`To do: ${alarm.remedy}`)),
    note(`${alarm.level} for ${since(snapshot, alarm.since_s)}`))));

/** @param {Alarm[]} alarms */
const historyTable = (alarms) => table('Alarm history', [
  ['Alarm', (alarm) => [badge(alarm.level, alarm.code), ' ', alarm.text]],
  ['Severity', (alarm) => alarm.level, 'number minor'],
  ['Host', (alarm) => hostLink(alarm.code.startsWith('partition-') ? '' : alarm.host),
    'number minor'],
  ['Started', (alarm) => clock(1000 * alarm.since_s), 'number'],
  ['Duration', ({since_s: start, ended_s: end}) =>
    (end ? duration(1000 * Math.max(1, end - start)) : 'active'), 'number'],
], alarms);

/** @param {Snapshot} snapshot */
export function alarmsView(snapshot) {
  return [heading('Alarms'),
    section('Active', null, snapshot.alarms.length === 0 ? empty('No active alarms')
      : activeChooser.list(snapshot.alarms, textOf, (rows) => alarmList(snapshot, rows))),
    section(`History on ${snapshot.name}`, historyChooser.input(),
      loaded(want('alarms/history', {}, every(3)), ({alarms}) => (alarms.length === 0
        ? empty('No alarms recorded') : historyChooser.list(alarms, textOf, historyTable))))];
}
