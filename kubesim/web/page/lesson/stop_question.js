// @ts-check
// The question at a stop: one with written answers, or one in which the student makes a component's decision.

/** @import { Sequence, Stop } from "../figures/types.js" */
/** @import { Question, Result } from "../shared/question.js" */
/** @import { Try } from "../turns/turn_question.js" */

import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { answeredCard, questionCard, scrollToFeedback } from "../shared/question.js";
import { TurnQuestion } from "../turns/turn_question.js";

/**
 * @typedef {object} StopQuestion
 * @property {HTMLElement} card
 * @property {boolean} isOpen
 * @property {Sequence} sequence What the figure shows now.
 * @property {(key: string) => void} choose Answers with a part of the figure.
 * @property {() => void} prompt Submits a typed answer. Without one, it focuses the question and says how to continue.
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

/** A question that was answered correctly in an earlier visit. @param {Stop} stop @returns {StopQuestion} */
export function answeredQuestion(stop) {
  const closed = { card: answeredCard({ choices: [], ...stop.ask }), isOpen: false, choose() {}, prompt() {} };
  if (!stop.turns?.length) return { ...closed, sequence: stop };
  const question = new TurnQuestion(stop.turns, () => {}, stop.seconds);
  for (const _ of stop.turns) question.showAnswer();
  return { ...closed, sequence: question.sequence };
}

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
  const remind = offerSkip(card, choices.length ? "Select an answer" : "Type an answer", onSkip);
  card.addEventListener("input", () => card.querySelector(".prompt")?.replaceChildren());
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
    prompt() {
      const submit = /** @type {HTMLElement | null} */ (card.querySelector(".submit"));
      if (card.querySelector("input")?.value.trim()) submit?.click();
      else remind();
    },
  };
}

/** @param {Stop} stop @param {Handlers} handlers @returns {StopQuestion} */
function decision({ ask, seconds, turns = [] }, { onChange, onResult, onSkip }) {
  let isMissed = false;
  const onTry = (/** @type {Try} */ { isRight }) => {
    card.querySelector(".prompt")?.replaceChildren();
    if (question.isSolved) actions.replaceWith(explanation);
    if (!isMissed && (question.isSolved || !isRight)) onResult(isRight ? "correct" : "missed");
    isMissed ||= !isRight;
    onChange();
    scrollToFeedback(question.reply, question.isSolved ? explanation : question.reply);
  };
  const question = new TurnQuestion(turns, onTry, seconds);
  const show = make("button", { type: "button", class: "act-on", onclick: () => question.showAnswer() }, "Show answer");
  const actions = make("p", { class: "acts" }, show);
  const explanation = make("p", {}, ...proseElements(ask.prose.answer));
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
