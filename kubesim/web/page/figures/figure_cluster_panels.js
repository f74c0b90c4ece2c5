// @ts-check
// The panel beside the nodes of the whole-cluster figure: the latest requests of clients, or a chart over time.

/** @import { Area, Chart, Client, Layout, State } from "./figure_cluster_layout.js" */
/** @import { Point } from "./figure_types.js" */

import { box, card, END, group, label, MIDDLE, path, text, title } from "./figure_shapes.js";
import { badge } from "./figure_symbols.js";
import { clock } from "../shared/words.js";

const RESULTS_MAX = 10;
const SPAN_SECONDS_MIN = 60;

/** @param {State} state @param {Layout} layout @param {number} now */
export function panel({ panel: name, clients = [], chart }, layout, now) {
  if (!name) return [];
  const { x, y, width, height } = layout.panel;
  const { padding, heading } = layout;
  const top = heading * 2.1;
  const inner = { x: x + padding, y: y + top, width: width - 2 * padding, height: height - top - padding / 2 };
  return [
    card("panel", x, y, width, height, { part: name, radius: 12 }),
    title(inner.x, y + heading, chart?.title ?? "Latest requests", { size: heading, fit: inner.width }),
    chart ? chartShapes(chart, inner, layout, now) : clients.map((each, index) => client(each, index, inner, layout)),
    !chart && !clients.length && label(inner.x, inner.y + heading, "none yet", { size: layout.font }),
  ];
}

/** @param {Client} client @param {number} index @param {Area} area @param {Layout} layout */
function client({ route, results, failure }, index, { x, y, width }, { font, isNarrow }) {
  const top = y + index * (isNarrow ? 66 : 104);
  const step = Math.min(font * 2.1, width / RESULTS_MAX);
  const size = step - 4;
  const middle = top + font * 1.5 + size / 2;
  const failed = results.filter((each) => each.failure).length;
  const verdict = failure ? `${failed === results.length ? "" : `${failed} × `}${failure}` : "answered";
  const squares = results.map(({ letter = "", colour = 0, failure: reason }, place) => {
    const fill = reason ? "ground" : `pod-${colour}`;
    const sign = reason ? "cross" : "tick";
    return group(`result ${index} ${place}`, x + place * step + size / 2, middle, [
      letter && box("body", -size / 2, -size / 2, size, size, { fill, stroke: `pod-${colour}`, radius: 6 }),
      letter && text(0, 0, letter, { size: font, bold: true, colour: reason ? `pod-${colour}` : "ground", ...MIDDLE }),
      letter ? reason && badge("sign", size / 2 - 3, size / 2 - 1, sign, 0.6) : badge("sign", 0, 0, sign),
    ]);
  });
  return [
    text(x, top + font * 0.5, route, { size: font, bold: true, fit: width }),
    squares,
    text(x, middle + size / 2 + font * 0.95, verdict, { size: font, colour: failure ? "failed" : "quiet", fit: width }),
  ];
}

/** The part of a line up to a time. @param {Point[]} points @param {number} end @returns {Point[]} */
export function cutAt(points, end) {
  const count = points.findIndex(([seconds]) => seconds > end);
  if (count <= 0) return count < 0 ? points : [];
  const [[from, low], [to, high]] = points.slice(count - 1, count + 1);
  return [...points.slice(0, count), [end, low + ((high - low) * (end - from)) / (to - from)]];
}

/** @param {Chart} chart @param {Area} area @param {Layout} layout @param {number} now */
function chartShapes({ lines, top, topLabel, isLimit }, { x, y, width, height }, { font }, now) {
  const began = Math.min(now, ...lines.map(({ points }) => points[0][0]));
  const span = Math.max(SPAN_SECONDS_MIN, now - began);
  const [ceiling, floor] = [y + font * 1.4, y + height - font * 1.5];
  /** @type {(point: Point) => Point} */
  const place = ([seconds, value]) => [
    x + ((seconds - began) / span) * width,
    floor - Math.min(1, value / (top || 1)) * (floor - ceiling),
  ];
  const drawn = lines.map((line) => ({ ...line, points: cutAt(line.points, Math.min(now, line.end ?? now)) }));
  const named = drawn.filter((line) => line.label && line.points.length);
  const present = drawn.findLast((line) => line.end === undefined)?.points.at(-1)?.[1];
  const usage = isLimit && present !== undefined && `now: ${Math.round(Math.min(top, present))}Mi`;
  const legend = named.map((line) => `${line.isDashed ? "┄ " : ""}${line.label}: ${line.points.at(-1)?.[1]}`);
  return [
    path("floor", `M${x} ${floor}h${width}`),
    isLimit && path("limit", `M${x} ${ceiling}h${width}`, { stroke: "failed", dash: "6 5" }),
    isLimit && text(x, y + font * 0.4, topLabel, { size: font, colour: "failed" }),
    drawn.map(({ points, colour, isDashed }, index) =>
      points.length > 1
        ? path(`line ${index}`, `M${points.map(place).join("L")}`, {
            stroke: isDashed ? "text" : `pod-${colour}`,
            weight: isDashed ? 2 : 4,
            dash: isDashed ? "3 6" : "none",
          })
        : null,
    ),
    text(x + width, y + font * 0.4, usage || legend.join(", "), { size: font, bold: true, fit: width, ...END }),
    label(x, floor + font * 0.9, clock(began), { size: font }),
    label(x + width, floor + font * 0.9, clock(began + span), { size: font, ...END }),
  ];
}
