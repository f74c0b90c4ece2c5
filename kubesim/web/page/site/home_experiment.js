// @ts-check
// The home page's experiment: its settings and results, and a link to its page.

import { CasesView } from "../experiment/cases_view.js";
import { readQuery, withSettings } from "../experiment/combinations.js";
import { SettingsView } from "../experiment/settings_view.js";
import { isSolution } from "../experiment/trials.js";
import { make } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { loadStyles, loadTrials } from "./experiment_files.js";
import { saveSelection } from "./experiment_progress.js";
import { addressOf } from "./link.js";

/** @param {HTMLElement} place @param {string} name */
export async function showHomeExperiment(place, name) {
  const [trials] = await Promise.all([loadTrials(name), loadStyles()]);
  const { experiment } = trials;
  const page = new URL(addressOf(`experiment=${name}`), location.href);
  const settings = new SettingsView(trials);
  const cases = new CasesView(trials, () => undefined);
  const open = make("a", { class: "plain-button" });
  const introduction = [make("h3", {}, experiment.title), ...proseElements(experiment.about)];
  const controls = make("div", { class: "experiment-controls" }, ...introduction, settings.element, open);
  const hadFocus = place.contains(document.activeElement);
  place.replaceChildren(controls, settings.summary, cases.element);
  trials.onChange = () => {
    settings.update();
    cases.update();
    saveSelection(trials, `experiment/${name}`);
    open.textContent = isSolution(trials.outcome) ? "All goals are met. See why" : "Open the experiment";
    open.setAttribute("href", withSettings(page, experiment.settings, trials.key).href);
  };
  trials.open(readQuery(experiment.settings, page.searchParams).key);
  if (hadFocus) open.focus();
}
