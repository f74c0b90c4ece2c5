// @ts-check
// The first page of a course, with a map of the cluster's components, and its last page. A teacher's course has
// its chapters in place of the map, and its first page is the site's home page.

/** @import { Course } from "./chapters.js" */

import { make, mark } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { continueButton, durationOf, isComplete, isOpen, isShown, showChapters, stepsOf } from "./chapters.js";
import { currentCourse, look } from "./library.js";
import { addressOf, fileOf, LOCAL, link, OWN_COURSE, stepAddress } from "./link.js";
import { mainButton, showPage } from "./page.js";
import { lastPosition } from "./progress.js";
import { reviewButton, reviewSection } from "./review.js";

const COMPONENTS = {
  scheduler: "Chooses a node for each new Pod.",
  "controller manager": "Runs the controllers, which create and delete Pods.",
  etcd: "The database that stores all objects.",
  "API server": "Checks every request. Only the API server talks to etcd.",
  kubectl: "Sends your commands as requests.",
  kubelet: "Starts the containers of its node's Pods.",
  "kube-proxy": "Keeps the rules that forward traffic to Pods.",
};

/** Shows the start or the end of the link's course. Returns false if there is no such course. */
export function showCoursePage() {
  /** @type {Course | undefined} */
  const course = currentCourse();
  if (!course) return false;
  showPage(course.title, "course-page", ...(link.page === "start" ? start(course) : end(course)));
  showChapters(course);
  return true;
}

/** Shows the first or the last page of a teacher's course. */
export function showOwnCourse() {
  /** @type {Course} */
  const course = look().courses[0];
  const links = [
    make("a", { href: addressOf("sandbox") }, "Sandbox"),
    make("a", { href: addressOf("manual") }, "Manual"),
    make("a", { href: addressOf("manual&search") }, "Search"),
    LOCAL ? "" : make("a", { href: fileOf("others/licences.txt"), rel: "license" }, "Licenses"),
  ];
  const text = link.page === "end" ? [...summary(course), ...ownNextSteps()] : introduction(course, ownButton(course));
  const more = make("nav", { "aria-label": "More" }, ...links);
  const review = link.page === "end" ? reviewSection(course) : "";
  showPage(course.title, "course-page own-course", make("section", {}, ...text, more), outline(course), review);
}

/** @param {Course} course */
function ownButton(course) {
  const hasStarted = lastPosition()?.step || stepsOf(course).some((step) => step.done);
  return hasStarted ? continueButton(course) : startButton(course, "Start the course");
}

const ownNextSteps = () => [
  make("h2", {}, "Next: use what you have learned"),
  mainButton(addressOf("sandbox"), "Open the sandbox", "An empty cluster with three nodes."),
];

/** @param {string} text */
const prose = (text) => proseElements(look().prose[text] ?? text);

/** @param {string} title @param {string[]} items */
function list(title, items) {
  if (!items.length) return [];
  return [
    make("h2", {}, title),
    make("ul", { class: "points" }, ...items.map((item) => make("li", {}, ...prose(item)))),
  ];
}

/** @param {Course} course */
function start(course) {
  const text = introduction(course, startButton(course, "Start chapter 1"));
  return [make("section", {}, ...text), clusterMap(), outline(course)];
}

/** @param {Course} course @param {string} label */
const startButton = (course, label) =>
  mainButton(stepAddress(stepsOf(course)[0].id, course.name), label, `${durationOf(course)}.`);

/** @param {Course} course @param {Element} button */
function introduction(course, button) {
  return [
    make("h1", {}, course.title),
    make("p", { class: "lead" }, ...prose(course.about)),
    ...list("What this course assumes", course.assumes),
    button,
  ];
}

