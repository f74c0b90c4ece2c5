// @ts-check
// The question at a stop: one with written answers, or one in which the student makes a component's decision.

/** @import { Sequence, Stop } from "../figures/types.js" */
/** @import { Question, Result } from "../shared/question.js" */
/** @import { Try } from "../turns/turn_question.js" */

import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { questionCard } from "../shared/question.js";
import { TurnQuestion } from "../turns/turn_question.js";

/**
 * @typedef {object} StopQuestion
 * @property {HTMLElement} card
 * @property {boolean} isOpen
 * @property {Sequence} sequence What the figure shows now.
 * @property {(key: string) => void} choose Answers with a part of the figure.
 * @property {() => void} prompt Moves the focus to the question, and says how to continue.
 */

/**
 * @typedef {object} Handlers
 * @property {() => void} onChange
 * @property {(result: Result) => void} onResult Called once, at the first wrong answer or else at the last correct one.
 * @property {() => void} onSkip
 */

/** @param {Stop} stop @param {Handlers} handlers @returns {StopQuestion} */
export const stopQuestion = (stop, handlers) =>
  stop.turns?.length ? decision(stop, handlers) : written(stop, handlers);

/** @param {Stop} stop @param {Handlers} handlers @returns {StopQuestion} */
function written(stop, { onChange, onResult, onSkip }) {
  /** @type {Question} */
  const { choices } = stop.ask;
  let isOpen = true;
  const card = questionCard(stop.ask, undefined, (result) => {
    isOpen = false;
    onResult(result);
    onChange();
  });
  const marked = Object.fromEntries(choices.flatMap(({ mark, text }) => (mark ? [[mark, text]] : [])));
  return {
    card,
    get isOpen() {
      return isOpen;
    },
    get sequence() {
      return isOpen ? { ...stop, choices: marked } : stop;
    },
    choose(key) {
      const buttons = /** @type {NodeListOf<HTMLElement>} */ (card.querySelectorAll(".choice"));
      buttons[choices.findIndex(({ mark }) => mark === key)]?.click();
    },
    prompt: offerSkip(card, choices.length ? "Select an answer" : "Type an answer", onSkip),
  };
}

/** @param {Stop} stop @param {Handlers} handlers @returns {StopQuestion} */
function decision({ ask, seconds, turns = [] }, { onChange, onResult, onSkip }) {
  let isMissed = false;
  const onTry = (/** @type {Try} */ { isRight }) => {
    card.querySelector(".prompt")?.replaceChildren();
    if (question.isSolved) actions.replaceWith(make("p", {}, ...proseElements(ask.prose.answer)));
    if (!isMissed && (question.isSolved || !isRight)) onResult(isRight ? "correct" : "missed");
    isMissed ||= !isRight;
    question.reply.scrollIntoView({ block: "nearest" });
    onChange();
  };
  const question = new TurnQuestion(turns, onTry, seconds);
  const show = make("button", { type: "button", class: "act-on", onclick: () => question.showAnswer() }, "Show answer");
  const actions = make("p", { class: "acts" }, show);
  const heading = make("h4", {}, ...proseElements(ask.prose.question));
  const attributes = { class: "asked", role: "group", "aria-label": ask.question, tabindex: -1 };
  const card = make("div", attributes, heading, question.reply, actions);
  return {
    card,
    get isOpen() {
      return !question.isSolved;
    },
    get sequence() {
      return question.sequence;
    },
    choose: (key) => question.choose(key),
    prompt: offerSkip(card, "Select your answer in the figure", onSkip),
  };
}

/**
 * Adds "Skip question" to the card's buttons, which an answer removes. Returns the question's `prompt`.
 * @param {HTMLElement} card @param {string} instruction @param {() => void} onSkip
 */
function offerSkip(card, instruction, onSkip) {
  const hint = make("span", { class: "prompt", role: "status" });
  const skip = make("button", { type: "button", class: "act-on skip", onclick: onSkip }, "Skip question");
  card.querySelector(".acts")?.append(skip, hint);
  return () => {
    hint.textContent = `${instruction}, or skip the question.`;
    // A choice does not get the focus, because one more press of the space bar would select it.
    (card.querySelector("input") ?? card).focus({ preventScroll: true });
    card.scrollIntoView({ block: "nearest" });
  };
}
