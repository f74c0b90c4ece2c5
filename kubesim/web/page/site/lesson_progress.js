// @ts-check
// Stores which stops of a lesson the student has seen, and the result of each question. A lesson is done when all its
// stops have been seen, in any order and in any number of visits.

import { PARTS } from "./done.js";
import { doneSteps, resultsOf, saveParts, saveResult } from "./progress.js";

/** @typedef {{stop: number, part: string}} AskedAt A question: the number of its stop, and the name of its result. */
/** @typedef {{stops: unknown[], questions?: AskedAt[]}} LessonOutline The file lesson-NAME.json. */

const partOf = (/** @type {number} */ stop) => `stop ${stop}`;

export class LessonProgress {
  #step;
  #stops;
  #questions;
  #wasDone;

  /** @param {string} step @param {LessonOutline} lesson */
  constructor(step, { stops, questions = [] }) {
    this.#step = step;
    this.#stops = stops.map((_, index) => index + 1);
    this.#questions = questions;
    this.#wasDone = doneSteps().includes(step);
  }

  /** Whether a step has a missed or skipped question, which may since have been removed. @param {string} step */
  static needsReview = (step) => Object.values(resultsOf(step)).some(isForReview);

  /** The missed and skipped questions that the lesson still has. */
  get forReview() {
    const results = resultsOf(this.#step);
    const all = this.#questions.map(({ stop, part }) => ({ stop, result: results[part] }));
    return all.filter(({ result }) => isForReview(result));
  }

  /** The stops whose questions have a correct answer. A lesson that is done asks all its questions again. */
  get answeredStops() {
    const results = resultsOf(this.#step);
    return this.#wasDone
      ? []
      : this.#questions.filter(({ part }) => results[part] === "correct").map(({ stop }) => stop);
  }

  /** The stops that the student must still see. */
  get unseenStops() {
    if (doneSteps().includes(this.#step)) return [];
    const results = resultsOf(this.#step);
    return this.#stops.filter((stop) => !results[partOf(stop)]);
  }

  /** Release 0.4.0 stored only the position, so the stops before it count as seen. @param {number} stop */
  adoptPosition(stop) {
    if (Object.keys(resultsOf(this.#step)).some((part) => part !== PARTS)) return;
    for (const earlier of this.unseenStops.filter((each) => each < stop)) this.#markSeen(earlier);
  }

  /** Call it for each stop that is shown. @param {number} stop */
  see(stop) {
    saveParts(this.#step, this.#stops.map(partOf));
    if (doneSteps().includes(this.#step)) return;
    this.skipBefore(stop);
    if (this.#stops.includes(stop)) this.#markSeen(stop);
  }

  /** Marks the unanswered questions before a stop as skipped, unless the lesson was done earlier. @param {number} stop */
  skipBefore(stop) {
    if (this.#wasDone) return;
    for (const question of this.#questions.filter((each) => each.stop < stop)) this.record(question.stop, "skipped");
  }

  /** A correct answer stays, and a skip replaces no result. @param {number} stop @param {string} result */
  record(stop, result) {
    const part = this.#questions.find((each) => each.stop === stop)?.part;
    if (!part) return;
    const earlier = resultsOf(this.#step)[part];
    if (earlier === "correct" || (earlier && result === "skipped")) return;
    saveResult(this.#step, part, result);
  }

  /** @param {number} stop */
  #markSeen(stop) {
    saveResult(this.#step, partOf(stop), "seen");
  }
}

/** @param {string} result */
const isForReview = (result) => result === "missed" || result === "skipped";
