// @ts-check
// The page of an experiment. It connects the views in experiment/ with the URL, the course and the stored progress.

/** @import { Trials } from "../experiment/trials.js" */

import { CasesView } from "../experiment/cases_view.js";
import { readQuery, withSettings } from "../experiment/combinations.js";
import { SettingsView } from "../experiment/settings_view.js";
import { sharedTrials } from "../experiment/shared_experiment.js";
import { StatusView } from "../experiment/status_view.js";
import { TriedView } from "../experiment/tried_view.js";
import { $, make } from "../shared/dom.js";
import { toggleTheme } from "../shared/theme.js";
import { proseWithoutRunButtons } from "../shared/prose.js";
import { loadStyles, loadTrials, prepareNeighbours } from "./experiment_files.js";
import { restoreProgress, saveProgress } from "./experiment_progress.js";
import { LOCAL, link } from "./link.js";
import { tell } from "../workspace/panels.js";
import { savePosition } from "./progress.js";

const isEmbedded = link.embed !== null; // An embed stores nothing, and does not take the focus.

export async function showExperimentPage() {
  const loading = link.shared ? sharedTrials(link.sharedResults) : loadTrials(link.name);
  const [trials] = await Promise.all([loading, loadStyles()]);
  const { key, problems } = readQuery(trials.experiment.settings, new URLSearchParams(location.search));
  const { views, footer } = createPage(trials);
  if (!isEmbedded) restoreProgress(trials, key);
  trials.onChange = () => {
    for (const view of views) view.update();
    record(trials);
    if (LOCAL && !link.shared && trials.outcome && !trials.search) prepareNeighbours(link.name, trials.key);
  };
  tell(problems.join("\n"));
  trials.open(key);
  if (isEmbedded) return;
  $("page").focus();
  if (link.course && !link.shared) footer.append(await continueButton());
}

/** @param {Trials} trials */
function createPage(trials) {
  const { title, about, measurements } = trials.experiment;
  const settings = new SettingsView(trials);
  const cases = new CasesView(trials, (action, caseName) => runAddress(trials, action, caseName));
  const status = new StatusView(trials);
  const tried = new TriedView(trials);
  const goals = ["the goal", "both goals"][measurements.length - 1] ?? "all goals";
  const task = make("span", {}, ` Find settings that meet ${goals}.`);
  const introduction = [make("h1", {}, title), make("div", { class: "prose" }, ...proseWithoutRunButtons(about), task)];
  const label = "Switch light or dark theme";
  const switcher = { type: "button", class: "plain-button theme-button", title: label, "aria-label": label };
  const footer = make("footer", {}, make("button", { ...switcher, onclick: toggleTheme }));
  const controls = make("div", { class: "experiment-controls" }, ...introduction, settings.element, tried.element);
  const parts = [controls, settings.summary, status.element, cases.element, footer];
  document.title = `${title} · kubesim`;
  $("name").replaceWith(make("p", { id: "name" }));
  $("panels").hidden = true;
  $("page").replaceChildren(make("article", { id: "experiment", class: "experiment" }, ...parts));
  $("page").hidden = false;
  return { views: [settings, status, cases, tried], footer };
}

/** @param {Trials} trials @param {string} action @param {string} caseName */
function runAddress({ experiment, key }, action, caseName) {
  if (LOCAL && link.shared) return undefined; // The files of a link run only in the browser's sandbox.
  const address = withSettings(location.href, experiment.settings, key);
  address.searchParams.set(action, caseName);
  return address.href;
}

/** Updates the URL and the progress. @param {Trials} trials */
function record(trials) {
  if (trials.question) return; // A reload would reveal the result.
  const address = withSettings(location.href, trials.experiment.settings, trials.key);
  history.replaceState(null, "", address);
  if (isEmbedded) {
    address.searchParams.delete("embed");
    return $("home").setAttribute("href", address.href);
  }
  saveProgress(trials);
}

/** Shows the chapter in the header. Empty if the experiment is not in the link's course. */
async function continueButton() {
  const library = await import("./library.js");
  if (!library.showPosition()) return "";
  savePosition(0);
  library.leadOn();
  $("onward").hidden = true; // This link replaces the one in the header.
  const { href, title } = /** @type {HTMLAnchorElement} */ ($("onward"));
  return make("a", { class: "plain-button continue-button", href, title }, "Continue");
}
