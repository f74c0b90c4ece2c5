// @ts-check
// Fills an element with an answer that must be requested. It sends one request at a time, and pauses between them.

/** @import { Child } from "../details/widgets.js" */
/** @import { Context } from "./panel_types.js" */

import { note, redraw, updateTimes } from "../details/widgets.js";
import { make } from "../shared/dom.js";

const PAUSE_MILLISECONDS = 150;
const REFRESH_PAUSE_MILLISECONDS = 500;
const PAUSE_FACTOR = 4; // Refreshing takes at most a fifth of the cluster's time.
const REFRESH_SECONDS = 5; // Ages and Events change without a change of the picture.

/** The moment as the fields of a request. The present has none. @param {Context} context */
export const positionOf = ({ run, moment, isPresent }) => (isPresent ? {} : run.figurePosition(moment));

/** A TypeError is a failed connection. Any other error is the cluster's answer. @param {Error} error */
function describeError(error) {
  if (error instanceof TypeError) return `This cannot be loaded: ${error.message}`;
  return error.message.charAt(0).toUpperCase() + error.message.slice(1);
}

/** @typedef {{subject: string, version: string, load: () => Promise<Child[]>}} Request */

export class Loader {
  element = make("div", { class: "panel-answer" });
  /** @type {Request | undefined} */ #wanted;
  /** @type {Request | undefined} */ #sent;
  #isLoading = false;
  #loadedAt = -Infinity;
  #duration = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */ #timer;
  #seconds = 0;

  /** Keeps an answer about the context's moment up to date. @param {Context} context @param {Request["load"]} load */
  follow({ moment, picture, isPresent }, load) {
    this.#seconds = moment.t;
    if (isPresent) this.request("present", `${picture.turn} ${Math.floor(moment.t / REFRESH_SECONDS)}`, load);
    else this.request(`${picture.turn} ${moment.t}`, "", load);
  }

  /**
   * Another `subject` hides the old answer at once. Another `version` keeps it until the new one arrives.
   * @param {string} subject @param {string} version @param {Request["load"]} load
   */
  request(subject, version, load) {
    const isNew = subject !== this.#wanted?.subject;
    if (!isNew && version === this.#wanted?.version) return;
    if (isNew) this.element.setAttribute("aria-busy", "true");
    this.#wanted = { subject, version, load };
    this.#schedule();
  }

  #schedule() {
    clearTimeout(this.#timer);
    if (this.#isLoading || this.#wanted === this.#sent) return;
    const refreshPause = Math.max(REFRESH_PAUSE_MILLISECONDS, this.#duration * PAUSE_FACTOR);
    const pause = this.element.hasAttribute("aria-busy") ? PAUSE_MILLISECONDS : refreshPause;
    this.#timer = setTimeout(() => this.#load(), Math.max(0, this.#loadedAt + pause - performance.now()));
  }

  async #load() {
    const request = this.#wanted;
    if (!request || !this.element.isConnected) return;
    const began = performance.now();
    this.#sent = request;
    this.#isLoading = true;
    const children = await request.load().catch((error) => [note(describeError(error))]);
    this.#isLoading = false;
    this.#loadedAt = performance.now();
    this.#duration = this.#loadedAt - began;
    if (request.subject === this.#wanted?.subject) {
      redraw(this.element, children);
      updateTimes(this.element, this.#seconds);
      this.element.removeAttribute("aria-busy");
    }
    this.#schedule();
  }
}
