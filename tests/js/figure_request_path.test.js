// @ts-check
// The layout of the figure `request-path` for applications that are larger than those of the lessons.

import assert from "node:assert/strict";
import { test } from "node:test";

import { layoutOf } from "../../kubesim/web/page/figures/request_path/layout.js";
import { routeOf } from "../../kubesim/web/page/figures/request_path/routes.js";

const LAPTOP_HEIGHT = 665; // Of the figure at 1366 x 768, in pixels.
const OUTLINE_MARGIN = 8;

/** @param {number} length @param {{pods?: number, tags: number}} contents */
const slots = (length, contents) => Array.from({ length }, (_, index) => ({ key: `${index}`, ...contents }));

test("the texts of the fullest figures have 14 px on a laptop", () => {
  const full = { clients: slots(2, { tags: 2 }), services: slots(2, { tags: 3 }), flows: 2 };
  const extras = { hasDns: true, hasPolicies: true, hasFootnote: true };
  const columns = [slots(1, { pods: 6, tags: 3 }), slots(2, { pods: 4, tags: 3 }), slots(3, { pods: 2, tags: 2 })];
  for (const groups of columns) {
    const state = /** @type {any} */ ({ room: { ...full, ...extras, groups }, groups: [] });
    const { font, height } = layoutOf(state, false);
    assert.ok((font * LAPTOP_HEIGHT) / (height + OUTLINE_MARGIN) >= 14, `${groups.length} groups`);
  }
});

test("a request to a Pod's own address passes beside the Service of that Pod", () => {
  const pair = slots(2, { pods: 1, tags: 1 });
  const flow = { client: "1", title: "", results: [] };
  const services = [{ key: "0" }, { key: "1", endpoints: ["db"] }];
  const room = { clients: pair, services: pair, groups: pair, flows: 2 };
  const state = /** @type {any} */ ({ room, services, flows: [flow], groups: [] });
  const layout = layoutOf(state, false);
  const route = routeOf(flow, { end: "pod", pod: "db", label: "", response: "" }, state, layout);
  assert.ok(route.every(([, y]) => y > layout.services[0].y));
});
