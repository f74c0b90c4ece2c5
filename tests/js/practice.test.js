// @ts-check
// The position of a student in a practice, and the blocks that have run.

import "./fake_page.js";
import assert from "node:assert/strict";
import { test } from "node:test";
import { blocksToCatchUp, CommandBlock } from "../../kubesim/web/page/workspace/command_block.js";
import { chapterIntroduction } from "../../kubesim/web/page/workspace/course.js";
import { Practice } from "../../kubesim/web/page/workspace/practice.js";
import { ShellOutput } from "../../kubesim/web/page/workspace/shell_output.js";

test("a practice is not at its end before its last prediction is answered", () => {
  const question = { question: "", choices: [], prose: { question: [], answer: [] } };
  const position = { current: 0, reached: 0, answers: {} };
  for (const prediction of [null, question]) {
    const practice = new Practice([{ title: "", before: [], prediction, after: [] }], position, () => {});
    assert.deepEqual([practice.isAtEnd, practice.forward.hidden], [!prediction, true]);
  }
});

/** Whether a block has run after this output, which follows the history. @param {string} text @param {string} output */
function hasRun(text, output, history = "~ $ ") {
  const block = new CommandBlock(text);
  const terminal = new EventTarget();
  terminal.addEventListener("finished", (event) => block.accept(/** @type {CustomEvent} */ (event).detail));
  const shell = new ShellOutput(terminal);
  shell.read(history);
  shell.read(output);
  return block.hasRun;
}

test("a block has run at the prompt after its last command", () => {
  assert.equal(hasRun("ls\npwd", "ls\r\n~ $ "), false);
  assert.equal(hasRun("ls\npwd", "pwd\r\n/home\r\n~ $ "), false);
  assert.equal(hasRun("ls\npwd", "ls\r\n~ $ pwd\r\n/home\r\n"), false);
  assert.equal(hasRun("ls\npwd", "ls\r\n~ $ pwd\r\n/home\r\n~ $ "), true);
});

test("the commands before a reload do not count", () => {
  assert.equal(hasRun("ls", "", "~ $ ls\r\n~ $ "), false);
});

test("a corrected typo, a here-document and a watch that Ctrl-C ends all count", () => {
  assert.equal(hasRun("ls", "lx\b \bs\r\n~ $ "), true);
  assert.equal(hasRun("cat > a <<END\n  b\n\nEND", "cat > a <<END\r\n>   b\r\n> \r\n> END\r\n~ $ "), true);
  assert.equal(hasRun("kubectl get pods -w", "kubectl get pods -w\r\nNAME\r\n^C\r\n~ $ "), true);
});

test("a block has run although the student has pressed keys during a command, or cleared the screen", () => {
  assert.equal(hasRun("ls\npwd", "ls\r\n\r\n~ $ ~ $ pwd\r\n~ $ "), true);
  assert.equal(hasRun("ls\npwd", "ls\r\nab~ $ ab\b\b  \b\bpwd\r\n~ $ "), true);
  assert.equal(hasRun("ls", "l\x1b[H\x1b[J~ $ ls\r\n~ $ "), true);
});

test("after an edit of the text, a position is kept only up to the first part that has changed", () => {
  const block = ["pre", { isCommand: true }, "ls"];
  const partsOf = (titles = "") =>
    [...titles].map((title) => ({ title, before: [block], prediction: null, after: [] }));
  const states = ["abc", "abcd", "axbc"].map((titles) => {
    const saved = { current: 2, reached: 2, answers: {}, ran: [0, 1, 2], outline: ["a", "b", "c"] };
    const practice = new Practice(partsOf(titles), saved, () => {});
    return [practice.current, practice.hasRun];
  });
  assert.deepEqual(states, [
    [2, true],
    [2, true],
    [1, false],
  ]);
});

test("an answer is discarded after an edit of its choices, but not if it was stored without them", () => {
  const choices = ["Yes", "No"].map((text) => ({ text, prose: { text: [text], say: [] } }));
  const prediction = { question: "Why?", choices, prose: { question: [], answer: [] } };
  const parts = [prediction, null].map((each) => ({ title: "a", before: [], prediction: each, after: [] }));
  const isAnswered = (/** @type {string} */ outline) =>
    new Practice(parts, { current: 1, reached: 1, answers: { 0: 1 }, outline: [outline, "a"] }, () => {}).isAtEnd;
  const outlines = ["a\nWhy?\nChoices:\nYes\nNo", "a\nWhy?\nChoices:\nNo\nYes", "a\nWhy?"];
  assert.deepEqual(outlines.map(isAnswered), [true, false, true]);
});

