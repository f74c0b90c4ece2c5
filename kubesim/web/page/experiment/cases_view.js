// @ts-check
// The cases side by side, each with its measurements and charts, or the reason why no run is shown.

/** @import { Outcome } from "./experiment_types.js" */
/** @import { Trials } from "./trials.js" */
/** @typedef {(action: string, caseName: string) => string | undefined} RunAddress Undefined if it is not offered. */

import { make } from "../shared/dom.js";
import { axisTop, hasSameRows, rowNames } from "./chart_layout.js";
import { ChartMarks } from "./chart_marks.js";
import { ChartView } from "./chart_view.js";
import { measurementCards } from "./measurement_cards.js";
import { predictionQuestion } from "./prediction_view.js";

const LETTERS_MIN = 3;
const ACTIONS = [
  { action: "watch", label: "Watch this run", title: "See this run step by step" },
  { action: "try", label: "Try it yourself", title: "Open a live cluster with these settings" },
];

export class CasesView {
  #message = make("div", { class: "run-message", role: "status" });
  /** @type {Outcome | undefined | null} The run in the charts; null before they are first drawn. */
  #drawn = null;
  /** @type {number | undefined} The number of outcomes that the axes were fitted to. */
  #fittedCount;
  /** @type {number[]} The top of each chart's vertical axis. */
  #tops = [];

  /** @param {Trials} trials @param {RunAddress} addressOf */
  constructor(trials, addressOf) {
    this.trials = trials;
    this.addressOf = addressOf;
    this.columns = trials.experiment.cases.map((each) => this.#column(each));
    this.element = make("div", { class: "cases" }, this.#message, ...this.columns.map(({ element }) => element));
    new ResizeObserver(() => this.#resize()).observe(this.columns[0].marks.axis);
  }

  update() {
    const { outcome, outcomes, latest } = this.trials;
    this.#message.replaceChildren(...messageOf(this.trials));
    for (const { name, cards, figure, footer, links } of this.columns) {
      cards.replaceChildren(...measurementCards(this.trials, name));
      for (const part of [figure, footer]) part.inert = !outcome?.results;
      for (const [index, { action }] of ACTIONS.entries()) {
        const href = this.addressOf(action, name);
        Object.assign(links[index], { href: href ?? "", hidden: !href });
      }
    }
    if (this.trials.question) this.#message.scrollIntoView({ block: "nearest" });
    this.#showLegends();
    if (latest === this.#drawn) return;
    this.#drawn = latest;
    if (this.#fittedCount === outcomes.size) {
      this.#drawCharts();
      this.#drawMarks();
    } else {
      this.#fitAxes();
    }
  }

  /** @param {{name: string, title: string}} shownCase */
  #column({ name, title }) {
    const { experiment } = this.trials;
    const cards = make("ul", { class: "measurements" });
    const marks = new ChartMarks(experiment);
    const charts = experiment.charts.map((chart) => new ChartView(chart, experiment));
    const [firstHeading, ...plots] = charts.flatMap(({ elements }) => elements);
    const marked = make("div", { class: "marked-charts" }, marks.element, ...plots, marks.axis);
    const figure = make("div", { class: "case-charts" }, firstHeading, marked);
    const links = ACTIONS.map((each) => make("a", { class: "plain-button", title: each.title }, each.label));
    const compared = new Set(experiment.charts.map(({ layers }) => `“${layers[0].label}”`));
    const legend = make("p", {}, `${[...compared].join(", ")} in the previous run`);
    const footer = make("div", { class: "case-actions" }, legend, make("div", {}, ...links));
    const heading = title ? make("h2", {}, title) : make("div");
    const element = make("section", { "aria-label": title || "Results" }, heading, cards, figure, footer);
    return { name, cards, marks, charts, figure, links, legend, footer, element };
  }

  #showLegends() {
    for (const [caseIndex, { charts, legend }] of this.columns.entries()) {
      const isCompared = charts.some((_, chartIndex) => this.#comparedRows(caseIndex, chartIndex));
      legend.classList.toggle("is-shown", isCompared);
    }
  }

  /** The rows of the previous run, if they can be compared. @param {number} caseIndex @param {number} chartIndex */
  #comparedRows(caseIndex, chartIndex) {
    const { latest, previous } = this.trials;
    const rows = latest?.cases?.[caseIndex].charts[chartIndex];
    const before = previous?.cases?.[caseIndex].charts[chartIndex];
    return rows && before && hasSameRows(rows, before) ? before : undefined;
  }

  /** The cases of every known run. They decide the axes, which therefore stay the same. */
  #knownCases() {
    return [...this.trials.outcomes.values()].flatMap(({ cases = [] }) => cases);
  }

  /** Draws everything, with axes and lanes that have room for all known runs. */
  #fitAxes() {
    const { experiment, outcomes } = this.trials;
    this.#fittedCount = outcomes.size;
    this.#tops = experiment.charts.map((chart, index) => axisTop(chart, this.#knownRows(index)));
    this.#drawCharts();
    this.#resize();
  }

  /** @param {number} chartIndex */
  #knownRows(chartIndex) {
    return this.#knownCases().map(({ charts }) => charts[chartIndex]);
  }

  #drawCharts() {
    const { latest } = this.trials;
    let letters = LETTERS_MIN;
    for (const [chartIndex, top] of this.#tops.entries()) {
      const runs = this.#knownRows(chartIndex);
      const names = rowNames(runs, latest?.cases?.map(({ charts }) => charts[chartIndex]) ?? []);
      letters = Math.max(letters, ...[...names, `${top}`, `${top / 2}`].map(({ length }) => length));
      for (const [caseIndex, { charts }] of this.columns.entries()) {
        const rows = latest?.cases?.[caseIndex].charts[chartIndex] ?? {};
        charts[chartIndex].show(rows, this.#comparedRows(caseIndex, chartIndex) ?? {}, { top, names });
      }
    }
    this.element.style.setProperty("--letters", String(letters));
  }

  #resize() {
    for (const { marks } of this.columns) marks.resize();
    const runs = this.#knownCases().map(({ marks }) => marks);
    this.element.style.setProperty("--lanes", String(this.columns[0].marks.lanesFor(runs)));
    this.#drawMarks();
  }

  #drawMarks() {
    const cases = this.trials.latest?.cases;
    for (const [index, { marks }] of this.columns.entries()) marks.show(cases?.[index].marks ?? []);
  }
}

/** @param {Trials} trials */
function messageOf(trials) {
  const { outcome, error, key, question } = trials;
  if (question) return predictionQuestion(trials, question);
  const failure = (/** @type {string} */ title, /** @type {string} */ text) => [
    make("b", { class: "is-failed" }, title),
    make("samp", {}, text),
  ];
  if (outcome?.rejection) return failure("Kubernetes rejects these settings", outcome.rejection);
  if (outcome) return [];
  if (!error) return [make("b", {}, "Running the simulation …"), make("progress", { "aria-label": "Simulation" })];
  const retry = make("button", { type: "button", class: "plain-button", onclick: () => trials.open(key) }, "Retry");
  return [...failure("This run could not be computed", error), retry];
}
