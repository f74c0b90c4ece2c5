// @ts-check
// The legend below a figure uses the colours of the Pods that are drawn.

/** @import { PodState } from "../../kubesim/web/page/figures/types.js" */

import assert from "node:assert/strict";
import { test } from "node:test";

import { pod } from "../../kubesim/web/page/figures/symbols.js";
import { colourOf, workloadsOf } from "../../kubesim/web/page/lesson/lesson_legend.js";

/** @param {PodState} state @param {number} colour */
const drawn = (state, colour, hasLetter = true) =>
  pod("pod", 0, 0, { key: "Pod default/a", letter: "A", suffix: "", caption: "", state, colour }, { hasLetter });

test("each state has the colour of a Pod in that state", () => {
  const stuckRollout = [drawn("starting", 2), drawn("ready", 1)];
  assert.equal(colourOf(stuckRollout, "ready"), 1);
  assert.equal(colourOf(stuckRollout, "starting"), 2);
});

test("a Pod that is too small for its letter counts too", () => {
  assert.equal(colourOf([drawn("starting", 1), drawn("ready", 3, false)], "ready"), 3);
});

test("a state is grey only if all of its Pods are", () => {
  assert.equal(colourOf([drawn("ready", 0), drawn("ready", 2)], "ready"), 2);
  assert.equal(colourOf([drawn("ready", 0), drawn("starting", 2)], "ready"), 0);
});

/** @param {string} app @param {number} colour */
const ofApp = (app, colour) => ({ ...drawn("ready", colour), app });

test("each of several workloads is named with the colours of its revisions", () => {
  assert.deepEqual(workloadsOf([ofApp("web", 2), ofApp("db", 3), ofApp("web", 1), ofApp("grey", 0)]), [
    { words: "db", colours: [3] },
    { words: "web", colours: [1, 2] },
  ]);
  assert.deepEqual(workloadsOf([ofApp("web", 1), ofApp("web", 2)]), []);
});

test("workloads with the same colour share an entry", () => {
  assert.deepEqual(workloadsOf([..."abcde"].map((app) => ofApp(app, 1))), [{ words: "a, b, c +2", colours: [1] }]);
});
