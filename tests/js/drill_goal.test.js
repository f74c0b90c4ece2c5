// @ts-check
// The goal of a drill's level. tests/scenario/teaching/test_goal.py runs the same cases for a terminal.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { GoalAttempt } from "../../kubesim/web/page/site/drill_goal.js";

test("a page has the rules of a terminal", () => {
  const cases = JSON.parse(readFileSync(new URL("drill_goal.json", import.meta.url), "utf8"));
  for (const { goal, tries, states } of cases) {
    let number = 1;
    const attempt = new GoalAttempt(goal, () => {
      number = (number * 16807) % 1009;
      return number / 1009;
    });
    const seen = tries.split(" ").map((/** @type {string} */ turns) => {
      const index = attempt.nextRound();
      for (const [place, turn] of [...turns].entries()) {
        const isLast = place === turns.length - 1;
        attempt.count({ isRight: turn === "+", isFirst: true }, isLast && turn === "+");
        if (turn !== "+") attempt.count({ isRight: true, isFirst: false }, isLast);
      }
      return `${index}: ${attempt.streak}/${attempt.length}${attempt.isReached ? "!" : ""}`;
    });
    assert.equal(seen.join(", "), states);
  }
});

test("a student can continue after the goal, and never gets the same round twice in a row", () => {
  const attempt = new GoalAttempt({ streak: 2, isShuffled: true, refutes: [["a"], ["b"], ["c"], []] });
  for (let round = 0; round < 200; round += 1) {
    const previous = attempt.index;
    assert.notEqual(attempt.nextRound(), previous);
    attempt.count({ isRight: round % 7 !== 6, isFirst: true }, true);
  }
  assert.ok(attempt.isReached);
});
