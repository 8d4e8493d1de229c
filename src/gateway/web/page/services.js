// services.js: services with their instances, which can be disabled and enabled.

import {cached, change, every, mayOperate, scan, seesCluster} from './api.js';
import {ask, button, Chooser, h, note, table} from './dom.js';
import {decodedUrl, shownName, shownNames} from './keys.js';
import {metadata} from './metadata.js';
import {may, mayBreakGlass} from './permissions.js';
import {
  badge, checkbox, empty, fileLink, heading, hostLink, loaded, reasonField, tabs,
} from './widgets.js';
import {count, duration, keyOf, name, parentOf, pathField, pathOf, since} from './words.js';

/**
 * @typedef {import('./types.js').Fields} Fields
 * @typedef {import('./types.js').Snapshot} Snapshot
 * @typedef {{name: string, up: number, disabled: number, lost: number, no_address?: number,
 *   hosts: Record<string, number>}} Service
 * @typedef {{name: string, path: string, host?: string, state: 'up' | 'disabled' | 'lost',
 *   registered: boolean, heartbeat_age_s?: number, lost_s?: number, cause?: string,
 *   content?: string, meta?: Record<string, string>, ignored?: string[],
 *   disabled?: {by: string, why: string, since_s: number}}} Instance
 */

const TONES = {up: 'ok', disabled: 'warning', lost: 'critical'};
const STATES = /** @type {const} */ (['up', 'disabled', 'lost']);

const serviceChooser = new Chooser('services', 50);
let shown = {service: '', chooser: new Chooser('instances', 50)};

/** @returns {{value?: Service[], error?: Error}} */
export const allServices = () => cached('services',
  async () => (await scan('services', {}, 'services', Infinity)).services, every(3));

/** @param {Service} service */
export const serviceTone = ({up, lost}) => (up === 0 ? 'critical' : lost > 0 ? 'warning' : 'ok');

/** A gateway's service is named PROTOCOL:PATH. @param {string} text */
export function serviceName(text) {
  const [, protocol, path] = text.match(/^(nacos|zk|etcd):(.*)$/s) ?? [];
  if (!protocol) return name(text);
  return `${protocol}:${shownNames({path: `${protocol}/${path}`}).slice(1).join('/')}`;
}

/** @param {Service} service */
export const serviceLink = (service, label = serviceName(service.name)) =>
  h('a', {href: `#/services/${encodeURIComponent(service.name)}`}, label);

/** @param {Service[]} services */
const serviceTable = (services) => table('Services', [
  ['Service', (one) => serviceLink(one)],
  ['Health', (one) => (one.no_address
    ? badge('warning', `${count(one.no_address)} without an address`)
    : badge(serviceTone(one),
      {ok: 'healthy', warning: 'degraded', critical: 'down'}[serviceTone(one)]))],
  ['Instances', (one) => h('div', {class: 'meter'}, STATES.map((state) => one[state] > 0 &&
    h('span', {class: TONES[state], style: `flex: ${one[state]}`}))), 'minor'],
  ['Up', (one) => count(one.up), 'number'],
  ['Disabled', (one) => count(one.disabled), 'number minor'],
  ['Lost', (one) => count(one.lost), 'number'],
  ['Hosts', (one) => count(Object.keys(one.hosts).length), 'number minor'],
], services, (one) => one.name);

/** @param {Instance} instance */
const instanceName = (instance) => decodedUrl(shownName(instance)) || shownName(instance);

/** The consumers of znodes and etcd keys know no flag. @param {Instance} instance */
const mayToggle = (instance) => !/^(zk|etcd)\//.test(instance.path) &&
  (mayOperate() || may('write', parentOf(keyOf(instance))));

