// Courses and topics. Every step is a link, so the library works without loading Python.

import { $ } from "../dom.js";
import { fetched, link, listed, note } from "./link.js";
import { entitle, offer } from "./panels.js";

const all = await fetched("library.json");
const stepsOf = (course) => course?.chapters.flatMap((chapter) => chapter.steps) ?? [];
const named = (name) => all.courses.find((course) => course.name === name);

export const item = all.topics.flatMap((topic) => topic.items).find((each) => each.id === link.step);

// As `POST course` of a served cluster.
export function look() {
  const done = listed("done"), steps = stepsOf(named(link.course));
  for (const each of [...all.topics.flatMap((topic) => topic.items), ...all.courses.flatMap(stepsOf)]) each.done = done.includes(each.id);
  for (const course of all.courses) course.done = stepsOf(course).filter((each) => each.done).length;
  const at = steps.findIndex((each) => each.id === link.step);
  const next = at < 0 ? steps.find((each) => !each.done) : steps[at + 1];
  return { ...all, course: named(link.course)?.name ?? "", at: item ?? null, next: next ?? null, loaded: link.step, canGo: true };
}

// As `POST course/go`; without a step, to the first that is not done.
export function go({ course, step }) {
  leave();
  const steps = stepsOf(named(course || link.course));
  location.assign(addressOf(step || (steps.find((each) => !each.done) ?? steps[0]).id, course || link.course));
  return new Promise(() => {}); // The browser is leaving this page.
}

const addressOf = (step, course) => `?${step.replace("/", "=")}${course ? `&course=${encodeURIComponent(course)}` : ""}`;
const leave = () => link.kind === "lesson" && item && note("done", link.step);

// In a course, links a recorded lesson to the next step, and returns whether there is a course.
export function leadOn() {
  const { course, next } = look();
  if (course) Object.assign($("onward"), { hidden: false, href: next ? addressOf(next.id, course) : $("library").href, onclick: leave });
  return Boolean(course);
}

export async function showLibrary() {
  const { showPath } = await import("../course.js");
  entitle("Courses, lessons and exercises");
  Object.assign($("library"), { href: "./", textContent: "Empty cluster" });
  offer(["text"]);
  await showPath($("sheet"), async (path, body) => (path === "do/course/go" ? go(body) : look()));
}

if (named(link.course)) $("library").search = `course=${link.course}`;