function clusterMap() {
  const component = (/** @type {keyof typeof COMPONENTS} */ name, /** @type {string} */ arrow) =>
    make("div", { class: `component ${arrow}` }, make("dt", {}, name), make("dd", {}, COMPONENTS[name]));
  const area = (/** @type {string} */ kind, /** @type {string} */ name, /** @type {Node[]} */ ...components) =>
    make("div", { class: `area ${kind}` }, make("h3", {}, name), make("dl", {}, ...components));
  const controlPlane = [
    component("scheduler", "calls-down"),
    component("controller manager", "calls-down"),
    component("etcd", "is-called"),
    component("API server", "is-hub"),
  ];
  return make(
    "section",
    {},
    make("h2", {}, "The components of a cluster"),
    make(
      "div",
      { class: "cluster-map" },
      area("of-control-plane", "Control plane", ...controlPlane),
      area("of-user", "Client", component("kubectl", "calls-up")),
      area("of-node", "Every node", component("kubelet", "calls-up"), component("kube-proxy", "calls-up")),
    ),
    make(
      "p",
      { class: "remark" },
      "An arrow shows who sends requests. A node is a machine that runs Pods, and a Pod is one or more containers.",
    ),
  );
}

/** @param {Course} course */
function outline(course) {
  const chapters = course.chapters.map((chapter, index) => {
    const steps = chapter.steps.map((step) => {
      const { id, title, kind, done } = step;
      const name = make(
        "a",
        { href: stepAddress(id, course.name) },
        done ? make("span", { class: "heard" }, "Done: ") : "",
        title,
      );
      const remark = make("small", {}, isShown(step) ? `${kind}, solution shown` : kind);
      return make("li", {}, mark(done ? "met" : "open"), make("span", {}, name, " ", remark));
    });
    const minutes = chapter.minutes ? `${chapter.minutes} min` : "";
    const length = make("small", {}, isComplete(chapter) ? "done" : minutes);
    const about = (OWN_COURSE || chapter.about) && make("p", {}, ...prose(chapter.about || chapter.subtitle));
    return make("li", {}, make("h3", {}, `${index + 1}. ${chapter.title} `, length), about, make("ul", {}, ...steps));
  });
  return make("section", { class: "outline" }, make("h2", {}, "Chapters"), make("ol", {}, ...chapters));
}

/** @param {Course} course */
function summary(course) {
  const open = stepsOf(course).filter(isOpen);
  const shown = stepsOf(course).filter(isShown).length;
  const except = shown === 1 ? "one experiment whose solution was" : `${shown} experiments whose solutions were`;
  const resume = open.length ? make("a", { href: stepAddress(open[0].id, course.name) }, open[0].title) : "";
  const stillOpen = open.length === 1 ? "One step is still open: " : `${open.length} steps are still open. The first: `;
  const status = resume
    ? [stillOpen, resume]
    : [shown ? `You have completed every step, except ${except} shown.` : "You have completed every step."];
  const ofChapters = course.chapters.filter(isComplete).flatMap(({ outcome }) => outcome || []);
  const unearned = course.chapters.filter(({ steps }) => steps.some(isShown)).map(({ outcome }) => outcome);
  const atEnd = course.outcomes.filter((each) => !unearned.includes(each));
  return [
    make("h1", {}, `End of “${course.title}”`),
    make("p", { class: "lead" }, ...status),
    reviewButton(),
    ...list("What you have learned", open.length ? ofChapters : atEnd),
  ];
}

/** @param {Course} course */
function end(course) {
  /** @type {Course[]} */
  const others = look().courses.filter((/** @type {Course} */ other) => other !== course);
  const next = [
    make("h2", {}, "Next: write the components yourself"),
    make(
      "p",
      {},
      "In the labs you write a scheduler, two controllers, a kubelet and a key-value store in Python. kubesim runs each one in a cluster, and tests it under failures.",
    ),
    mainButton(addressOf("manual=labs"), "Go to the labs", "They need an installed kubesim."),
    make("h2", {}, "Other courses"),
    make(
      "ul",
      { class: "points" },
      ...others.map(({ name, title }) => make("li", {}, make("a", { href: addressOf(`course=${name}&start`) }, title))),
    ),
  ];
  const nextSteps = make("section", { class: "next-steps" }, ...next);
  return [make("section", {}, ...summary(course)), nextSteps, reviewSection(course), outline(course)];
}
