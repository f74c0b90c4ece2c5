// @ts-check
// The cards, nodes and clients of the whole-cluster figure. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { drawCluster } from "../../kubesim/web/page/figures/whole_cluster/figure.js";
import { liveLayoutOf } from "../../kubesim/web/page/figures/whole_cluster/live_layout.js";
import { objectCard } from "../../kubesim/web/page/figures/whole_cluster/objects.js";
import { allShapes, widthOf } from "../../kubesim/web/page/figures/shapes.js";

/** The room for each text of a card of two lines. @param {string} kind @param {string} name @param {any[]} facts */
function textsOf(kind, name, facts = []) {
  const card = { key: name, kind, name, facts };
  const state = { plan: { cardLines: [5, 5, 5] }, components: { apiserver: { link: {} } }, nodes: [], objects: [card] };
  const layout = liveLayoutOf(state, { now: 0, messages: [], isNarrow: false, room: { width: 672, height: 350 } });
  return new Map(allShapes(objectCard(card, layout, 0)).map(({ children, fit }) => [children, fit]));
}

test("a small card shortens its kind before its name", () => {
  assert.ok(Number(textsOf("Deployment in orders", "postgres").get("postgres")) >= widthOf("postgres", 14));
  assert.ok(textsOf("PersistentVolumeClaim", "wiki").has("PVC"));
});

test("a small card names or counts the endpoints that it cannot draw", () => {
  const port = { label: "port", value: "80 → 80" };
  const endpoints = { label: "endpoints", value: "", pods: [{ letter: "A" }, { letter: "B" }] };
  assert.ok(textsOf("Service", "web", [port, endpoints]).has("A, B"));
  assert.ok(textsOf("Service", "web", [port, { ...endpoints, value: "+5" }]).has("7"));
});

/** The texts of a cluster whose first node has the Pods. @param {any[]} views @param {any} options */
function clusterWords(views, { names = ["a", "b", "c"], isLive = true, problem, ...rest } = {}) {
  const pods = views.map((view, index) => ({ key: `${index}`, letter: `${index}`, caption: "", ...view }));
  const details = Object.fromEntries(pods.map(({ letter, timer }) => [letter, { name: letter, timer }]));
  const node = { status: "Ready", machine: "running", pods: [], details: {}, link: {}, zone: "z" };
  const nodes = [...names].map((name, place) => ({ ...node, key: name, name, place }));
  Object.assign(nodes[0], { pods, details, problem });
  const plan = { zones: nodes.map(({ zone }) => zone), pods: 9, isLive };
  const state = { components: { apiserver: { link: {} }, etcd: { link: {} } }, objects: [], nodes, plan, ...rest };
  const { shapes } = drawCluster(state, { now: 0, messages: [], isNarrow: false, room: { width: 672, height: 400 } });
  return allShapes(shapes).flatMap(({ children }) => (typeof children === "string" ? children : []));
}

/** @param {string} state */
const many = (state) => Array(16).fill({ state });

test("a full node shows a failing Pod before ready or completed ones", () => {
  for (const state of ["ready", "completed"])
    assert.ok(clusterWords([...many(state), { state: "stopped" }]).includes("16"), state);
});

test("a full node shows the Pods of the latest request first", () => {
  const request = { hops: [], outcome: "", sent: 0, sender: "16" };
  for (const state of ["ready", "stopped"])
    assert.ok(clusterWords([...many(state), { state: "ready" }], { request }).includes("16"), state);
});

test("the timer beside a node's problem is that of a Pod with this problem", () => {
  const deleted = { state: "terminating", caption: "Terminating", timer: { label: "SIGKILL", began: 0, due: 5 } };
  const failing = { state: "stopped", caption: "Error", timer: { label: "next restart", began: 0, due: 9 } };
  for (const pods of [[failing], [deleted, failing]])
    assert.ok(clusterWords([...pods, ...many("ready")], { problem: "B: Error" }).includes("next restart: 9 s"));
});

test("a node counts down to its first eviction", () => {
  const pods = [300, 20].map((due) => ({ state: "notReady", timer: { label: "eviction", began: 0, due } }));
  for (const isLive of [true, false]) assert.match(clusterWords(pods, { isLive }).join(), / 20 s/);
});

test("a zone counts neither terminating nor completed Pods", () => {
  for (const state of ["terminating", "completed"])
    assert.ok(clusterWords([{ state: "ready" }, { state }]).includes("zone z: 1 Pod"), state);
});

test("long node names with the same domain stay distinct", () => {
  for (const domain of ["", ".eu-west-1.compute.internal"]) {
    const names = [1, 2, 3].map((number) => `ip-192-168-100-${number}${domain}`);
    assert.equal(clusterWords([], { names }).filter((words) => /100-\d$/.test(words)).length, 3, domain);
  }
});

test("a client's failures are counted under a reason only if they all have it", () => {
  const verdicts = ["timeout", "refused"].map((first) => {
    const clients = [{ route: "", results: [{ failure: first }, { failure: "timeout" }], failure: "timeout" }];
    return clusterWords([], { clients }).find((words) => words.includes("timeout"));
  });
  assert.deepEqual(verdicts, ["2 × timeout", "2 failed, last: timeout"]);
});
