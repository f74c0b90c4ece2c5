// @ts-check
// Follows a running cluster: its clock, its history and the frames of one figure. It reconnects by itself.

/** @import { Choice, Update } from "./live_figure.js" */

import { Run } from "../details/run.js";
import { showError } from "../shared/message.js";
import { beginDay } from "../shared/words.js";
import { ask, follow } from "./server.js";

const RETRY_MILLISECONDS = 1000;
const ROWS_MAX = 4000; // After so many changes or details, the page loads what the cluster still remembers.
const REBUILD_SHARE = 0.2; // Of the browser's time, however much happens.

/** Why the page has no cluster, and what to do. It cannot tell a stopped cluster from a deleted one. @param {Error} error @param {string} path The page's. */
function connectionProblem({ name, message }, path) {
  if (name !== "TypeError") return `This page has expired. ${message}`;
  if (path.startsWith("/cluster/")) return `${message} Reload this page, while kubesim course open is running.`;
  return `${message} If it was only stopped, this page reconnects when it starts. If it was deleted, run kubesim dashboard again.`;
}

/** @typedef {{isPaused: boolean, speed: number, seconds: number, heartbeats?: Record<string, number>}} Clock */

/**
 * @typedef {object} Handlers
 * @property {() => Choice} choice The figure to follow.
 * @property {(figure: Update | undefined, lines: {text: string}[]) => void} onUpdate
 * @property {(problem: string) => void} onConnection Called with "" once the cluster answers.
 */

export class LiveFeed {
  /** @type {Clock} */ clock = { isPaused: true, speed: 1, seconds: 0 };
  title = "";
  /** @type {any} See kubesim/serve/dashboard/feed.py. */ #data;
  /** @type {Run | undefined} */ #run;
  /** @type {(() => void) | undefined} */ #unsubscribe;
  #isConnected = false;
  #hasAnswered = false;
  #outdatedFrom = Infinity; // The second of the earliest row that `#run` lacks.
  #changesMax = 0;
  #clockReadAt = 0;
  #nextRebuildAt = 0;
  #handlers;

  /** @param {Handlers} handlers */
  constructor(handlers) {
    this.#handlers = handlers;
  }

  /** The cluster's present time. */
  get seconds() {
    const { isPaused, speed, seconds } = this.clock;
    if (isPaused || this.isStarting) return seconds;
    return seconds + ((performance.now() - this.#clockReadAt) / 1000) * speed;
  }

  /** The narration. @returns {{seconds: number}[]} */
  get lines() {
    return this.#data.lines;
  }

  /** @param {Partial<Clock>} fields */
  setClock(fields) {
    this.clock = { ...this.clock, seconds: this.seconds, ...fields };
    this.#clockReadAt = performance.now();
  }

  /** The history at least up to a time. In a busy cluster, it can be a moment behind. */
  run(until = Number.MAX_VALUE) {
    const began = performance.now();
    if (!this.#run || (until >= this.#outdatedFrom && began >= this.#nextRebuildAt)) {
      this.#run = new Run({ ...this.#data, end: this.seconds });
      this.#outdatedFrom = Infinity;
      this.#nextRebuildAt = began + (performance.now() - began) / REBUILD_SHARE;
    }
    this.#run.heartbeats = this.clock.heartbeats;
    return this.#run;
  }

  get isStarting() {
    return Boolean(this.#data) && !this.#hasAnswered;
  }

  /** Shows the first state of a cluster that is still starting. @param {{cluster: any, figure: Update}} preview */
  showPreview({ cluster, figure }) {
    this.#take(cluster);
    this.#handlers.onConnection("");
    this.#handlers.onUpdate(figure, []);
  }

  /** Loads the cluster, and tries again until it answers. */
  async connect() {
    while (!(await this.#load())) await new Promise((resolve) => setTimeout(resolve, RETRY_MILLISECONDS));
  }

  /** Follows the figure that is chosen now. */
  subscribe() {
    if (!this.#isConnected) return;
    this.#unsubscribe?.();
    this.#unsubscribe = follow(this.#data.place, this.#handlers.choice(), {
      hear: (/** @type {any} */ update) => this.#receive(update),
      lose: () => this.#reconnect(0),
      reset: () => this.#reconnect(RETRY_MILLISECONDS),
    });
  }

  async #load() {
    const data = await ask("cluster").catch((/** @type {Error} */ error) => {
      this.setClock({ isPaused: true });
      this.#handlers.onConnection(connectionProblem(error, location.pathname));
    });
    try {
      if (data) this.#begin(data);
    } catch (error) {
      reportError(error); // The cluster has responded, so this is a bug in the page.
      showError(`The dashboard had an internal error, and loads the cluster again: ${error}`);
    }
    return this.#isConnected;
  }

  /** @param {any} data */
  #begin(data) {
    this.#take(data);
    this.#isConnected = true;
    this.#hasAnswered = true;
    this.subscribe();
    this.#handlers.onConnection("");
  }

  /** @param {any} data */
  #take(data) {
    this.#data = { ...data, lines: [...firstLines(data), ...data.lines] };
    this.#run = undefined;
    this.#changesMax = ROWS_MAX + [...data.changes].filter((change) => change.initial).length;
    this.title = data.title;
    this.setClock(data.clock);
    beginDay(data.unixSeconds);
  }

  /** @param {any} update */
  #receive({ lines, changes, details, clock, figure, place }) {
    const data = this.#data;
    data.place = place;
    data.lines.push(...lines);
    data.changes.push(...changes);
    data.details.push(...details);
    for (const row of [...lines, ...changes, ...details]) {
      this.#outdatedFrom = Math.min(this.#outdatedFrom, Math.floor(row.t ?? row.seconds));
    }
    this.setClock(clock);
    this.#handlers.onUpdate(figure, lines);
    if (data.changes.length > this.#changesMax || data.details.length > ROWS_MAX) this.#reconnect(0);
  }

  /** @param {number} milliseconds */
  #reconnect(milliseconds) {
    this.#unsubscribe?.();
    this.#isConnected = false;
    setTimeout(() => this.connect(), milliseconds);
  }
}

/** The lines of earlier runs, and the heading of this one. @param {{began: number, earlier: object[]}} data */
function firstLines({ began, earlier }) {
  const heading = (/** @type {string} */ text) => ({ seconds: began, text, style: "say" });
  const lines = earlier.map((line) => ({ ...line, seconds: began, style: "before" }));
  const start = heading("Start of the recorded history.");
  return lines.length ? [heading("Before the last restart"), ...lines, start] : [start];
}
