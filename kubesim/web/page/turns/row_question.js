// @ts-check
// A question with several rows. It needs an answer in each group of options, and replies to every click.

/** @import { Try } from "./turn_question.js" */
/** @import { Option, Turn } from "./turn_types.js" */

import { make } from "../shared/dom.js";
import { drawRows } from "./row_figure.js";
import { replyTo } from "./turn_question.js";

/** @type {Record<string, string>} */
const VERDICTS = { "is-right": "Correct. ", "is-wrong": "Not quite. " };
/** @type {Record<string, number>} */
const DIRECTIONS = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 };

export class RowQuestion {
  reply = make("div", { class: "turn-reply", role: "status" });
  #options;
  #onTry;
  /** @type {Set<Option>} */ #tried = new Set();
  /** @type {Set<string | undefined>} The groups whose answer is drawn. */ #answered = new Set();
  #shownPrefix = "";
  #isShown = false;

  /** @param {Turn} turn @param {(result: Try) => void} onTry Called for each new answer. */
  constructor(turn, onTry) {
    this.#options = turn.options;
    this.#onTry = onTry;
    this.figure = drawRows(turn.state);
    this.figure.addEventListener("click", (event) => this.#click(/** @type {HTMLElement} */ (event.target)));
    this.figure.addEventListener("keydown", (event) => this.#moveFocus(event));
    this.#drawAnswers();
  }

  get isSolved() {
    return this.#options.every(({ group }) => this.#answered.has(group));
  }

  /** An option that is no longer open repeats the reason of its row. @param {string} key */
  choose(key) {
    const option = this.#options.find((each) => each.key === key);
    if (!option) return;
    if (this.#statusOf(option) !== "open") return this.#explain(rowOf(option));
    const isFirst = !this.#tried.size;
    this.#tried.add(option);
    if (option.isRight || option.reveals) this.#answered.add(option.group);
    this.#drawAnswers();
    this.#explain(rowOf(option));
    this.#onTry({ isRight: option.isRight, isFirst, key });
  }

  /** Answers all open groups. */
  showAnswer(heading = "") {
    const open = this.#options.filter(({ group, isRight }) => isRight && !this.#answered.has(group));
    if (!open.length) return;
    for (const { group } of open) this.#answered.add(group);
    this.#isShown = true;
    this.#shownPrefix = heading && `${heading}: `;
    this.#drawAnswers();
    this.#explain(rowOf(open[0]));
    this.#onTry({ isRight: false, isFirst: !this.#tried.size, key: "" });
  }

  /** @param {Option} option */
  #statusOf(option) {
    const isAnswered = this.#answered.has(option.group);
    if (option.isRight && isAnswered) return "right";
    if (this.#tried.has(option)) return "wrong";
    return isAnswered ? "passed" : "open";
  }

  /** Shows a row's reason, unless the row is still open. @param {string} row */
  #explain(row) {
    const options = this.#options.filter((each) => rowOf(each) === row);
    const tried = options.find((each) => this.#tried.has(each));
    const option = tried ?? options[0];
    if (!option || this.#statusOf(option) === "open") return;
    const tone = tried ? (tried.isRight ? "is-right" : "is-wrong") : "is-shown";
    this.reply.replaceChildren(replyTo(option, tone, (VERDICTS[tone] ?? this.#shownPrefix) + option.heading));
    for (const each of this.#all("[data-row]")) each.dataset.reply = each.dataset.row === row ? tone : "";
    if (this.isSolved) this.#summarize();
  }

  /** The last reply can be "Correct" in a round that does not count. */
  #summarize() {
    const wrong = [...this.#tried].filter(({ isRight }) => !isRight).length;
    if (!wrong && !this.#isShown) return;
    const count = wrong ? make("strong", {}, wrong === 1 ? "1 row was wrong. " : `${wrong} rows were wrong. `) : "";
    this.reply.append(make("p", { class: "onward" }, count, "Select another row to see its reason."));
  }

  #drawAnswers() {
    for (const [index, button] of this.#all("button").entries()) {
      const status = this.#statusOf(this.#options[index]);
      button.dataset.status = status;
      button.setAttribute("aria-disabled", String(status !== "open"));
    }
    for (const mark of this.#all("[data-after]")) mark.hidden = !this.#answered.has(mark.dataset.after);
  }

  /** @param {HTMLElement} target */
  #click(target) {
    const key = target.closest("button")?.getAttribute("data-key");
    if (key) this.choose(key);
    else this.#explain(target.closest("[data-row]")?.getAttribute("data-row") ?? "");
  }

  /** Left and Right move by one button, Up and Down by one row. @param {KeyboardEvent} event */
  #moveFocus(event) {
    const direction = DIRECTIONS[event.key];
    const button = /** @type {HTMLElement} */ (event.target).closest("button");
    if (!button || !direction || event.altKey) return;
    event.preventDefault();
    const isVertical = /Up|Down/.test(event.key);
    const targets = this.#all(isVertical ? "button:first-child" : "button");
    const index = targets.findIndex((each) => (isVertical ? each.parentNode === button.parentNode : each === button));
    targets.at((index + direction) % targets.length)?.focus();
  }

  /** @param {string} selector */
  #all(selector) {
    return /** @type {HTMLElement[]} */ ([...this.figure.querySelectorAll(selector)]);
  }
}

/** @param {Option} option */
const rowOf = ({ key }) => key.split("/")[0];
