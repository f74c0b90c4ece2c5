// @ts-check
// Typed answers. tests/scenario/spec/test_typed_answer.py runs the same cases for a terminal and for grading.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { judgeAnswer } from "../../kubesim/web/page/shared/typed_answer.js";

test("a page judges a typed answer as a terminal does", () => {
  const cases = JSON.parse(readFileSync(new URL("typed_answer.json", import.meta.url), "utf8"));
  for (const { accept, question, ...answers } of cases) {
    for (const [verdict, texts] of Object.entries(answers)) {
      for (const text of texts) assert.equal(judgeAnswer(text, accept, question), verdict, `"${text}" for ${accept}`);
    }
  }
});
