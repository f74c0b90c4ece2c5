// @ts-check
// The part of a course's last page that asks the missed and skipped questions again, one at a time. A frame shows
// the question at its stop, with the sentence and the figure.

/** @import { Course, Step } from "./chapters.js" */

import { make, mark } from "../shared/dom.js";
import { stepsOf } from "./chapters.js";
import { LessonProgress } from "./lesson_progress.js";
import { fetched, fileOf, link, stepAddress } from "./link.js";

/** @typedef {{step: Step, progress: LessonProgress, stop: number, result: string}} Question */

const FRAME_HEIGHT_MAX = 2000;

const nameOf = (/** @type {Step} */ step) => step.id.split("/")[1];

/** The section, which is filled when the lessons have loaded; "" without such questions. @param {Course} course */
export function reviewSection(course) {
  const lessons = [...new Map(stepsOf(course).map((step) => [step.id, step])).values()];
  const due = lessons.filter(({ id, kind }) => kind === "lesson" && LessonProgress.needsReview(id));
  if (!due.length) return "";
  const section = make("section", { class: "review" }, make("p", {}, "Loading the questions to review …"));
  Promise.allSettled(due.map(questionsOf)).then((loaded) => {
    const questions = loaded.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
    const isIncomplete = loaded.some(({ status }) => status === "rejected");
    section.replaceChildren(...(questions.length ? new Review(course, questions).parts : []));
    if (isIncomplete) section.append(make("p", {}, "Some questions to review cannot be loaded. Reload the page."));
    if (!section.hasChildNodes()) section.remove();
  });
  return section;
}

/** Leads to the section, which can be far down the page. It is shown only while there is a question. */
export function reviewButton() {
  const onclick = () => document.querySelector(".review")?.scrollIntoView();
  return make("button", { type: "button", class: "act-on to-review", onclick }, "Review the lessons' questions");
}

/** @param {Step} step @returns {Promise<Question[]>} */
async function questionsOf(step) {
  const progress = new LessonProgress(step.id, await fetched(`lesson-${nameOf(step)}.json`));
  return progress.forReview.map((question) => ({ ...question, step, progress }));
}

class Review {
  #course;
  #queue;
  #status = make("p", { role: "status" });
  #source = make("p", {});
  #next = make("button", { type: "button", class: "act-on", onclick: () => this.#advance() });
  #stage = make("div", {});
  parts = [
    make("h2", {}, "Questions to review from the lessons"),
    this.#status,
    make("header", {}, this.#source, this.#next),
    this.#stage,
  ];

  /** @param {Course} course @param {Question[]} questions */
  constructor(course, questions) {
    this.#course = course;
    this.#queue = questions;
    this.#show();
  }

  /** The questions that have not been answered correctly, from the current one. */
  get #open() {
    return this.#queue.filter(({ result }) => result !== "correct");
  }

  /** Moves the current question to the end of the queue. */
  #advance() {
    this.#queue.push(...this.#queue.splice(0, 1));
    this.#queue = this.#open;
    this.#show();
  }

  #show() {
    const question = this.#queue[0];
    const { step, stop } = question;
    const href = stepAddress(step.id, this.#course.name, stop);
    const verb = question.result === "missed" ? "Missed in " : "Skipped in ";
    this.#source.replaceChildren(verb, make("a", { href }, `${step.title}, stop ${stop}`));
    const place = new URLSearchParams({ stop: String(stop), review: "", theme: link.theme ?? "" });
    const src = fileOf(`film-${nameOf(step)}.html#${place}`);
    const frame = /** @type {HTMLIFrameElement} */ (make("iframe", { src, title: `Question from ${step.title}` }));
    frame.onload = () => this.#follow(frame, question);
    this.#stage.replaceChildren(frame);
    this.#showStatus(false);
  }

  /** @param {HTMLIFrameElement} frame @param {Question} question */
  #follow(frame, question) {
    const page = frame.contentDocument;
    if (!page?.defaultView) return;
    page.defaultView.addEventListener("result", (event) => {
      question.result = /** @type {CustomEvent} */ (event).detail.result;
      question.progress.record(question.stop, question.result);
      this.#showStatus(true);
      const canTryAgain = page.querySelector(".skip");
      if (!canTryAgain) this.#next.focus({ preventScroll: true });
    });
    growToFit(frame);
    page.defaultView.addEventListener("resize", () => growToFit(frame));
    new MutationObserver(() => growToFit(frame)).observe(page.body, { childList: true, subtree: true });
  }

  /** @param {boolean} isAnswered */
  #showStatus(isAnswered) {
    const open = this.#open;
    const count = open.length === 1 ? "1 question is" : `${open.length} questions are`;
    if (open.length) this.#status.replaceChildren(`${count} left. A correct answer removes a question from this page.`);
    else this.#status.replaceChildren(mark("met"), " You have answered all of them correctly.");
    const hasOthers = open.some((question) => question !== this.#queue[0]);
    this.#next.textContent = hasOthers ? "Next question" : "Try again";
    this.#next.hidden = !(hasOthers || (isAnswered && open.length));
    this.#next.classList.toggle("is-main", isAnswered);
  }
}

/** A question must not be hidden in a part of the frame that scrolls. @param {HTMLIFrameElement} frame */
function growToFit(frame) {
  const scrolling = [...(frame.contentDocument?.querySelectorAll("#lesson, #stops") ?? [])];
  const hidden = Math.max(0, ...scrolling.map((each) => each.scrollHeight - each.clientHeight));
  if (hidden > 1) frame.style.minBlockSize = `${Math.min(FRAME_HEIGHT_MAX, frame.offsetHeight + hidden)}px`;
}
