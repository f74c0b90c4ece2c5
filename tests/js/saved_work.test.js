// @ts-check
// The rules that keep a student's files and cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { takeOverAction } from "../../kubesim/web/page/site/tab_lock.js";
import { applyCommand } from "../../kubesim/web/page/workspace/apply_command.js";
import { newFilePath, recoveryPath } from "../../kubesim/web/page/workspace/file_names.js";
import { askingBeforeOverwriting, overwrittenFiles } from "../../kubesim/web/page/workspace/overwrites.js";

test("a tab that takes over never replaces the other tab's work unasked", () => {
  assert.equal(takeOverAction({ hasOtherChanged: false, hasThisChanged: true }), "save");
  assert.equal(takeOverAction({ hasOtherChanged: false, hasThisChanged: false }), "save");
  assert.equal(takeOverAction({ hasOtherChanged: true, hasThisChanged: false }), "reload");
  assert.equal(takeOverAction({ hasOtherChanged: true, hasThisChanged: true }), "ask");
});

test("a new file gets the name under which the editor lists it", () => {
  for (const typed of ["a/b.yaml", " ./a//b.yaml ", "~/a/./b.yaml", "/home/student/a/b.yaml"]) {
    assert.deepEqual(newFilePath(typed), { path: "a/b.yaml" });
  }
});

test("a name that the editor could not list is refused", () => {
  for (const typed of ["../x.yaml", "~/../x.yaml", "/tmp/x.yaml", ".env", "a/.b/c", "a/", "a/.", ".", "~/", "~", " "]) {
    assert.ok(newFilePath(typed).problem, typed);
  }
});

test("recovered text replaces no file", () => {
  assert.equal(recoveryPath("/tmp/web.yaml", ["web.yaml"]), "unsaved-web.yaml");
  assert.equal(recoveryPath("/tmp/web.yaml", ["unsaved-web.yaml", "unsaved-2-web.yaml"]), "unsaved-3-web.yaml");
});

test("Apply runs the command that fits the file", () => {
  assert.equal(applyCommand("web/app.yml"), "kubectl apply -f ~/web/app.yml");
  assert.equal(applyCommand("it's.json"), "kubectl apply -f ~/'it'\\''s.json'");
  assert.equal(applyCommand("kustomization.yaml"), "kubectl apply -k ~/");
  assert.equal(applyCommand("my app/Kustomization"), "kubectl apply -k ~/'my app'");
  for (const path of ["answer.txt", "solve.sh", "a/docker-compose.yml", "Chart.yaml"]) assert.ok(!applyCommand(path));
});

const readWeb = async (/** @type {string} */ path) => (path === "web.yaml" ? "a: 1\n" : null);

test("a block overwrites a file unless it appends, or writes the same text", async () => {
  for (const commands of ["date > web.yaml", "date >~/web.yaml", "cat > web.yaml <<'END'\na: 2\nEND"]) {
    assert.deepEqual(await overwrittenFiles(commands, readWeb), ["web.yaml"], commands);
  }
  for (const commands of ["date > new.yaml", "date >> web.yaml", "cat > web.yaml <<'END'\na: 1\nEND\nls"]) {
    assert.deepEqual(await overwrittenFiles(commands, readWeb), [], commands);
  }
});

test("blocks keep their order, and a refusal discards the waiting ones", async (context) => {
  const answers = [false, true];
  globalThis.confirm = () => Boolean(answers.shift());
  /** @type {string[]} */
  const ran = [];
  const onRefusal = context.mock.fn();
  const run = askingBeforeOverwriting((commands) => ran.push(commands), readWeb, onRefusal);
  await Promise.all(["ls", "date > web.yaml", "pwd"].map(run));
  await Promise.all(["id > web.yaml", "env"].map(run));
  assert.deepEqual([ran, onRefusal.mock.callCount()], [["ls", "id > web.yaml", "env"], 1]);
});
