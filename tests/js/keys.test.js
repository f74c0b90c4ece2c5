// @ts-check
// Whether Space belongs to the page or to the focused control.

import assert from "node:assert/strict";
import { test } from "node:test";

import { FocusOrigin } from "../../kubesim/web/page/shared/keys.js";

const CLICK = { type: "pointerdown" };

/** A key that moves the focus from one element to another. @param {string} key */
const press = (key, from = "a", to = from, altKey = false) => [
  { type: "keydown", key, target: from, altKey },
  { type: "keyup", key, target: to, altKey },
];

/** @param {{type: string, key?: string}[]} events */
function isClickAfter(...events) {
  const origin = new FocusOrigin();
  for (const event of events) origin.observe(event);
  return origin.isClick;
}

test("a click counts until the keyboard moves the focus", () => {
  assert.equal(isClickAfter(), false);
  assert.equal(isClickAfter(CLICK, ...press(" "), ...press("ArrowLeft"), ...press("Escape", "a", "b")), true);
  assert.equal(isClickAfter(CLICK, ...press("Tab", "a", "b")), false);
  assert.equal(isClickAfter(CLICK, ...press("ArrowDown", "a", "b")), false);
});

test("Tab from the page around a frame counts, and switching windows does not", () => {
  assert.equal(isClickAfter(CLICK, { type: "keyup", key: "Tab" }), false);
  assert.equal(isClickAfter(CLICK, ...press("Tab", "a", "a", true)), true);
});
