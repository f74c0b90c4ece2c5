// @ts-check
// The text of a practice, one part at a time. A prediction must be answered before its commands are shown, and
// is judged when they have finished. A Run button first runs the commands of the parts that the student has skipped.

/** @import { ProseNode } from "../shared/prose.js" */
/** @import { Question } from "../shared/question.js" */

import { blocksIn, blocksToCatchUp } from "./command_block.js";
import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { predictionCard, verdictOn } from "../shared/question.js";

/**
 * @typedef {object} Position
 * @property {number} current
 * @property {number} reached
 * @property {Record<number, number>} answers
 * @property {number[]} [ran] The blocks that have run, numbered through all parts.
 * @property {string[]} [outline] The heading and the prediction of each part, when the position was stored.
 */
/** @typedef {{title: string, before: ProseNode[], prediction: Question | null, after: ProseNode[]}} Part */

const BEFORE_CHOICES = "\nChoices:\n";

export class Practice {
  /** @type {Position} */ #progress = { current: 0, reached: 0, answers: {} };
  #hasChanged = false; // Whether the student has changed the position on this page.
  #isSolvedEarly = false; // Before the last part.
  #parts;
  #blocks; // Those of each part.
  #onChange;
  list = make("ol", { class: "parts", "aria-label": "Parts" });
  back = make("button", { type: "button", class: "act-on", onclick: () => this.#go(this.current - 1) }, "Back");
  forward = make(
    "button",
    { type: "button", class: "act-on forward", onclick: () => this.#go(this.current + 1) },
    "Continue",
  );

  /** @param {Part[]} parts @param {Position} saved @param {(position: Position) => void} onChange */
  constructor(parts, saved, onChange) {
    this.#parts = parts;
    this.#blocks = parts.map(({ before, after }) => blocksIn([...before, ...after]));
    this.#onChange = onChange;
    this.#load(saved);
  }

  /** Shows the position that the cluster has, which a preview may not have known. @param {Position} saved */
  restore(saved) {
    const isShown = JSON.stringify(saved) === JSON.stringify(this.#progress);
    if (isShown || this.#hasChanged) return;
    const hadFocus = this.list.contains(document.activeElement);
    this.#load(saved);
    if (hadFocus) this.#focus("h4");
  }

  get current() {
    return this.#progress.current;
  }

  get isAtEnd() {
    return this.#isEnd(this.current);
  }

  /** Whether every block of the current part has run. */
  get hasRun() {
    return this.#blocks[this.current].every((block) => block.hasRun);
  }

  /** Whether the current part explains the output of its commands. */
  get hasObservation() {
    return Boolean(this.list.querySelector(".observation, .result"));
  }

  /** The title of the first part with commands that were left out, once this part's commands have run. */
  get skippedTitle() {
    return this.hasRun ? this.#parts[this.#skippedPart]?.title : undefined;
  }

  /** Returns to that part. The later commands may have failed without it, so they are due again. */
  goToSkipped() {
    const part = this.#skippedPart;
    const blocks = this.#blocks.slice(part).flat();
    for (const block of blocks.slice(blocks.findIndex((each) => each.isSkipped))) block.reset();
    this.#go(part);
  }

  /**
   * Whether the summary is due. A student who reaches the goals early still has the rest of the text to read and run.
   * @param {boolean} isSolved
   */
  isFinished(isSolved) {
    const hasReachedEnd = this.#isEnd(this.#progress.reached);
    this.#isSolvedEarly ||= isSolved && !hasReachedEnd;
    return isSolved && this.isAtEnd && (this.hasRun || !this.#isSolvedEarly);
  }

  /** Counts a line that the shell has finished. It may belong to a part that the student has left. @param {string} line */
  finished(line) {
    const shown = this.#blocks.slice(0, this.#progress.reached + 1).flat();
    const running = shown.filter((block) => block.isRunning);
    if (!running.length) this.#blocks[this.current].find((block) => !block.hasRun)?.notice(line);
    const block = [...running, ...this.#blocks[this.current], ...shown].find((each) => each.accept(line));
    if (block?.hasRun) this.#saveBlocks();
  }

  /** Ctrl-C discards all commands that were waiting. */
  interrupted() {
    for (const block of this.#blocks.flat()) block.interrupt();
    this.#drawBlocks();
  }

  get #skippedPart() {
    return this.#blocks.slice(0, this.current).findIndex((blocks) => blocks.some((block) => block.isSkipped));
  }

  get #hasCommandsToJudge() {
    return blocksIn(this.#parts[this.current].after).length > 0;
  }

  /** Whether it is the last part, and has no open prediction. @param {number} part */
  #isEnd(part) {
    return part === this.#parts.length - 1 && !this.#isAsking(part);
  }

  /** @param {number} part */
  #isAsking(part) {
    return Boolean(this.#parts[part].prediction) && !(part in this.#progress.answers);
  }

  /** @param {Position} saved */
  #load(saved) {
    const kept = this.#beforeEdit(saved);
    if (kept.current <= kept.reached && kept.reached < this.#parts.length) this.#progress = kept;
    const { answers, ran = [] } = this.#progress;
    for (const part of Object.keys(answers).map(Number)) {
      if (!this.#parts[part]?.prediction?.choices[answers[part]]) delete answers[part];
    }
    for (const [number, block] of this.#blocks.flat().entries()) block.hasRun = ran.includes(number);
    this.#draw();
  }

  get #outline() {
    return this.#parts.map(({ title, prediction }) => {
      if (!prediction) return title;
      return `${title}\n${prediction.question}${BEFORE_CHOICES}${prediction.choices.map(({ text }) => text).join("\n")}`;
    });
  }

  /** Discards what was done in the first part that an edit has changed, and after it. @param {Position} saved */
  #beforeEdit(saved) {
    const outline = this.#outline;
    // Up to release 0.6.0, an outline had no choices.
    const isSame = (stored = "", current = "") => [current, current.split(BEFORE_CHOICES)[0]].includes(stored);
    const edited = (saved.outline ?? []).findIndex((each, index) => !isSame(each, outline[index]));
    if (edited < 0) return saved;
    const last = Math.min(edited, outline.length - 1);
    const blockCount = this.#blocks.slice(0, edited).flat().length;
    return {
      current: Math.min(saved.current, last),
      reached: Math.min(saved.reached, last),
      answers: Object.fromEntries(Object.entries(saved.answers).filter(([part]) => Number(part) < edited)),
      ran: saved.ran?.filter((number) => number < blockCount),
    };
  }

  #save() {
    this.#progress.ran = this.#blocks.flat().flatMap((block, number) => (block.hasRun ? [number] : []));
    this.#hasChanged = true;
    this.#progress.outline = this.#outline;
    this.#onChange(this.#progress);
  }

  /** @param {number} index */
  #go(index) {
    for (const block of this.#blocks[this.current]) {
      if (index > this.current && block.isBegun && !block.isRunning) block.finish();
    }
    this.#progress.current = index;
    this.#progress.reached = Math.max(index, this.#progress.reached);
    this.#update("h4");
  }

  /** Focuses the Run button that is due, or else this element of the current part. @param {string} selector */
  #focus(selector) {
    const element = this.list.querySelector(".is-main") ?? this.list.querySelector(`[aria-current] ${selector}`);
    /** @type {HTMLElement | null} */ (element)?.focus();
  }

  /** @param {string} focused The selector for `#focus`. */
  #update(focused) {
    this.#draw();
    this.#save();
    this.#focus(focused);
    [...this.list.querySelectorAll("pre")].at(-1)?.scrollIntoView({ block: "nearest" });
    if (focused === "h4") this.list.querySelector("h4")?.scrollIntoView({ block: "nearest" });
  }

