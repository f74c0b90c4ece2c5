// @ts-check
// Leads through the stops of a lesson: the text beside the figure, and Back, Replay and Next. Nothing advances by itself.
// Next can wait at an open question. The window gets the event `result` for each answer and skip.

/** @import { Stop } from "../figures/types.js" */
/** @import { StopQuestion } from "./stop_question.js" */
/** @import { Stage } from "./lesson_stage.js" */

import { $, make, whole } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { clock } from "../shared/words.js";
import { resultTables } from "./result_tables.js";
import { answeredQuestion, stopQuestion } from "./stop_question.js";

const SAME_TIME_SECONDS = 0.0005;

export class Lesson {
  index = -1;
  asks = true;
  /** Whether Next stays at an open question. */
  waits = true;
  /** Where the last stop leads. The browser version replaces it with the next step. */
  onward = { label: "Start again", action: () => this.go(0) };
  /** @type {() => number | undefined} The number of a stop that the student must still see to complete the lesson. */
  unseenStop = () => undefined;
  /** @type {Map<number, StopQuestion>} The questions that have been shown, which keep their answers. */
  #questions = new Map();

  /** @param {Stop[]} stops @param {Stage} stage @param {() => void} onChange Called before it shows a stop. */
  constructor(stops, stage, onChange) {
    this.stops = stops;
    this.stage = stage;
    this.onChange = onChange;
    $("stop-back").onclick = () => this.back();
    $("stop-replay").onclick = () => this.go(this.index, true);
    $("stop-next").onclick = () => (this.#mustAnswer ? this.next() : this.#continue());
  }

  get stop() {
    return this.stops[this.index];
  }

  get isAtEnd() {
    return this.index === this.stops.length - 1;
  }

  /** While a question is open, the details are not offered, because they would answer it. */
  get isWaitingForAnswer() {
    return $("panel").hidden && Boolean(this.#questions.get(this.index)?.isOpen);
  }

  /** Also true for a question that has not been shown, because the user has moved to its time in the panel. */
  get #mustAnswer() {
    return Boolean(this.asks && this.waits && this.stop?.ask) && (this.#questions.get(this.index)?.isOpen ?? true);
  }

  /** Answers the open question with a part of the figure. @param {string} key */
  choose(key) {
    this.#questions.get(this.index)?.choose(key);
  }

  /** Closes the questions that were answered correctly in an earlier visit. @param {number[]} numbers Of their stops. */
  restoreAnswers(numbers) {
    for (const number of numbers) this.#questions.set(number - 1, answeredQuestion(this.stops[number - 1]));
    if (numbers.includes(this.index + 1)) this.go(this.index);
  }

  /** The index of the last stop up to a time. @param {number} seconds */
  indexAt(seconds) {
    return this.stops.findLastIndex((stop) => stop.seconds <= seconds + SAME_TIME_SECONDS);
  }

  /** Makes the buttons continue from a time, without showing its stop. @param {number} seconds */
  continueFrom(seconds) {
    this.index = Math.max(0, this.indexAt(seconds));
    this.labelButtons();
  }

  next() {
    if (this.#mustAnswer) {
      this.go(this.index); // Ends the movement, and closes the panel.
      this.#question().prompt();
    } else if (this.isAtEnd) this.stage.finish();
    else this.go(this.index + 1, true);
  }

  #continue() {
    if (this.isAtEnd) this.onward.action();
    else this.go(this.index + 1, true);
  }

  back() {
    this.go(this.index - 1);
  }

  /** @param {number} index */
  go(index, isAnimated = false) {
    if (isAnimated && this.stage.isMoving) this.stage.finish();
    this.index = Math.max(0, Math.min(this.stops.length - 1, index));
    const { stop } = this;
    this.onChange();
    const hadFocus = $("stops").contains(document.activeElement);
    const current = this.#currentItem();
    $("stops").replaceChildren(
      ...this.stops.slice(0, this.index).map((_, earlier) => this.#earlierItem(earlier)),
      current,
    );
    $("stops").scrollTop = Math.min($("stops").scrollHeight, current.offsetTop);
    this.labelButtons();
    $("stop-heard").textContent = `${titleOf(stop)}. ${current.querySelector(".say")?.textContent}`;
    if (hadFocus) $("stop-next").focus({ preventScroll: true });
    this.stage.show(this.#questions.get(this.index)?.sequence ?? stop, isAnimated);
    this.#offerDetails();
  }

  labelButtons() {
    $("stop-back").ariaDisabled = String(this.index === 0);
    const label = this.isAtEnd ? this.onward.label : "Next";
    $("stop-next").textContent = this.#mustAnswer ? "Answer" : label;
    $("stop-next").title = this.#mustAnswer
      ? "Submit your answer, or go to the question"
      : "The next stop (→ or space)";
  }

  #offerDetails() {
    $("lesson").classList.toggle("is-asking", this.isWaitingForAnswer);
  }

  /** @param {number} index */
  #earlierItem(index) {
    return make(
      "li",
      {},
      make("button", { type: "button", onclick: () => this.go(index) }, titleOf(this.stops[index])),
    );
  }

  #currentItem() {
    const { stop, index } = this;
    const count = make("span", { class: "count" }, `${index + 1} of ${this.stops.length}`);
    const command = stop.command && make("code", { class: "typed" }, ...whole(stop.command));
    const transcript = [command, ...stop.output.map((line) => make("samp", {}, line))].filter(Boolean);
    return make(
      "li",
      { "aria-current": "step" },
      make("h2", {}, make("span", {}, titleOf(stop)), count),
      make("p", { class: "say" }, ...proseElements(stop.say).flatMap(unbroken)),
      transcript.length ? make("p", { class: "transcript" }, ...transcript) : "",
      stop.note.length ? make("p", { class: "note" }, ...proseElements(stop.note)) : "",
      ...resultTables(stop.tables ?? []),
      stop.ask && this.asks ? this.#question().card : "",
      this.isAtEnd ? this.#unseenNote() : "",
    );
  }

  #unseenNote() {
    const number = this.unseenStop();
    if (!number) return "";
    const onclick = () => this.go(number - 1);
    const button = make("button", { type: "button", class: "act-on", onclick }, `Go to stop ${number}`);
    return make("p", { class: "note" }, "This lesson is done when you have seen all its stops. ", button);
  }

  #question() {
    const known = this.#questions.get(this.index);
    if (known) return known;
    const stop = this.index + 1;
    const report = (/** @type {string} */ result) =>
      dispatchEvent(new CustomEvent("result", { detail: { stop, result } }));
    const question = stopQuestion(this.stop, {
      onChange: () => {
        this.stage.show(question.sequence, false);
        this.#offerDetails();
        this.labelButtons();
        if (!question.isOpen) $("stop-next").focus({ preventScroll: true });
      },
      onResult: report,
      onSkip: () => {
        report("skipped");
        this.#continue();
      },
    });
    this.#questions.set(this.index, question);
    return question;
  }
}

/** Keeps a name such as node-2 on one line. @param {string | Element} part */
const unbroken = (part) => (typeof part === "string" ? whole(part) : part);

/** @param {Stop} stop */
const titleOf = (stop) => stop.title || `At ${clock(stop.seconds)}`;
