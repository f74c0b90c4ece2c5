// @ts-check
// Draws the layers of one row of a chart, and moves them from one run to the next.

/** @import { Experiment, Layer, Steps } from "./experiment_types.js" */

import { percentOf } from "../shared/chart_geometry.js";
import { isStill, make } from "../shared/dom.js";
import { barsOf, blend, pathOf, phasesOf, polygonOf, stack } from "./chart_steps.js";

const MOVE_MILLISECONDS = 400; // As --move in experiment.css.
const SQUARES_MAX = 8;

/** @param {Element} path */
const stretched = (path) => make("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" }, path);

/** The name of a state, or a count with a square for each object. @param {Layer} layer @param {number} value */
function caption({ shape, label, color }, value) {
  if (shape === "state") return make("span", {}, label);
  const squares = Array.from({ length: value > SQUARES_MAX ? 0 : value }, () => make("i", { class: "layer-fill" }));
  return make("span", { "data-color": color }, ...squares, `${value} ${label}`);
}

export class ChartRow {
  /** @type {Steps[] | undefined} The edges that are drawn now, with values from 0 to 1. */
  #drawn;
  #frame = 0;
  #previous = make("path", { class: "previous-line" });
  #captions = make("div", { class: "row-captions" });

  /** @param {Layer[]} layers @param {Experiment} period */
  constructor(layers, period) {
    this.layers = layers;
    this.period = period;
    this.parts = layers.map(({ color, shape }) => {
      const fill = make("div", { class: "layer-fill", hidden: shape === "line" });
      const edge = make("path");
      const element = make("div", { "data-color": color, "data-shape": shape }, fill, stretched(edge));
      return { shape, fill, edge, element };
    });
    // Every layer is filled down to the axis, so the lower ones are in front.
    const backToFront = this.parts.map(({ element }) => element).reverse();
    this.element = make("div", { class: "chart-layers" }, ...backToFront, stretched(this.#previous), this.#captions);
  }

  /** @param {Steps[]} row @param {Steps[]} previous @param {{top: number, hasCaptions: boolean}} options */
  show(row, previous, { top, hasCaptions }) {
    const scaled = (/** @type {Steps} */ steps) => steps.map(([time, value]) => [time, value / top]);
    this.#previous.setAttribute("d", pathOf(scaled(previous[0] ?? []), this.period));
    this.#captions.replaceChildren(...(hasCaptions ? this.#captionsOf(row) : []));
    this.#moveTo(stack(this.layers, row).map(scaled));
  }

  /** @param {Steps[]} row */
  #captionsOf(row) {
    const phases = phasesOf(row, this.period).filter(({ values }) => values.some(Boolean));
    return phases.map(({ begin, end, values }) => {
      const parts = this.layers.flatMap((layer, index) => (values[index] ? caption(layer, values[index]) : []));
      const title = parts.map(({ textContent }) => textContent).join(", ");
      const style = `left: ${percentOf(this.period, begin)}%; right: ${100 - percentOf(this.period, end)}%`;
      return make("p", { style, title }, make("span", {}, ...parts));
    });
  }

  /** @param {Steps[]} edges */
  #moveTo(edges) {
    cancelAnimationFrame(this.#frame);
    const origin = this.#drawn;
    if (!origin || isStill()) return this.#draw(edges);
    if (JSON.stringify(origin) === JSON.stringify(edges)) return;
    const start = performance.now();
    const advance = () => {
      const remaining = Math.max(0, 1 - (performance.now() - start) / MOVE_MILLISECONDS);
      this.#draw(edges.map((steps, index) => blend(origin[index], steps, 1 - remaining ** 3)));
      if (remaining) this.#frame = requestAnimationFrame(advance);
    };
    this.#frame = requestAnimationFrame(advance);
  }

  /** @param {Steps[]} edges */
  #draw(edges) {
    this.#drawn = edges;
    for (const [index, { shape, fill, edge }] of this.parts.entries()) {
      const steps = shape === "bars" ? barsOf(edges[index], this.period) : edges[index];
      if (shape !== "line") fill.style.clipPath = polygonOf(steps, this.period);
      if (shape === "area" || shape === "line") edge.setAttribute("d", pathOf(steps, this.period));
    }
  }
}
