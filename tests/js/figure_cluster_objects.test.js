// @ts-check
// The cards of the live whole-cluster figure. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { liveLayoutOf } from "../../kubesim/web/page/figures/figure_cluster_live_layout.js";
import { objectCard } from "../../kubesim/web/page/figures/figure_cluster_objects.js";
import { allShapes, widthOf } from "../../kubesim/web/page/figures/figure_shapes.js";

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
