// @ts-check
// The questions of a lesson: whether its main button waits, and how they are answered in the figure.

import assert from "node:assert/strict";
import { test } from "node:test";

import "./fake_page.js";
import { allShapes, box, circle, group } from "../../kubesim/web/page/figures/shapes.js";
import { makeSelectable } from "../../kubesim/web/page/lesson/figure_choices.js";
import { drawNodeChoice } from "../../kubesim/web/page/turns/node_choice.js";

const button = { textContent: "", addEventListener() {} };
Object.assign(document, { getElementById: () => button });
const { Lesson } = await import("../../kubesim/web/page/lesson/lesson.js");
const { stopQuestion } = await import("../../kubesim/web/page/lesson/stop_question.js");

/** @param {{asks?: boolean, waits?: boolean}} options */
function labelAtQuestion(options) {
  /** @type {any} */
  const stops = [{ seconds: 0, ask: {} }, { seconds: 1 }];
  const lesson = new Lesson(stops, /** @type {any} */ ({}), () => {});
  Object.assign(lesson, options).continueFrom(0);
  return button.textContent;
}

test("Next passes an open question only in a lesson that does not wait or does not ask", () => {
  assert.equal(labelAtQuestion({}), "Answer");
  assert.equal(labelAtQuestion({ waits: false }), "Next");
  assert.equal(labelAtQuestion({ asks: false }), "Next");
});

/** A stop at 20 s, where the scheduler has selected `b` from a tie. The student selects `a`. */
function answeredTie(hint = document.createElement("span")) {
  const names = ["a", "b"];
  const row = { labels: "", taints: [], bars: [{ limit: 1, blocks: [], free: "" }] };
  const nodes = names.map((name) => ({ ...row, name, verdict: { heading: "", detail: "", isFeasible: true } }));
  const pod = { key: "Pod default/p", letter: "P", state: "starting", colour: 1 };
  const state = { pod, needs: [{ resource: "CPU", share: 0.5, amount: "" }], rules: [], nodes };
  const options = [...names, "no node"].map((key) => ({ key, isRight: names.includes(key), heading: "", reason: "" }));
  /** @type {any} */
  const stop = { seconds: 20, ask: { prose: { question: [], answer: [] } }, turns: [{ state, options, chosen: "b" }] };
  const question = stopQuestion(stop, { onChange() {}, onResult() {}, onSkip() {} });
  question.card.querySelector = () => hint;
  question.choose("a");
  return question.sequence.frames[0];
}

test("the figure of a decision has the time of its stop", () => {
  assert.equal(answeredTie().now, 20);
});

test("after a tie, the Pod is bound to the scheduler's node", () => {
  const { shapes } = drawNodeChoice(answeredTie().state, { now: 0, messages: [], isNarrow: false });
  const rows = allShapes(shapes).filter((row) => allShapes([row]).some(({ key }) => key === "bound"));
  assert.equal(rows[0].key, "b");
});

test("a selection removes the hint to select an answer", () => {
  const hint = document.createElement("span");
  hint.append("Select your answer");
  answeredTie(hint);
  assert.equal(hint.textContent, "");
});

/** What a click on each of two members and on a Pod selects. @param {string[]} marks */
function selectedWith(...marks) {
  const shapes = [
    box("first", 0, 0, 9, 9, { part: ["members", "timers"] }),
    circle("second", 0, 0, 9, { part: ["members", "timers", "leader"] }),
    group("pod", 0, 0, [], { object: "Pod default/a" }),
  ];
  makeSelectable(shapes, Object.fromEntries(marks.map((mark) => [mark, mark])));
  return shapes.map(({ object }) => object);
}

test("every shape of a marked part selects its choice, and no other shape takes a click", () => {
  assert.deepEqual(selectedWith("members", "taint"), ["members", "members", undefined]);
});

test("a shape's choice replaces its part", () => {
  const shapes = [
    box("scheduler", 0, 0, 9, 9, { part: "queue", choice: "" }),
    box("word", 0, 0, 3, 3, { choice: "filter" }),
  ];
  makeSelectable(shapes, { queue: "The queue", filter: "The filter" });
  assert.deepEqual(
    shapes.map(({ object }) => object),
    [undefined, "filter"],
  );
});

test("a shape in two marked parts selects the smaller one, or none if they are equal", () => {
  assert.deepEqual(selectedWith("members", "leader"), ["members", "leader", undefined]);
  assert.deepEqual(selectedWith("members", "timers"), [undefined, undefined, undefined]);
});
