// @ts-check
// The text of a practice, one part at a time. A prediction must be answered before its commands are shown.

/** @import { ProseNode } from "../shared/prose.js" */
/** @import { Question } from "../shared/question.js" */

import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { predictionCard, verdictOn } from "../shared/question.js";

/** @typedef {{current: number, reached: number, answers: Record<number, number>}} Position */
/** @typedef {{title: string, before: ProseNode[], prediction: Question | null, after: ProseNode[]}} Part */

export class Practice {
  /** @type {Position} */ #progress;
  #parts;
  #onChange;
  list = make("ol", { class: "parts", "aria-label": "Parts" });
  back = make("button", { type: "button", class: "act-on", onclick: () => this.#go(this.current - 1) }, "Back");
  forward = make(
    "button",
    { type: "button", class: "act-on is-main forward", onclick: () => this.#go(this.current + 1) },
    "Continue",
  );

  /** @param {Part[]} parts @param {Position} saved @param {(position: Position) => void} onChange */
  constructor(parts, saved, onChange) {
    const fits = saved.current <= saved.reached && saved.reached < parts.length; // The text may have been edited.
    this.#progress = fits ? saved : { current: 0, reached: 0, answers: {} };
    const { answers } = this.#progress;
    for (const part of Object.keys(answers).map(Number)) {
      if (!parts[part]?.prediction?.choices[answers[part]]) delete answers[part];
    }
    this.#parts = parts;
    this.#onChange = onChange;
    this.#draw();
  }

  get current() {
    return this.#progress.current;
  }

  get isAtEnd() {
    return this.#isLastPart && !this.#isAsking;
  }

  get #isLastPart() {
    return this.current === this.#parts.length - 1;
  }

  get #isAsking() {
    return Boolean(this.#parts[this.current].prediction) && !(this.current in this.#progress.answers);
  }

  /** @param {number} index */
  #go(index) {
    this.#progress.current = index;
    this.#progress.reached = Math.max(index, this.#progress.reached);
    this.#update("h4");
  }

  /** @param {string} focused The selector of the element in the current part that gets the focus. */
  #update(focused) {
    this.#draw();
    this.#onChange(this.#progress);
    /** @type {HTMLElement | null} */ (this.list.querySelector(`[aria-current] ${focused}`))?.focus();
    this.list.querySelector("[aria-current] pre")?.scrollIntoView({ block: "nearest" });
    if (focused === "h4") this.list.querySelector("h4")?.scrollIntoView({ block: "nearest" });
  }

  #draw() {
    const { current, reached } = this.#progress;
    const items = this.#parts
      .slice(0, reached + 1)
      .map((part, index) =>
        index === current
          ? this.#currentItem(part)
          : make("li", {}, make("button", { type: "button", onclick: () => this.#go(index) }, part.title)),
      );
    this.list.replaceChildren(...items);
    this.back.hidden = current === 0;
    this.forward.hidden = this.#isLastPart;
    this.forward.toggleAttribute("disabled", this.#isAsking);
  }

  /** @param {Part} part */
  #currentItem({ title, before, prediction, after }) {
    const text = make("div", { class: "prose" }, ...proseElements(before));
    const chosen = this.#progress.answers[this.current];
    const answer = (/** @type {number} */ index) => {
      this.#progress.answers[this.current] = index;
      this.#update(".predicted");
    };
    if (prediction) text.append(predictionCard(prediction, chosen, answer));
    if (prediction && chosen !== undefined) {
      const rest = make("div", {}, ...proseElements(after));
      // Running the commands unfolds their result, and with it the verdict.
      const result = rest.querySelector(".observation") ?? rest.appendChild(make("details", {}, make("summary")));
      result.querySelector("summary")?.replaceChildren("Check your prediction");
      result.querySelector("summary")?.after(verdictOn(prediction, chosen));
      text.append(...rest.children);
    }
    for (const label of text.querySelectorAll("p > strong:first-child")) {
      if (label.textContent === "Your turn:") label.parentElement?.classList.add("your-turn");
    }
    const count = make("span", { class: "count" }, `${this.current + 1} of ${this.#parts.length}`);
    return make("li", { "aria-current": "step" }, make("h4", { tabindex: -1 }, title, " ", count), text);
  }
}
