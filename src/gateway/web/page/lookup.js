// lookup.js: caches small facts that a list needs for each of its rows.  One request runs at a
// time, so that a long list cannot delay the view's own requests.

import {cacheEpoch, every, session} from './api.js';
import {redraw} from './dom.js';

const MOST_ENTRIES = 2000;
const FRESH_S = 30;
const ABANDONED_MS = 3000;

/** @template T */
export class Lookup {
  /** @type {Map<string, {value?: T, version?: string, askedAt: number, queued: boolean}>} */
  #entries = new Map();
  #queue = Promise.resolve();
  #person = '';

  /** @param {(key: string) => Promise<T>} load */
  constructor(load) {
    this.load = load;
  }

  /** @param {string} key */
  #entry(key) {
    if (this.#person !== session.user.person || this.#entries.size > MOST_ENTRIES) {
      this.#entries = new Map();
      this.#person = session.user.person;
    }
    const entry = this.#entries.get(key) ?? {askedAt: 0, queued: false};
    this.#entries.set(key, entry);
    entry.askedAt = Date.now();
    return entry;
  }

  /** Returns undefined if the request fails. @param {string} key */
  async fetch(key) {
    const entry = this.#entry(key);
    const version = currentVersion();
    if (entry.version !== version) {
      entry.value = await this.load(key).catch(() => undefined);
      entry.version = version;
    }
    return entry.value;
  }

  /** Returns the last known value, and redraws when a newer one arrives. @param {string} key */
  get(key) {
    const entry = this.#entry(key);
    if (entry.version !== currentVersion() && !entry.queued) {
      entry.queued = true;
      this.#queue = this.#queue.then(async () => {
        const before = JSON.stringify(entry.value);
        if (Date.now() - entry.askedAt < ABANDONED_MS) await this.fetch(key);
        entry.queued = false;
        if (JSON.stringify(entry.value) !== before) redraw();
      });
    }
    return entry.value;
  }
}

const currentVersion = () => `${cacheEpoch()} ${every(FRESH_S)}`;
