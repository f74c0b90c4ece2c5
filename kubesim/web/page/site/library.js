// Courses and topics. Every step is a link, so the library works without loading Python.

import { $ } from "../shared/dom.js";
import { showChapters } from "./chapters.js";
import { OWN_COURSE, addressOf, fetched, link, searchAddress, stepAddress } from "./link.js";
import { onwardInTopic } from "./onward.js";
import { entitle, offer } from "../workspace/panels.js";
import { canLeave, doneSteps, saveLevels } from "./progress.js";

const all = await fetched("library.json");
if (link.embed === null) saveLevels(all.levels);
const stepsOf = (course) => course?.chapters.flatMap((chapter) => chapter.steps) ?? [];
const named = (name) => all.courses.find((course) => course.name === name);

export const item = all.topics.flatMap((topic) => topic.items).find((each) => each.id === link.step);

// As `POST course` of a served cluster.
export function look() {
  const done = doneSteps(), steps = stepsOf(named(link.course));
  for (const each of [...all.topics.flatMap((topic) => topic.items), ...all.courses.flatMap(stepsOf)]) each.done = done.includes(each.id);
  for (const course of all.courses) course.done = stepsOf(course).filter((each) => each.done).length;
  const at = steps.findIndex((each) => each.id === link.step);
  const next = at < 0 ? steps.find((each) => !each.done) : steps[at + 1];
  return { ...all, course: named(link.course)?.name ?? "", at: item ?? null, next: next ?? null, loaded: link.step, canGo: link.embed === null, hasPages: true };
}

// The course of the link, with its completed steps marked.
export const currentCourse = () => look().courses.find((course) => course.name === link.course);

// As `POST course/go`; without a step, to the first that is not done. `page` is "start" or "end".
export async function go({ course, step, page }) {
  if (!(await canLeave())) return {};
  const name = course || link.course, steps = stepsOf(named(name));
  location.assign(page ? addressOf(`course=${name}&${page}`) : stepAddress(step || (steps.find((each) => !each.done) ?? steps[0]).id, name));
  return new Promise(() => {}); // The browser is leaving this page.
}

// Shows the step's chapter in the header, and returns whether the step is part of the link's course.
export function showPosition() {
  const course = currentCourse(), index = course?.chapters.findIndex(({ steps }) => steps.some((step) => step.id === link.step)) ?? -1;
  if (index >= 0) showChapters(course, index);
  return index >= 0;
}

// Links a recorded lesson to the next step of its course. Returns the label and the action of its last stop's main button.
export function leadOn() {
  const { course, next } = look(), label = next ? "Next step" : "Finish";
  const action = () => go(next ? { course, step: next.id } : { course, page: "end" });
  const href = next ? stepAddress(next.id, course) : addressOf(`course=${course}&end`);
  Object.assign($("onward"), { hidden: false, textContent: label, title: next?.title ?? "", href });
  return { label, action };
}

// The same outside a course.
export function leadOnInTopic() {
  const { label, query } = onwardInTopic(all.topics, link.step);
  const address = new URL(addressOf(query), location); // The lesson's frame, which calls the action, has another base URL.
  return { label, action: async () => (await canLeave()) && location.assign(address) };
}

// A lesson's notes may mention lessons and experiments that a teacher's course does not have.
export function unlinkAbsentLessons() {
  const ids = all.topics.flatMap((topic) => topic.items).map(({ id }) => id);
  for (const anchor of document.querySelectorAll('a[href^="?lesson="], a[href^="?experiment="]')) {
    if (!ids.includes(anchor.search.slice(1).replace("=", "/"))) anchor.replaceWith(anchor.textContent);
  }
}

export async function showLibrary() {
  const { showPath } = await import("../workspace/course.js");
  entitle(OWN_COURSE ? "Library" : "Courses, lessons and exercises");
  Object.assign($("library"), { href: addressOf("sandbox"), textContent: "Sandbox" });
  offer(["text"]);
  await showPath($("sheet"), async (path, body) => (path === "do/course/go" ? go(body) : look()), link.page === "exercises" ? "Exercises" : "", searchAddress);
}

if (named(link.course)) $("library").href = addressOf(`course=${link.course}`);
