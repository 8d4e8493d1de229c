// chart.js: one metric of the last hour, with axes.  A time without data is a gap in the line.

import {h} from './dom.js';

/** @typedef {{time_s: number, value?: number}} Sample */

const HOUR_S = 3600;
const STEP_S = 10; // between two samples of govfsd
const WIDTH = 360;
const HEIGHT = 80;
const TIMES = ['60 min ago', '30 min ago', 'now'];

/** A round number whose half is round too. @param {number} peak @param {number} least */
function axisTop(peak, least) {
  const wanted = Math.max(peak, least);
  const unit = 10 ** Math.floor(Math.log10(wanted));
  return unit * ([1, 2, 4, 6, 8].find((n) => n * unit >= wanted) ?? 10);
}

/** Splits the samples where one has no value, or is missing. @param {Sample[]} samples */
function runsOf(samples) {
  /** @type {Required<Sample>[][]} */
  const runs = [];
  samples.forEach(({time_s, value}, i) => {
    if (value === undefined) return;
    const last = samples[i - 1];
    if (last?.value === undefined || time_s - last.time_s >= 2 * STEP_S) runs.push([]);
    runs[runs.length - 1].push({time_s, value});
  });
  return runs;
}

/**
 * @param {{title: string, print: (value: number) => string, least: number}} metric `least` is the
 *   lowest top of the axis
 * @param {Sample[]} samples oldest first
 */
export function chart({title, print, least}, samples) {
  const {time_s: end, value: latest} = samples[samples.length - 1];
  const runs = runsOf(samples.filter(({time_s}) => time_s >= end - HOUR_S && time_s <= end));
  const peak = Math.max(0, ...runs.flat().map(({value}) => value));
  const top = axisTop(peak, least);
  const x = (/** @type {Sample} */ {time_s}) => (WIDTH * (1 - (end - time_s) / HOUR_S)).toFixed(1);
  const lines = runs.map((run) =>
    run.map((one) => `${x(one)} ${(HEIGHT * (1 - one.value / top)).toFixed(1)}`).join('L'));
  const labels = (/** @type {string} */ kind, /** @type {string[]} */ texts) =>
    h('div', {class: `axis ${kind}`}, texts.map((text) => h('span', null, text)));
  return h('figure', null,
    h('figcaption', null, title,
      h('strong', null, latest === undefined ? 'no data' : print(latest))),
    labels('values', [print(top), print(top / 2), '0']),
    h('svg', {viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img',
      'aria-label': `${title}: ${runs.length > 0 ? `peak ${print(peak)}` : 'no data'}`},
    h('path', {class: 'area',
      d: lines.map((line, i) => `M${x(runs[i][0])} ${HEIGHT}L${line}V${HEIGHT}Z`).join('')}),
    h('path', {class: 'grid',
      d: `M0 0H${WIDTH}M0 ${HEIGHT / 2}H${WIDTH}M${WIDTH / 2} 0V${HEIGHT}`}),
    // "h0" draws a run of one sample as a dot.
    h('path', {class: 'line', d: lines.map((line) => `M${line}h0`).join('')})),
    labels('times', TIMES));
}
