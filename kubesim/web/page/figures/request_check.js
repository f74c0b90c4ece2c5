// @ts-check
// An admission check, as a barrier across the requests that it matches.
// See kubesim/presentation/figures/admission_check.py.

/** @import { Pod, Point } from "./types.js" */

import { arrow, box, card, END, group, label, OFF, text, title } from "./shapes.js";
import { badge, pod } from "./symbols.js";

/** @typedef {{label: string, isChecked: boolean | null, isTaken?: boolean}} Lane */
/** @typedef {{key: string, heading: string, lanes: Lane[], stored?: Pod[], servers?: Pod[], hasRefused?: boolean}} Check */
/** @typedef {"approaching" | "passed" | "refused"} Progress */

const WIDE_CARD = { width: 470, height: 200, font: 16, top: 50, step: 50, barrier: 290, pod: 36 };
const NARROW_CARD = { width: 374, height: 132, font: 13, top: 28, step: 33, barrier: 220, pod: 29 };
/** @typedef {typeof WIDE_CARD} Layout */

/** @param {Check} check @param {Progress} progress @param {boolean} isNarrow */
export function admissionCheck({ key, heading, lanes, stored, servers }, progress, isNarrow) {
  const size = isNarrow ? NARROW_CARD : WIDE_CARD;
  const step = servers ? size.step : (size.height - size.top - size.font) / lanes.length;
  const layout = { ...size, step };
  const { width, height, font, top } = layout;
  return [
    card("card", 0, 0, width, height, { part: "check", object: key, name: key }),
    title(font, top * 0.56, heading, { size: font * 1.2, fit: width - 2 * font }),
    lanes.map((each, index) => group(each.label, 0, top + (index + 0.5) * step, lane(each, progress, layout))),
    lanes[0]?.isChecked &&
      stored?.length && [
        label(width - font, top + font, "already stored", { size: font, ...END }),
        podRow(stored, top + step / 2, layout),
      ],
    servers && webhookCall(servers, top + lanes.length * step, layout),
  ];
}

/** @param {Lane} view @param {Progress} progress @param {Layout} layout */
function lane({ label: words, isChecked, isTaken }, progress, { width, font, step, barrier }) {
  const isRefused = isTaken && progress === "refused";
  const passes = isTaken ? progress === "passed" : !isChecked;
  const y = Math.max(0, font * 1.6 - step / 2);
  const door = { fill: isRefused ? "failed" : "waiting", stroke: "none", radius: 4 };
  const colour = isRefused ? "failed" : "accent";
  /** @type {Point[]} */
  const points = [
    [font, y],
    [passes ? width - font : barrier - 15, y],
  ];
  return [
    text(font, y - font, words, { size: font, bold: isTaken, fit: barrier - 3 * font }),
    arrow("way", points, isTaken ? { stroke: colour, weight: 4 } : {}),
    isChecked && box("check", barrier - 7, 1 - step / 2, 14, step - 2, door),
    isChecked === false && label(barrier - 11, y - font, "not checked", { size: font }),
    isChecked === null && badge("hidden", barrier, y, "unknown"),
    isRefused && badge("refused", barrier, y, "cross"),
    isChecked && passes && badge("admitted", barrier, y, "tick"),
  ];
}

/** @param {Pod[]} pods @param {number} y @param {Layout} layout */
function podRow(pods, y, { barrier, pod: size }) {
  return pods.map((view, index) => pod(view.key, barrier + 56 + size / 2 + index * (size + 3), y, view, { size }));
}

/** @param {Pod[]} servers @param {number} top @param {Layout} layout */
function webhookCall(servers, top, layout) {
  const { height, font, barrier, pod: size } = layout;
  const y = height - size * 0.68;
  /** @type {Point[]} */
  const points = [
    [barrier, top],
    [barrier, y],
    [barrier + 52, y],
  ];
  return [
    label(barrier - font, y, "the webhook's Pod", { size: font, ...END }),
    arrow("call", points, servers.length ? { stroke: "text" } : { stroke: "failed", dash: "4 5" }),
    podRow(servers, y, layout),
    !servers.length && [
      box("missing", barrier + 56, y - size / 2, size, size, { ...OFF, radius: 8 }),
      badge("down", barrier + 56 + size / 2, y, "cross"),
      title(barrier + 64 + size, y, "no Pod", { size: font, colour: "failed" }),
    ],
  ];
}
