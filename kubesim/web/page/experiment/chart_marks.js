// @ts-check
// What the charts of a case share: the time axis, and the marks with their labels and shaded intervals.

/** @import { Mark, Period } from "./experiment_types.js" */

import { percentOf, timeTicks } from "../shared/chart_geometry.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { placeMarks } from "./chart_layout.js";
import { markDescription } from "./chart_text.js";

const TICK_LETTERS = 6;
const LINES_MAX = 8; // More lines would hide the charts, so a more frequent mark has short ticks.

export class ChartMarks {
  element = make("ul", { class: "chart-marks", "aria-label": "Marked times" });
  axis = make("div", { class: "time-axis", "aria-hidden": "true" });
  /** @type {Map<string, HTMLElement>} */
  #items = new Map();
  #ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));
  #axisPixels = 1;
  #paddingPixels = 0;

  /** @param {Period} period */
  constructor(period) {
    this.period = period;
  }

  /** Measures the axis, and draws its ticks. This forces a layout, so it is not part of `show`. */
  resize() {
    const { fontSize, fontFamily } = getComputedStyle(this.axis);
    this.#axisPixels = this.axis.clientWidth || 1;
    this.#paddingPixels = parseFloat(fontSize);
    this.#ruler.font = `${fontSize} ${fontFamily}`;
    const ticks = timeTicks(this.period, 100 / this.#widthOf(clock(this.period.until).padEnd(TICK_LETTERS, "0")));
    this.axis.replaceChildren(...ticks.map((time) => make("span", { style: this.#at(time) }, clock(time))));
  }

  /** @param {Mark[]} marks */
  show(marks) {
    const items = new Map(this.#places(marks).map((place) => [place.key, this.#item(place)]));
    for (const [key, item] of this.#items) if (!items.has(key)) item.remove();
    this.#items = items;
  }

  /** The number of lanes that is enough for all runs. @param {Mark[][]} runs */
  lanesFor(runs) {
    return Math.max(0, ...runs.flatMap((marks) => this.#places(marks)).map(({ lane }) => lane + 1));
  }

  /** @param {Mark[]} marks */
  #places(marks) {
    return placeMarks(marks, this.period, (text) => this.#widthOf(text));
  }

  /** As a percentage of the axis. @param {string} text */
  #widthOf(text) {
    return (100 * (this.#ruler.measureText(text).width + this.#paddingPixels)) / this.#axisPixels;
  }

  /** @param {number} time */
  #at(time) {
    return `left: ${percentOf(this.period, time)}%`;
  }

  /** A mark keeps its elements, so that CSS moves them. @param {ReturnType<typeof placeMarks>[number]} place */
  #item({ mark, key, text, begin, end, left, lane }) {
    const item = this.#items.get(key) ?? this.element.appendChild(make("li", {}, make("span"), make("div"), make("i")));
    const [label, repeats] = item.children;
    label.textContent = text;
    label.setAttribute("title", markDescription(mark));
    item.ariaLabel = markDescription(mark);
    repeats.replaceChildren(...mark.times.slice(1).map((time) => make("i", { style: this.#at(time) })));
    item.classList.toggle("is-interval", mark.until !== undefined);
    item.classList.toggle("is-frequent", mark.times.length > LINES_MAX);
    item.style.cssText = `--begin: ${begin}%; --end: ${end}%; --left: ${left}%; --lane: ${lane}`;
    return item;
  }
}
