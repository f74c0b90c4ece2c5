// @ts-check
// A question of a lesson or exercise: choices or free text, and the feedback, as scenario/spec/questions.py gives it.

import { make, mark } from "./dom.js";
import { proseElements } from "./prose.js";
import { ASK_AGAIN, judgeAnswer } from "./typed_answer.js";

/** @typedef {import("./prose.js").ProseNode[]} Rendered */
/** @typedef {{text: string, right?: boolean, mark?: string, prose: {text: Rendered, say: Rendered}}} Choice */
/** @typedef {{question: string, choices: Choice[], accept?: string[], prose: {question: Rendered, answer: Rendered}}} Question */
/** @typedef {"correct" | "missed"} Result A shown answer is missed. If no answer is marked as right, any is correct. */

const ANSWER = "The answer: ";

/** @param {Choice} choice @returns {Rendered} */
const namedAnswer = ({ text, prose }) => [ANSWER, ...prose.text, text.endsWith(".") ? "" : "."];

/**
 * @param {Question} question
 * @param {boolean | undefined} isRight Undefined if there was no answer, or the question has no correct one.
 * @param {Choice} [chosen]
 */
function feedbackOn({ choices, prose }, isRight, chosen) {
  const best = choices.find((choice) => choice.right);
  const parts = [chosen?.prose.say ?? []];
  if (best && !isRight) parts.push(namedAnswer(best), best.prose.say);
  parts.push(prose.answer);
  const sentences = parts
    .filter((part) => part.length)
    .flatMap((part) => [part[0] === ANSWER ? make("br") : "", ...proseElements(part), " "]);
  if (isRight === undefined) return sentences;
  return [make("b", {}, isRight ? "Correct. " : "Not quite. "), ...sentences];
}

/**
 * A card at which a lesson waits has the class `is-blocking` until it is answered, which hides what would reveal the answer.
 * @param {Question} question
 * @param {() => void} [onContinue] The action of the button under the feedback; without it there is no button.
 * @param {(result: Result) => void} [onResult] Called after the feedback is shown.
 */
export function questionCard(question, onContinue, onResult) {
  const { choices, accept = [], prose } = question;
  const isPoll = !choices.some((choice) => choice.right);
  /** @type {(text: import("./prose.js").Prose, onclick: () => void, kind?: string) => any} */
  const button = (text, onclick, kind = "act-on") =>
    make("button", { type: "button", class: kind, onclick }, ...proseElements(text));

  /** @type {(isRight?: boolean, chosen?: Choice) => void} */
  const reveal = (isRight, chosen) => {
    card.classList.remove("is-blocking");
    reply.replaceChildren(...feedbackOn(question, isRight, chosen));
    choices.forEach((choice, index) => {
      if (choice.right || choice === chosen) options[index].prepend(mark(choice.right || isPoll ? "met" : "failed"));
    });
    for (const control of [...options, field]) control.disabled = true;
    actions.replaceChildren(onContinue ? button("Continue", onContinue, "act-on is-main") : "");
    actions.querySelector("button")?.focus({ preventScroll: true });
    onResult?.((isRight ?? hasAnswered(chosen)) ? "correct" : "missed");
    scrollToFeedback(reply, actions);
  };
  const hasAnswered = (/** @type {Choice | undefined} */ chosen) =>
    Boolean(chosen) || (!accept.length && field.value.trim() !== "");
  const askAgain = (/** @type {string} */ reason) => {
    reply.replaceChildren(reason);
    field.focus();
    scrollToFeedback(reply, actions);
  };
  const submit = () => {
    const verdict = judgeAnswer(field.value, accept, question.question);
    if (field.value.trim() === "") askAgain("Type an answer first.");
    else if (verdict === "unclear") askAgain(ASK_AGAIN);
    else reveal(accept.length ? verdict === "right" : undefined);
  };
  const submitOnEnter = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault();
    submit();
  };

  const field = /** @type {HTMLInputElement} */ (
    make("input", { "aria-label": "Your answer", placeholder: "Your answer", onkeydown: submitOnEnter })
  );
  const options = choices.map((choice) =>
    button(choice.prose.text, () => reveal(isPoll ? undefined : Boolean(choice.right), choice), "choice"),
  );
  const reply = make("p", { class: "reply", role: "status" });
  const actions = make(
    "p",
    { class: "acts" },
    options.length ? "" : button("Submit", submit, "act-on submit"),
    button("Show answer", () => reveal()),
  );
  const card = make("div", {
    class: onContinue ? "asked is-blocking" : "asked",
    role: "group",
    "aria-label": question.question,
    tabindex: -1,
  });
  card.append(
    make("h4", {}, ...proseElements(prose.question)),
    ...(options.length ? options : [field]),
    reply,
    actions,
  );
  return card;
}

/**
 * Call it after the layout has changed. If both do not fit, the reply is shown.
 * @param {Element} reply @param {Element} below
 */
export function scrollToFeedback(reply, below) {
  for (const each of [below, reply]) each.scrollIntoView({ block: "nearest" });
}

/** A question that was answered correctly in an earlier visit. @param {Question} question */
export function answeredCard({ question, choices, prose }) {
  const options = choices.map(({ right, prose: { text } }) =>
    make("button", { class: "choice", disabled: true }, right ? mark("met") : "", ...proseElements(text)),
  );
  const reason = choices.find((choice) => choice.right)?.prose.say ?? [];
  const reply = [make("b", {}, "Already answered. "), ...proseElements([...reason, " ", ...prose.answer])];
  const heading = make("h4", {}, ...proseElements(prose.question));
  const attributes = { class: "asked", role: "group", "aria-label": question };
  return make("div", attributes, heading, ...options, make("p", { class: "reply" }, ...reply));
}

/**
 * A question whose answer is taken, but not judged: the student first runs the commands.
 * @param {Question} question @param {number | undefined} chosen @param {(index: number) => void} onAnswer
 */
export function predictionCard({ question, choices, prose }, chosen, onAnswer) {
  const asked = make("p", {}, make("b", {}, "Predict: "), ...proseElements(prose.question));
  if (chosen !== undefined) {
    const answer = make("p", {}, make("b", {}, "Your answer: "), ...proseElements(choices[chosen].prose.text));
    return make("div", { class: "predicted", tabindex: -1 }, asked, answer);
  }
  const options = choices.map(({ prose: { text } }, index) =>
    make("button", { type: "button", class: "choice", onclick: () => onAnswer(index) }, ...proseElements(text)),
  );
  return make("div", { class: "asked", role: "group", "aria-label": question }, asked, ...options);
}

/** @param {Question} question @param {number} chosen @param {boolean} isExplained Whether a text with the answer follows. */
export function verdictOn({ choices }, chosen, isExplained) {
  const { right } = choices[chosen];
  const best = choices.find((choice) => choice.right);
  const words = right ? "Your prediction was correct." : "The result differs from your prediction.";
  const answer = best && !right && !isExplained ? [" ", ...proseElements(namedAnswer(best))] : [];
  return make(
    "p",
    { class: "outcome" },
    mark(right ? "met" : "failed"),
    make("span", {}, make("b", {}, words), ...answer),
  );
}
