// @ts-check
// The header of a course's pages: its title, "Chapter 3 of 8", and links to the chapters; and the button
// that continues a course.

import { $, make } from "../shared/dom.js";
import { addressOf, stepAddress } from "./link.js";
import { mainButton } from "./page.js";
import { lastPosition, resultsOf } from "./progress.js";

/** @typedef {{id: string, kind: string, title: string, done: boolean}} Step */
/** @typedef {{title: string, subtitle: string, about: string, outcome: string, minutes: number, steps: Step[]}} Chapter A break has no steps. */
/** @typedef {{name: string, title: string, about: string, minutes: number, assumes: string[], outcomes: string[], chapters: Chapter[]}} Course */

const NUMBERS_MAX = 11; // More would push the buttons of a step out of the header.

/** @param {Chapter} chapter */
export const isComplete = ({ steps }) => steps.length > 0 && steps.every((step) => step.done);

/** Whether the page gave away the solution of an experiment that is not done. @param {Step} step */
export const isShown = ({ id, done }) => !done && resultsOf(id).solution === "shown";

/** @param {Step} step */
export const isOpen = (step) => !step.done && !isShown(step);

/** @param {Course} course */
export function durationOf({ chapters, minutes }) {
  const count = chapters.length === 1 ? "1 chapter" : `${chapters.length} chapters`;
  const time = minutes <= 100 ? `${minutes} minutes` : `${Math.round(minutes / 60)} hours`;
  return minutes > 1 ? `${count}, about ${time}` : count;
}

/** @param {Course} course */
export const stepsOf = (course) => course.chapters.flatMap((chapter) => chapter.steps);

/**
 * Continues at the last step that was opened, or after it if it is done.
 * @param {Course} course @param {string} [prefix] It precedes the name of the chapter.
 */
export function continueButton(course, prefix = "") {
  const position = lastPosition();
  const steps = stepsOf(course);
  const last = steps.findIndex(({ id }) => id === position?.step);
  const next = [...steps.slice(Math.max(0, last)), ...steps].find(isOpen);
  const end = addressOf(`course=${course.name}&end`);
  if (!next) return mainButton(end, "See what is next", `You have reached the end of “${course.title}”.`);
  const index = course.chapters.findIndex((chapter) => chapter.steps.includes(next));
  const remark = `${prefix}Chapter ${index + 1} of ${course.chapters.length}: ${course.chapters[index].title}`;
  const address = stepAddress(next.id, course.name, next === steps[last] && position?.stop);
  return mainButton(address, "Continue the course", remark);
}

/** @param {Element[]} numbers @param {number} [current] */
function nearest(numbers, current) {
  if (current === undefined) return numbers;
  const end = Math.max(NUMBERS_MAX, current + Math.ceil(NUMBERS_MAX / 2));
  return numbers.slice(0, end).slice(-NUMBERS_MAX);
}

/** @param {Course} course @param {number} [current] The index of the chapter that is shown. */
export function showChapters(course, current) {
  const href = addressOf(`course=${course.name}&start`);
  const numbers = course.chapters.map((chapter, index) => {
    const name = `Chapter ${index + 1}: ${chapter.title}${isComplete(chapter) ? " (done)" : ""}`;
    if (!chapter.steps.length) return make("span", { class: "number", title: name }, "–");
    const attributes = {
      class: isComplete(chapter) ? "number is-done" : "number",
      href: stepAddress(chapter.steps[0].id, course.name),
      title: name,
      "aria-label": name,
      "aria-current": index === current && "step",
    };
    return make("a", attributes, String(index + 1));
  });
  const position = current === undefined ? "" : `Chapter ${current + 1} of ${course.chapters.length}`;
  Object.assign($("course-name"), { hidden: false, href, textContent: course.title });
  const toOutline = position && make("a", { class: "position", href }, position);
  $("chapters").replaceChildren(toOutline, ...nearest(numbers, current));
  $("chapters").hidden = false;
}
