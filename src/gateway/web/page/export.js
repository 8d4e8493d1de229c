// export.js: downloads a directory as a tar archive in the pax format.

import {download} from './diff.js';
import {ask, h, say} from './dom.js';
import {bytesOf} from './encoding.js';
import {shownKey} from './keys.js';
import {isReadable, readSubtree} from './subtree.js';
import {attempt, omissions} from './widgets.js';
import {bytes, keyOf, octetsOf, pathOf, some} from './words.js';

const BLOCK = 512;
/** @type {Record<string, string>} */
const TYPE_FLAGS = {file: '0', link: '2', directory: '5'};

const encoder = new TextEncoder();

/** @param {Uint8Array<ArrayBuffer>} data */
const padded = (data) => [data, new Uint8Array((BLOCK - data.length % BLOCK) % BLOCK)];

/**
 * @param {string} flag @param {number} size
 * @param {{path: number[], target?: number[], mode: number, mtime: number}} fields
 */
function header(flag, size, {path, target = [], mode, mtime}) {
  const block = new Uint8Array(BLOCK);
  const put = (/** @type {number} */ at, /** @type {string} */ text) =>
    block.set(encoder.encode(text), at);
  const octal = (/** @type {number} */ n, /** @type {number} */ digits) =>
    n.toString(8).padStart(digits, '0');
  block.set(path.slice(0, 100), 0);
  put(100, octal(mode, 7));
  put(108, octal(0, 7));
  put(116, octal(0, 7));
  put(124, octal(size, 11));
  put(136, octal(Math.min(Math.max(mtime, 0), 8 ** 11 - 1), 11));
  put(148, ' '.repeat(8));
  put(156, flag);
  block.set(target.slice(0, 100), 157);
  put(257, 'ustar\u000000');
  put(148, `${octal(block.reduce((sum, byte) => sum + byte), 6)}\0`);
  return block;
}

/** A record's length counts its own digits. @param {string} key @param {number[]} value */
function paxRecord(key, value) {
  const rest = key.length + value.length + 3;
  const length = rest + String(rest + String(rest).length).length;
  return [...encoder.encode(`${length} ${key}=`), ...value, 10];
}

/** @param {string} top @param {import('./subtree.js').Member} entry */
function member(top, entry) {
  const path = octetsOf(`${top}/${entry.relative}`);
  const target = entry.type === 'link' ? octetsOf(keyOf(entry, 'symlink')) : [];
  const data = entry.type === 'file' ? bytesOf(entry) : new Uint8Array();
  const fields = {path, target, mode: parseInt(entry.mode, 8) & 0o777,
    mtime: Math.floor(entry.mtime_ns / 1e9)};
  const pax = Uint8Array.from([...path.length > 100 ? paxRecord('path', path) : [],
    ...target.length > 100 ? paxRecord('linkpath', target) : []]);
  return [...pax.length > 0 ? [header('x', pax.length, fields), ...padded(pax)] : [],
    header(TYPE_FLAGS[entry.type], data.length, fields), ...padded(data)];
}

/** @param {string} key */
export function askExport(key) {
  const title = `Export ${shownKey(key)}`;
  const top = key.split('/').at(-1) || 'gov';
  const filename = `${pathOf(top)}.tar`;
  say('Reading the directory…');
  attempt(title, async () => {
    const all = await readSubtree(key).finally(() => say(''));
    const readable = all.filter(isReadable);
    const archive = new Blob([...readable.flatMap((entry) => member(top, entry)),
      new Uint8Array(2 * BLOCK)]);
    const files = readable.filter(({type}) => type !== 'directory');
    ask(title, [
      h('p', null, `${filename} has ${some(files.length, 'file')} (${bytes(archive.size)}), with `,
        'their modes and times. It has no owners, ACLs, rules or other attributes.'),
      omissions('You may not read these paths, so they are left out:',
        all.filter((entry) => !isReadable(entry))),
    ], 'Download', async () => download(filename, archive));
  });
}