test("a practice moves from a preview's position to the cluster's, unless the student has moved", () => {
  const block = ["pre", { isCommand: true }, "ls"];
  const parts = ["a", "b", "c"].map((title) => ({ title, before: [block], prediction: null, after: [] }));
  const states = [false, true].map((hasMoved) => {
    const practice = new Practice(parts, { current: 0, reached: 0, answers: {} }, () => {});
    if (hasMoved) practice.forward.dispatchEvent(new Event("click"));
    practice.restore({ current: 2, reached: 2, answers: {}, ran: [2] });
    return [practice.current, practice.hasRun];
  });
  assert.deepEqual(states, [
    [2, true],
    [1, false],
  ]);
});

test("a solved practice stays finished after Back and Continue, although a block has not run", () => {
  const block = ["pre", { isCommand: true }, "ls"];
  const parts = ["a", "b"].map((title) => ({ title, before: [block], prediction: null, after: [] }));
  const practice = new Practice(parts, { current: 1, reached: 1, answers: {} }, () => {});
  const finished = [practice.back, practice.forward].map((button) => {
    button.dispatchEvent(new Event("click"));
    return practice.isFinished(true);
  });
  assert.deepEqual(finished, [false, true]);
});

test("skipped blocks are caught up in their order, unless they wait for the student", () => {
  const blocks = ["a", "b", "c", "kubectl edit pod a", "kubectl get pods -w", "d"].map(
    (text) => new CommandBlock(text),
  );
  blocks[1].finish();
  assert.deepEqual(
    blocksToCatchUp(blocks).map((block) => block.text),
    ["c", "d"],
  );
});

test("an editor or a command that ends with Ctrl-C is not caught up", () => {
  const waiting = [
    "ls\nvi pod.yaml",
    "kubectl port-forward svc/web 8080:80",
    "kubectl logs web --follow",
    "k edit pod a",
    "kubectl -n shop edit pod a",
    "kubectl get pods -w | grep web",
  ];
  const blocks = [...waiting, "kubectl get pods -l k8s-app=kube-proxy"].map((text) => new CommandBlock(text));
  assert.deepEqual(blocksToCatchUp(blocks), blocks.slice(-1));
});

test("a command that only mentions a proxy, or passes -w to another program, is caught up", () => {
  const blocks = [
    "kubectl create deployment proxy --image=nginx",
    "kubectl create rolebinding dev --clusterrole edit --user jane",
    "kubectl apply -f - <<EOF\nmetadata:\n  name: proxy\nEOF",
    "kubectl get pods | grep -w web > found.txt",
  ].map((text) => new CommandBlock(text));
  assert.deepEqual(blocksToCatchUp(blocks), blocks);
});

test("a part is skipped unless the student has typed its command, in any wording", () => {
  const parts = ["kubectl run hello --image=nginx", "ls"].map((text, index) => {
    return { title: `Part ${index + 1}`, before: [["pre", { isCommand: true }, text]], prediction: null, after: [] };
  });
  const titles = ["kubectl get pods", "k run hello --image nginx"].map((typed) => {
    const saved = { current: 0, reached: 0, answers: {} };
    const practice = new Practice(parts, saved, (position) => Object.assign(saved, position));
    practice.finished(typed);
    practice.forward.dispatchEvent(new Event("click"));
    practice.finished("ls");
    return new Practice(parts, saved, () => {}).skippedTitle;
  });
  assert.deepEqual(titles, ["Part 1", undefined]);
});

test("each exercise of a chapter shows the chapter's introduction", async () => {
  const steps = ["first", "second"].map((id) => ({ id, kind: "exercise" }));
  const courses = [{ name: "class", chapters: [{ about: "Find each cause.", steps }] }];
  for (const [loaded, count] of Object.entries({ first: 1, second: 1, other: 0 })) {
    const shown = await chapterIntroduction(async () => ({ courses, course: "class", loaded, prose: {} }));
    assert.equal(shown.length, count);
  }
});
