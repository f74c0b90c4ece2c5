// @ts-check
// The rule for "Done", how results are saved, and which clicks are accidental.

/** @import { Result } from "../../kubesim/web/page/site/done.js" */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { beforeEach, test } from "node:test";
import { isAccidental } from "../../kubesim/web/page/shared/second_click.js";
import { stepsDoneIn } from "../../kubesim/web/page/site/done.js";
import { BrowserSaver, ServerSaver } from "../../kubesim/web/page/site/result_savers.js";
import { ResultStore } from "../../kubesim/web/page/site/result_store.js";
import { localStorage } from "./fake_storage.js";

/** @type {Result} */
const MISSED = ["lesson/a", "question", "missed"];
/** @type {Result} */
const CORRECT = ["lesson/a", "question", "correct"];

Object.assign(globalThis, { location: { port: "4321" } });
beforeEach(() => localStorage.clear());

for (const { name, results, done } of JSON.parse(readFileSync(new URL("done.json", import.meta.url), "utf-8"))) {
  test(`done: ${name}`, () => assert.deepEqual(stepsDoneIn(results), done));
}

test("a result that the browser refuses is kept, and is saved when there is room", async () => {
  const store = new ResultStore("result ");
  const saver = new BrowserSaver(store, () => []);
  localStorage.setFull(true);
  store.put(MISSED);
  assert.match((await saver.save())?.text ?? "", /storage is full/);
  assert.deepEqual(saver.results, [MISSED]);
  localStorage.setFull(false);
  assert.equal(await saver.save(), undefined);
  assert.deepEqual(new ResultStore("result ").all(), [MISSED]);
});

test("a result stays unsent, also for the next page, until the server confirms it", async (context) => {
  const statuses = [0, 401, 409, 507, 200];
  context.mock.method(globalThis, "fetch", async () => new Response("", { status: statuses.shift() }));
  new ResultStore("unsent ").put(MISSED);
  const saver = new ServerSaver(new ResultStore("unsent "), [], "");
  for (const isDisconnected of [true, true, true, false]) {
    assert.equal((await saver.save())?.isDisconnected, isDisconnected);
    assert.ok(saver.hasUnsaved);
  }
  assert.equal(await saver.save(), undefined);
  assert.deepEqual([saver.hasUnsaved, saver.results], [false, [MISSED]]);
});

test("the notice about a stopped server names the port that has the unsent results", async (context) => {
  context.mock.method(globalThis, "fetch", () => Promise.reject(new TypeError()));
  assert.match((await new ServerSaver(new ResultStore("unsent "), [], "").save())?.text ?? "", /--port 4321/);
});

test("a new page has the results that another tab sends while it loads", async (context) => {
  const store = new ResultStore("unsent ");
  /** @type {Result} */
  const sentEarlier = ["drill/a", "level", "complete"];
  store.put(CORRECT);
  context.mock.method(globalThis, "fetch", async () => {
    store.remove(CORRECT);
    return Response.json([sentEarlier]);
  });
  const saver = new ServerSaver(store, [], "");
  await saver.catchUp();
  assert.deepEqual(saver.results, [sentEarlier, CORRECT]);
});

test("a confirmation keeps a later result of the same part", async (context) => {
  context.mock.method(globalThis, "fetch", async () => new Response());
  const store = new ResultStore("unsent ");
  store.put(MISSED);
  const saving = new ServerSaver(store, [], "").save();
  store.put(CORRECT);
  await saving;
  assert.deepEqual(store.all(), [CORRECT]);
});

test("many results are sent in several requests", async (context) => {
  const request = context.mock.method(globalThis, "fetch", async () => new Response());
  const store = new ResultStore("unsent ");
  for (let stop = 0; stop < 120; stop += 1) store.put(["lesson/a", `stop ${stop}`, "seen"]);
  await new ServerSaver(store, [], "").save();
  assert.deepEqual([request.mock.callCount(), store.all()], [3, []]);
});

test("a second click counts only on the same button, and never on an answer", () => {
  const first = { label: "Next", isAnswer: false, count: 1, milliseconds: 0, x: 0, y: 0 };
  const isIgnored = (changes = {}, isTouch = false) => isAccidental({ ...first, ...changes }, first, isTouch);
  assert.ok(!isIgnored({ count: 2 }));
  assert.ok(isIgnored({ count: 2, label: "Show answer" }));
  assert.ok(isIgnored({ count: 2, isAnswer: true }));
  assert.ok(!isIgnored({ label: "Show answer" }));
  assert.ok(isIgnored({ label: "Show answer", milliseconds: 200 }, true));
  for (const changes of [{ milliseconds: 500 }, { y: 50 }, { count: 0 }]) {
    assert.ok(!isIgnored({ label: "Show answer", ...changes }, true));
  }
});
