// @ts-check
// One lane of the figure `kubelet`: bars on the time axis, the component's actions above them, and durations below.

/** @import { Axis, Check, LanePlace, Span } from "./layout.js" */
/** @import { Point } from "../types.js" */

import { arrow, box, circle, group, MIDDLE, path, region, text, widthOf } from "../shapes.js";
import { badge } from "../symbols.js";

/** @type {Record<string, string>} */
const SPAN_COLOURS = { good: "running", failed: "failed", unknown: "unknown", neutral: "quiet", wait: "waiting" };
/** @type {Record<string, number>} */
const SPAN_ALPHAS = { running: 1, starting: 0.3 };
/** @type {Record<string, string>} */
const ACTION_COLOURS = { start: "quiet", signal: "waiting", kill: "failed", plan: "waiting" };
const DASH = "6 5";
const CHECKS_MAX = 60; // Of one series.
const MISSED_SECONDS = 1;
const SLIVER_WIDTH = 8; // A narrower image pull or passing status is left out.
const SIGN_WIDTH = 14;

/**
 * Returns a function that writes a label near a position of one line of text, if there is still room.
 * @param {number} y @param {Axis} axis
 */
export function labelRow(y, axis, leftmost = axis.left - 14) {
  /** @type {Point[]} */
  const taken = [];
  return (
    /** @type {number} */ x,
    /** @type {string | undefined} */ words,
    /** @type {string} */ colour,
    sides = [0, 1, -1],
  ) => {
    if (!words) return undefined;
    const half = widthOf(words, axis.font) / 2 + 4;
    const middle = sides
      .map((side) => Math.min(axis.width - 6 - half, Math.max(leftmost + half, x + side * half)))
      .find((each) => taken.every(([from, to]) => each + half <= from + 0.1 || each - half >= to - 0.1));
    if (middle === undefined) return undefined;
    taken.push([middle - half, middle + half]);
    const key = `label ${y} ${words} ${taken.length}`;
    return text(middle, y, words, { key, size: axis.font, bold: true, colour, ...MIDDLE });
  };
}

/** @param {LanePlace} place @param {Axis} axis */
export function drawLane(place, axis) {
  const above = labelRow(place.rail - axis.line + (place.lane.checks?.length ? -5 : 5), axis, axis.trunk + 8);
  return [
    bars(place, axis),
    branches(place, axis),
    place.rows.includes("brackets") && brackets(place, axis),
    place.rows.includes("actions") && rail(place, axis, above),
    exits(place, axis),
    place.lane.isStale && badge("stale", axis.x(axis.now) + 4, place.y, "stale", axis.isNarrow ? 0.9 : 1.3),
  ];
}

/** The outline for a mark. @param {string} mark @param {LanePlace} place @param {Point} across @param {Point} down */
const outline = (mark, { lane }, [left, right], [top, bottom]) =>
  region(`mark ${mark}`, left - 5, top - 5, right - left + 10, bottom - top + 10, {
    part: [mark, `${mark} ${lane.object}`],
    radius: 8,
  });

/** @param {Span} span @param {Axis} axis @returns {Point} */
export function extentOf({ kind, began, ended = Infinity }, { x, now }) {
  return [x(began), x(kind === "wait" || kind === "plan" ? ended : Math.min(ended, now))];
}

/** @param {Span[] | undefined} spans @param {Axis} axis */
export const visibleSpans = (spans, axis) =>
  (spans ?? []).filter(({ began, ended = Infinity }) => axis.isPast(began) && ended > Math.max(began, axis.begin));

/** @param {LanePlace} place @param {Axis} axis */
function bars(place, axis) {
  const { lane, y, half } = place;
  const spans = visibleSpans(lane.spans, axis);
  const latest = {
    run: spans.filter(({ kind }) => kind in SPAN_ALPHAS).at(-1),
    "back-off": spans.filter(({ kind, isMinor }) => kind === "wait" && !isMinor).at(-1),
  };
  return [
    spans.map((span, index) => group(`${span.kind} ${span.began} ${index}`, 0, 0, bar(span, place, axis))),
    Object.entries(latest).map(
      ([mark, span]) => span && outline(mark, place, extentOf(span, axis), [y - half, y + half]),
    ),
  ];
}

