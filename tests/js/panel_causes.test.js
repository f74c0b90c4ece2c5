// @ts-check
// The causes of lines that merge the changes of several workloads.

import "./fake_page.js";
import assert from "node:assert/strict";
import { test } from "node:test";
import { Run } from "../../kubesim/web/page/details/run.js";
import { Causes } from "../../kubesim/web/page/panel/causes.js";

const APPS = ["cart", "payment"];

/** A run in which each step writes an object for each app, after the app's write of the step before. @param {((app: string) => [string, any])[]} steps */
function mergedRun(...steps) {
  /** @type {object[]} */
  const changes = [];
  const lines = steps.map((step, number) => {
    const writes = APPS.map((app, place) => {
      const [key, { owner = "", ...fields }] = step(app);
      const rev = number * APPS.length + place + 1;
      const metadata = { uid: key, namespace: "default", labels: { app }, ownerReferences: [{ uid: owner }] };
      const [kind, name] = key.split(/ (?:default\/)?/);
      const namespace = key.includes("/") ? "default" : "";
      changes.push({ kind, name, namespace, verb: "ADDED", turn: rev, t: number, rev, patch: { metadata, ...fields } });
      return { key, rev };
    });
    return writes.map(({ key, rev }, place) => ({
      text: key,
      turn: rev,
      seconds: number,
      isLike: place > 0,
      objects: [key],
      revisions: [rev],
      reasons: number ? [rev - APPS.length] : [],
    }));
  });
  const merge = (/** @type {any[]} */ same) => ({
    ...same[0],
    ...Object.fromEntries(
      ["objects", "revisions", "reasons"].map((name) => [name, same.flatMap((each) => each[name])]),
    ),
  });
  return new Run({ changes, lines: [...lines[0], ...lines.slice(1).map(merge)], end: 10, shown: {} });
}

/** @param {Run} run @param {string} key */
const firstCause = (run, key) => new Causes(run).of(run.lines.at(-1), key).at(-1).text;

test("a merged line leads to the owner of the selected object", () => {
  const run = mergedRun(
    (app) => [`Deployment default/${app}`, {}],
    (app) => [`ReplicaSet default/${app}`, { owner: `Deployment default/${app}` }],
    (app) => [`Pod default/${app}`, { owner: `ReplicaSet default/${app}` }],
  );
  for (const app of APPS) assert.equal(firstCause(run, `Pod default/${app}`), `Deployment default/${app}`);
});

test("a merged line leads to the node of the selected Pod", () => {
  const run = mergedRun(
    (app) => [`Node ${app}`, {}],
    (app) => [`Pod default/${app}`, { spec: { nodeName: app } }],
  );
  for (const app of APPS) assert.equal(firstCause(run, `Pod default/${app}`), `Node ${app}`);
});

test("a merged line leads to the Pods of the selected Service", () => {
  const run = mergedRun(
    (app) => [`Pod default/${app}`, {}],
    (app) => [`Service default/${app}`, { spec: { selector: { app } } }],
  );
  for (const app of APPS) assert.equal(firstCause(run, `Service default/${app}`), `Pod default/${app}`);
});

test("a status update without a line leads to the Pod that it counts", () => {
  const write = (rev = 0, kind = "", name = "", owner = "") => {
    const metadata = { uid: `${kind} ${name}`, ownerReferences: [{ uid: owner }] };
    return { kind, name, namespace: "default", verb: "ADDED", turn: rev, t: 1, rev, patch: { metadata } };
  };
  const pods = APPS.map((app, place) => write(place + 1, "Pod", app, `ReplicaSet ${app}`));
  const lines = [
    ...APPS.map((text, place) => ({ text, turn: place + 1, objects: [`Pod default/${text}`], revisions: [place + 1] })),
    { turn: 4, objects: ["Deployment default/cart"], reasons: [3] },
  ].map((line) => ({ ...line, seconds: 1 }));
  const run = new Run({ changes: [...pods, write(3, "ReplicaSet", "cart")], lines, end: 10, shown: {} });
  assert.equal(firstCause(run, "Deployment default/cart"), "cart");
});
