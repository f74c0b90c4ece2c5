// @ts-check
// The rules that keep a student's files and cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { takeOverAction } from "../../kubesim/web/page/site/tab_lock.js";
import { newFilePath, recoveryPath } from "../../kubesim/web/page/workspace/file_names.js";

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
