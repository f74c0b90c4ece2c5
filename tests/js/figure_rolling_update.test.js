// @ts-check
// The figure of a rolling update. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { drawRollingUpdate } from "../../kubesim/web/page/figures/rolling_update.js";
import { allShapes } from "../../kubesim/web/page/figures/shapes.js";

/** @param {boolean} isComplete */
function textsOf(isComplete, isNarrow = false) {
  const layers = [{ colour: 1, isReady: true, count: 3 }];
  const sets = [{ key: "ReplicaSet default/web", revision: 2, image: "nginx", colour: 1, replicas: 3 }];
  const counts = { replicas: 3, maxSurge: 1, maxUnavailable: 0, requested: 0, available: 3, terminatingCount: 0 };
  const state = {
    ...counts,
    isRecreate: false,
    sets,
    layers,
    history: [layers],
    pods: [],
    terminating: [],
    isComplete,
    name: "web",
  };
  const messages = [{ route: "old", kind: "request", label: "scale to 0", progress: 1 }];
  const { shapes } = drawRollingUpdate(state, /** @type {any} */ ({ now: 0, messages, isNarrow }));
  return allShapes(shapes).map(({ children }) => String(children));
}

/** @param {boolean} isComplete */
const remarks = (isComplete) => ["limit reached", "scale to 0"].filter((each) => textsOf(isComplete).includes(each));

test("a completed rollout shows neither a reached limit nor its last request", () => {
  assert.deepEqual(remarks(false), ["limit reached", "scale to 0"]);
  assert.deepEqual(remarks(true), []);
});

test("a rollout names its Deployment, also on a phone", () => {
  assert.ok(textsOf(false).includes("for web"));
  assert.ok(textsOf(false, true).includes("Deployment web"));
});
