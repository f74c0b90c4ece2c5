// @ts-check
// Stepping through the history of a running cluster.

import "./fake_page.js";
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { Run } from "../../kubesim/web/page/details/run.js";
import { Rewind } from "../../kubesim/web/page/live/live_rewind.js";

/** A run with a line at each time. @param {number[]} times */
function runOf(times, firstTurn = 1) {
  const lines = times.map((seconds, index) => ({ seconds, turn: firstTurn + index, text: `at ${seconds}` }));
  return new Run({ lines, changes: [], end: 100 });
}

/** A cluster at second 100, whose figure can be drawn from `began` on. @param {Run} run */
function rewindOf(run, began = 0) {
  /** @type {any} */
  const feed = { seconds: 100, run: () => run };
  /** @type {(position: {seconds: number}) => Promise<any>} */
  const load = async ({ seconds }) => ({ seconds: Math.max(began, seconds) });
  return { feed, rewind: new Rewind(feed, load, () => undefined) };
}

test("a step back from a mark goes to the line before it", () => {
  const { rewind } = rewindOf(runOf([10, 20, 30]));
  rewind.seek({ seconds: 20 });
  rewind.step("none", -1, 100);
  assert.equal(rewind.sentence, "at 10");
});

test("a step back starts from the drawing while the figure is behind", () => {
  const { rewind } = rewindOf(runOf([10, 20, 30]));
  rewind.step("none", -1, 25);
  assert.equal(rewind.sentence, "at 20");
});

test("a step back from the first line goes to the start of the history", async () => {
  const { rewind } = rewindOf(runOf([10]));
  rewind.step("none", -1, 100);
  rewind.step("none", -1, 10);
  await settled();
  assert.equal(rewind.past?.seconds, 0);
});

test("the panel does not go further back than the figure", async () => {
  const { rewind } = rewindOf(runOf([10, 20]), 15);
  rewind.step("none", -1, 18);
  await settled();
  assert.equal(rewind.current().moment.t, 15);
});

test("stepping continues in a history that was loaded again", () => {
  const { feed, rewind } = rewindOf(runOf([10, 20], 500));
  rewind.step("none", -1, 100);
  feed.run = () => runOf([10, 20, 30]);
  rewind.step("none", 1, 20);
  assert.equal(rewind.sentence, "at 30");
});

test("the sentence about missing heartbeats names the kubelet", () => {
  const line = { seconds: 1, turn: 1, type: "heartbeat_stopped", actor: "kubelet/node-2", text: "has stopped" };
  const { rewind } = rewindOf(new Run({ lines: [line], changes: [], end: 100 }));
  rewind.step("none", -1, 100);
  assert.equal(rewind.sentence, "kubelet/node-2 has stopped");
});
