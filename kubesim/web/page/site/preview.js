// @ts-check
// What a practice, an exercise or the sandbox shows while Python starts (site/builder/previews.py). A student
// who returns sees the task as it was left, and no figure until the cluster is restored.

import { fetched, fileOf, KEY, link, listed, SITE } from "./link.js";
import { storage } from "./storage.js";

const TASK = "do/exercise";
const BUILD = fileOf("");
const IS_SANDBOX = !link.step && !link.shared;
const HAS_PREVIEW = IS_SANDBOX || link.kind === "practice" || link.kind === "exercise";
const PREVIEW_FILE = `previews/${link.step || "sandbox"}.json`;

/** @typedef {{answers: Record<string, any>, live?: object}} Preview `answers` has the first response to each request. */

/** @type {ReturnType<typeof storage> | undefined} */
let database;
/** @type {object | undefined} */
let shownTask;
let storedText = "";

/** @returns {Promise<Preview | undefined>} Undefined if the page has none, or if it would be outdated. */
export async function loadPreview() {
  if (!HAS_PREVIEW) return undefined;
  const isReturning = link.embed === null && listed("kept").includes(KEY);
  /** @type {Preview | undefined} */
  const published = await fetched(PREVIEW_FILE).catch(() => undefined);
  if (!published) return undefined;
  shownTask = isReturning && !IS_SANDBOX ? await rememberedTask() : published.answers[TASK];
  if (!shownTask) return undefined;
  const answers = { ...published.answers, [TASK]: { ...shownTask, isPreview: true } };
  return isReturning ? { answers } : { answers, live: published.live };
}

/** Stores the task for the next visit. @param {object} fields Those of its fields that may have changed. */
export function rememberTask(fields) {
  const task = structuredClone({ ...shownTask, ...fields });
  if (JSON.stringify(task) === storedText) return;
  storedText = JSON.stringify(task);
  shownTask = task;
  tasks()
    .put(KEY, { build: BUILD, task })
    .catch(() => undefined); // The next visit then waits for the cluster.
}

/** For a cluster that is replaced. */
export function forgetTask() {
  return tasks()
    .remove(KEY)
    .catch(() => undefined);
}

function tasks() {
  database ??= storage(`${SITE} tasks`);
  return database;
}

async function rememberedTask() {
  const stored = await tasks()
    .get(KEY)
    .catch(() => undefined);
  return stored?.build === BUILD ? stored.task : undefined;
}
