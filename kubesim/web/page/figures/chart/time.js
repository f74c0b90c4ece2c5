// @ts-check
// The plots over time of the figure `chart`. The present is at the right edge, where each line has its label.

/** @import { Period, Points } from "../../shared/chart_geometry.js" */
/** @import { Area, Axes, Band, Chart, Cross, Plot, Series } from "./types.js" */
/** @import { Scene } from "../types.js" */

import {
  assignLanes,
  clip,
  cornersOf,
  heightAt,
  peakOf,
  percentOf,
  roundTop,
  segmentsOf,
  spread,
  timeTicks,
} from "../../shared/chart_geometry.js";
import { clock } from "../../shared/words.js";
import { axesIn, drawAxes, STROKES, tag, tagWidth } from "./axes.js";
import { group, label, MIDDLE, path, text, widthOf } from "../shapes.js";
import { badge } from "../symbols.js";

const SECONDS_MIN = 5;
const SECONDS_MAX = 1800;
const ROUNDING_SECONDS = 0.001; // The times of points are rounded.
const MINOR_SHARE = 0.5;
const TIME_AXIS_HEIGHT = 20;
const BAND_WIDTH_MIN = 4;
/** @type {Record<string, number | undefined>} The opacity of the area below a series, by its style. */
const FILLS = { reserved: 0.08, area: 0.2, stacked: 0.45 };
const LETTER_ROOM = 30;

/** @typedef {Axes & {period: Period, end: number, xOf: (seconds: number) => number}} TimeAxes Labels reach to `end`. */
/** @typedef {Series & {line: Points, floor: Points}} Curve */

/** @param {Chart} chart @param {Area} area @param {Scene} scene */
export function drawTimePlots({ plots = [] }, area, { now, isNarrow }) {
  const until = now + ROUNDING_SECONDS;
  const first = Math.min(...plots.flatMap(({ series = [] }) => series.map(({ points }) => points[0][0])));
  const period = { from: Math.max(now - SECONDS_MAX, Math.min(first, now - SECONDS_MIN)), until };
  const x = isNarrow ? 50 : 66;
  const width = area.width - x - (isNarrow ? 136 : 184);
  const xOf = (/** @type {number} */ seconds) => x + (width * percentOf(period, seconds)) / 100;
  const shares = plots.map(({ isMinor }) => (isMinor ? MINOR_SHARE : 1));
  const unit = (area.height - TIME_AXIS_HEIGHT) / shares.reduce((sum, share) => sum + share, 0);
  let y = area.y;
  const drawn = plots.map((plot, index) => {
    const heading = plot.isMinor ? 32 : 58;
    const curves = curvesOf(plot, period);
    const inner = { x, y: y + heading, width, height: shares[index] * unit - heading - 12 };
    const axes = { ...axesIn(inner, topOf(plot, curves), isNarrow), period, xOf, end: area.width };
    const name = label(x, y + 12, plot.title, { size: axes.size, bold: true, key: "title", fit: area.width - x });
    y += shares[index] * unit;
    return group(`${index} ${plot.title}`, 0, 0, [name, drawPlot(plot, curves, axes)]);
  });
  const size = isNarrow ? 13 : 17;
  const tickWidth = widthOf(clock(now), size);
  const ticks = timeTicks(period, width / tickWidth / (isNarrow ? 1.5 : 2.1)).filter(
    (time) => time >= 0 && xOf(time) < x + width - tickWidth / 2 - 2 * size,
  );
  return [
    drawn,
    ticks.map((time) => label(xOf(time), y + 7, clock(time), { size, key: `time ${time}`, ...MIDDLE })),
    text(x + width, y + 7, "now", { size, key: "now", ...MIDDLE }),
  ];
}

/** The visible part of each series, with the lower edge of its area. @param {Plot} plot @param {Period} period @returns {Curve[]} */
function curvesOf({ series = [] }, period) {
  /** @type {Points} */
  let below = [];
  return series.flatMap((each) => {
    const { points, slope, style } = each;
    const [since, last] = points[points.length - 1];
    const until = Math.max(since, each.end ?? period.until);
    const whole =
      slope === undefined ? cornersOf(points, { until }) : [...points, [until, last + slope * (until - since)]];
    const line = clip(whole, period);
    if (!line.length) return [];
    const ground = [line[0], line[line.length - 1]].map(([time]) => [time, 0]);
    const floor = style === "stacked" && below.length ? below : ground;
    if (style === "stacked") below = line;
    return [{ ...each, line, floor }];
  });
}