  #saveBlocks() {
    this.#drawBlocks();
    this.#save();
    [...this.list.querySelectorAll(".observation[open], .result")].at(-1)?.scrollIntoView({ block: "nearest" });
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
    this.forward.hidden = current === this.#parts.length - 1;
    this.forward.toggleAttribute("disabled", this.#isAsking(current));
    this.#drawBlocks();
  }

  // Changes the elements in place, so that the focus and a selection are kept.
  #drawBlocks() {
    const blocks = this.#blocks[this.current];
    const next = blocks.find((block) => !block.hasRun);
    const running = blocks.find((block) => block.isRunning);
    for (const [index, button] of [...this.list.querySelectorAll("[data-command]")].entries()) {
      const { hasRun, isRunning } = blocks[index];
      button.classList.toggle("is-main", blocks[index] === next && !isRunning);
      button.classList.toggle("is-running", isRunning);
      button.classList.toggle("is-queued", isRunning && blocks[index] !== running);
      button.classList.toggle("has-run", hasRun);
      const observation = button.parentElement?.nextElementSibling;
      if (hasRun && observation?.matches(".observation")) observation.setAttribute("open", "");
    }
    if (this.hasRun && this.#hasCommandsToJudge) this.#showResult();
    this.forward.classList.toggle("is-main", this.hasRun);
  }