/** @param {Span} span @param {LanePlace} place @param {Axis} axis */
function bar(span, { lane, y, half }, axis) {
  const { kind } = span;
  const [left, right] = extentOf(span, axis);
  const colour = SPAN_COLOURS[kind] ?? `pod-${lane.colour ?? 0}`;
  if (kind === "neutral" && span.ended !== undefined && right - left < SLIVER_WIDTH) return [];
  const isWait = kind === "wait";
  const fitting = (/** @type {number} */ room) =>
    [span.label, span.brief, isWait && span.brief?.replace(/^(\d+) s$/, "$1")].find(
      (words) => words && widthOf(words, axis.font) + 6 <= room,
    );
  const inside = fitting(right - left);
  const isGrowing = !isWait && !axis.isPast(span.ended ?? Infinity);
  const beside = !inside && isGrowing && !lane.branches?.length && fitting(limitAfter(right, lane, axis) - right - 24);
  const ink = kind === "running" && !lane.isGone ? "ground" : "text";
  const options = { key: "label", size: axis.font, bold: true };
  const cut = `M${left - 1} ${y - half}${`l5 ${half / 3}l-5 ${half / 3}`.repeat(3)}z`; // It began before the axis.
  const passed = Math.min(right, axis.x(axis.now)) - left;
  const edge = { fill: "ground", stroke: colour, radius: 3, dash: isWait || lane.isGone ? DASH : "none" };
  const fill = { fill: colour, stroke: "none", alpha: lane.isGone ? 0 : (SPAN_ALPHAS[kind] ?? 0.18) };
  return [
    box("bar", left, y - half, Math.max(3, right - left), 2 * half, edge),
    path("passed", `M${left} ${y - half}h${Math.max(3, passed)}v${2 * half}H${left}z`, fill),
    !axis.has(span.began) && path("cut", cut, { fill: "panel", stroke: "panel" }),
    isWait &&
      !axis.has(span.ended ?? 0) &&
      path("open", `M${right} ${y - half}v${2 * half}`, { stroke: "panel", weight: 4 }),
    inside && text((left + right) / 2, y, inside, { ...options, colour: ink, ...MIDDLE }),
    beside && text(right + 20, y, beside, { ...options, colour: SPAN_COLOURS[kind] ?? "text" }),
  ];
}

/** The position of the next line that crosses a lane, or else of the figure's edge. @param {number} x @param {LanePlace["lane"]} lane @param {Axis} axis */
function limitAfter(x, { brackets = [] }, axis) {
  const lines = brackets.filter(({ ended }) => axis.has(ended)).map(({ ended }) => axis.x(ended));
  return Math.min(axis.width, ...lines.filter((each) => each > x + 20));
}

/** @typedef {ReturnType<typeof labelRow>} Write */

/** What comes from the component. The calls are in the order in which labels get room. @param {LanePlace} place @param {Axis} axis @param {Write} write */
function rail(place, axis, write) {
  const { rule } = place.lane;
  const signals = actions(place, axis, write, false);
  const hookBars = hooks(place, axis, write);
  const results = checks(place, axis, write);
  const starts = actions(place, axis, write, true);
  const ruleLabel = write(axis.width - 14, rule && `rule: ${rule}`, "text", [-1]);
  return [hookBars, starts, signals, results, ruleLabel];
}

/** What would follow an exit: a loop for a restart, or a barrier. @param {LanePlace} place @param {Axis} axis */
function branches({ lane, y, half }, axis) {
  const from = axis.x(axis.now);
  const x = from + (axis.isNarrow ? 20 : 90);
  return (lane.branches ?? []).map(({ part, label, restarts }, index, all) => {
    const to = y + (2 * index - all.length + 1) * half;
    const colour = restarts ? "running" : "failed";
    const sign = restarts ? `M${x + 22} ${to + 5}a10 10 0 1 1 0-10m1-7v8h-8` : `M${x + 5} ${to - 13}v26`;
    const fork = `M${from} ${y}C${x} ${y} ${from} ${to} ${x} ${to}`;
    return [
      path(`branch ${part}`, fork, { stroke: "quiet", dash: DASH, part: [part, `${part} ${lane.object}`] }),
      path(`sign ${part}`, sign, { stroke: colour, weight: restarts ? 3 : 7 }),
      text(x + 30, to, label, { key: part, size: axis.font, bold: true, colour, fit: axis.width - x - 32 }),
    ];
  });
}

