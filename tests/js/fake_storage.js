// @ts-check
// A localStorage for Node.js. Importing this module installs it.

class FakeStorage {
  #isFull = false;

  /** @param {boolean} isFull */
  setFull(isFull) {
    this.#isFull = isFull;
  }

  /** @param {string} key */
  getItem(key) {
    return Reflect.get(this, key) ?? null;
  }

  /** @param {string} key @param {string} value */
  setItem(key, value) {
    if (this.#isFull) throw new Error("QuotaExceededError");
    Reflect.set(this, key, value);
  }

  /** @param {string} key */
  removeItem(key) {
    Reflect.deleteProperty(this, key);
  }

  clear() {
    for (const key of Object.keys(this)) this.removeItem(key);
  }
}

export const localStorage = new FakeStorage();
Object.defineProperty(globalThis, "localStorage", { value: localStorage });
