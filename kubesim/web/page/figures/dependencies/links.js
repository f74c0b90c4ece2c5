// @ts-check
// The lines of the figure of dependencies, with their reasons, and the rate limit through which they pass.

/** @import { Point, Shapes } from "../types.js" */
/** @import { Limit, Link, Placed, Sheet } from "./layout.js" */
/** @typedef {Link & {points: Point[], sign: Point, hasHead: boolean}} Line `sign` is the place of its reason. */

import { arrow, box, card, group, MIDDLE, path, pointAlong, text, widthOf } from "../shapes.js";
import { badge, countdown } from "../symbols.js";

/** @type {Record<Link["state"], {stroke: string, weight: number, dash?: string}>} */
const LINE_STYLES = {
  works: { stroke: "running", weight: 4 },
  broken: { stroke: "failed", weight: 3, dash: "7 8" },
  waiting: { stroke: "waiting", weight: 3, dash: "7 8" },
  pulling: { stroke: "accent", weight: 4, dash: "2 8" },
  stale: { stroke: "waiting", weight: 3 },
  idle: { stroke: "wire", weight: 2.5, dash: "3 7" },
};
const CURVE_STEPS = 24;
const LIMIT_HEIGHT = 42;
const LIMIT_SLOTS_MAX = 10;

/** A curve that leaves and arrives vertically. @param {Point} from @param {Point} to @returns {Point[]} */
function verticalCurve([x1, y1], [x2, y2]) {
  return Array.from({ length: CURVE_STEPS + 1 }, (_, step) => {
    const t = step / CURVE_STEPS;
    return [x1 + (x2 - x1) * t * t * (3 - 2 * t), y1 + (y2 - y1) * (1.5 * t * (1 - t) + t ** 3)];
  });
}

/** The point of an item's edge that is closest to `x`. @param {Placed} item @param {number} x */
const nearestOn = (item, x) => Math.max(item.x - item.width * 0.3, Math.min(item.x + item.width * 0.3, x));

/** @param {Placed} registry */
const limitTop = (registry) => registry.y - LIMIT_HEIGHT - 22;

/** @param {Link} link @param {Map<string, Placed>} placed @param {Sheet} sheet @returns {Line[]} */
export function routeLink(link, placed, sheet) {
  const start = placed.get(link.start);
  const end = placed.get(link.end);
  if (!start || !end) return [];
  const isBeside = end.shape === "binding" || (end.shape === "role" && !sheet.isNarrow);
  const leavesNode = start.y < sheet.nodeBottom && end.y > sheet.nodeBottom;
  /** @type {Point} */
  const from = isBeside ? [start.x + start.width / 2, start.y + start.height / 2] : [start.x, start.y + start.height];
  /** @type {Point} */
  const to = isBeside ? [end.x - end.width / 2, end.y + end.height / 2] : [end.x, end.y];
  if (!leavesNode) {
    if (start.pod) {
      from[0] = nearestOn(start, end.x);
      to[0] = nearestOn(end, from[0]);
    }
    const points = [from, to];
    return [{ ...link, points, sign: pointAlong(points, 0.5), hasHead: false }];
  }
  // These lines pass beside the image that is below the Pod.
  if (start.pod && end.shape === "secret") from[0] -= start.width / 2 - 12;
  if (start.pod && end.shape === "image") from[0] += start.width / 2 - 12;
  to[0] += ((from[0] - end.x) / sheet.width) * end.width * 0.5;
  /** @type {Point} */
  const sign = [from[0], Math.max(sheet.nodeBottom + 34, from[1] + 18)];
  /** @type {Point} */
  const below = [from[0], start.pod && link.state === "works" && !link.reason ? sheet.nodeBottom : sign[1] + 12];
  const registry = placed.get(end.row.replace("in ", ""));
  let curve = verticalCurve(below, to);
  if (registry?.limit) {
    const x = registry.x + (from[0] - registry.x) * 0.3;
    const top = limitTop(registry);
    const exit = verticalCurve([registry.x, top + LIMIT_HEIGHT - 4], to);
    const isRefused = link.reason === "toomanyrequests";
    curve = [...verticalCurve(below, [x, top + 4]), ...(isRefused ? [] : exit)];
  }
  const hasHead = ["image", "variable", "file"].includes(start.shape) && ["works", "pulling"].includes(link.state);
  return [{ ...link, points: [from, ...curve], sign, hasHead }];
}

