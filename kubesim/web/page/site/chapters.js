// @ts-check
// The header of a course's pages: its title, "Chapter 3 of 8", and a link to each chapter.

import { $, make } from "../shared/dom.js";
import { addressOf, stepAddress } from "./link.js";

/** @typedef {{id: string, kind: string, title: string, done: boolean}} Step */
/** @typedef {{title: string, subtitle: string, minutes: number, steps: Step[]}} Chapter A break has no steps. */
/** @typedef {{name: string, title: string, about: string, minutes: number, assumes: string[], outcomes: string[], chapters: Chapter[]}} Course */

/** @param {Chapter} chapter */
export const isComplete = ({ steps }) => steps.length > 0 && steps.every((step) => step.done);

/** @param {Course} course */
export function durationOf({ chapters, minutes }) {
  return `${chapters.length} chapters, about ${Math.round(minutes / 60)} hours`;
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
  $("chapters").replaceChildren(position && make("a", { class: "position", href }, position), ...numbers);
  $("chapters").hidden = false;
}
