// The JavaScript side of promotion.sh, which copies it beside the console's modules.

import assert from 'node:assert';
import {spawnSync} from 'node:child_process';
import fs from 'node:fs';

import {parse} from './diff.js';
import {decode, encode} from './encoding.js';
import {applySteps, placeSteps, stepsOf} from './steps.js';

/** @typedef {import('./steps.js').Step} Step */
/** @typedef {{bom: boolean, ends: string[], isOpen: boolean}} Style isOpen: no last line end */

const ROUNDS = 1500;
const BOM = '\ufeff';
const LINES = ['a=1', 'a=2', 'b = 1', 'b = é', 'export c=1', 'export d=1', 'set x 1', 'set x 2',
  'set y 1', '  - item', 'key: value ', '', '}', '# a=1', '-- a', '++ b', '@@ -1 +1 @@', '\t'];

const [top, mode, ...args] = process.argv.slice(2);

/** The steps for each pair of texts, from one run of diff(1). @param {string[][]} pairs */
function stepsOfAll(pairs) {
  const cwd = fs.mkdtempSync(`${top}/pairs`);
  ['old', 'new'].forEach((side, k) => {
    fs.mkdirSync(`${cwd}/${side}`);
    pairs.forEach((pair, i) => fs.writeFileSync(`${cwd}/${side}/${i}`, pair[k]));
  });
  const {stdout} = spawnSync('diff', ['-ru', 'old', 'new'],
    {cwd, encoding: 'utf8', maxBuffer: 64 << 20});
  const all = pairs.map(() => /** @type {Step[]} */ ([]));
  for (const section of stdout.split(/^diff -ru old\//m).slice(1)) {
    all[parseInt(section, 10)] = stepsOf(parse(section.slice(section.indexOf('\n') + 1)));
  }
  return all;
}

/** As promote.js does it; null if it refuses. @param {string[]} pair @param {Step[]} steps */
function promote(pair, steps) {
  const [old, source] = pair.map((text) => decode(Buffer.from(text)));
  if ((old.format.lineEnds === 'mixed') !== (source.format.lineEnds === 'mixed')) return null;
  return Buffer.from(encode(applySteps(old.text, source.text, steps), old.format)).toString();
}

/** @param {string[]} pair @param {Step[]} all @param {Step[]} chosen */
function promoteOrAsk(pair, all, chosen) {
  let isAsked = false;
  const placed = placeSteps(...pair, all, chosen, () => isAsked = true);
  return isAsked ? '?' : promote(pair, placed).replaceAll('\n', '|');
}

/**
 * @param {string} oldLines @param {string} newLines @param {string} number
 * @param {string} [how] "alone": without the removal of the same name
 */
function tick(oldLines, newLines, number, how) {
  const pair = [oldLines, newLines].map((lines) => lines.replaceAll('|', '\n'));
  const [steps] = stepsOfAll([pair]);
  const ticked = steps.find(({now}) => now === Number(number));
  const removal = how === 'alone' ? undefined : steps[ticked.replaces];
  return promoteOrAsk(pair, steps, [removal, ticked].filter(Boolean));
}

/** @param {string} oldLines @param {string} newLines @param {string[]} labels "-OLD" or "+NEW" */
function select(oldLines, newLines, ...labels) {
  const pair = [oldLines, newLines].map((lines) => lines.replaceAll('|', '\n'));
  const [target, source] = pair.map((text) => text.split('\n'));
  const [steps] = stepsOfAll([pair]);
  return promoteOrAsk(pair, steps, steps.filter(({old, now}) =>
    labels.includes(old ? `-${target[old - 1]}` : `+${source[now - 1]}`)));
}

let state = 0;

/** A seeded number from 0 to n - 1. @param {number} n */
function below(n) {
  state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
  return Math.floor(state / 2 ** 32 * n);
}

/** @template T @param {T[]} list */
const pick = (list) => list[below(list.length)];

/** @returns {Style} */
const randomStyle = () => ({bom: below(5) === 0, isOpen: below(4) === 0,
  ends: pick([['\n'], ['\n'], ['\r\n'], ['\n', '\r\n']])});

/** @param {string[]} lines @param {Style} style */
const textOf = (lines, {bom, ends, isOpen}) => (bom ? BOM : '') +
  lines.map((line, i) => line + (isOpen && i === lines.length - 1 ? '' : pick(ends))).join('');

function randomPair() {
  const old = Array.from({length: below(20)}, () => pick(LINES));
  const edited = [...below(3) ? [] : [pick(LINES)], ...old.flatMap((line) =>
    (below(4) ? [line] : pick([[], [pick(LINES)], [line, pick(LINES)]])))];
  const style = randomStyle();
  return [textOf(old, style), textOf(edited, below(3) ? style : randomStyle())];
}

/** @param {string} text */
const linesOf = (text) => text.replace(BOM, '').split(/(?<=\n)/).filter(Boolean);

/**
 * Is the text made of exactly these lines, each list in its order?  A line without a line end gets
 * one unless it stays the last.  An added line may have either line end.
 * @param {string} text @param {string[]} kept @param {string[]} added @returns {boolean}
 */
function interleaves(text, kept, added) {
  if (kept.length + added.length === 0) return text === '';
  const isLast = kept.length + added.length === 1;
  const ended = (/** @type {string} */ line) => [`${line}\n`, `${line}\r\n`];
  const forms = (/** @type {string} */ line) =>
    (line.endsWith('\n') || isLast ? [line] : ended(line));
  const addedForms = (/** @type {string} */ line) =>
    (line.endsWith('\n') ? ended(line.replace(/\r?\n$/, '')) : forms(line));
  return (kept.length > 0 && forms(kept[0]).some((form) => text.startsWith(form) &&
      interleaves(text.slice(form.length), kept.slice(1), added))) ||
    (added.length > 0 && addedForms(added[0]).some((form) => text.startsWith(form) &&
      interleaves(text.slice(form.length), kept, added.slice(1))));
}

/** @param {string[]} pair @param {Step[]} steps @returns {boolean} false: it was refused */
function checkPromotion(pair, steps) {
  const [old, source] = pair;
  const chosen = steps.filter(() => below(2));
  const result = promote(pair, chosen);
  if (result === null) return false;
  const context = JSON.stringify({old, source, chosen, result});
  const kept = linesOf(old).filter((_, i) => !chosen.some((step) => step.old === i + 1));
  const added = linesOf(source).filter((_, i) => chosen.some((step) => step.now === i + 1));
  assert(result.startsWith(BOM) === old.startsWith(BOM), `the BOM has changed: ${context}`);
  assert(interleaves(result.replace(BOM, ''), kept, added), `other bytes changed: ${context}`);
  assert(promote(pair, []) === old, `an empty selection changes the file: ${context}`);
  const plain = (/** @type {string} */ text) => text.replace(BOM, '').replaceAll('\r', '');
  assert(plain(promote(pair, steps)) === plain(source), `all is not the source: ${context}`);
  return true;
}

/** @param {string} seed */
function random(seed) {
  state = Number(seed);
  const pairs = Array.from({length: ROUNDS}, randomPair);
  const accepted = stepsOfAll(pairs).filter((steps, i) => checkPromotion(pairs[i], steps));
  assert(accepted.filter((steps) => steps.length > 1).length > ROUNDS / 2, 'too few differences');
  return `${ROUNDS} promotions`;
}

/**
 * Each has the lines before all sections, a section's first line, a setting, a section's last
 * lines, and the lines after all sections.  JSON's last members are fixed, so that commas are too.
 */
const FORMATS = {
  ini: [[], (s) => `[${s}]`, (k, v) => `${k}=${v}`, [''], []],
  yaml: [[], (s) => `${s}:`, (k, v) => `  ${k}: ${v}`, ['  end: x'], []],
  json: [['{'], (s) => `"${s}": {`, (k, v) => `  "${k}": "${v}",`, ['  "end": "x"', '},'],
    ['"end": {}}']],
  xml: [['<all>'], (s) => `<section name="${s}">`, (k, v) => `  <${k}>${v}</${k}>`,
    ['</section>'], ['</all>']],
  nginx: [[], (s) => `upstream ${s} {`, (k, v) => `  ${k} ${v};`, ['}'], []],
};

/** @param {string} side */
const randomSections = (side) => ['a', 'b', 'c'].map((name) => [below(2) ? name : `${name}-${side}`,
  Object.fromEntries(['host', 'port', 'size', 'user'].filter(() => below(3))
    .map((key) => [key, `${name}${below(2)}`]))]);

/** @param {string} format @param {[string, object][]} sections */
function formatted(format, sections) {
  const [first, open, setting, close, last] = FORMATS[format];
  return [...first, ...sections.flatMap(([name, settings]) => [open(name),
    ...Object.entries(settings).map((one) => setting(...one)), ...close]), ...last, ''].join('\n');
}

/**
 * Promotes one setting of each generated pair.  If asked, it chooses the top of the right section.
 * Prints the results with the settings that they must have, for promotion.py to parse.
 * @param {string} seed
 */
function settings(seed) {
  state = Number(seed);
  const rounds = Object.keys(FORMATS).flatMap((format) => Array.from({length: 200}, () =>
    ({format, old: randomSections('prod'), source: randomSections('staging')})));
  const pairs = rounds.map(({format, old, source}) =>
    [formatted(format, old), formatted(format, source)]);
  return JSON.stringify(stepsOfAll(pairs).flatMap((all, i) => {
    const {format, old, source} = rounds[i];
    const [, open, setting] = FORMATS[format];
    const [oldLines, newLines] = pairs[i].map((text) => ['', ...text.split('\n')]);
    const n = below(old.length);
    const [name, values] = old[n];
    const [key, value] = pick(Object.entries(source[n][1])) ?? [];
    if (!key || values[key] === value) return [];
    const chosen = all.filter((step) => oldLines[step.old] === setting(key, values[key]) ||
      newLines[step.now] === setting(key, value));
    const placed = placeSteps(...pairs[i], all, chosen, () => oldLines.indexOf(open(name)));
    values[key] = value;
    return {format, text: promote(pairs[i], placed), want: Object.fromEntries(old)};
  }));
}

console.log({tick, select, random, settings}[mode](...args));
