// @ts-check
// The legend below a figure uses the colours of the Pods that are drawn.

/** @import { PodState } from "../../kubesim/web/page/figures/types.js" */

import assert from "node:assert/strict";
import { test } from "node:test";

import { pod } from "../../kubesim/web/page/figures/symbols.js";
import { colourOf } from "../../kubesim/web/page/lesson/lesson_legend.js";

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
