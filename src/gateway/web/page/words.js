// words.js: numbers, times and names, as people read them.

export const count = (n) => n.toLocaleString('en');
export const some = (n, thing) => `${count(n)} ${thing}${n === 1 ? '' : 's'}`;
export const rate = (n) => (n > 0 && n < 10 ? n.toFixed(1) : count(Math.round(n)));

export function duration(ms) {
  const units = [[172800e3, 86400e3, 'd'], [7200e3, 3600e3, 'h'], [120e3, 60e3, 'min'],
    [1000, 1000, 's'], [0, 1, 'ms']];
  const [, size, unit] = units.find(([from]) => ms >= from) || units[4];
  const n = Math.max(ms, 0) / size;
  return `${n < 10 ? Number(n.toPrecision(2)) : Math.round(n)} ${unit}`;
}

export const micro = (us) => (us ? duration(us / 1000) : '–');

// By the cluster's clock: the browser's may be wrong.
export function since(snapshot, seconds) {
  return duration(1000 * Math.max(1, Math.floor(snapshot.time_ms / 1000) - seconds));
}

export function clock(time) {
  const date = new Date(time);
  const two = (n) => String(n).padStart(2, '0');
  const day = `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} `;
  return (date.toDateString() === new Date().toDateString() ? '' : day) +
    [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':');
}

export function bytes(n) {
  if (n < 1024) return `${n} B`;
  return n < 1 << 20 ? `${(n / 1024).toFixed(1)} KiB` : `${(n / (1 << 20)).toFixed(1)} MiB`;
}

const mark = (c) => `‹${c.codePointAt(0).toString(16).padStart(2, '0')}›`;

// Others' text: what would hide, or turn around what stands beside it, is shown by its number.
export const name = (text) => text.replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, mark);
export const content = (text) =>
  text.replace(/\r\n/g, '\n').replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu, mark);
// A reviewer must also see characters without a glyph, and spaces other than the ordinary one.
export const revealed = (text) =>
  content(text).replace(/(?! )[\p{Cf}\p{Default_Ignorable_Code_Point}\p{Z}\u2800]/gu, mark);

// For example rw-r--r-- for "0644".
export const symbolicMode = (mode) => [...'rwxrwxrwx'].map((letter, i) => {
  const [bits, special] = [parseInt(mode, 8), i === 8 ? 'tT' : 'sS'];
  const isSet = bits & (0o400 >> i);
  if (letter === 'x' && bits & (0o4000 >> Math.floor(i / 3))) return special[isSet ? 0 : 1];
  return isSet ? letter : '-';
}).join('');

/** @template T, K @param {T[]} items @param {(item: T) => K} keyOf @returns {Map<K, T[]>} */
export function group(items, keyOf) {
  const groups = new Map(items.map((item) => [keyOf(item), []]));
  for (const item of items) groups.get(keyOf(item)).push(item);
  return groups;
}

export const byName = new Intl.Collator('en', {numeric: true}).compare;

// Names are bytes.  A *key* is a path as it stands in an address, with %XX: exact also where
// it is no UTF-8, for which the server has FIELD_hex.
export function keyOf(object, field = 'path') {
  const hex = object[`${field}_hex`];
  const key = hex ? hex.replace(/../g, '%$&') : encodeURIComponent(object[field]);
  return key.replace(/%2f/gi, '/');
}

export const octetsOf = (key) => [...key.matchAll(/%([0-9a-f]{2})|./gisu)].flatMap(([all, hex]) =>
  (hex ? [parseInt(hex, 16)] : [...new TextEncoder().encode(all)]));

export const pathOf = (key) => name(new TextDecoder().decode(Uint8Array.from(octetsOf(key))));
export const parentOf = (key) => key.replace(/\/?[^/]*$/, '');

// The members that name a key's path in a JSON body.
export function pathField(key, field = 'path') {
  try {
    return {[field]: decodeURIComponent(key)};
  } catch {
    return {[`${field}_hex`]: octetsOf(key).map((n) => n.toString(16).padStart(2, '0')).join('')};
  }
}

// People also type a path as it is on the mount.  The tree's own directory "gov" is /gov/gov.
const MOUNT = /^\/gov(?=\/|$)/;

/** How to type a path of the tree. @param {string} path */
export const typedPath = (path) => `/${path}`.replace(MOUNT, '/gov/gov');

// The key of a path that is relative to the key `directory`, unless it starts with a slash.
export function resolve(directory, path) {
  const parts = path.startsWith('/') ? [] : directory.split('/').filter(Boolean);
  for (const part of path.replace(MOUNT, '').split('/')) {
    if (part === '..') parts.pop();
    else if (part && part !== '.') parts.push(encodeURIComponent(part));
  }
  return parts.join('/');
}

const UNIT_S = {s: 1, m: 60, h: 3600, d: 86400, w: 604800};

export function parseSeconds(text) {
  const [, n, unit] = text.trim().match(/^([1-9]\d*) ?([smhdw])$/) ?? [];
  if (!unit) throw new Error(`"${text}" is not a duration. Use for example 90s, 10m, 2h or 7d.`);
  return n * UNIT_S[unit];
}

// Milliseconds since the epoch for a duration, a time of day or a date, in the browser's time
// zone; NaN for other text.  direction: -1 looks into the past, and 1 into the future.
export function parseTime(text, now, direction) {
  if (/^\d+ ?[smhdw]$/.test(text)) return now + direction * 1000 * parseSeconds(text);
  if (/^\d{4}-\d\d-\d\d/.test(text)) {
    return Date.parse(text.length === 10 ? `${text}T00:00` : text.replace(' ', 'T'));
  }
  if (!/^([01]?\d|2[0-3])(:[0-5]\d){1,2}$/.test(text)) return NaN;
  const [hours, minutes, seconds = 0] = text.split(':').map(Number);
  const date = new Date(now);
  date.setHours(hours, minutes, seconds, 0);
  return (date - now) * direction < 0 ? date.setDate(date.getDate() + direction) : date.getTime();
}

/**
 * Files of one commit share a revision, and a rename can put one in the place of another.
 * @param {{node?: string, rev: number}} entry
 */
export const versionOf = ({node, rev}) => `${node} ${rev}`;