/** An axis ends at its highest limit, unless a value exceeds that. @param {Plot} plot @param {Curve[]} curves */
function topOf(plot, curves) {
  const highest = Math.max(plot.top, ...curves.map(({ line }) => peakOf(line)));
  const limit = Math.max(0, ...curves.filter(({ style }) => style === "limit").map(({ line }) => peakOf(line)));
  return limit > 0 && highest <= limit * 1.01 ? limit : roundTop(highest);
}

/** @param {Plot} plot @param {Curve[]} curves @param {TimeAxes} axes */
function drawPlot({ bands = [], crosses = [], unit = "", isMinor }, curves, axes) {
  const { period, xOf } = axes;
  const periods = bands
    .map((band) => ({ ...band, ...periodOf(band, period) }))
    .filter((each) => each.from <= each.until);
  const limits = curves.filter(({ style }) => style === "limit");
  const failures = crosses.filter(({ point }) => point[0] >= period.from);
  return [
    periods.map(({ from, until }, index) => {
      const left = Math.min(xOf(from), xOf(until) - BAND_WIDTH_MIN);
      const outline = `M${left} ${axes.y - 8}H${xOf(until)}V${axes.bottom}H${left}z`;
      return path(`band ${index}`, outline, { fill: "waiting", alpha: 0.14, stroke: "none" });
    }),
    drawAxes(axes, unit),
    periods.map((band) => drawPeak(band, curves, axes)),
    [...limits, ...curves.filter((curve) => !limits.includes(curve))].map((curve, index) =>
      drawCurve(`curve ${index}`, curve, axes),
    ),
    drawLetters(curves, axes),
    drawEndLabels(curves, axes, unit),
    failures.map(({ point: [seconds, value] }, index) =>
      group(`cross ${index}`, xOf(seconds), axes.yOf(value), badge("badge", 0, 0, "cross", axes.size / 17), {
        motion: "",
      }),
    ),
    !isMinor && drawTopLabels(periods, failures, curves, axes),
  ];
}

/** @param {Band} band @param {Period} period @returns {Period} */
function periodOf({ begin, end = Infinity, seconds = 0 }, period) {
  const until = Math.min(end, period.until);
  return { from: Math.max(period.from, begin ?? until - seconds), until };
}

/** @param {Points} line @param {TimeAxes} axes */
const pathThrough = (line, { xOf, yOf }) => `M${line.map(([time, value]) => `${xOf(time)} ${yOf(value)}`).join("L")}`;

/** @param {string} key @param {Curve} curve @param {TimeAxes} axes */
function drawCurve(key, { line, floor, style, colour }, axes) {
  const alpha = FILLS[style];
  return [
    alpha &&
      path(`${key} area`, `${pathThrough([...line, ...floor.toReversed()], axes)}z`, {
        fill: colour,
        alpha,
        stroke: "none",
      }),
    path(key, pathThrough(line, axes), {
      stroke: style === "limit" && colour === "quiet" ? "wire" : colour,
      ...STROKES[style],
    }),
  ];
}

/** Marks the highest step of a series within a band. @param {Band & Period} band @param {Curve[]} curves @param {TimeAxes} axes */
function drawPeak(band, curves, axes) {
  const curve = band.peakOf && curves.find(({ part }) => part === band.peakOf);
  if (!curve) return [];
  const line = clip(curve.line, band);
  const peak = peakOf(line);
  const highest = segmentsOf(line, band).filter(({ value }) => value === peak);
  if (!highest.length) return [];
  const y = axes.yOf(peak);
  const words = `highest: ${peak}`;
  const x = Math.max(axes.x, axes.xOf(highest[highest.length - 1].end) - tagWidth(words, axes.size));
  const outline = highest.map(({ begin, end }) => `M${axes.xOf(begin)} ${y}H${axes.xOf(end)}`).join("");
  return [
    path("peak", outline, { stroke: "waiting", weight: 13 }),
    tag("peak", x, y + (y - 36 < axes.y ? 22 : -22), words, { size: axes.size, colour: "waiting" }),
  ];
}