  /** @param {Part} part */
  #currentItem({ title, before, prediction, after }) {
    const text = make("div", { class: "prose", role: "group", "aria-label": title }, ...proseElements(before));
    const chosen = this.#progress.answers[this.current];
    const answer = (/** @type {number} */ index) => {
      this.#progress.answers[this.current] = index;
      this.#update(".predicted");
    };
    if (prediction) text.append(predictionCard(prediction, chosen, answer));
    if (prediction && chosen !== undefined) text.append(...this.#withoutResult(after));
    for (const label of text.querySelectorAll("p > strong:first-child")) {
      if (label.textContent === "Your turn:") label.parentElement?.classList.add("your-turn");
    }
    for (const [index, button] of [...text.querySelectorAll("[data-command]")].entries()) {
      button.addEventListener("run", () => this.#start(index));
    }
    const count = make("span", { class: "count" }, `${this.current + 1} of ${this.#parts.length}`);
    return make("li", { "aria-current": "step" }, make("h4", { tabindex: -1 }, title, " ", count), text);
  }

  /** The workspace runs the block itself, after those that this sends to it. @param {number} index */
  #start(index) {
    const isInOrder = this.#blocks.slice(this.current).every((blocks) => blocks.every((block) => block.isSkipped));
    for (const block of isInOrder ? blocksToCatchUp(this.#blocks.slice(0, this.current).flat()) : []) {
      block.start();
      this.list.dispatchEvent(new CustomEvent("catch-up", { bubbles: true, detail: block.text }));
    }
    this.#blocks[this.current][index].start();
    this.#drawBlocks();
  }

  /** The text after a prediction. The page cannot see commands in another terminal. @param {ProseNode[]} after */
  #withoutResult(after) {
    const onclick = () => {
      for (const block of this.#blocks[this.current]) block.finish();
      this.#showResult();
      this.#saveBlocks();
      /** @type {HTMLElement | null} */ (this.list.querySelector(".result"))?.focus();
    };
    const label = this.#hasCommandsToJudge ? "I ran them in another terminal" : "Check your prediction";
    const awaited = make("p", { class: "awaited" }, make("button", { type: "button", onclick }, label));
    if (this.#hasCommandsToJudge) awaited.prepend("Your prediction is checked after the commands. ");
    const rest = make("div", {}, ...proseElements(after));
    const observation = rest.querySelector(".observation");
    if (observation) observation.replaceWith(awaited);
    else rest.append(awaited);
    return [...rest.children];
  }

  /** Shows the verdict on the current part's prediction, and its explanation. */
  #showResult() {
    const awaited = this.list.querySelector(".awaited");
    if (!awaited) return;
    const { prediction, after } = this.#parts[this.current];
    const explanation = make("div", {}, ...proseElements(after)).querySelector(".observation > p") ?? undefined;
    const chosen = this.#progress.answers[this.current];
    const verdict = verdictOn(/** @type {Question} */ (prediction), chosen, Boolean(explanation));
    awaited.replaceWith(make("div", { class: "result", role: "status", tabindex: -1 }, verdict, explanation));
  }
}
