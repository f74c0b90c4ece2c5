// @ts-check
// The verdict on the prediction, how many goals are met, the hint, the search for a solution, and finally the conclusion.

/** @import { Trials } from "./trials.js" */

import { make } from "../shared/dom.js";
import { proseWithoutRunButtons } from "../shared/prose.js";
import { hintFor } from "./measurements.js";
import { goalsMet, isSolution } from "./trials.js";

/** @param {string} label @param {() => void} onclick */
const button = (label, onclick) => make("button", { type: "button", class: "plain-button", onclick }, label);

export class StatusView {
  #showsHint = false;
  #wasAsking = false;
  #text = make("div", { role: "status", tabindex: -1 });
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
    const { experiment, outcome, search, question } = this.trials;
    const isSolved = isSolution(outcome);
    const results = outcome?.results?.map(({ text }, index) => `${experiment.measurements[index].title}: ${text}.`);
    const spoken = make("span", { class: "heard" }, search ? "" : results?.join(" "));
    const lines = [this.trials.verdict, this.#origin(), this.#sentences()].flatMap((each) =>
      each ? [line(each)] : [],
    );
    this.#text.replaceChildren(...lines, spoken);
    this.element.classList.toggle("is-solved", isSolved);
    this.#keepFocus(isSolved);
    this.#hint.hidden = isSolved || Boolean(question) || !this.#hintSentences().length;
    this.#hint.ariaExpanded = String(this.#showsHint);
    this.#solve.hidden = isSolved || Boolean(question) || !this.trials.offersSolution;
    this.#solve.textContent = search ? "Stop the search" : "Show a solution";
  }

  /** Takes the focus from a button that disappears: one of this view, or an answer. @param {boolean} isSolved */
  #keepFocus(isSolved) {
    const isAnswered = this.#wasAsking && this.trials.hasPredicted;
    this.#wasAsking = Boolean(this.trials.question);
    if (isAnswered)
      this.#text.focus({ preventScroll: true }); // On a phone, it has not yet moved above the charts.
    else if (isSolved && this.element.contains(document.activeElement)) this.#text.focus();
  }

  /** Says so if the student has not selected this solution. */
  #origin() {
    const { outcome, key, shown, isSolvedByStudent, canComplete } = this.trials;
    if (!isSolution(outcome)) return undefined;
    const isOpen = canComplete && !isSolvedByStudent;
    const advice = isOpen ? "To finish the step, try other settings, and then select these yourself." : "";
    if (shown.has(key)) return ["This solution was shown.", advice];
    return isOpen ? ["These settings came with the link.", advice] : undefined;
  }

  #hintSentences() {
    const { experiment, outcome, latest } = this.trials;
    const { title, hint } = hintFor(experiment, outcome ?? latest);
    return [...(title ? [`Hint for “${title}”: `] : []), ...proseWithoutRunButtons(hint)];
  }

  #sentences() {
    const { experiment, outcome, outcomes, keys, search, searchError, question } = this.trials;
    if (question) return ["", "The result appears when you have answered or skipped the question."];
    if (isSolution(outcome)) return ["All goals are met.", ...proseWithoutRunButtons(experiment.conclusion)];
    const hint = this.#showsHint ? this.#hintSentences() : [];
    if (searchError) return [searchError, ...hint];
    if (search) {
      const progress = make("progress", { value: outcomes.size, max: keys.length, "aria-label": "Search" });
      return ["Searching for a solution.", `Combinations checked: ${outcomes.size} of ${keys.length}.`, progress];
    }
    const advice = hint.length ? hint : ["Change one setting at a time."];
    if (!outcome?.results) return ["", ...advice];
    const total = outcome.results.length;
    return [total > 1 ? `${goalsMet(outcome)} of ${total} goals met.` : "The goal is not met.", ...advice];
  }
}

/** @param {(string | Node)[]} sentences The first is the headline. */
function line([headline, ...details]) {
  return make("div", { class: "prose" }, make("b", {}, headline), " ", ...details, " ");
}
