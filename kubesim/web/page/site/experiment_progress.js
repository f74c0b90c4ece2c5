// @ts-check
// What is stored of an experiment. The course's progress has the prediction, the shown solutions and the solved step.
// The browser tab has the runs and the student's selections, so that they are still there after a reload.

/** @import { Trials } from "../experiment/trials.js" */

import { choicesOf, readQuery } from "../experiment/combinations.js";
import { KEY, link } from "./link.js";
import { doneSteps, resultsOf, saveFinished, saveResult } from "./progress.js";
import { loadFromTab, saveInTab } from "./tab_storage.js";

const hasProgress = !link.shared;

/** @param {Trials} trials @param {string} key The settings with which the page opens. */
export function restoreProgress(trials, key) {
  const initial = readQuery(trials.experiment.settings, new URLSearchParams()).key;
  const results = resultsOf(link.step);
  trials.tried = loadKeys("tried").filter((each) => trials.outcomes.has(each));
  trials.shown = new Set(hasProgress ? trials.keys.filter((each) => results[partOf(trials, each)]) : loadKeys("shown"));
  trials.wantsPrediction = !results.prediction && [key, ...trials.tried].every((each) => each === initial);
  trials.selected = new Set([initial, ...loadKeys("selected")]);
  trials.canComplete = hasProgress && !doneSteps().includes(link.step);
}

/** @param {Trials} trials */
export function saveProgress(trials) {
  const { key, shown } = trials;
  saveKeys("tried", trials.tried);
  if (!hasProgress) return saveKeys("shown", shown);
  saveSelection(trials, link.step);
  if (trials.hasPredicted) saveResult(link.step, "prediction", "asked");
  if (!shown.has(key)) return;
  saveResult(link.step, "solution", "shown");
  saveResult(link.step, partOf(trials, key), "shown");
}

/** Stores the student's settings before their result is known. The home page calls it, too. */
export function saveSelection(/** @type {Trials} */ trials, /** @type {string} */ step) {
  saveKeys("selected", new Set([...loadKeys("selected", step), ...trials.selected]), step);
  if (!trials.isSolvedByStudent) return;
  trials.canComplete = false;
  saveFinished(step);
}

/** Names a shown solution. @param {Trials} trials @param {string} key */
function partOf({ experiment: { settings } }, key) {
  const chosen = choicesOf(settings, key).map(({ value }, index) => `${settings[index].name}=${value}`);
  return ["solution", ...chosen.sort()].join(" ");
}

/** @param {string} list @returns {string[]} */
const loadKeys = (list, step = KEY) => loadFromTab(`${list} ${step}`).match(/\S+/g) ?? [];

/** @param {string} list @param {Iterable<string>} keys */
const saveKeys = (list, keys, step = KEY) => saveInTab(`${list} ${step}`, [...keys].join(" "));
