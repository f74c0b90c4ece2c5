// @ts-check
// Step functions: how they are stacked, blended and outlined. Coordinates are percentages of a row. Pure.

/** @import { Layer, Period, Steps } from "./experiment_types.js" */

import { cornersOf, percentOf, segmentsOf } from "../shared/chart_geometry.js";

const BAR_GAP = 0.08; // On each side, as a share of the bar's width.
const BAR_HEIGHT_MIN = 0.025; // A single failed request must be visible.

/** @param {Steps} steps @param {number} seconds */
export const valueAt = (steps, seconds) => steps.findLast(([time]) => time <= seconds)?.[1] ?? 0;

/** The times at which any of the functions changes. @param {Steps[]} functions */
const timesOf = (functions) => [...new Set(functions.flat().map(([time]) => time))].sort((a, b) => a - b);

/** The periods in which no layer of a row changes, with the value of each. @param {Steps[]} row @param {Period} period */
export function phasesOf(row, { until }) {
  return timesOf(row).map((begin, index, times) => ({
    begin,
    end: times[index + 1] ?? until,
    values: row.map((steps) => valueAt(steps, begin)),
  }));
}

/** @param {Steps} first @param {Steps} second @param {(first: number, second: number) => number} operation */
function combine(first, second, operation) {
  const steps = timesOf([first, second]).map((time) => [time, operation(valueAt(first, time), valueAt(second, time))]);
  return steps.filter(([, value], index) => value !== steps[index - 1]?.[1]);
}

/** The upper edge of each layer. @param {Layer[]} layers @param {Steps[]} row */
export function stack(layers, row = []) {
  /** @type {Steps} */
  let total = [];
  return layers.map(({ shape }, index) => {
    const steps = row[index] ?? [];
    if (shape === "line" || shape === "state") return steps;
    total = combine(total, steps, (below, own) => below + own);
    return total;
  });
}

/**
 * A stage of a movement. If only the times differ, the steps slide sideways; otherwise they grow and shrink.
 * @param {Steps} from @param {Steps} to @param {number} share From 0 to 1.
 */
export function blend(from, to, share) {
  if (share >= 1) return to;
  const mix = (/** @type {number} */ start, /** @type {number} */ end) => start + (end - start) * share;
  const slides = from.length === to.length && from.every(([, value], index) => value === to[index][1]);
  return slides ? to.map(([time, value], index) => [mix(from[index][0], time), value]) : combine(from, to, mix);
}

/** Cuts steps into bars with gaps. @param {Steps} steps Values from 0 to 1. @param {Period & {barSeconds: number}} period */
export function barsOf(steps, { from, until, barSeconds }) {
  return Array.from({ length: Math.ceil((until - from) / barSeconds) }).flatMap((_, index) => {
    const timeAt = (/** @type {number} */ share) => from + (index + share) * barSeconds;
    const value = valueAt(steps, timeAt(0.5));
    return [
      [timeAt(BAR_GAP), value && Math.max(value, BAR_HEIGHT_MIN)],
      [timeAt(1 - BAR_GAP), 0],
    ];
  });
}

/** @param {number} value */
const yOf = (value) => 100 - 100 * Math.min(1, value);

/** The area below steps, for `clip-path`. @param {Steps} steps Values from 0 to 1. @param {Period} period */
export function polygonOf(steps, period) {
  const corners = cornersOf(steps, period).map(([time, value]) => `${percentOf(period, time)}% ${yOf(value)}%`);
  const start = `${percentOf(period, steps[0]?.[0] ?? period.from)}% 100%`;
  return `polygon(${[start, ...corners, "100% 100%"].join(",")})`;
}

/** The line of steps, as an SVG path. It has a gap at 0 and above 1. @param {Steps} steps @param {Period} period */
export function pathOf(steps, period) {
  const parts = segmentsOf(steps, period).map(({ begin, end, value }, index) => {
    const rise = index ? `V${yOf(value)}` : `M${percentOf(period, begin)} ${yOf(value)}`;
    const isDrawn = value > 0 && value <= 1;
    return `${rise}${isDrawn ? "L" : "M"}${percentOf(period, end)} ${yOf(value)}`;
  });
  return parts.join("");
}