/** An arrowhead points at a copy. @param {Line} line */
export function drawLink({ start, end, state, points, hasHead }) {
  const key = `line ${start} ${end}`;
  if (hasHead) return arrow(key, [...points].reverse(), LINE_STYLES[state]);
  return path(key, `M${points.join("L")}`, LINE_STYLES[state]);
}

/** The crosses, ≠ and reasons. A reason that would cover another sign is left out. @param {Line[]} lines @param {Sheet} sheet @returns {Shapes} */
export function drawReasons(lines, { size, width: sheetWidth, isNarrow }) {
  /** @type {{x: number, y: number, width: number}[]} */
  const taken = [];
  return lines.map(({ start, end, state, reason = "", sign, points }) => {
    const hasBadge = state === "broken" || state === "stale";
    const key = `reason ${start} ${end}`;
    const kind = state === "stale" ? "stale" : "cross";
    const widest = reason.replace(/ \d s$/, " 00 s"); // A countdown keeps its width, and so its place.
    const width = Math.min(280, widthOf(widest, size) + (hasBadge ? 48 : 22));
    /** @param {Point} point @param {number} extent */
    const isFree = ([x, y], extent) =>
      taken.every((other) => Math.abs(other.y - y) > 32 || Math.abs(other.x - x) > (other.width + extent) / 2);
    // On a phone, the lines are so close that the badge must be on its own line.
    const shift = isNarrow && hasBadge ? width / 2 - 16 : 0;
    const lower = points.find(([, y]) => y > sign[1] + 36 && y < points[points.length - 1][1] - 30) ?? sign;
    /** @type {Point[]} */
    const places = [sign, lower].map(([x, y]) => [Math.max(width / 2, Math.min(sheetWidth - width / 2, x + shift)), y]);
    const place = reason && places.find((each) => isFree(each, width));
    if (!place) return hasBadge && isFree(sign, 30) && badge(`${key} sign`, sign[0], sign[1], kind, 1.25);
    const [x, y] = place;
    taken.push({ x, y, width });
    const { stroke } = LINE_STYLES[state];
    const colour = state === "idle" ? "quiet" : stroke;
    return group(key, x, y, [
      card("pill", -width / 2, -16, width, 32, { stroke, radius: 16 }),
      hasBadge && badge("sign", 16 - width / 2, 0, kind, 1.15),
      text(hasBadge ? 13 : 0, 0, reason, { size, bold: true, colour, fit: width - (hasBadge ? 34 : 8), ...MIDDLE }),
    ]);
  });
}

/** One slot for each allowed pull, which stays full for the length of the window. @param {Placed} registry @param {Limit} limit @param {Sheet} sheet */
export function drawRateLimit(registry, { pulls, expiries }, { now, size }) {
  const counted = expiries.filter((expiry) => expiry > now);
  const isFull = counted.length >= pulls;
  const width = Math.min(registry.width, 600);
  const slots = Math.min(pulls, LIMIT_SLOTS_MAX);
  const meter = width * 0.24;
  const colour = isFull ? "failed" : "accent";
  const words =
    isFull && counted.length ? `limited for ${countdown(counted[0] - now)}` : `${counted.length} of ${pulls} pulls`;
  const style = { size, fit: width * 0.36, ...MIDDLE };
  return group(`limit ${registry.key}`, registry.x, limitTop(registry), [
    card("body", -width / 2, 0, width, LIMIT_HEIGHT, { stroke: "quiet", weight: 2, part: "limit" }),
    text(-width * 0.31, 21, "one IP address", { ...style, bold: true }),
    Array.from({ length: slots }, (_, slot) =>
      box(`slot ${slot}`, meter * (slot / slots - 0.5), 10, meter / slots - 5, 22, {
        ...(slot + 1 <= (counted.length / pulls) * slots ? { fill: colour, stroke: colour } : { stroke: "wire" }),
        radius: 4,
      }),
    ),
    path("limit", `M${meter / 2 + 1} 4v34`, { stroke: "text", weight: 3 }),
    text(width * 0.31, 21, words, style),
  ]);
}
