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

export const byName = new Intl.Collator('en', {numeric: true}).compare;

// Names are bytes.  A *key* is a path as it stands in an address, with %XX: exact also where
// it is no UTF-8, for which the server has FIELD_hex.
export function keyOf(object, field = 'path') {
  const hex = object[`${field}_hex`];
  const key = hex ? hex.replace(/../g, '%$&') : encodeURIComponent(object[field]);
  return key.replace(/%2f/gi, '/');
}

export function pathOf(key) {
  const octets = [...key.matchAll(/%([0-9a-f]{2})|./gis)].flatMap(([all, hex]) =>
    (hex ? [parseInt(hex, 16)] : [...new TextEncoder().encode(all)]));
  return name(new TextDecoder().decode(Uint8Array.from(octets)));
}