/** A label above a deadline's line would seem to name it. @param {number} at @param {string} label @param {LanePlace} place @param {Axis} axis */
function signalSides(at, label, { lane }, axis) {
  const distances = (lane.brackets ?? []).map(({ ended }) => (ended - at) * axis.scale);
  const isAboveLine = distances.some((each) => each > SLIVER_WIDTH && each < widthOf(label, axis.font));
  return isAboveLine ? [-0.5, -1, 1] : [1, -0.5, -1];
}

/** Only the latest action of each name is labelled. @param {LanePlace} place @param {Axis} axis @param {Write} write @param {boolean} isStart */
function actions(place, axis, write, isStart) {
  const { lane, rail: top, y, half } = place;
  const shown = (lane.actions ?? []).filter(({ kind, at }) => axis.has(at) && (kind === "start") === isStart).reverse();
  const shapes = shown.map(({ kind, at, label, due }, index) => {
    const colour = ACTION_COLOURS[kind];
    const isLatest = shown.findIndex((each) => each.label === label) === index;
    /** @type {Point[]} */
    const points = [
      [axis.x(due ?? at), top],
      [axis.x(at), y - half - 1],
    ];
    const style = { stroke: colour, weight: isStart ? 2 : 3, dash: kind === "plan" ? "3 6" : "none" };
    const sides = isStart ? [0] : signalSides(at, label ?? "", place, axis);
    return [
      arrow(`${kind} ${shown.length - index}`, points, style),
      isLatest && write(axis.x(at), label, colour, sides),
    ];
  });
  const x = axis.x(shown[0]?.at ?? 0);
  if (isStart || !shown.length) return shapes.reverse();
  const isWholePlan = shown[0].kind === "plan" && !lane.hooks?.some(({ kind }) => kind === "plan");
  const marks = isWholePlan ? ["signal", "plan"] : ["signal"];
  return [shapes.reverse(), marks.map((mark) => outline(mark, place, [x - 8, x + 8], [top, y + half]))];
}

/** Only the latest hook of each name is labelled. @param {LanePlace} place @param {Axis} axis @param {Write} write */
function hooks(place, axis, write) {
  return visibleSpans(place.lane.hooks, axis).map((span, index, all) => {
    const isLatest = all.findLast(({ label }) => label === span.label) === span;
    const [left, right] = extentOf(span, axis);
    const part = ["plan", `plan ${place.lane.object}`];
    const style = span.kind === "plan" ? { alpha: 0.1, dash: DASH, part } : {};
    return [
      box(`hook ${index}`, left, place.rail - 5, right - left, 13, {
        fill: "unknown",
        stroke: "unknown",
        radius: 3,
        ...style,
      }),
      isLatest && (write(left - 4, span.label, "unknown", [1]) ?? write(right, span.label, "unknown", [-1])),
    ];
  });
}

/** @param {Check} check @param {Axis} axis */
function repetitions(check, axis) {
  const { at, until = at, period = 1 } = check;
  const last = Math.round((until - at) / period);
  const count = Math.min(CHECKS_MAX, last + 1);
  const times = Array.from({ length: count }, (_, index) => Math.min(until, at + (last - count + 1 + index) * period));
  return times.filter(axis.has).map((time) => ({ ...check, at: time }));
}

/** A tick, a cross, or an empty ring for what is still to come. @param {string} key @param {number} x @param {number} y @param {string} result @param {number} scale */
export function resultSign(key, x, y, result, scale) {
  if (result === "due") return circle(key, x, y, 10 * scale, { fill: "ground", stroke: "quiet" });
  const sign = badge(key, x, y, result === "passed" ? "tick" : "cross", scale);
  return { ...sign, attributes: {} }; // It must not glide while the axis moves.
}

/** Without room, it leaves out the period. Only the first series has room on its left. @param {number} x @param {string} label @param {Write} write @param {boolean} isFirst */
const probeLabel = (x, label, write, isFirst) =>
  write(x - 14, label, "text", [1]) ??
  write(x, label.split(",")[0], "text", isFirst ? [1, 0, -0.5, -1, -2] : [1, 2, 2.6]);

