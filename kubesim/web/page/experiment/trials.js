// @ts-check
// The state of an experiment's page: the selected settings, the runs so far, the prediction, and the search for a
// solution. No DOM.

/** @import { Outcome, PageData } from "./experiment_types.js" */
/** @import { Trend } from "./prediction.js" */

import { allKeys, distance, offeredKeys } from "./combinations.js";
import { Prediction } from "./prediction.js";

/** The runs that a student chooses, after the first, before "Show a solution" is offered. */
const RUNS_BEFORE_SOLUTION = 3;

/** @param {Outcome} [outcome] */
export const goalsMet = (outcome) => outcome?.results?.filter(({ isMet }) => isMet).length ?? 0;

/** @param {Outcome} [outcome] */
export const isSolution = (outcome) => outcome?.results?.every(({ isMet }) => isMet) ?? false;

export class Trials {
  key = "";
  /** @type {string[]} The keys whose outcomes were shown, oldest first. */
  tried = [];
  /** @type {Outcome | undefined} The last run that was shown. It stays during a computation or a rejection. */
  latest;
  /** @type {Outcome | undefined} The run before `latest`. */
  previous;
  /** Why the selected outcome could not be computed. */
  error = "";
  /** @type {symbol | undefined} Identifies the search that is in progress. */
  search;
  searchError = "";
  /** @type {Set<string>} The keys that "Show a solution" has selected. */
  shown = new Set();
  /** @type {Set<string>} The keys that the student has selected. */
  selected = new Set();
  /** Whether a solution that the student selects would mark a step as done. */
  canComplete = false;
  /** Whether the next new run is hidden until the student has predicted it. */
  wantsPrediction = false;
  /** Whether the student has answered or skipped the question. */
  hasPredicted = false;
  /** @type {Prediction | undefined} The open question. */
  question;
  /** @type {Prediction | undefined} */
  #answered;
  #latestKey = "";
  onChange = () => {};
  /** @type {Map<string, Promise<void>>} */
  #requests = new Map();
  #compute;

  /** @param {PageData} data @param {(key: string) => Promise<Outcome>} compute Provides an outcome that `data` lacks. */
  constructor({ experiment, outcomes }, compute) {
    this.experiment = experiment;
    this.outcomes = new Map(Object.entries(outcomes));
    this.keys = allKeys(experiment.settings);
    this.#compute = compute;
  }

  get outcome() {
    return this.question ? undefined : this.outcomes.get(this.key);
  }

  /** The sentences that judge the prediction, while the page compares its two runs. */
  get verdict() {
    const { outcome } = this;
    if (!outcome || this.#answered?.to !== this.key) return undefined;
    const compared = outcome.results ? this.previous : this.latest;
    return compared === this.#answered.before ? this.#answered.verdict(outcome) : undefined;
  }

  get offersSolution() {
    return this.shown.size > 0 || this.tried.length > RUNS_BEFORE_SOLUTION;
  }

  get isSolvedByStudent() {
    return isSolution(this.outcome) && this.selected.has(this.key);
  }

  /** Opens settings that the student has selected. @param {string} key */
  select(key) {
    this.selected.add(key);
    return this.open(key);
  }

  /** A known outcome is shown before this returns, unless it must be predicted first. @param {string} key */
  async open(key) {
    this.key = key;
    this.error = "";
    this.searchError = "";
    this.search = undefined;
    this.question = this.#questionAbout(key);
    this.#publish();
    if (this.outcomes.has(key)) return;
    await this.#load(key).catch((error) => {
      if (this.key === key) this.error = error.message;
    });
    if (this.key === key && !this.question) this.#publish();
  }

  /** Answers the open question, or skips it. @param {Trend} [answer] */
  predict(answer) {
    if (this.question && answer) {
      this.question.answer = answer;
      this.#answered = this.question;
    }
    this.question = undefined;
    this.wantsPrediction = false;
    this.hasPredicted = true;
    this.#publish();
  }

  /** Selects the nearest known solution. If there is none, it computes outcomes until it finds one. */
  async solve() {
    const search = Symbol();
    this.search = search;
    this.searchError = "";
    const offered = offeredKeys(this.experiment.settings, this.key);
    while (this.search === search) {
      const solutions = offered.filter((key) => isSolution(this.outcomes.get(key)));
      if (solutions.length) return this.#show(nearest(solutions, this.key));
      const unknown = offered.filter((key) => !this.outcomes.has(key));
      if (!unknown.length) return this.stopSearch("No combination of these settings meets all goals.");
      this.#publish();
      await this.#load(nearest(unknown, this.#bestKey())).catch((error) => {
        if (this.search === search) this.stopSearch(`The search failed: ${error.message}`);
      });
    }
  }

  stopSearch(reason = "") {
    this.search = undefined;
    this.searchError = reason;
    this.#publish();
  }

  /** @param {string} key */
  #questionAbout(key) {
    if (!this.wantsPrediction || !this.latest || isSolution(this.latest)) return undefined;
    if (this.tried.includes(key) || this.shown.has(key)) return undefined;
    return new Prediction(this.experiment, this.latest, this.#latestKey, key);
  }

  /** @param {string} key */
  #show(key) {
    this.shown.add(key);
    return this.open(key);
  }

  #bestKey() {
    const score = (/** @type {string} */ key) => goalsMet(this.outcomes.get(key));
    return this.keys.reduce((best, key) => (score(key) > score(best) ? key : best), this.key);
  }

  /** @param {string} key */
  #load(key) {
    const request =
      this.#requests.get(key) ??
      this.#compute(key)
        .then((outcome) => void this.outcomes.set(key, outcome))
        .finally(() => this.#requests.delete(key));
    this.#requests.set(key, request);
    return request;
  }

  #publish() {
    const { outcome, key } = this;
    if (outcome && !this.tried.includes(key)) this.tried.push(key);
    if (outcome?.results && outcome !== this.latest) {
      this.previous = this.latest;
      this.latest = outcome;
      this.#latestKey = key;
    }
    this.onChange();
  }
}

/** @param {string[]} keys @param {string} origin */
function nearest(keys, origin) {
  return keys.reduce((best, key) => (distance(key, origin) < distance(best, origin) ? key : best));
}