/** @param {Instance} instance @param {number} up how many instances of the service are up */
function toggle(instance, up) {
  const verb = instance.disabled ? 'Enable' : 'Disable';
  const title = `${verb} ${instanceName(instance)}`;
  const directory = parentOf(keyOf(instance));
  const explain = (/** @type {boolean} */ mayOverride) => (/** @type {Fields} */ fields) => [
    h('p', null, instance.disabled ? 'Consumers may use this instance again.'
      : 'Consumers are told not to use this instance. It keeps running, and stays disabled ' +
        'if it registers again.'),
    instance.state === 'up' && up === 1 &&
      h('p', {class: 'problem'}, 'This is the last instance of the service that is up.'),
    reasonField(Boolean(fields.break_glass)),
    mayOverride &&
      checkbox('Break glass: bypass approval and freeze windows (logged)', 'break_glass'),
  ];
  const submit = async (/** @type {Fields} */ {message, break_glass: bypass}) => {
    const {proposal} = await change(`instances/${verb.toLowerCase()}`,
      {...pathField(keyOf(instance)), message, break_glass: Boolean(bypass)});
    return proposal ? `Proposal ${proposal} is waiting for review.`
      : `${instanceName(instance)} is ${verb.toLowerCase()}d.`;
  };
  return button(`${verb}…`, async () => ask(title, explain(await mayBreakGlass([directory])), verb,
    submit, instance.disabled ? 'primary' : 'danger'), {key: 'toggle', 'aria-label': title});
}

/** @param {Snapshot} snapshot @param {Instance} instance */
function status(snapshot, {state, disabled, registered, lost_s: lost, cause, ignored}) {
  const why = cause?.replace('-', ' ');
  return [cause === 'no-address' ? badge('warning', 'no address') : badge(TONES[state], state),
    disabled && note(name([disabled.by, disabled.why].filter(Boolean).join(': '))),
    lost ? note(`${why} ${since(snapshot, lost)} ago`)
      : (!registered || (why && state === 'lost')) && note(why ?? 'not registered'),
    ignored && note(name(`ignored: ${ignored.join(' ')}`))];
}

/** KEY=VALUE selects by whole labels. @param {Instance} one */
function searchText(one) {
  const text = String(shown.chooser.text);
  if (!text.includes('=')) return [instanceName(one), one.host, one.content].join(' ');
  const labels = Object.entries(one.meta ?? {}).map((pair) => pair.join('=').toLowerCase());
  return text.trim().split(/[ ,]+(?=[^ ,]+=)/).every((label) => labels.includes(label)) ? text : '';
}

/** @param {Snapshot} snapshot @param {Instance[]} all @param {import('./types.js').Route} route */
function instanceList(snapshot, all, {rest, tab}) {
  const having = (/** @type {string} */ state) =>
    all.filter((one) => !state || one.state === state);
  const up = having('up').length;
  const choices = [['', 'All'], ['up', 'Up'], ['disabled', 'Disabled'], ['lost', 'Lost']]
    .map(([state, title]) => [state, `${title} (${count(having(state).length)})`]);
  return [
    h('div', {class: 'bar tabbed'}, tabs(`#/services/${rest}`, tab, choices),
      shown.chooser.input()),
    shown.chooser.list(having(tab), searchText,
      (rows) => table('Instances', [
        ['Instance', (one) => (one.registered ? fileLink(one, '', instanceName(one))
          : h('code', null, instanceName(one)))],
        ['State', (one) => status(snapshot, one)],
        ['Host', (one) => hostLink(one.host), 'minor'],
        ['Metadata', (one) => metadata(one.content ?? ''), 'minor'],
        ['Heartbeat', ({heartbeat_age_s: age}) => (age === undefined ? '–'
          : `${duration(1000 * age)} ago`), 'number minor'],
        ['Action', (one) => mayToggle(one) && toggle(one, up), 'number'],
      ], rows, (one) => keyOf(one)))];
}

/** @param {Snapshot} snapshot @param {import('./types.js').Route} route */
export function servicesView(snapshot, route) {
  if (!route.rest) {
    return [heading('Services', null, serviceChooser.input()), h('section', null,
      loaded(allServices(), (all) => (all.length > 0
        ? serviceChooser.list(all, (one) => serviceName(one.name), serviceTable)
        : empty(seesCluster() ? 'No services' : "No services in your account's allowed paths",
          'An instance registers by creating status/SERVICE/NAME.'))))];
  }
  const service = pathField(route.rest).path ?? pathOf(route.rest);
  if (shown.service !== service) shown = {service, chooser: new Chooser('instances', 50)};
  const load = () => scan('services', {name: service}, 'instances', Infinity);
  return [
    heading([h('a', {href: '#/services'}, 'Services'), h('span', {class: 'separator'}, '/'),
      serviceName(service)]),
    h('section', null, loaded(cached(['instances', service], load, every(2)),
      ({instances}) => instanceList(snapshot, instances, route)))];
}
