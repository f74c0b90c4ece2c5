// @ts-check
// The student's inputs that the worker has not saved yet. A page that is left cannot wait for its worker, so they are
// written to localStorage at once, and the next visit repeats those that the saved cluster lacks.

const INPUT = /^(keys|run|write|edited|do\/(?!(actions|events|exercise|last-attempt|lesson|past|why|yaml)$).*)$/;

/** @typedef {{serial: number, path: string, body: object}} Input */

/** Whether a request changes the cluster, the shell or a file. @param {string} path */
export const isInput = (path) => INPUT.test(path);

export class UnsavedInputs {
  /** @type {Input[]} */ #ofEarlierVisit = [];
  /** @type {Input[]} */ #ofThisVisit = [];
  #key = "";
  #serial = 0;

  /** Loads what an earlier visit has left under this key, and stores all inputs there from now on. @param {string} key */
  storeAs(key) {
    this.#key = key;
    try {
      this.#ofEarlierVisit = [...JSON.parse(localStorage.getItem(key) ?? "[]")];
    } catch {
      // A browser may refuse storage.
    }
    this.#store();
  }

  /** Whether the earlier visit has left inputs after this one. */
  hasEarlier(serial = 0) {
    return this.#ofEarlierVisit.some((input) => input.serial > serial);
  }

  /** Returns the input's serial number, which also grows between visits. @param {string} path @param {object} body */
  add(path, body) {
    this.#serial = Math.max(this.#serial + 1, Date.now());
    if (this.#key) this.#ofThisVisit.push({ serial: this.#serial, path, body });
    this.#store();
    return this.#serial;
  }

  /** The saved cluster has all inputs up to this one. */
  confirm(serial = 0) {
    this.#ofThisVisit = this.#ofThisVisit.filter((input) => input.serial > serial);
    this.#store();
  }

  /** The earlier visit's inputs after this one. They are repeated only once, in case one of them blocks the worker. */
  takeEarlier(serial = 0) {
    const missing = this.#ofEarlierVisit.filter((input) => input.serial > serial);
    this.#ofEarlierVisit = [];
    this.#store();
    return missing;
  }

  /** Discards all inputs, and stores no more. */
  stop() {
    this.#ofEarlierVisit = [];
    this.#ofThisVisit = [];
    this.#store();
    this.#key = "";
  }

  #store() {
    if (!this.#key) return;
    const inputs = [...this.#ofEarlierVisit, ...this.#ofThisVisit];
    try {
      if (inputs.length) localStorage.setItem(this.#key, JSON.stringify(inputs));
      else localStorage.removeItem(this.#key);
    } catch {
      // The worker still saves them, a moment later.
    }
  }
}
