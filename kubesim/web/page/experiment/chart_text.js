// @ts-check
// The labels of marks, and the text alternative of a chart. Pure.

/** @import { Chart, Layer, Mark, Period, Rows, Steps } from "./experiment_types.js" */

import { numberText, peakOf, segmentsOf } from "../shared/chart_geometry.js";
import { clock } from "../shared/words.js";

const LISTED_MAX = 6;
const ROWS_MAX = 12;

/** @param {Mark} mark */
export function markText({ label, times, until }) {
  if (until !== undefined) return label;
  return times.length > 1 ? `${label}, ${times.length} times` : `${clock(times[0])} ${label}`;
}

/** All times of a mark, for which its label has no room. @param {Mark} mark */
export function markDescription({ label, times, until }) {
  if (until !== undefined) return `${label} from ${clock(times[0])} to ${clock(until)}`;
  return `${label} at ${shortened(times.map(clock), LISTED_MAX).join(", ")}`;
}

/** @param {Chart} chart @param {Rows} rows @param {Period} period */
export function chartText({ title, layers }, rows, period) {
  const sentences = Object.entries(rows).map(([name, row]) => {
    const parts = layers.map((layer, index) => layerText(layer, row[index], period)).filter(Boolean);
    return [name, parts.join("; ") || "no data"].filter(Boolean).join(": ");
  });
  const heading = `${title}, from ${clock(period.from)} to ${clock(period.until)}`;
  return `${heading}. ${shortened(sentences, ROWS_MAX).join(". ") || "No data"}.`;
}

/** @param {string[]} items @param {number} limit */
function shortened(items, limit) {
  return items.length > limit ? [...items.slice(0, limit), `and ${items.length - limit} more`] : items;
}

/** @param {Layer} layer @param {Steps} steps @param {Period} period */
function layerText({ label, shape }, steps, period) {
  const periods = positivePeriods(steps, period);
  if (shape === "state") return periods && `${label} ${periods}`;
  if (steps.length <= 1) return `${label}: always ${numberText(peakOf(steps))}`;
  const changes = steps.map(([time, value]) => `${numberText(value)} at ${clock(time)}`);
  if (steps.length <= LISTED_MAX) return `${label}: ${changes.join(", ")}`;
  const values = steps.map(([, value]) => value);
  const lowest = Math.min(...values);
  const peak = `highest ${changes[values.indexOf(peakOf(steps))]}`;
  if (lowest === 0) return `${label}: above 0 ${periods}, ${peak}`;
  return `${label}: ${changes[0]}, ${peak}, lowest ${changes[values.indexOf(lowest)]}, finally ${changes.at(-1)}`;
}

/** @param {Steps} steps @param {Period} period */
function positivePeriods(steps, period) {
  const switches = steps.filter(([, value], index) => Boolean(value) !== Boolean(steps[index - 1]?.[1]));
  const positive = segmentsOf(switches, period).filter(({ value }) => value);
  const texts = positive.map(({ begin, end }) => `from ${clock(begin)} to ${clock(end)}`);
  return shortened(texts, LISTED_MAX).join(", ");
}
