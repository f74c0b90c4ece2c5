// @ts-check
// The figure of Raft. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { drawRaft } from "../../kubesim/web/page/figures/raft.js";
import { allShapes } from "../../kubesim/web/page/figures/shapes.js";

/** @import { Scene, SentMessage } from "../../kubesim/web/page/figures/types.js" */

/** @param {number} size @param {SentMessage[]} messages @param {string[]} [notice] */
function wordsOf(size, messages, isNarrow = false, notice = []) {
  const member = { role: "pre-candidate", term: 1, entries: [], commit: 0 };
  const members = Array.from({ length: size }, (_, index) => ({ ...member, name: `etcd-${index}` }));
  const scene = /** @type {Scene} */ ({ now: 0, messages, isNarrow });
  const { shapes } = drawRaft({ members, first: 1, last: 0, notice }, scene);
  return allShapes(shapes).flatMap(({ children }) => (typeof children === "string" ? children : []));
}

test("a role has the same name in every layout", () => {
  for (const size of [3, 5]) {
    for (const isNarrow of [false, true]) assert.match(wordsOf(size, [], isNarrow).join(""), /pre-candidate/);
  }
});

test("five members show only the messages of the member that sent the latest request", () => {
  /** @type {SentMessage[]} */
  const sent = [
    { route: "apiserver>etcd-0", kind: "request", label: "write", progress: 1 },
    { route: "etcd-3>etcd-1", kind: "request", label: "crossing", progress: 1 },
    { route: "etcd-4>etcd-2", kind: "request", label: "pre-vote", progress: 1 },
    { route: "etcd-3>etcd-4", kind: "response", label: "granted", progress: 1 },
  ];
  const words = wordsOf(5, sent);
  assert.deepEqual(
    sent.map(({ label }) => words.includes(label)),
    [true, false, true, true],
  );
});

test("without members, the figure shows its notice", () => {
  assert.deepEqual(wordsOf(0, [], false, ["One.", "Two."]), ["One.", "Two."]);
});
