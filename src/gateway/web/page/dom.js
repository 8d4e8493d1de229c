// dom.js: views say what is to be there, and render() changes what differs: so focus,
// selection and scrolling stay while the snapshot moves.  Text is only ever a text node.

const SVG = 'http://www.w3.org/2000/svg';

// An element to be.  `key` says which one it is among its siblings; onNAME are handlers.
export function h(tag, attributes, ...children) {
  const kept = children.flat(Infinity).filter((c) => c || c === 0);
  return {tag, attributes: attributes || {}, children: kept};
}

function update(node, next) {
  const was = node.given || {};
  for (const name of Object.keys({...was, ...next.attributes})) {
    const value = next.attributes[name];
    if (name === 'key' || value === was[name]) continue;
    if (name.startsWith('on')) node[name] = value;
    else if (name === 'style') node.style.cssText = value;
    else if (value === undefined || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? '' : value);
  }
  node.given = next.attributes;
  render(node, ...next.children);
}

function make(parent, child) {
  if (!child.tag) return document.createTextNode('');
  return child.tag === 'svg' || parent.namespaceURI === SVG
    ? document.createElementNS(SVG, child.tag) : document.createElement(child.tag);
}

export function render(parent, ...children) {
  const old = new Map([...parent.childNodes].map((node) => [node.known, node]));
  const nodes = h('', null, children).children.map((child, i) => {
    const known = `${child.tag} ${child.attributes?.key ?? i}`;
    const node = old.get(known) || make(parent, child);
    old.delete(known);
    node.known = known;
    if (child.tag) update(node, child);
    else if (node.data !== String(child)) node.data = child;
    return node;
  });
  old.forEach((node) => node.remove());
  let at = parent.firstChild;
  for (const node of nodes) {
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
  }
}

// Something has changed that views show.
export function redraw() {
  dispatchEvent(new Event('redraw'));
}

export function section(title, beside, ...body) {
  return h('section', {key: title},
    h('div', {class: 'bar'}, h('h2', null, title), beside), body);
}

export function note(text) {
  return h('p', {class: 'note'}, text);
}

export function button(text, onclick, more) {
  return h('button', {type: 'button', onclick, ...more}, text);
}

// columns: [title, cell(row), class]; those of class `minor` are left out on a telephone.
export function table(name, columns, rows, keyOf) {
  return h('table', {'aria-label': name},
    h('thead', null, h('tr', null, columns.map(([title, , kind]) =>
      h('th', {scope: 'col', class: kind}, title)))),
    h('tbody', null, rows.map((row) => h('tr', {key: keyOf?.(row)},
      columns.map(([, cell, kind]) => h('td', {class: kind}, cell(row)))))));
}

// Of a long list: a filter, and the first of what matches it.
export class Chooser {
  constructor(what, step) {
    Object.assign(this, {what, step, text: '', n: step});
  }

  input() {
    const oninput = (event) => {
      this.text = event.target.value.toLowerCase();
      this.n = this.step;
      redraw();
    };
    return h('input', {key: 'filter', type: 'search', placeholder: `Filter ${this.what}`,
      'aria-label': `Filter ${this.what}`, value: this.text, oninput});
  }

  // show(rows) makes the table.
  list(rows, textOf, show) {
    const all = this.text ? rows.filter((r) => textOf(r).toLowerCase().includes(this.text)) : rows;
    const more = () => {
      this.n *= 4;
      redraw();
    };
    if (all.length === 0) return note(`No ${this.what} match.`);
    return [show(all.slice(0, this.n)), all.length > this.n && h('p', {class: 'note'},
      `${this.n} of ${all.length.toLocaleString('en')} ${this.what}. `, button('Show more', more))];
  }
}

let unsay;

// What has come of an action, for some seconds.
export function say(text) {
  render(document.getElementById('said'), h('p', null, text));
  clearTimeout(unsay);
  unsay = setTimeout(() => render(document.getElementById('said')), 10000);
}

export function field(label, name, more) {
  return h('label', null, label, h('input', {name, autocomplete: 'off', ...more}));
}

// Aborted when the dialog is closed while its action runs.  The browser may still have the
// request queued, and would otherwise send it later.
let submission = new AbortController();
export const cancelSignal = () => submission.signal;

// Asks before something is changed.  act(fields) does it and returns what to say; what it
// throws is shown, and the question stays.  Without a verb there is only something to read.
export function ask(title, body, verb, act) {
  const dialog = document.getElementById('dialog');
  const draw = (busy, problem) => render(dialog, h('form', {onsubmit},
    h('h2', {id: 'dialog-title'}, title),
    h('div', null, body),
    h('p', {role: 'alert', class: 'problem'}, problem),
    h('div', {class: 'buttons'},
      button(verb ? 'Cancel' : 'Close', () => dialog.close()),
      verb && h('button', {class: 'primary', disabled: busy}, busy ? 'Working…' : verb))));

  async function onsubmit(event) {
    event.preventDefault();
    const fields = Object.fromEntries(new FormData(event.target));
    const own = submission = new AbortController();
    const cancel = () => own.abort();
    dialog.addEventListener('close', cancel);
    draw(true);
    try {
      say(await act(fields));
      if (!own.signal.aborted) dialog.close();
    } catch (error) {
      if (!own.signal.aborted) draw(false, error.message);
      else say('Cancelled. A change that had already reached the cluster is not undone.');
    } finally {
      dialog.removeEventListener('close', cancel);
    }
  }

  render(dialog);
  draw(false);
  if (!dialog.open) dialog.showModal();
}
