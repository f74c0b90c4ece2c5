// @ts-check
// The state of an experiment's page: the selected settings, the runs so far, and the search for a solution. No DOM.

/** @import { Outcome, PageData } from "./experiment_types.js" */

import { allKeys, distance } from "./combinations.js";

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
    return this.outcomes.get(this.key);
  }

  /** A known outcome is shown before this returns. @param {string} key */
  async select(key) {
    this.key = key;
    this.error = "";
    this.searchError = "";
    this.search = undefined;
    this.#publish();
    if (this.outcome) return;
    await this.#load(key).catch((error) => {
      if (this.key === key) this.error = error.message;
    });
    if (this.key === key) this.#publish();
  }

  /** Selects the nearest known solution. If there is none, it computes outcomes until it finds one. */
  async solve() {
    const search = Symbol();
    this.search = search;
    this.searchError = "";
    while (this.search === search) {
      const solutions = this.keys.filter((key) => isSolution(this.outcomes.get(key)));
      if (solutions.length) return this.select(nearest(solutions, this.key));
      const unknown = this.keys.filter((key) => !this.outcomes.has(key));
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
    }
    this.onChange();
  }
}

/** @param {string[]} keys @param {string} origin */
function nearest(keys, origin) {
  return keys.reduce((best, key) => (distance(key, origin) < distance(best, origin) ? key : best));
}
