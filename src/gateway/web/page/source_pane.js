// source_pane.js: shows the source of a promotion beside the editor, and copies the blocks and
// lines that the user picks.  The blocks come from govfsd's diff, and follow the user's edits.

import {get} from './api.js';
import {Code} from './code.js';
import {changeOf, creation, futureCopy} from './copy.js';
import {parse} from './diff.js';
import {button, h, note, redraw} from './dom.js';
import {privacyWarning, readNode} from './effects.js';
import {bytesOf, decode} from './encoding.js';
import {shownKey} from './keys.js';
import {keyOf, parentOf, pathOf, versionOf} from './words.js';

/**
 * @typedef {import('./types.js').Entry} Entry
 * @typedef {{from: number, to: number}} Range of lines, counted from 0, without `to`
 * @typedef {{source: Range, target: Range, old?: string, mark?: any}} Block a run of differing
 *   lines; `mark` follows it in the editor, where its text was `old`
 */

/** @param {string} diff @returns {Block[]} */
function blocksOf(diff) {
  const lines = parse(diff).filter(({kind}) => kind !== 'hunk');
  const signs = lines.map(({text}) => text[0]).join('');
  return [...signs.matchAll(/[-+]+/g)].map(({0: run, index = 0}) => {
    // A block follows an unchanged line, unless it is at the top.
    const {old = 0, now = 0} = lines[index - 1] ?? {};
    const added = run.replaceAll('-', '').length;
    const removed = run.length - added;
    return {source: {from: now, to: now + added}, target: {from: old, to: old + removed}};
  });
}

/** @param {any} editor @param {Range} range */
const endsOf = (editor, {from, to}) => [from, to].map((line) => editor.clipPos({line, ch: 0}));

/** @param {Code} [code] @returns {Range} */
const cursorLine = (code, {line} = code?.editor.getCursor() ?? {}) => ({from: line, to: line + 1});

export class SourcePane {
  /** @type {Code | undefined} */
  target;
  #index = 0; // of the current block
  #phonePane = 'Source';

  /**
   * @param {Entry} entry @param {string} diff
   * @param {Map<string, Entry>} missing the source of each path to create, directories first
   */
  constructor(entry, diff, missing) {
    const decoded = entry.type === 'file' && decode(bytesOf(entry));
    if (!decoded) throw new Error('The source is not a text file. Use "Copy to" on its directory.');
    this.entry = entry;
    this.key = keyOf(entry);
    this.format = decoded.format;
    this.missing = missing;
    this.blocks = blocksOf(diff);
    this.code = new Code(pathOf(this.key), decoded.text, {started: () => this.start()});
  }

  /** @param {string} source @param {string} target @param {{rev: number}} base of the target */
  static async load(source, target, base) {
    const entry = await get('entry', {path: source, committed: true, attributes: true});
    const {files: [file]} = await get('diff', {path: keyOf(entry), old_path: target});
    if (file && [[file.is, entry], [file.was, base]].some(([compared, read]) =>
      versionOf(compared ?? {rev: 0}) !== versionOf(read))) {
      throw new Error('The source or the target changed while it was read. Reload the page.');
    }
    const missing = [];
    for (let [from, to] = [keyOf(entry), target]; from && to && !await readNode(to);
      [from, to] = [parentOf(from), parentOf(to)]) missing.unshift([to, await readNode(from)]);
    return new SourcePane(entry, file?.diff ?? '', new Map(/** @type {any} */ (missing)));
  }

  /** A new file or directory is as private as its source. @param {object} change of the file */
  changes(change) {
    return [...[...this.missing].slice(0, -1).map(([key, entry]) =>
      changeOf(key, {what: 'created', entry: {...entry, relative: ''}})),
    {...change, ...this.missing.size > 0 && creation(this.entry)}];
  }

  /** @param {string} target */
  warning(target) {
    return privacyWarning([[this.key, target]],
      new Map([...this.missing].map(([key, entry]) => [key, futureCopy(entry)])));
  }

