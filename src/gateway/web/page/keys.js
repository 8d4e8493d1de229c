// keys.js: shows the files in a gateway's directory under the keys that its clients use.
// This reverses keyspace/escape.h for display only.  Requests always name the file.

import {name, pathOf} from './words.js';

/** @typedef {{path: string, attributes?: Record<string, string | null>}} Stored */

/** The gateways' directories, and the names that each gateway keeps for itself. */
const RESERVED = new Map([
  ['zk', new Map([['%data', '(value)'], ['%sessions', '(sessions)']])],
  ['etcd', new Map([['%data', '(value)'], ['%leases', '(leases)'], ['%empty', '(empty name)'],
    ['%bare', '(no leading slash)']])],
  ['nacos', new Map([['%beta', '(beta releases)']])],
  ['apollo', new Map([['%public', '(public namespaces)']])],
]);
const ABBREVIATED = /^(.*)%\+[0-9a-f]{32}(\d*)$/s;

/** @param {string} key */
const escapeKey = (key) => key.replace(/[%/]|[^ -~\u0080-\uffff]|^[.#]|~$|^4(?=913$)/g,
  (c) => `%${c.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);

/** A name that no gateway would produce is not a key, and stays as it is. @param {string} file */
function unescapeKey(file) {
  const key = file.replace(/%([0-7][0-9A-F])/g, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  return escapeKey(key) === file ? key : file;
}

/**
 * @param {string} space @param {string} file
 * @param {string | null} [label] gov.key, which holds a long name; for etcd, the whole key
 */
function clientName(space, file, label) {
  const reserved = RESERVED.get(space);
  if (!reserved) return file;
  const [, start, digits] = file.match(ABBREVIATED) ?? [];
  if (start !== undefined && !label) return `${unescapeKey(start)}…${digits}`;
  if (start !== undefined) return space === 'etcd' ? `${label?.split('/').at(-1)}` : label + digits;
  if (space === 'etcd' && /^sed[0-9A-Za-z]{6}%$/.test(file)) return file.slice(0, -1);
  if (space === 'nacos' && file.endsWith('%disabled')) {
    return `${unescapeKey(file.replace(/%disabled$/, ''))} (disabled flag)`;
  }
  return reserved.get(file) ?? unescapeKey(file);
}

/** @param {Stored} stored */
export function shownNames({path, attributes}) {
  const files = path.split('/');
  return files.map((file, i) =>
    name(clientName(files[0], file, i === files.length - 1 ? attributes?.['gov.key'] : null)));
}

/** @param {Stored} stored */
export const shownName = (stored) => shownNames(stored).at(-1) ?? '';
/** @param {Stored} stored */
export const shownPath = (stored) => `/${shownNames(stored).join('/')}`;
/** @param {string} key as in words.js */
export const shownKey = (key) => shownPath({path: pathOf(key)});
/** @param {string} key as in words.js */
export const isInGateway = (key) => RESERVED.has(key.split('/')[0]);

/** Names the file if it is shown under another name. @param {Stored} stored */
export const storedAs = (stored) =>
  shownPath(stored) !== `/${name(stored.path)}` && `stored as /${name(stored.path)}`;

/** Dubbo and others register an encoded URL as the key. @param {string} key */
export const decodedUrl = (key) => /^[a-z][\w+.-]*%3A%2F%2F/i.test(key) && pathOf(key);
