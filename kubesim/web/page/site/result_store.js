// @ts-check
// Results in localStorage. Each has a separate key, so that a tab never writes back what another tab has changed.
// A result that the browser refuses stays in memory.

/** @import { Result } from "./done.js" */

export class ResultStore {
  #prefix;
  /** @type {Map<string, string>} */ #refused = new Map();

  /** @param {string} prefix Of its keys. */
  constructor(prefix) {
    this.#prefix = prefix;
  }

  get hasRefused() {
    return this.#refused.size > 0;
  }

  /** @returns {Result[]} */
  all() {
    const entries = new Map([...this.#stored(), ...this.#refused]);
    return [...entries].flatMap(([key, value]) => this.decode(key, value));
  }

  /** @param {Result} result */
  put(result) {
    this.#refused.set(this.#keyOf(result), result[2]);
    this.writeRefused();
  }

  writeRefused() {
    try {
      for (const [key, value] of this.#refused) {
        localStorage.setItem(key, value);
        this.#refused.delete(key);
      }
    } catch {
      // The storage is full or blocked; see `hasRefused`.
    }
  }

  /** Keeps a later result of the same part. @param {Result} result */
  remove(result) {
    const key = this.#keyOf(result);
    if (this.#refused.get(key) === result[2]) this.#refused.delete(key);
    if (new Map(this.#stored()).get(key) === result[2]) localStorage.removeItem(key);
  }

  /** The result in an entry of localStorage; empty for any other entry. @returns {Result[]} */
  decode(/** @type {string} */ key, /** @type {string} */ value) {
    if (!key.startsWith(this.#prefix)) return [];
    try {
      const [step, part] = JSON.parse(key.slice(this.#prefix.length));
      return [[step, part, value]];
    } catch {
      return [];
    }
  }

  /** @param {Result} result */
  #keyOf([step, part]) {
    return this.#prefix + JSON.stringify([step, part]);
  }

  /** @returns {[string, string][]} */
  #stored() {
    try {
      const keys = Object.keys(localStorage).filter((key) => key.startsWith(this.#prefix));
      return keys.sort().map((key) => [key, localStorage[key]]);
    } catch {
      return [];
    }
  }
}
