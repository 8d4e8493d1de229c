// code.js: a CodeMirror 5 instance that survives redraws.  The library loads on first use.

import {h, redraw, render} from './dom.js';
import {name} from './words.js';

/** @type {[RegExp, string][]} assets.c embeds these modes */
const MODES = [
  [/\.json$/i, 'application/json'], [/\.ya?ml$/i, 'yaml'], [/\.toml$/i, 'toml'],
  [/\.(xml|html?)$/i, 'xml'], [/nginx.*\.conf$/i, 'nginx'], [/\.(sh|bash|env)$/i, 'shell'],
  [/\.(properties|ini|conf|cfg|cnf|service)$/i, 'properties'],
];
// Control and bidirectional characters.  CodeMirror drops the u flag, which \p{...} would need.
const INVISIBLE =
  /[^ -~\u00a0-\ufefe\uff00-\uffff]|[\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069]/;
const LIBRARY = './codemirror.js';
const MAKEFILE = /(^|\/)(GNU)?makefile(\.\w+)?$|\.mk$/i;
const TAB_COLUMNS = 4;

/** @typedef {{line: number, ch: number}} Position */

/**
 * With mixed line ends, a line's carriage return is its last character in the editor.
 * @param {any} editor @param {number} line @returns {Position}
 */
const endOfText = (editor, line) => ({line, ch: editor.getLine(line).replace(/\r$/, '').length});

/**
 * Keeps the cursor before a carriage return, except for a step across it to the next line.
 * @param {any} editor
 * @param {{ranges: {anchor: Position, head: Position}[], origin?: string,
 *   update: (ranges: object[]) => void}} selection
 */
function stayBeforeLineEnd(editor, selection) {
  const from = editor.getCursor();
  const limit = (/** @type {Position} */ to) => {
    const end = endOfText(editor, to.line);
    const isStep = selection.origin === '+move' && from.line === end.line && from.ch === end.ch;
    return to.ch > end.ch && !isStep ? end : to;
  };
  selection.update(selection.ranges.map(({anchor, head}) =>
    ({anchor: limit(anchor), head: limit(head)})));
}

/**
 * CodeMirror's own command also indents the rest of the line anew, which changes YAML's meaning.
 * @param {any} editor
 */
function breakLine(editor) {
  editor.replaceSelections(editor.listSelections().map((/** @type {any} */ range) => {
    const [from, to] = [range.from(), range.to()];
    const [indentation] = editor.getLine(from.line).slice(0, from.ch).match(/^[ \t]*/);
    return (editor.getLine(to.line).slice(to.ch).endsWith('\r') ? '\r\n' : '\n') + indentation;
  }), 'end', '+input');
  editor.scrollIntoView(null);
}

export class Code {
  /** @type {any} the CodeMirror object, for which Debian has no types */
  editor;
  #element = document.createElement('div');
  /** @type {(() => void)[]} */
  #unmark = [];
  /** @type {[unknown, string][]} */
  #highlighted = [];
  #started = false;

  /**
   * @param {string} path @param {string} text
   * @param {{line?: number, save?: () => void, started?: () => void}} options without `save`, the
   *   text is read-only
   */
  constructor(path, text, options) {
    this.path = path;
    this.original = text;
    this.options = options;
  }

  /** @returns {string} */
  get text() {
    return this.editor?.getValue() ?? this.original;
  }

  get modified() {
    return this.text !== this.original;
  }

  view() {
    return h('div', {key: 'code', class: `code-box${this.options.save ? ' editable' : ''}`,
      mount: (/** @type {HTMLElement} */ parent) => {
        if (this.#element.parentNode === parent) return;
        parent.replaceChildren(this.#element);
        this.editor?.refresh();
        if (this.#started) return;
        this.#started = true;
        import(LIBRARY).then(() => this.#start(),
          () => render(this.#element, 'The editor could not be loaded. Reload the page.'));
      }});
  }

  #start() {
    const {line, save} = this.options;
    const usesTabs = /^\t/m.test(this.original) || MAKEFILE.test(this.path);
    this.editor = Reflect.get(globalThis, 'CodeMirror')(this.#element, {
      value: this.original, mode: MODES.find(([pattern]) => pattern.test(this.path))?.[1] ?? null,
      theme: 'govfs', lineNumbers: true, lineWrapping: true, matchBrackets: true,
      readOnly: !save, autofocus: Boolean(save), cursorBlinkRate: save ? 530 : -1,
      smartIndent: false, electricChars: false, indentWithTabs: usesTabs,
      tabSize: TAB_COLUMNS, indentUnit: usesTabs ? TAB_COLUMNS : 2,
      lineSeparator: this.original.includes('\r') ? '\n' : null,
      specialChars: INVISIBLE,
      screenReaderLabel: `Content of ${this.path}`,
      // Tab must move the focus, or a keyboard user could not leave the editor.
      extraKeys: {'Tab': false, 'Shift-Tab': false, 'Ctrl-S': save, 'Cmd-S': save,
        'Ctrl-I': 'insertTab', 'Enter': breakLine, 'Shift-Enter': breakLine},
    });
    if (this.original.includes('\r')) {
      this.editor.on('beforeSelectionChange', stayBeforeLineEnd);
      this.editor.addKeyMap({End: () =>
        this.editor.extendSelection(endOfText(this.editor, this.editor.getCursor().line))});
    }
    this.editor.on('changes', redraw);
    this.options.started?.();
    if (!line) return;
    this.editor.addLineClass(line - 1, 'background', 'found-line');
    this.#goTo(line);
  }

  /** @param {number} line */
  #goTo(line, column = 1) {
    this.editor.setCursor(line - 1, Math.max(0, column - 1));
    this.editor.scrollIntoView(null, 100);
  }

  /** @param {{from: number, to: number, name: string}[]} ranges replace the earlier ones */
  highlight(ranges) {
    this.editor.operation(() => {
      for (const [line, name] of this.#highlighted.splice(0)) {
        this.editor.removeLineClass(line, 'wrap', name);
      }
      for (const {from, to, name} of ranges) {
        this.editor.eachLine(from, to, (/** @type {unknown} */ line) => name.split(' ').forEach(
          (one) => this.#highlighted.push([this.editor.addLineClass(line, 'wrap', one), one])));
      }
    });
  }

  /** @param {import('./types.js').ValidatorError[]} errors replace the ones shown */
  showErrors(errors) {
    this.#unmark.forEach((unmark) => unmark());
    const located = errors.filter((error) => error.line);
    this.#unmark = located.map(({line = 1, text}) => {
      const handle = this.editor.addLineClass(Math.min(line, this.editor.lineCount()) - 1,
        'background', 'error-line');
      const widget = this.editor.addLineWidget(handle, Object.assign(document.createElement('div'),
        {className: 'line-error', textContent: name(text)}));
      return () => {
        widget.clear();
        this.editor.removeLineClass(handle, 'background', 'error-line');
      };
    });
    if (located.length === 0) return;
    this.#goTo(located[0].line ?? 1, located[0].column);
    this.editor.focus();
  }
}
