// rules.js: shows the rules that apply to a path, and sets those of a directory.

import {reviewAndCommit} from './commit.js';
import {ask, button, field, h, note, table} from './dom.js';
import {shownKey} from './keys.js';
import {badge, empty, fileLink} from './widgets.js';
import {keyOf, name, pathField, pathOf, some} from './words.js';

/** @typedef {import('./types.js').Rules} Rules */

/** @type {Record<string, string>} */
const TITLES = {'gov.check': 'Validation', 'gov.approve': 'Approval',
  'gov.freeze': 'Freeze window', 'gov.guard': 'Lock required to write'};

const EXAMPLES = {'gov.check': '*.json: json, *.yml *.yaml: yaml',
  'gov.approve': '1, or 2 from sre', 'gov.freeze': 'Fri 16:00 - Mon 08:00 Europe/Berlin'};

/** govfsd appends a group's ID or a zone's rule in brackets. @param {string} value */
export const asTyped = (value) => value.replace(/\[[^[]*\]$/, '');

/** @param {Rules} [rules] */
export const ruleBadges = (rules) => rules && h('span', {class: 'badges'},
  rules.validators.map((validator) => badge('neutral', `validator: ${name(validator)}`)),
  rules.approvals > 0 && badge('info', `needs ${some(rules.approvals, 'approval')}`),
  rules.frozen && badge('warning', 'frozen'),
  !rules.writable && badge('neutral', 'read-only'));

/** @param {string} key @param {Rules} rules */
function askRules(key, {rules}) {
  const title = `Set the rules of ${shownKey(key)}`;
  const own = new Map(rules.filter((one) => one.path && pathOf(keyOf(one)) === pathOf(key))
    .map(({rule, value}) => [rule, asTyped(value)]));
  ask(title, [
    Object.entries(EXAMPLES).map(([rule, example]) => [
      field(TITLES[rule], rule, {value: own.get(rule)}), note(`For example: ${example}`)]),
    h('p', null, 'An empty field removes the rule. The rules of parent directories still apply.'),
  ], 'Continue', async (fields) => {
    const changed = Object.keys(EXAMPLES).filter((rule) => fields[rule] !== (own.get(rule) ?? ''));
    if (changed.length === 0) return 'Nothing changed.';
    const attributes =
      Object.fromEntries(changed.map((rule) =>
        [rule, fields[rule].replace(/^(\s*\d+\s+from\s+)@/, '$1').trim() || null]));
    return reviewAndCommit({title, verb: 'Set rules',
      body: {changes: [{...pathField(key), attributes}]}});
  });
}

/** @param {string} key @param {Rules} rules */
export const rulesTab = (key, rules) => [ruleTable(rules), rules.allowed.includes('set_rules') &&
  h('div', {class: 'buttons footer'}, button('Set rules…', () => askRules(key, rules)))];

/** @param {Rules} rules */
function ruleTable({rules}) {
  if (rules.length === 0) {
    return empty('No rules apply to this path',
      'See govfs-rules(7) for validators, approval and freeze windows.');
  }
  return table('Rules', [
    ['Rule', ({rule}) => TITLES[rule] ?? rule],
    ['Attribute', ({rule}) => h('code', null, rule), 'minor'],
    ['Value', ({value}) => h('code', null, name(asTyped(value)))],
    ['Set on', (rule) => fileLink(rule)],
  ], rules);
}
