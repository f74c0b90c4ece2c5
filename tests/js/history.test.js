// @ts-check
// The state of a cluster after any turn. `make js` runs this file with `node --test`.

import "./fake_page.js";
import assert from "node:assert/strict";
import { test } from "node:test";

import { History } from "../../kubesim/web/page/details/history.js";

/** @param {number} turn */
const rowAt = (turn) => ({
  turn,
  t: turn,
  shows: { [`Pod ${turn}`]: { type: "Pod", turn }, [`Pod ${turn - 1}`]: null },
});
const rows = Array.from({ length: 7000 }, (_, index) => rowAt(index + 1));

test("a long history gives the same pictures in any order", () => {
  const history = new History([rowAt(0)], rows);
  for (const turn of [7000, 0, 3000, 2999, 3001, 6500, 6000]) {
    assert.deepEqual([...history.at(turn).entries.keys()], [`Pod ${turn}`]);
  }
});

test("a deleted object keeps its last entry", () => {
  const history = new History([rowAt(0)], rows);
  const turns = [0, 5, 11].map((number) => history.lastEntry(`Pod ${number}`, 10)?.turn);
  assert.deepEqual(turns, [0, 5, undefined]);
});
