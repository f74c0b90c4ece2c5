// @ts-check
// The scales, ticks, lines and label placement of all charts: those of experiments, and the figure `chart`. Pure.

/** @typedef {{from: number, until: number}} Period */
/** @typedef {number[][]} Points Pairs of seconds and a value. */

const ROUND_TOPS = [1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10];
const TICK_SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600];

/** @param {number} value */
export const numberText = (value) => String(value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));

/** @param {Points} points */
export const peakOf = (points) => points.reduce((peak, [, value]) => Math.max(peak, value), 0);

/** @param {Period} period @param {number} seconds */
export const percentOf = ({ from, until }, seconds) => (100 * (Math.min(seconds, until) - from)) / (until - from);

/** The lowest round top of an axis that holds a value. @param {number} highest */
export function roundTop(highest) {
  if (highest <= 0) return 1;
  const magnitude = 10 ** Math.floor(Math.log10(highest));
  return ROUND_TOPS.map((each) => Number((each * magnitude).toPrecision(2))).find((top) => top >= highest) ?? highest;
}

/** The labelled values of a vertical axis, downwards. @param {number} top @param {boolean} isCount */
export const valueTicks = (top, isCount) => (isCount && top % 2 ? [top, 0] : [top, top / 2, 0]);

/** Round times for the horizontal axis. @param {Period} period @param {number} countMax */
export function timeTicks({ from, until }, countMax) {
  const least = (until - from) / Math.max(2, countMax);
  const step = TICK_SECONDS.find((each) => each >= least) ?? 3600 * Math.ceil(least / 3600);
  const first = Math.ceil(from / step);
  return Array.from({ length: Math.floor(until / step) - first + 1 }, (_, index) => (first + index) * step);
}

/** @param {Points} steps @param {{until: number}} period */
export function segmentsOf(steps, { until }) {
  return steps.map(([begin, value], index) => ({ begin, end: steps[index + 1]?.[0] ?? until, value }));
}

/** The line of a step function. @param {Points} steps @param {{until: number}} period @returns {Points} */
export function cornersOf(steps, period) {
  return segmentsOf(steps, period).flatMap(({ begin, end, value }) => [begin, end].map((time) => [time, value]));
}

/** The value of a line at a time; after the jump, if it has one then. @param {Points} line @param {number} seconds */
export function heightAt(line, seconds) {
  const index = line.findLastIndex(([time]) => time <= seconds);
  if (index < 0) return 0;
  const [begin, first] = line[index];
  const [end, second] = line[index + 1] ?? [Infinity, first];
  return first + ((second - first) * (seconds - begin)) / (end - begin);
}

/** The part of a line within a period. @param {Points} line @param {Period} period @returns {Points} */
export function clip(line, { from, until }) {
  if (!line.length) return [];
  const begin = Math.max(from, line[0][0]);
  const end = Math.min(until, line[line.length - 1][0]);
  if (begin > end) return [];
  const inside = line.filter(([time]) => time > begin && time <= end);
  return [[begin, heightAt(line, begin)], ...inside, [end, heightAt(line, end)]];
}

/** Gives each label the lane above the earlier labels that it overlaps. @param {{left: number, right: number, lane: number}[]} labels */
export function assignLanes(labels) {
  for (const [index, place] of labels.entries()) {
    const below = labels.slice(0, index).filter((other) => other.left < place.right && place.left < other.right);
    place.lane = Math.max(0, ...below.map(({ lane }) => lane + 1));
  }
}

/**
 * Moves ascending positions apart, to no more than `last`.
 * @param {number[]} positions @param {number} gap @param {number} last
 */
export function spread(positions, gap, last) {
  let previous = -Infinity;
  return positions.map((position, index) => {
    previous = Math.min(Math.max(position, previous + gap), last - (positions.length - 1 - index) * gap);
    return previous;
  });
}
