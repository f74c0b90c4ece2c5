// @ts-check
// Where results are saved: in the browser on a static site, and in the files of `kubesim course` under `course open`.

/** @import { Result } from "./done.js" */
/** @import { ResultStore } from "./result_store.js" */

/** @typedef {{text: string, isDisconnected?: boolean}} Problem Why a result is not saved, and what to do. */

const BATCH_MAX = 50; // A request that outlives its page is limited to 64 KiB.
const ANSWER_SECONDS = 10;
const RESTARTED = "the server was restarted. Open the new URL of “kubesim course open” in this browser.";
const UNAUTHORIZED = 401;
const OTHER_COURSE = 409;

/** The browser keeps unsent results only for this port. */
const stopped = () => `the server does not answer. Run “kubesim course open” again, with “--port ${location.port}”.`;

export class BrowserSaver {
  #store;
  #earlier;

  /** @param {ResultStore} store @param {() => Result[]} earlier The results in the formats of earlier releases. */
  constructor(store, earlier) {
    this.#store = store;
    this.#earlier = earlier;
  }

  /** Oldest first. */
  get results() {
    return [...this.#earlier(), ...this.#store.all()];
  }

  get hasUnsaved() {
    return this.#store.hasRefused;
  }

  /** @returns {Promise<Problem | undefined>} */
  async save() {
    this.#store.writeRefused();
    if (!this.hasUnsaved) return undefined;
    return { text: "the browser's storage is full or blocked. Free it or allow it, and keep this page open." };
  }
}

export class ServerSaver {
  #unsent;
  #saved;
  #course;

  /**
   * @param {ResultStore} unsent A result stays there until the server has confirmed it.
   * @param {Result[]} saved Those that the server had when it sent the page.
   * @param {string} course The name of the teacher's course, or "".
   */
  constructor(unsent, saved, course) {
    this.#unsent = unsent;
    this.#saved = saved;
    this.#course = course;
  }

  /** Oldest first. */
  get results() {
    return [...this.#saved, ...this.#unsent.all()];
  }

  get hasUnsaved() {
    return this.#unsent.all().length > 0;
  }

  /**
   * Another tab may send a result after the server has sent this page. A result is unsent until the server has it, so
   * reading the unsent ones first misses none.
   */
  async catchUp() {
    const unsent = this.#unsent.all();
    const signal = AbortSignal.timeout(ANSWER_SECONDS * 1000);
    const saved = await fetch(`results?course=${encodeURIComponent(this.#course)}`, { signal })
      .then((response) => response.json())
      .catch(() => []); // The server was stopped, which the next `save` reports.
    this.#saved = [...this.#saved, ...saved, ...unsent];
  }

  /** Remembers a result that this or another tab has saved. @param {Result} result */
  confirm(result) {
    this.#saved.push(result);
  }

  /** Also asks the server if there is nothing to send. @returns {Promise<Problem | undefined>} */
  async save() {
    const results = this.#unsent.all();
    const batch = results.slice(0, BATCH_MAX);
    const problem = await this.#post(batch).catch(() => ({ text: stopped(), isDisconnected: true }));
    if (problem) return problem;
    for (const result of batch) {
      this.confirm(result);
      this.#unsent.remove(result);
    }
    return results.length > BATCH_MAX ? this.save() : undefined;
  }

  /** @param {Result[]} results @returns {Promise<Problem | undefined>} */
  async #post(results) {
    const body = JSON.stringify({ course: this.#course, results });
    const signal = AbortSignal.timeout(ANSWER_SECONDS * 1000);
    const response = await fetch("results", { method: "POST", body, keepalive: true, signal });
    const text = await response.text();
    if (response.ok) return undefined;
    if (response.status === UNAUTHORIZED) return { text: RESTARTED, isDisconnected: true };
    return { text, isDisconnected: response.status === OTHER_COURSE };
  }
}
