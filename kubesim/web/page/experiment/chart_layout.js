// @ts-check
// The axes and rows of a chart, and the places of the marks' labels. Pure.

/** @import { Chart, Mark, Period, Rows } from "./experiment_types.js" */

import { assignLanes, peakOf, percentOf, roundTop } from "../shared/chart_geometry.js";
import { stack } from "./chart_steps.js";
import { markText } from "./chart_text.js";

export const LABELLED_ROWS_MAX = 12;
const NATURAL_ORDER = new Intl.Collator("en", { numeric: true });

/** The highest point of a chart, without the error of adding rounded rates. @param {Chart} chart @param {Rows} rows */
export function highestIn({ layers }, rows) {
  const peaks = Object.values(rows).flatMap((row) => stack(layers, row).map(peakOf));
  return Number(Math.max(0, ...peaks).toPrecision(3));
}

/** The top of the vertical axis. @param {Chart} chart @param {Rows[]} runs */
export function axisTop(chart, runs) {
  if (chart.layers[0].shape === "state") return 1;
  if (chart.max) return chart.max;
  return roundTop(Math.max(0, ...runs.map((rows) => highestIn(chart, rows))));
}

/** The rows of all runs, so that each keeps its place, unless those are too many. @param {Rows[]} runs @param {Rows[]} current */
export function rowNames(runs, current) {
  const [all, own] = [runs, current].map((each) => [...new Set(each.flatMap(Object.keys))]);
  return (all.length > LABELLED_ROWS_MAX ? own : all).sort(NATURAL_ORDER.compare);
}

/** Whether two runs have the same rows. Otherwise a row of one says nothing about the other. @param {Rows} rows @param {Rows} others */
export function hasSameRows(rows, others) {
  const names = Object.keys(rows);
  return names.length === Object.keys(others).length && names.every((name) => name in others);
}

/**
 * Gives each label a lane, counted upwards, above the labels that it would overlap. Positions are percentages.
 * @param {Mark[]} marks @param {Period} period @param {(text: string) => number} widthOf
 */
export function placeMarks(marks, period, widthOf) {
  const places = marks.map((mark, index) => {
    const text = markText(mark);
    const width = Math.min(100, widthOf(text));
    const begin = percentOf(period, mark.times[0]);
    const end = percentOf(period, mark.until ?? Math.max(...mark.times));
    const isFlipped = begin + width > 100;
    const left = isFlipped ? Math.max(0, begin - width) : begin;
    const namesakes = marks.slice(0, index).filter(({ label }) => label === mark.label);
    const key = `${namesakes.length} ${mark.label}`;
    return { mark, key, text, begin, end, left, right: Math.max(end, left + width), isFlipped, lane: 0 };
  });
  // In this order, a label passes over the lines of its neighbours.
  const ordered = [...places.filter((each) => each.isFlipped), ...places.filter((each) => !each.isFlipped).reverse()];
  assignLanes(ordered);
  return places;
}
