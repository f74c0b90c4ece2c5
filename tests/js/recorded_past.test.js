// @ts-check
// The figure of a recorded run at any position. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { recordedPast } from "../../kubesim/web/page/time/recorded_past.js";

const FIRST = { pods: ["A", "B", "C"], gone: 1 };
const pastAt = recordedPast({
  past: [
    { figure: "cluster", at: [0, 10], patch: [{ state: FIRST, sentences: ["One", "Two."] }] },
    { figure: "cluster", at: [5, 20], outdated: [7, 21], patch: { state: { pods: { 1: [null], 2: [] }, gone: [] } } },
    { figure: "raft", at: [9, 12], patch: [{ state: {}, sentences: [] }] },
  ],
});

test("a revision chooses among the frames of an instant", () => {
  assert.deepEqual(pastAt({ seconds: 5 }).frame.state, { pods: ["A", null] });
  assert.deepEqual(pastAt({ seconds: 5, revision: 19 }).frame.state, FIRST);
  assert.equal(pastAt({ seconds: 5 }).description, "One. Two.");
});

test("a frame is shown at the wanted time only while it is true", () => {
  const times = [-1, 6, 8, 100].map((seconds) => pastAt({ seconds }).frame.now);
  assert.deepEqual(times, [0, 6, 5, 100]);
});

test("time decides if revisions repeat", () => {
  assert.equal(pastAt({ seconds: 9, revision: 12 }).figure, "raft");
});
