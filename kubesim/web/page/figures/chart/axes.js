// @ts-check
// What all plots of the figure `chart` share: the vertical axis, the styles of lines, and labels that can be highlighted.

/** @import { Area, Axes, Style } from "./types.js" */

import { numberText, valueTicks } from "../../shared/chart_geometry.js";
import { END, label, MIDDLE, path, region, text, widthOf } from "../shapes.js";

const THREE_TICKS_HEIGHT_MIN = 90;

/** @type {Record<Style, {weight: number, dash?: string}>} */
export const STROKES = {
  line: { weight: 4.5 },
  dashed: { weight: 2.5, dash: "7 7" },
  thin: { weight: 1.5 },
  limit: { weight: 2 },
  reserved: { weight: 2, dash: "7 7" },
  area: { weight: 3 },
  stacked: { weight: 0 },
};

/** @param {Area} area @param {number} top @param {boolean} isNarrow @returns {Axes} */
export function axesIn(area, top, isNarrow) {
  const bottom = area.y + area.height;
  const yOf = (/** @type {number} */ value) => bottom - (area.height * value) / top;
  return { ...area, right: area.x + area.width, bottom, top, size: isNarrow ? 13 : 17, yOf };
}

/** @param {Axes} axes */
export function drawAxes({ x, y, right, bottom, height, top, size, yOf }, unit = "", hasMiddle = true) {
  const ticks = hasMiddle && height >= THREE_TICKS_HEIGHT_MIN ? valueTicks(top, true) : [top, 0];
  const words = (/** @type {number} */ value) =>
    unit === "Mi" && value >= 1024 ? `${numberText(value / 1024)}Gi` : numberText(value) + (value ? unit : "");
  return [
    path("axes", `M${x} ${y - 4}V${bottom}H${right}${ticks.map((value) => `M${x} ${yOf(value)}h-4`).join("")}`),
    ticks.map((value, index) =>
      label(x - 8, yOf(value), words(value), { size, key: `tick ${index}`, fit: x - 4, ...END }),
    ),
  ];
}

/** The width of a `tag`. @param {string} words @param {number} size */
export const tagWidth = (words, size) => 1.08 * widthOf(words, size) + 12;

/**
 * A bold label that begins at `x`, and is outlined while its `part` is highlighted.
 * @param {string} key @param {number} x @param {number} y @param {string} words
 * @param {{size: number, colour: string, part?: string, room?: number, isCentred?: boolean}} options
 */
export function tag(key, x, y, words, { size, colour, part, room = Infinity, isCentred = false }) {
  const width = Math.min(room, tagWidth(words, size));
  const options = { key, size, colour, bold: true, fit: room - 6, ...(isCentred && MIDDLE) };
  return [
    region(key, x, y - size * 0.72, width, size * 1.44, { part, radius: 6 }),
    text(x + (isCentred ? width / 2 : 5), y, words, options),
  ];
}
