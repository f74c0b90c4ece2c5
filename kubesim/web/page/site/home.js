// @ts-check
// The home page. It loads neither Python nor the library.

/** @import { Chapter, Course } from "./chapters.js" */
/** @import { ListedDrill } from "./home_drills.js" */

import { make, mark } from "../shared/dom.js";
import { continueButton, durationOf, isComplete, stepsOf } from "./chapters.js";
import { drillSection } from "./home_drills.js";
import { chapterPicture } from "./home_figures.js";
import { roundPlaces, showRound } from "./home_round.js";
import { addressOf, fetched, fileOf, LOCAL, stepAddress } from "./link.js";
import { mainButton, showPage } from "./page.js";
import { doneSteps, lastPosition, saveLevels } from "./progress.js";

const FEATURED = "control-plane";
const EXPERIMENT = "failure-timers";
const SENTENCE = "See how Kubernetes works, in a cluster that you can pause, break and rewind.";
const LINKS = {
  "A first class": "course=first-class&start",
  Sandbox: "sandbox",
  Exercises: "exercises",
  Manual: "manual",
  Search: "manual&search",
};

export async function showHome() {
  const round = fetched("home-round.json");
  /** @type {[Course[], ListedDrill[]]} */
  const [courses, drills] = await Promise.all([fetched("home.json"), fetched("home-drills.json")]);
  saveLevels(Object.fromEntries(drills.map(({ id, levels }) => [id, levels])));
  const done = doneSteps();
  for (const step of courses.flatMap(stepsOf)) step.done = done.includes(step.id);
  const featured = courses.find(({ name }) => name === FEATURED) ?? courses[0];
  const links = Object.entries(LINKS).map(([text, search]) => make("a", { href: addressOf(search) }, text));
  showPage(
    "See how Kubernetes works",
    "home",
    make(
      "div",
      { class: "pitch" },
      make("h1", {}, SENTENCE),
      startButton(courses, featured),
      make("nav", { "aria-label": "More" }, ...links),
    ),
    ...roundPlaces(),
    make(
      "ol",
      { class: "cards", "aria-label": featured.title },
      ...featured.chapters.map((chapter, index) => card(featured, chapter, index)),
    ),
    drillSection(drills, done),
    experimentSection(),
    LOCAL ? "" : make("footer", {}, make("a", { href: fileOf("others/licences.txt"), rel: "license" }, "Licenses")),
  );
  showRound(await round);
}

/** The experiment is loaded when the reader scrolls to it. Until then, or if that fails, there is a link. */
function experimentSection() {
  const open = make("a", { href: addressOf(`experiment=${EXPERIMENT}`) }, "Open the experiment");
  const place = make("div", { class: "experiment" }, open);
  const load = async (/** @type {IntersectionObserverEntry[]} */ entries) => {
    if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
    observer.disconnect();
    const { showHomeExperiment } = await import("./home_experiment.js");
    await showHomeExperiment(place, EXPERIMENT);
  };
  const observer = new IntersectionObserver(load, { threshold: 0.2 });
  observer.observe(place);
  return make("section", {}, make("h2", {}, "Change a setting, and see what it costs"), place);
}

/** @param {Course[]} courses @param {Course} featured */
function startButton(courses, featured) {
  const position = lastPosition();
  const course = courses.find(({ name }) => name === position?.course) ?? featured;
  // A lesson that was run outside the course, as by `make demo`, does not start it.
  if (course.name !== position?.course && !stepsOf(course)[0].done) {
    const remark = `${durationOf(course)}.${LOCAL ? "" : " Nothing to install."}`;
    return mainButton(addressOf(`course=${course.name}&start`), "Start the course", remark);
  }
  return continueButton(course, course === featured ? "" : `${course.title}. `);
}

/** @param {Course} course @param {Chapter} chapter @param {number} index */
function card(course, chapter, index) {
  const done = isComplete(chapter) ? make("span", { class: "done" }, mark("met"), "Done") : "";
  const href = stepAddress(chapter.steps[0].id, course.name);
  const words = [make("b", {}, `${index + 1}. ${chapter.title}`), make("span", {}, chapter.subtitle)];
  return make("li", {}, make("a", { href }, chapterPicture(chapter.steps[0].id), ...words, done));
}