/** Probes, or the times of a schedule. @param {LanePlace} place @param {Axis} axis @param {Write} write */
function checks(place, axis, write) {
  const { lane, rail: top, y, half } = place;
  const all = (lane.checks ?? []).flatMap((check) => repetitions(check, axis)).sort((a, b) => a.at - b.at);
  const shown = all.filter(({ at, result }, index) => result === "failed" || at !== all[index - 1]?.at);
  if (!shown.length) return [];
  const shapes = shown.map(({ result, at, label, period }, index) => {
    const x = axis.x(at);
    const isMissed = result === "due" && axis.isPast(at + MISSED_SECONDS);
    const scale = Math.max(0.4, Math.min(axis.isNarrow ? 0.8 : 1.1, ((period ?? Infinity) * axis.scale) / 24));
    const stroke = result === "passed" ? "running" : "failed";
    const slot = { fill: "none", stroke: isMissed ? "failed" : "quiet", dash: DASH, radius: 3 };
    return [
      period && path(`probe ${index}`, `M${x} ${top}V${y - half}`, { stroke, dash: "2 5", weight: 1.5 }),
      result === "due" && box(`slot ${index}`, x - 7, y - half, 14, 2 * half, slot),
      resultSign(`check ${index}`, x, top, isMissed ? "failed" : result, scale),
      !period && write(x, label, "text", [0]),
    ];
  });
  const latest = shown.filter(({ label }) => label === shown[shown.length - 1].label);
  const [first, last] = [latest[0], latest[latest.length - 1]].map(({ at }) => axis.x(at));
  if (!shown[0].period)
    return [shapes, outline("schedule", place, [axis.x(shown[0].at) - 12, last + 12], [top - 10, top + 10])];
  const firsts = shown.filter(({ label }, index) => shown.findIndex((each) => each.label === label) === index);
  const labels = firsts.reverse().map(({ at, label = "" }) => probeLabel(axis.x(at), label, write, at === shown[0].at));
  return [shapes, labels, outline("probes", place, [first - 12, last + 12], [top - 10, top + 10])];
}

/** @param {LanePlace} place @param {Axis} axis */
function exits(place, axis) {
  const { lane, rows, y, half } = place;
  const write = labelRow(y + half + axis.line / 2 + 5, axis);
  const shown = (lane.exits ?? []).filter(({ at }) => axis.has(at)).reverse();
  const shapes = shown.map(({ at, label, isFailure, outcome }, index) => {
    const x = axis.x(at);
    const key = `exit ${shown.length - index}`;
    const colour = isFailure ? "failed" : "running";
    const isApart = !index || axis.x(shown[index - 1].at) - x > SIGN_WIDTH;
    const room = axis.width - x - 20;
    return [
      path(key, `M${x} ${y - half - 2}V${y + half + 2}`, { stroke: colour, weight: outcome ? 6 : 3 }),
      isApart && resultSign(key, x, y + half - 4, isFailure ? "failed" : "passed", axis.isNarrow ? 0.55 : 0.75),
      rows.includes("exits") && write(x, label, colour, [0]),
      outcome && room > 40 && text(x + 16, y, outcome, { key, size: axis.font, bold: true, colour, fit: room }),
    ];
  });
  const x = axis.x(shown[0]?.at ?? 0);
  return [shapes.reverse(), shown.length && outline("exit", place, [x - 8, x + 8], [y - half - 2, y + half + 1])];
}

/** A deadline also has a line through the lane. @param {LanePlace} place @param {Axis} axis */
function brackets(place, axis) {
  const { lane, bracket: y, half } = place;
  const write = labelRow(y + axis.line / 2 + 2, axis, axis.trunk + 8);
  const shown = (lane.brackets ?? [])
    .filter(({ part, began, ended }) => axis.has(began) || (part === "deadline" && ended > axis.begin))
    .reverse();
  const top = place.rows.includes("actions") ? place.rail - 6 : place.y - half;
  return shown
    .map(({ part, began, ended, label }, index) => {
      const [left, right] = [axis.x(began), axis.x(ended)];
      const colour = part === "deadline" ? "waiting" : "text";
      const line = `M${left} ${axis.has(began) ? y - 8 : y}V${y}H${right}${axis.has(ended) ? "v-8" : ""}`;
      const words = write((left + right) / 2, label, colour, [0]) ?? write(right, label, colour, [-1, -1.3, 1]);
      const style = { stroke: colour, part: [part, `${part} ${lane.object}`] };
      return group(`bracket ${shown.length - index}`, 0, 0, [
        path("bracket", line, { ...style, weight: 3 }),
        axis.has(ended) && path("limit", `M${right} ${top}V${place.y + half + 4}`, { ...style, dash: DASH }),
        words,
      ]);
    })
    .reverse();
}
