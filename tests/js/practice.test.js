// @ts-check
// The position of a student in a practice.

import "./fake_page.js";
import assert from "node:assert/strict";
import { test } from "node:test";
import { Practice } from "../../kubesim/web/page/workspace/practice.js";

test("a practice is not at its end before its last prediction is answered", () => {
  const question = { question: "", choices: [], prose: { question: [], answer: [] } };
  const position = { current: 0, reached: 0, answers: {} };
  for (const prediction of [null, question]) {
    const practice = new Practice([{ title: "", before: [], prediction, after: [] }], position, () => {});
    assert.deepEqual([practice.isAtEnd, practice.forward.hidden], [!prediction, true]);
  }
});