  /** Runs when either editor has loaded. */
  start() {
    const [source, target] = [this.code.editor, this.target?.editor];
    if (!source || !target) return;
    for (const block of this.blocks) {
      const ends = endsOf(target, block.target);
      block.old = target.getRange(...ends);
      block.mark = target.markText(...ends,
        {inclusiveLeft: true, inclusiveRight: true, clearWhenEmpty: false});
    }
    source.addKeyMap({Enter: () => this.#copyLine(false)});
    source.on('cursorActivity', () => {
      const {line} = source.getCursor();
      const i = this.blocks.findIndex(({source: {from, to}}) => from <= line && line < to);
      if (i >= 0) this.#index = i;
      this.#paint();
    });
    target.on('cursorActivity', () => this.#paint());
    this.#goTo(0);
  }

  #paint() {
    const mark = (/** @type {Code} */ code, /** @type {string} */ kind,
      /** @type {(Range | false)[]} */ ranges) => code.highlight([
      ...ranges.flatMap((range, i) => (!range ? [] : {...range,
        to: Math.max(range.to, range.from + 1),
        name: `${range.to > range.from ? kind : 'gap'}${i === this.#index ? ' current' : ''}`})),
      {...cursorLine(code), name: 'cursor-line'}]);
    mark(this.code, 'added', this.blocks.map(({source}) => source));
    mark(/** @type {Code} */ (this.target), 'removed', this.blocks.map((block) => {
      const {from, to} = block.mark.find() ?? {};
      return from && this.#stateOf(block) !== 'copied' &&
        {from: from.line, to: to.line + Math.sign(to.ch)};
    }));
    redraw();
  }

  /** The target's cursor stays, so that no place is suggested. @param {number} index */
  #goTo(index) {
    const block = this.blocks.at(index % this.blocks.length);
    if (block) {
      this.code.editor.setCursor(block.source.from, 0);
      this.code.editor.scrollIntoView(null, 100);
      this.target?.editor.scrollIntoView(block.mark.find()?.from, 100);
      this.#index = this.blocks.indexOf(block);
    }
    this.#paint();
  }

  /** Only a target with mixed line ends has carriage returns in its text. @param {Range} range */
  #sourceText(range) {
    const text = this.code.editor.getRange(...endsOf(this.code.editor, range));
    return this.target?.original.includes('\r') ? text : text.replaceAll('\r\n', '\n');
  }

  /** @param {Block} block */
  #stateOf({mark, old, source}) {
    const {from, to} = mark.find() ?? {};
    const text = from?.ch === 0 ? this.target?.editor.getRange(from, to) : null;
    return text === this.#sourceText(source) ? 'copied' : text === old ? 'differs' : 'edited';
  }

  /** @param {string} text @param {unknown[]} ends of what it replaces in the target */
  #put(text, ends) {
    const editor = this.target?.editor;
    editor.setSelection(...ends);
    editor.replaceSelection(text);
    editor.scrollIntoView(null, 100);
    this.#phonePane = 'Target';
    this.#paint();
  }

  /** An insertion goes below the cursor's line, or above it if the cursor is at its start. */
  #insertionLine() {
    const {line, ch} = this.target?.editor.getCursor() ?? {};
    return line + Number(ch > 0);
  }

  /** @param {boolean} replaces */
  #copyLine(replaces) {
    const at = this.#insertionLine();
    const ends = endsOf(this.target?.editor,
      replaces ? cursorLine(this.target) : {from: at, to: at});
    const text = this.#sourceText(cursorLine(this.code)).replace(/\n$/, '');
    // A target that ends without a line end keeps that.
    this.#put((ends[0].ch > 0 ? '\n' : '') + text + (ends[1].ch > 0 ? '' : '\n'), ends);
    if (replaces) this.target?.editor.setCursor(ends[0].line); // a second click changes no more
  }

  #controls() {
    const block = this.blocks[this.#index];
    const state = block && this.#stateOf(block);
    const at = this.#insertionLine();
    return [block && h('div', {class: 'buttons'},
      button('Previous', () => this.#goTo(this.#index - 1)),
      button('Next', () => this.#goTo(this.#index + 1)),
      // A disabled button would lose the keyboard's focus.
      button('Replace block', () => state === 'differs' &&
        this.#put(this.#sourceText(block.source), Object.values(block.mark.find())),
      {'aria-disabled': String(state !== 'differs')}),
      h('p', {role: 'status'}, `Block ${this.#index + 1} of ${this.blocks.length}: ${state}`)),
    h('div', {class: 'buttons'}, h('p', null, `Source line ${cursorLine(this.code).to}:`),
      button(at > 0 ? `Insert after line ${at}` : 'Insert at the top',
        () => this.#copyLine(false), {key: 'insert'}),
      button(`Replace line ${cursorLine(this.target).to}`,
        () => this.#copyLine(true), {key: 'replace'}))];
  }

  /** @param {string} target */
  view(target) {
    const panes = /** @type {[string, string, Code][]} */ ([
      ['Source', `${shownKey(this.key)}, revision ${this.entry.rev}`, this.code],
      ['Target', shownKey(target), this.target]]);
    return h('div', {key: 'promotion', class: 'promotion'},
      h('div', {class: 'bar'}, this.code.editor && this.target?.editor && this.#controls()),
      h('div', {class: 'buttons sides'}, panes.map(([side]) => button(side, () => {
        this.#phonePane = side;
        redraw();
      }, {'aria-pressed': String(side === this.#phonePane)}))),
      panes.map(([side, label, code]) =>
        h('div', {class: `pane ${side.toLowerCase()}${side === this.#phonePane ? ' shown' : ''}`},
          note([h('strong', null, side), ' ', h('span', {class: 'path'}, label)]),
          code.view())));
  }
}
