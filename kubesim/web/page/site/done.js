// @ts-check
// The rule for "Done". kubesim/serve/courses/done.py has the same rule, and tests/js/done.json the cases of both.

/** @typedef {[step: string, part: string, value: string]} Result See kubesim/serve/profiles/results.py. */

/** The part whose result says that a step was finished as a whole, as an experiment or an exercise is. */
export const WHOLE = "[whole]";
/** The part whose result lists the other parts that the step has, in JSON: a drill's levels, or a lesson's stops. */
export const PARTS = "[parts]";

/** @param {Result[]} results Oldest first. */
export function stepsDoneIn(results) {
  /** @type {Map<string, Map<string, string>>} */
  const steps = new Map();
  for (const [step, part, value] of results) steps.set(step, (steps.get(step) ?? new Map()).set(part, value));
  return [...steps].filter(([, values]) => isDone(values)).map(([step]) => step);
}

/** @param {Map<string, string>} values The latest result of each part of a step. */
function isDone(values) {
  const parts = listIn(values.get(PARTS));
  return values.has(WHOLE) || (parts.length > 0 && parts.every((part) => values.has(part)));
}

/** A damaged list is empty. @returns {string[]} */
function listIn(text = "[]") {
  try {
    const parsed = JSON.parse(text);
    return Array.isArray(parsed) ? parsed : [];
  } catch {
    return [];
  }
}
