// @ts-check
// The figure of a running cluster, when its lesson or exercise has chosen one. "Details" switches to the tables.

/** @import { Frame } from "./figure_types.js" */

import { $, make } from "./dom.js";
import { Stage } from "./lesson_stage.js";

const QUEUED_MAX = 12;

/** @typedef {{figure: string, count: number, frames: Frame[], description: string}} Update See serve/dashboard/live_figure.py. */

export class LiveFigure {
  wantsDetails = false;
  /** @type {Update | undefined} */ #update;
  /** @type {Frame[]} The frame that is shown, and those that have not been played yet. */ #frames = [];
  #isShown = false;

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
    const frames = [{ ...shown, now: added[0]?.now ?? shown.now }, ...added];
    this.stage.show({ figure, description, frames, highlighted: [], namesPods: true }, this.#isShown);
    this.#frames = this.#frames.slice(-1);
  }
}
