// @ts-check
// What the student has done, and the position in a course. Pages store results, and done.js derives "Done" from them.
// A result that cannot be saved is kept, and is tried again (docs/adr/0079-done-is-derived-from-results.md).

/** @import { Result } from "./done.js" */
/** @import { Problem } from "./result_savers.js" */

import { PARTS, stepsDoneIn, WHOLE } from "./done.js";
import { LOCAL, link, listed, note, OWN_COURSE, SITE } from "./link.js";
import { BrowserSaver, ServerSaver } from "./result_savers.js";
import { ResultStore } from "./result_store.js";

/** @typedef {{course: string, step: string, stop?: string | number}} Position */

const RETRY_SECONDS = 2;

/** @param {string} step @returns {Result} */
const finished = (step) => [step, WHOLE, "finished"];

/** Up to release 0.6.0, a site had a list of steps, and a list of results as JSON texts. @returns {Result[]} */
const earlierResults = () => [...listed("done").map(finished), ...listed("results").map((each) => JSON.parse(each))];

const store = new ResultStore(`${SITE} ${LOCAL ? "unsent" : "result"} `);
const saver = LOCAL
  ? new ServerSaver(store, [...LOCAL.done.map(finished), ...LOCAL.results], OWN_COURSE)
  : new BrowserSaver(store, earlierResults);
if (saver instanceof ServerSaver) await saver.catchUp();

/** @type {(problem: Problem | undefined, hasUnsaved: boolean) => void} */
let report = () => {};
/** @type {ReturnType<typeof setTimeout> | undefined} */
let timer;
/** @type {Promise<unknown> | undefined} */
let positionRequest;

export const allResults = () => saver.results;

export const doneSteps = () => stepsDoneIn(allResults());

/** The latest result of each part of a step. @param {string} step @returns {Record<string, string>} */
export const resultsOf = (step) =>
  Object.fromEntries(allResults().flatMap(([of, part, value]) => (of === step ? [[part, value]] : [])));

/** @param {Result} result */
export function saveResult(...result) {
  const [step, part, value] = result;
  if (resultsOf(step)[part] === value) return;
  store.put(result);
  saveSoon();
}

/** For a step without parts, whose goals are met. @param {string} step */
export const saveFinished = (step) => saveResult(...finished(step));

/** A step that is done keeps its parts, so that a teacher's edit does not undo it. */
export function saveParts(/** @type {string} */ step, /** @type {string[]} */ parts) {
  if (!doneSteps().includes(step)) saveResult(step, PARTS, JSON.stringify(parts));
}

/** Completes the results of drills that were begun in an earlier release, or before an edit of their levels. */
export function saveLevels(/** @type {Record<string, string[]>} */ levels) {
  const begun = new Set(allResults().map(([step]) => step));
  for (const step of Object.keys(levels).filter((each) => begun.has(each))) saveParts(step, levels[step]);
}

/** @returns {Position | undefined} */
export const lastPosition = () => (LOCAL ? LOCAL.position : listed("position").at(-1));

/** Stores this page as the place at which the home page's main button continues. @param {string | number} stop */
export function savePosition(stop) {
  if (!link.course) return;
  const position = { course: link.course, step: link.step, stop };
  if (!LOCAL) return note("position", position, true, 1);
  // It is not sent again: by then, the student may have continued in a terminal.
  const request = fetch("position", { method: "POST", body: JSON.stringify(position), keepalive: true });
  positionRequest = request.catch(() => {});
}

/** Saves what earlier pages and other tabs have left. @param {typeof report} onReport Called after each attempt. */
export function keepSaving(onReport) {
  report = onReport;
  if (saver.hasUnsaved) saveSoon();
  if (!(saver instanceof ServerSaver)) return;
  addEventListener("storage", ({ key, oldValue, newValue }) => {
    const [result] = store.decode(key ?? "", newValue ?? oldValue ?? "");
    if (!result) return;
    if (newValue === null) saver.confirm(result);
    else timer ??= setTimeout(save, RETRY_SECONDS * 1000); // That tab may be closed before it succeeds.
  });
}

/** Saves everything, and returns whether the server can send another page. */
export async function canLeave() {
  await positionRequest;
  const problem = await save();
  return !problem?.isDisconnected;
}

function saveSoon() {
  clearTimeout(timer);
  timer = setTimeout(save);
}

async function save() {
  clearTimeout(timer);
  timer = undefined;
  const problem = await saver.save();
  report(problem, saver.hasUnsaved);
  if (problem) timer ??= setTimeout(save, RETRY_SECONDS * 1000);
  return problem;
}
