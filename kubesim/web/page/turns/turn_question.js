// @ts-check
// A question that is answered in the figure. A wrong option shows its reason, and the student tries again.

/** @import { Sequence } from "../figures/types.js" */
/** @import { Option, Progress, Turn } from "./turn_types.js" */

import { make, whole } from "../shared/dom.js";

/** @typedef {{isRight: boolean, isFirst: boolean, key: string}} Try A shown answer is not right, and its key is "". */

export class TurnQuestion {
  reply = make("div", { class: "turn-reply", role: "status" });
  isSolved = false;
  #turns;
  #index = 0;
  /** @type {string[]} */ #tried = [];
  #onTry;
  #seconds;

  /**
   * @param {Turn[]} turns @param {(result: Try) => void} onTry Called when the question has changed.
   * @param {number} seconds The time of its stop, for a page with a clock.
   */
  constructor(turns, onTry, seconds = 0) {
    this.#seconds = seconds;
    this.#turns = turns;
    this.#onTry = onTry;
  }

  /** What the figure shows now. @returns {Sequence} */
  get sequence() {
    const { figure, facts, state, options, chosen } = this.#turn;
    const isSeries = this.#turns.length > 1;
    const earlier = isSeries ? this.#turns.slice(0, this.#index).map((turn) => turn.state) : undefined;
    /** @type {Progress} */
    const progress = { options, chosen, tried: this.#tried, isSolved: this.isSolved, earlier };
    const frames = [{ now: this.#seconds, state: { ...state, ...progress } }];
    return { figure, description: facts, frames, highlighted: [], namesPods: false };
  }

  /** Ignores a key that is not an open option. @param {string} key */
  choose(key) {
    const option = this.#turn.options.find((each) => each.key === key);
    if (!option || this.isSolved || this.#tried.includes(key)) return;
    this.#take(option, option.isRight ? "is-right" : "is-wrong", option.heading);
  }

  /** Takes the option that the component has taken. */
  showAnswer(heading = "The answer") {
    const { options, chosen } = this.#turn;
    const option = options.find(({ key }) => key === chosen);
    if (option && !this.isSolved) this.#take(option, "is-shown", heading);
  }

  get #turn() {
    return this.#turns[this.#index];
  }

  /** @param {Option} option @param {string} tone @param {string} heading */
  #take(option, tone, heading) {
    const { key, isRight } = option;
    const isFirst = !this.#tried.length;
    this.reply.replaceChildren(replyTo(option, tone, heading));
    this.#tried = [...this.#tried, key];
    if (isRight && this.#index < this.#turns.length - 1) {
      this.#index += 1;
      this.#tried = [];
      this.reply.append(make("p", { class: "onward" }, "The figure now shows the next decision."));
    } else {
      this.isSolved = isRight;
    }
    this.#onTry({ isRight: tone === "is-right", isFirst, key: tone === "is-shown" ? "" : key });
  }
}

/** @param {Option} option @param {string} tone @param {string} heading */
export function replyTo({ reason, quote }, tone, heading) {
  const reported = quote ? make("small", {}, "Kubernetes reports: ", make("code", {}, quote)) : "";
  const words = make("p", {}, ...whole(unbroken(reason)));
  return make("div", { class: tone }, make("b", {}, unbroken(heading)), words, reported);
}

/** Keeps a Pod's letter on the line of the word Pod. @param {string} text */
const unbroken = (text) => text.replace(/\bPod (?=[A-Z]\d*\b)/g, "Pod\u00a0");

/** The arrow keys move between the options of a figure. @param {Element} figure */
export function moveWithArrows(figure) {
  /** @type {Record<string, number>} */
  const directions = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 };
  figure.addEventListener("keydown", (event) => {
    const { key, altKey } = /** @type {KeyboardEvent} */ (event);
    const options = /** @type {SVGElement[]} */ ([...figure.querySelectorAll(".option")]);
    const index = options.indexOf(/** @type {SVGElement} */ (event.target));
    if (!directions[key] || altKey || index < 0) return;
    event.preventDefault();
    options.at((index + directions[key]) % options.length)?.focus();
  });
}
