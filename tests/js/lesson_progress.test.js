// @ts-check
// When a step is done or open, and which questions the last page asks again.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { localStorage as stored } from "./fake_storage.js";

Object.assign(globalThis, {
  location: new URL("http://localhost/"),
  document: { documentElement: { dataset: {} } },
});
const { LessonProgress } = await import("../../kubesim/web/page/site/lesson_progress.js");
const { isOpen } = await import("../../kubesim/web/page/site/chapters.js");
const { doneSteps, saveFinished, saveResult } = await import("../../kubesim/web/page/site/progress.js");

const STEP = "lesson/drain";
const QUESTIONS = [
  { stop: 2, part: "question A" },
  { stop: 3, part: "question B" },
];
const open = (questions = QUESTIONS) => new LessonProgress(STEP, { stops: [{}, {}, {}, {}], questions });
const forReview = (lesson = open()) => lesson.forReview.map(({ stop, result }) => `${stop} ${result}`);

beforeEach(() => stored.clear());

test("a lesson is done when all stops have been seen, in any order and over several visits", () => {
  for (const stop of [4, 1, 3]) open().see(stop);
  assert.deepEqual(doneSteps(), []);
  assert.deepEqual(open().unseenStops, [2]);
  open().see(2);
  assert.deepEqual(doneSteps(), [STEP]);
});

test("a question that is jumped over is skipped, but not the one that is shown", () => {
  open().see(3);
  assert.deepEqual(forReview(), ["2 skipped"]);
});

test("leaving skips the question at the last stop", () => {
  const lesson = open([{ stop: 4, part: "question A" }]);
  for (const stop of [1, 2, 3, 4]) lesson.see(stop);
  lesson.skipBefore(Infinity);
  assert.deepEqual(forReview(lesson), ["4 skipped"]);
});

test("a correct answer replaces an earlier result and stays, and a skip replaces none", () => {
  const lesson = open();
  lesson.record(2, "missed");
  lesson.record(3, "correct");
  lesson.skipBefore(Infinity);
  assert.deepEqual(forReview(), ["2 missed"]);
  lesson.record(2, "correct");
  assert.equal(LessonProgress.needsReview(STEP), false);
  lesson.record(2, "missed");
  assert.deepEqual(forReview(), []);
});

test("correct answers are restored until the lesson is done", () => {
  open().record(2, "correct");
  open().record(3, "missed");
  assert.deepEqual(open().answeredStops, [2]);
  saveFinished(STEP);
  assert.deepEqual(open().answeredStops, []);
});

test("a moved question keeps its result, and an edited or removed one is not asked", () => {
  open().skipBefore(Infinity);
  const edited = open([
    { stop: 1, part: "question B" },
    { stop: 2, part: "question C" },
  ]);
  assert.deepEqual(forReview(edited), ["1 skipped"]);
});

test("a lesson that is done stays done, and a link into it skips nothing", () => {
  saveFinished(STEP);
  open().see(4);
  assert.deepEqual(open().unseenStops, []);
  assert.deepEqual(forReview(), []);
});

test("the stops before a position count as seen only if no stop was stored with it", () => {
  open().adoptPosition(3);
  assert.deepEqual(open().unseenStops, [3, 4]);
  stored.clear();
  open().see(4);
  open().adoptPosition(4);
  assert.deepEqual(open().unseenStops, [1, 2, 3]);
});

test("the course continues after an experiment whose solution was shown", () => {
  const step = { id: "experiment/rollout-limits", kind: "experiment", title: "Limits", done: false };
  assert.ok(isOpen(step));
  saveResult(step.id, "solution", "shown");
  assert.ok(!isOpen(step));
});
