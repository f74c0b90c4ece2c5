// @ts-check
// One chart of one case: its title, legend, vertical axis and rows.

/** @import { Chart, Experiment, Rows } from "./experiment_types.js" */

import { numberText, valueTicks } from "../shared/chart_geometry.js";
import { make } from "../shared/dom.js";
import { highestIn, LABELLED_ROWS_MAX } from "./chart_layout.js";
import { ChartRow } from "./chart_row.js";
import { chartText } from "./chart_text.js";

const ROWS_MAX = 36;
const COUNTABLE_MAX = 12; // Up to this top, a line separates the counted objects.

export class ChartView {
  /** @type {Map<string, ChartRow>} */
  #rows = new Map();
  #layout = "";
  #remark = make("span");
  #plot = make("div", { class: "chart-plot", role: "img" });

  /** @param {Chart} chart @param {Experiment} experiment */
  constructor(chart, experiment) {
    this.chart = chart;
    this.experiment = experiment;
    const legend = chart.layers.map(({ label, color, shape }) =>
      make("li", { "data-color": color, "data-shape": shape }, make("i", { class: "layer-fill" }), label),
    );
    const title = make("p", {}, make("b", {}, chart.title), this.#remark);
    this.#plot.dataset.shape = chart.layers[0].shape;
    this.elements = [make("div", { class: "chart-heading" }, title, make("ul", {}, ...legend)), this.#plot];
  }

  /** @param {Rows} rows @param {Rows} previous @param {{top: number, names: string[]}} axis */
  show(rows, previous, { top, names }) {
    const { shape } = this.chart.layers[0];
    const hasNames = names.some(Boolean);
    const shown = names.slice(0, ROWS_MAX);
    const topText = numberText(top) + (highestIn(this.chart, rows) > top ? "+" : "");
    const labelEvery = Math.ceil(shown.length / LABELLED_ROWS_MAX);
    const drawn = shown.map((name) => {
      const row = this.#rows.get(name) ?? new ChartRow(this.chart.layers, this.experiment);
      this.#rows.set(name, row);
      row.show(rows[name] ?? [], previous[name] ?? [], { top, hasCaptions: hasNames && labelEvery === 1 });
      return row.element;
    });
    this.#plot.ariaLabel = chartText(this.chart, rows, this.experiment);

    const layout = JSON.stringify([topText, names]);
    if (layout === this.#layout) return;
    this.#layout = layout;
    const elements = shown.map((name, index) => {
      const labels = hasNames ? [nameLabel(name)] : axisLabels(top, topText, shape === "area");
      return make("div", { class: "chart-row" }, ...(index % labelEvery ? [] : labels), drawn[index]);
    });
    this.#remark.textContent = labelEvery > 1 && shape !== "state" ? ` · 0 to ${topText} in each row` : "";
    if (names.length > ROWS_MAX) this.#remark.append(` · the first ${ROWS_MAX} of ${names.length} rows`);
    this.#plot.replaceChildren(...elements);
    this.#plot.classList.toggle("has-names", hasNames);
    this.#plot.classList.toggle("is-crowded", labelEvery > 1);
    this.#plot.classList.toggle("is-countable", shape === "area" && top <= COUNTABLE_MAX && labelEvery === 1);
    this.#plot.style.cssText = `--rows: ${Math.min(shown.length, LABELLED_ROWS_MAX)}; --top: ${Number(top)}`;
  }
}

/** A long name loses its beginning, since the names of Pods differ at the end. @param {string} name */
const nameLabel = (name) => make("span", { class: "row-name", title: name }, make("bdi", {}, name || "none"));

/** @param {number} top @param {string} topText @param {boolean} isCount */
function axisLabels(top, topText, isCount) {
  const texts = [topText, ...valueTicks(top, isCount).slice(1).map(numberText)];
  return texts.map((text, index) =>
    make("p", { class: "axis-value", style: `top: ${(100 * index) / (texts.length - 1)}%` }, make("span", {}, text)),
  );
}
