// metadata.js: shows the content of a service instance as a table, if it has keys and values.

import {h} from './dom.js';
import {count, name} from './words.js';

const TEXT_LENGTH = 1023; // the longest valid instance line
const OPEN_ROWS = 5;

/** @param {string} text */
const shortened = (text) =>
  name(text.slice(0, TEXT_LENGTH)) + (text.length > TEXT_LENGTH ? '…' : '');

/** @param {string} key @param {unknown} value @returns {string[][]} */
function flatten(key, value) {
  if (value === null || typeof value !== 'object' || Array.isArray(value)) {
    return [[key, typeof value === 'string' ? value : JSON.stringify(value)]];
  }
  // Nacos and Curator keep the application's own keys in "metadata".
  const prefix = key === '' || key === 'metadata' ? '' : `${key}.`;
  return Object.entries(value).flatMap(([inner, one]) => flatten(prefix + inner, one));
}

/** Reads a JSON object, or lines of KEY=VALUE. @param {string} text @returns {string[][] | null} */
function pairsOf(text) {
  if (!text.startsWith('{')) {
    const lines = text.split(/\r?\n/).map((line) => line.match(/^([\w.-]+) ?= ?(.*)$/)?.slice(1));
    return lines.includes(undefined) ? null : /** @type {string[][]} */ (lines);
  }
  try {
    // JSON.parse() would round a 64-bit ID, so numbers are read as text.
    return flatten('', JSON.parse(text.replace(/"(?:[^"\\]|\\.)*"|(-?\d[\d.eE+-]*)/g,
      (token, number) => (number ? `"${number}"` : token))));
  } catch {
    return null;
  }
}

/** @param {string[][]} pairs */
const pairTable = (pairs) => h('dl', {class: 'pairs'}, pairs.map(([key, value]) =>
  [h('dt', null, shortened(key)), h('dd', null, h('code', null, shortened(value)))]));

/** @param {string} content */
export function metadata(content) {
  const pairs = pairsOf(content.trim());
  if (!pairs) return h('code', null, shortened(content.trim().replace(/\s+/g, ' ')));
  return [pairTable(pairs.slice(0, OPEN_ROWS)), pairs.length > OPEN_ROWS &&
    h('details', null, h('summary', null, `${count(pairs.length - OPEN_ROWS)} more`),
      pairTable(pairs.slice(OPEN_ROWS)))];
}
