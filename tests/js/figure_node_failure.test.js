// @ts-check
// The figure of a node failure. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { drawNodeFailure } from "../../kubesim/web/page/figures/node_failure.js";
import { allShapes } from "../../kubesim/web/page/figures/shapes.js";

/** @param {number} now @param {{period: number, until: number}} [skipped] */
function leaseAt(now, skipped) {
  const node = { key: "Node a", name: "a", status: "Ready", taint: "", machine: "running", renewed: 0, skipped };
  const nodes = [{ ...node, pods: [], containers: [] }];
  const empty = { otherNodes: [], endpoints: [], endpointCount: null, unscheduled: [], controllers: [], outage: null };
  const state = /** @type {any} */ ({ ...empty, nodes, grace: 50, overdue: 11, workload: "Pods" });
  const { shapes } = drawNodeFailure(state, /** @type {any} */ ({ now, messages: [], isNarrow: false }));
  return allShapes(shapes).find(({ children }) => String(children).startsWith("Lease"))?.children;
}

test("a Lease does not age while its renewals are skipped", () => {
  assert.equal(leaseAt(151), "Lease: 151 s old");
  assert.equal(leaseAt(151, { period: 10, until: 300 }), "Lease: 1 s old");
  assert.equal(leaseAt(340, { period: 10, until: 300 }), "Lease: 30 s old");
});

test("a force-deleted Pod and its replacement with the same name have separate containers", () => {
  const containers = [{ key: "Pod default/db-0", letter: "A", state: "ready", caption: "Ready", colour: 1 }];
  const node = { status: "Ready", taint: "", machine: "running", renewed: 0, pods: [], containers };
  const nodes = ["a", "b"].map((name) => ({ ...node, key: `Node ${name}`, name }));
  const empty = { otherNodes: [], endpoints: [], endpointCount: null, unscheduled: [], controllers: [], outage: null };
  const state = /** @type {any} */ ({ ...empty, nodes, grace: 50, overdue: 11, workload: "Pods" });
  const { shapes } = drawNodeFailure(state, /** @type {any} */ ({ now: 0, messages: [], isNarrow: false }));
  const keys = allShapes(shapes).map(({ key }) => String(key));
  assert.equal(new Set(keys.filter((key) => key.startsWith("container"))).size, 2);
});

test("each Node is a part that a choice can mark", () => {
  const node = { status: "Ready", taint: "", machine: "running", renewed: 0, pods: [], containers: [] };
  const nodes = ["a", "b"].map((name) => ({ ...node, key: `Node ${name}`, name }));
  const empty = { otherNodes: [], endpoints: [], endpointCount: null, unscheduled: [], controllers: [], outage: null };
  const state = /** @type {any} */ ({ ...empty, nodes, grace: 50, overdue: 11, workload: "Pods" });
  const { shapes } = drawNodeFailure(state, /** @type {any} */ ({ now: 0, messages: [], isNarrow: false }));
  assert.equal(allShapes(shapes).filter(({ part }) => [part].flat().includes("node")).length, 2);
});
