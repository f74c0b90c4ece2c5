// @ts-check
// The figure of a running cluster, when its lesson or exercise has chosen one. "Details" switches to the tables.

/** @import { Frame } from "./figure_types.js" */

import { $, make } from "./dom.js";
import { Stage } from "./lesson_stage.js";

const QUEUED_MAX = 12;
const LABELS_SECONDS = 2; // Changes that follow each other within this time keep the labels of their messages.

/** @typedef {{figure: string, count: number, frames: Frame[], description: string}} Update See serve/dashboard/live_figure.py. */

export class LiveFigure {
  wantsDetails = false;
  /** @type {Update | undefined} */ #update;
  /** @type {Frame[]} The frame that is shown, and those that have not been played yet. */ #frames = [];
  #isShown = false;
  #movedAt = 0;

  /** @param {(key: string) => void} select @param {() => void} onToggle */
  constructor(select, onToggle) {
    const toggle = () => {
      this.wantsDetails = !this.wantsDetails;
      onToggle();
    };
    this.stage = new Stage((key) => (key ? select(key) : toggle()));
    this.button = make("button", { type: "button", id: "figure-button", class: "tool", hidden: true, onclick: toggle });
    $("namespaces").before(this.button);
    $("cluster").before(
      make("section", { id: "live-figure", "aria-label": "Figure" }, $("figure"), $("figure-legend")),
    );
  }

  /** @param {Update | undefined} update */
  receive(update) {
    const before = this.#update;
    this.#update = update;
    if (!update) return;
    const added = before?.figure === update.figure ? update.count - before.count : -1;
    if (added < 0) {
      this.#frames = update.frames.slice(-1);
      this.#isShown = false;
    } else if (added > 0) this.#frames = [...this.#frames, ...update.frames.slice(-added)].slice(-QUEUED_MAX);
  }

  /** Plays new frames, or lets the timers run. @param {number} now @param {boolean} needsTables */
  show(now, needsTables) {
    const update = this.#update;
    const isShown = Boolean(update) && !this.wantsDetails && !needsTables;
    this.button.hidden = !update || needsTables;
    this.button.textContent = isShown ? "Details" : "Back to the figure";
    $("cluster").parentElement?.classList.toggle("has-figure", isShown);
    if (this.stage.isMoving) this.#movedAt = performance.now();
    if (update && isShown && !(this.#isShown && this.stage.isMoving)) {
      if (this.#frames.length > 1 || !this.#isShown) this.#play(update);
      else this.stage.showTime(now);
    }
    this.#isShown = isShown;
  }

  /** @param {Update} update */
  #play({ figure, description }) {
    const [shown, ...added] = this.#frames;
    // The wait until the first change has already passed on the screen.
    const now = added[0]?.now ?? shown.now;
    const isSequel = Math.max(now - shown.now, (performance.now() - this.#movedAt) / 1000) < LABELS_SECONDS;
    this.#movedAt = performance.now();
    const frames = [{ ...shown, now, messages: isSequel ? shown.messages : [] }, ...added];
    this.stage.show({ figure, description, frames, highlighted: [], namesPods: true }, this.#isShown);
    const byRoute = new Map(frames.flatMap(({ messages = [] }) => messages.map((each) => [each.route, each])));
    this.#frames = [{ ...frames[frames.length - 1], messages: [...byRoute.values()] }];
  }
}
