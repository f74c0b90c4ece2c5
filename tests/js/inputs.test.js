// @ts-check
// The inputs that a page keeps until its worker has saved them.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { isInput, UnsavedInputs } from "../../kubesim/web/page/site/inputs.js";

/** @type {Map<string, string>} */
const stored = new Map();
const localStorage = {
  getItem: (key = "") => stored.get(key) ?? null,
  setItem: (key = "", text = "") => stored.set(key, text),
  removeItem: (key = "") => stored.delete(key),
};
Object.defineProperty(globalThis, "localStorage", { value: localStorage });
beforeEach(() => stored.clear());

function visit() {
  const inputs = new UnsavedInputs();
  inputs.storeAs("unsaved");
  return inputs;
}

/** @param {number} [savedSerial] */
function repeatedByNextVisit(savedSerial) {
  const repeated = visit().takeEarlier(savedSerial);
  return repeated.map(({ body }) => body);
}

test("reading the cluster is no input", () => {
  const paths = ["do/why", "do/past", "do/events", "do/exercise", "read", "keys", "do/fault", "do/exercise/position"];
  assert.deepEqual(paths.filter(isInput), ["keys", "do/fault", "do/exercise/position"]);
});

test("the next visit repeats what the saved cluster lacks, once", () => {
  const inputs = visit();
  const savedSerial = inputs.add("keys", { text: "a" });
  inputs.add("keys", { text: "b" });
  inputs.add("keys", { text: "c" });
  assert.deepEqual(repeatedByNextVisit(savedSerial), [{ text: "b" }, { text: "c" }]);
  assert.deepEqual(repeatedByNextVisit(savedSerial), []);
});

test("a visit that is left while it starts keeps the inputs of both visits", () => {
  visit().add("keys", { text: "a" });
  visit().add("run", { text: "b" });
  assert.deepEqual(repeatedByNextVisit(), [{ text: "a" }, { text: "b" }]);
});

test("nothing stays in storage after a save or a reset", () => {
  const inputs = visit();
  inputs.confirm(inputs.add("keys", { text: "a" }));
  assert.equal(stored.size, 0);
  inputs.add("keys", { text: "b" });
  inputs.stop();
  inputs.add("keys", { text: "c" });
  assert.equal(stored.size, 0);
});

test("damaged storage is ignored", () => {
  stored.set("unsaved", "{");
  assert.deepEqual(repeatedByNextVisit(), []);
});