/** Writes the letter of a Pod into its area, if that has room and is not shared. @param {Curve[]} curves @param {TimeAxes} axes */
function drawLetters(curves, { xOf, yOf, size }) {
  const places = curves.flatMap(({ letter, line, floor }, index) => {
    const used = segmentsOf(line, { until: line[line.length - 1][0] }).filter(
      ({ begin, end }) => end > begin && heightAt(line, (begin + end) / 2) - heightAt(floor, (begin + end) / 2) > 1,
    );
    if (!letter || !used.length) return [];
    const { begin } = used[0];
    const { end } = used[used.length - 1];
    const time = begin + 0.65 * (end - begin);
    if (areasAt(time, curves).length > 1) return [];
    const base = yOf(heightAt(floor, time));
    if (Math.min(xOf(end) - xOf(begin), base - yOf(heightAt(line, time))) < LETTER_ROOM) return [];
    return [{ letter, index, y: base - LETTER_ROOM / 2, left: xOf(time) - size, right: xOf(time) + size, lane: 0 }];
  });
  assignLanes(places);
  return places.map(
    ({ letter, index, left, y, lane }) =>
      !lane && text(left + size, y, letter, { key: `letter ${index}`, size: size + 3, bold: true, ...MIDDLE }),
  );
}

/** The areas of Pods that overlap at a time. @param {number} time @param {Curve[]} curves */
function areasAt(time, curves) {
  const areas = curves.filter(({ letter, style }) => letter && style === "area");
  return areas.filter(({ line }) => line[0][0] < time && time < line[line.length - 1][0]);
}

/** @param {Curve[]} curves @param {TimeAxes} axes @param {string} unit */
function drawEndLabels(curves, { period, yOf, right, bottom, height, end, size }, unit) {
  const gap = size * 1.44;
  const labels = curves
    .filter((curve) => curve.label && curve.end === undefined)
    .slice(-Math.floor((height + 32) / gap))
    .map((curve) => {
      const value = heightAt(curve.line, period.until);
      const below = heightAt(curve.floor, period.until);
      const y = yOf(curve.style === "stacked" ? (value + below) / 2 : value);
      if (curve.slope === undefined) return { ...curve, y };
      return { ...curve, y, label: `${curve.label}: ${Math.round(value - below)}${unit}` };
    })
    .sort((a, b) => a.y - b.y);
  const places = spread(
    labels.map(({ y }) => y),
    gap,
    bottom,
  );
  const x = right + size - 4;
  return labels.map(({ label: words, colour, part, y }, index) => [
    path(`leader ${index}`, `M${right} ${y}L${x} ${places[index]}`, { stroke: colour, weight: 1 }),
    tag(`label ${index}`, x, places[index], words, { size, colour, part, room: end - x + 4 }),
  ]);
}

/**
 * Names the bands and crosses above the plot. Of labels that would overlap, only the latest is drawn.
 * @param {(Band & Period)[]} periods @param {Cross[]} failures @param {Curve[]} curves @param {TimeAxes} axes
 */
function drawTopLabels(periods, failures, curves, { xOf, x, y, end, size }) {
  const isRunning = curves.some((curve) => curve.part === "memory" && curve.label && curve.end === undefined);
  const ofBands = periods.map(({ label: words, from, until }, index) => {
    const width = tagWidth(words, size);
    const middle = (xOf(from) + xOf(until) - width) / 2;
    const left = failures.length ? Math.max(xOf(from) + 2, middle) : middle;
    return { words, width, left, colour: "waiting", part: index === periods.length - 1 ? "period" : "" };
  });
  const ofCrosses = failures.map(({ label: words, point }, index) => {
    const width = tagWidth(words, size);
    const part = index === failures.length - 1 && !isRunning ? "memory" : "";
    return { words, width, left: xOf(point[0]) - width, colour: "failed", part };
  });
  const ordered = [...ofBands.splice(-1), ...ofCrosses.reverse(), ...ofBands.reverse()];
  const places = ordered.map((each) => {
    const left = Math.max(x - size, Math.min(end - each.width, each.left));
    return { ...each, left, right: left + each.width, lane: 0 };
  });
  assignLanes(places);
  return places.map(
    ({ words, left, lane, colour, part }, index) =>
      !lane && tag(`top ${index}`, left, y - 24, words, { size, colour, part, isCentred: true }),
  );
}
