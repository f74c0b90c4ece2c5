// @ts-check
// Fills an element with an answer that must be requested. It sends one request at a time, and pauses between them.
// An answer is dimmed from the moment when its subject changes until the new one arrives.

/** @import { Child } from "../details/widgets.js" */
/** @import { Context } from "./panel_types.js" */

import { note, redraw, updateTimes } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { messageElements } from "../shared/prose.js";

const PAUSE_MILLISECONDS = 150;
const REFRESH_PAUSE_MILLISECONDS = 500;
const PAUSE_FACTOR = 4; // Refreshing takes at most a fifth of the cluster's time.
const REFRESH_SECONDS = 5; // Ages and Events change without a change of the picture.

/** The moment as the fields of a request. The present has none. @param {Context} context */
export const positionOf = ({ run, moment, isPresent }) => (isPresent ? {} : run.figurePosition(moment));

/** @typedef {{subject: string, state?: string, version?: string}} Topic */
/** @typedef {Topic & {load: () => Promise<Child[]>}} Request */

export class Loader {
  element = make("div", { class: "panel-answer" });
  /** @type {Request | undefined} */ #wanted;
  /** @type {Request | undefined} */ #sent;
  /** @type {Request | undefined} */ #shown;
  #isLoading = false;
  #loadedAt = -Infinity;
  #lastDuration = 0;
  #usualDuration = 0; // The shorter of the last two, because the first request also loads code.
  /** @type {ReturnType<typeof setTimeout> | undefined} */ #timer;
  #seconds = 0;

  /** Keeps an answer about the context's moment up to date. @param {Context} context @param {Request["load"]} load */
  follow({ moment, picture, isPresent, state }, load) {
    this.#seconds = moment.t;
    const version = `${picture.turn} ${Math.floor(moment.t / REFRESH_SECONDS)}`;
    this.request(isPresent ? { subject: "present", state, version } : { subject: `${picture.turn} ${moment.t}` }, load);
  }

  /**
   * Another `subject` hides the old answer at once, and another `state` dims it. Another `version` only refreshes it.
   * @param {Topic} topic @param {Request["load"]} load
   */
  request({ subject, state, version }, load) {
    const isNew = subject !== this.#wanted?.subject;
    if (!isNew && state === this.#wanted?.state && version === this.#wanted?.version) return;
    if (isNew) this.element.setAttribute("aria-busy", "true");
    this.#wanted = { subject, state, version, load };
    this.#schedule();
  }

  get #isOutdated() {
    return this.#shown?.state !== this.#wanted?.state;
  }

  #pause() {
    if (this.element.hasAttribute("aria-busy")) return PAUSE_MILLISECONDS;
    if (this.#isOutdated) return Math.max(PAUSE_MILLISECONDS, this.#usualDuration);
    return Math.max(REFRESH_PAUSE_MILLISECONDS, this.#usualDuration * PAUSE_FACTOR);
  }

  #schedule() {
    clearTimeout(this.#timer);
    this.element.toggleAttribute("data-outdated", this.#isOutdated);
    if (this.#isLoading || this.#wanted === this.#sent) return;
    this.#timer = setTimeout(() => this.#load(), Math.max(0, this.#loadedAt + this.#pause() - performance.now()));
  }

  /** A TypeError is a failed connection, so the request is sent again. @param {Request} request @param {Error} error */
  #fail(request, error) {
    if (error instanceof TypeError && this.#wanted === request) this.#wanted = { ...request };
    return [note(...messageElements(error.message.charAt(0).toUpperCase() + error.message.slice(1)))];
  }

  async #load() {
    const request = this.#wanted;
    if (!request || !this.element.isConnected) return;
    const began = performance.now();
    this.#sent = request;
    this.#isLoading = true;
    const children = await request.load().catch((error) => this.#fail(request, error));
    this.#isLoading = false;
    this.#loadedAt = performance.now();
    const duration = this.#loadedAt - began;
    this.#usualDuration = Math.min(duration, this.#lastDuration);
    this.#lastDuration = duration;
    if (request.subject === this.#wanted?.subject) {
      this.#shown = request;
      redraw(this.element, children);
      updateTimes(this.element, this.#seconds);
      this.element.removeAttribute("aria-busy");
    }
    this.#schedule();
  }
}
