// @ts-check
// The moment to which the user has rewound a running cluster. The cluster itself keeps running.

/** @import { Run } from "../details/run.js" */
/** @import { Moment } from "../details/types.js" */
/** @import { Past, Position } from "../time/time_types.js" */
/** @import { LiveFeed } from "./live_feed.js" */

import { textOfMoment } from "../details/run.js";
import { showError } from "../shared/message.js";

const SAME_TIME_SECONDS = 0.001;

/** @typedef {{run: Run, moment: Moment}} Step */

export class Rewind {
  /** @type {Past | undefined} What is drawn; undefined in the present. */ past;
  /** @type {Position | undefined} */ #wanted;
  /** @type {Step | undefined} Several steps can have the same position. */ #step;
  #isLoading = false;
  #feed;
  #load;
  #onChange;

  /** @param {LiveFeed} feed @param {(position: Position) => Promise<Past>} load @param {() => void} onChange */
  constructor(feed, load, onChange) {
    this.#feed = feed;
    this.#load = load;
    this.#onChange = onChange;
  }

  get isPresent() {
    return !this.#wanted;
  }

  /** What happens at the step to which the user has gone; "" between steps. */
  get sentence() {
    return this.#step ? textOfMoment(this.#step.moment) : "";
  }

  /** The history, and its moment that is shown. @returns {Step} */
  current() {
    if (this.#step) return this.#step;
    const run = this.#feed.run(this.past?.seconds);
    return { run, moment: run.momentAt(this.past ?? { seconds: this.#feed.seconds }) };
  }

  /** @param {Position} position @param {Step} [step] */
  seek(position, step) {
    if (position.seconds === Infinity) return this.returnToPresent();
    this.#step = step;
    this.#wanted = position;
    this.#loadWanted();
  }

  /** @param {Moment} moment */
  go(moment, run = this.current().run) {
    this.seek(run.figurePosition(moment), { run, moment });
  }

  /**
   * Goes to the next or the previous line of the log, or step of a component.
   * @param {string} component @param {number} direction
   * @param {number} drawnSeconds In the present, the figure can be behind the cluster.
   */
  step(component, direction, drawnSeconds) {
    const run = this.#step?.run ?? this.#feed.run();
    const moment = this.#step?.moment ?? run.momentAt(this.#position() ?? { seconds: drawnSeconds });
    const next = run.isEmpty ? undefined : run.stepFrom(moment, component, direction);
    if (next) return this.go(next, run);
    if (direction < 0) return this.seek({ seconds: 0 }); // The cluster answers with its first frame.
    const longer = this.#feed.run();
    // If the history has been loaded again, its turns have other numbers.
    const same = longer.momentAt({ seconds: moment.t, revision: moment.picture.revision });
    const later = longer !== run && !longer.isEmpty && longer.stepFrom(same, component, direction);
    return later ? this.go(later, longer) : this.returnToPresent();
  }

  /** Loads the same moment for another figure. */
  reload() {
    if (this.#wanted) this.seek({ ...this.#wanted }, this.#step);
  }

  returnToPresent() {
    this.past = undefined;
    this.#wanted = undefined;
    this.#step = undefined;
    this.#onChange();
  }

  /** The position that is drawn, or is about to be. */
  #position() {
    return this.#isLoading ? this.#wanted : this.past;
  }

  /** One request at a time, so a drag skips the positions that the cluster is too slow for. */
  async #loadWanted() {
    const wanted = this.#wanted;
    if (!wanted || this.#isLoading) return;
    this.#isLoading = true;
    const past = await this.#load(wanted).catch((error) => showError(`The figure cannot be rewound: ${error.message}`));
    this.#isLoading = false;
    if (!past || !this.#wanted) return this.returnToPresent();
    this.past = past;
    const isBeforeFirstFrame = past.seconds > wanted.seconds + SAME_TIME_SECONDS;
    if (this.#wanted !== wanted) this.#loadWanted();
    else if (isBeforeFirstFrame) this.#step = undefined;
    this.#onChange();
  }
}
