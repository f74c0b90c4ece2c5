// @ts-check
// How many goals are met, the hint, the search for a solution, and finally the conclusion.

/** @import { Trials } from "./trials.js" */

import { make } from "../shared/dom.js";
import { proseWithoutRunButtons } from "../shared/prose.js";
import { goalsMet, isSolution } from "./trials.js";

/** @param {string} label @param {() => void} onclick */
const button = (label, onclick) => make("button", { type: "button", class: "plain-button", onclick }, label);

export class StatusView {
  #showsHint = false;
  #text = make("div", { class: "prose", role: "status", tabindex: -1 });
  #solve = button("", () => (this.trials.search ? this.trials.stopSearch() : this.trials.solve()));
  #hint = button("Hint", () => {
    this.#showsHint = !this.#showsHint;
    this.update();
  });
  element = make("div", { class: "goal-status" }, this.#text, this.#hint, this.#solve);

  /** @param {Trials} trials */
  constructor(trials) {
    this.trials = trials;
  }

  update() {
    const { experiment, outcome, search } = this.trials;
    const isSolved = isSolution(outcome);
    const [headline, ...details] = this.#sentences();
    const results = outcome?.results?.map(({ text }, index) => `${experiment.measurements[index].title}: ${text}.`);
    const spoken = make("span", { class: "heard" }, search ? "" : results?.join(" "));
    this.#text.replaceChildren(make("b", {}, headline), " ", ...details, " ", spoken);
    if (isSolved && this.element.contains(document.activeElement)) this.#text.focus(); // The buttons disappear.
    this.element.classList.toggle("is-solved", isSolved);
    this.#hint.hidden = isSolved || !experiment.hint.length;
    this.#hint.ariaExpanded = String(this.#showsHint);
    this.#solve.hidden = isSolved;
    this.#solve.textContent = search ? "Stop the search" : "Show a solution";
  }

  #sentences() {
    const { experiment, outcome, outcomes, keys, search, searchError } = this.trials;
    if (isSolution(outcome)) return ["All goals are met.", ...proseWithoutRunButtons(experiment.conclusion)];
    if (searchError) return [searchError, ...proseWithoutRunButtons(this.#showsHint ? experiment.hint : [])];
    if (search) {
      const progress = make("progress", { value: outcomes.size, max: keys.length, "aria-label": "Search" });
      return ["Searching for a solution.", `Combinations checked: ${outcomes.size} of ${keys.length}.`, progress];
    }
    const advice = proseWithoutRunButtons(this.#showsHint ? experiment.hint : "Change one setting at a time.");
    if (!outcome?.results) return ["", ...advice];
    const total = outcome.results.length;
    return [total > 1 ? `${goalsMet(outcome)} of ${total} goals met.` : "The goal is not met.", ...advice];
  }
}
