// @ts-check
// Draws the layers of one row of a chart, and moves them from one run to the next.

/** @import { Experiment, Layer, Steps } from "./experiment_types.js" */

import { isStill, make } from "../shared/dom.js";
import { barsOf, blend, pathOf, percentOf, polygonOf, segmentsOf, stack } from "./chart_steps.js";

const MOVE_MILLISECONDS = 400; // As --move in experiment.css.

/** @param {Element} path */
const stretched = (path) => make("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" }, path);

export class ChartRow {
  /** @type {Steps[] | undefined} The edges that are drawn now, with values from 0 to 1. */
  #drawn;
  #frame = 0;
  #previous = make("path", { class: "previous-line" });
  #states = make("div", { class: "state-names" });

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
    this.element = make("div", { class: "chart-layers" }, ...backToFront, stretched(this.#previous), this.#states);
  }

  /** @param {Steps[] | undefined} row @param {Steps[] | undefined} previous @param {number} top */
  show(row, previous, top) {
    const scaled = (/** @type {Steps} */ steps) => steps.map(([time, value]) => [time, value / top]);
    this.#previous.setAttribute("d", pathOf(scaled(previous?.[0] ?? []), this.period));
    this.#states.replaceChildren(...this.layers.flatMap((layer, index) => this.#stateNames(layer, row?.[index])));
    this.#moveTo(stack(this.layers, row).map(scaled));
  }

  /** @param {Layer} layer @param {Steps} steps */
  #stateNames({ shape, label }, steps = []) {
    if (shape !== "state") return [];
    const segments = segmentsOf(steps, this.period).filter(({ value }) => value);
    return segments.map(({ begin, end }) => {
      const style = `left: ${percentOf(this.period, begin)}%; right: ${100 - percentOf(this.period, end)}%`;
      return make("p", { style, title: label }, make("span", {}, label));
    });
  }

  /** @param {Steps[]} edges */
  #moveTo(edges) {
    cancelAnimationFrame(this.#frame);
    const origin = this.#drawn;
    if (!origin || isStill()) return this.#draw(edges);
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
      fill.style.clipPath = polygonOf(steps, this.period);
      if (shape === "area" || shape === "line") edge.setAttribute("d", pathOf(steps, this.period));
    }
  }
}
