// @ts-check
// The cards of the figure `chart`: a node or a workload with its Pods and its timer.

/** @import { Area, Card } from "./types.js" */
/** @import { Scene } from "../types.js" */

import { tagWidth } from "./axes.js";
import { stripedBar } from "../nodes.js";
import { box, END, group, label, MIDDLE, OFF, region, text } from "../shapes.js";
import { countdown, isHealthy, pod, ring } from "../symbols.js";

const PADDING = 12;
const TALL_HEIGHT_MIN = 130; // A tall card has a separate line for its remark.
const REMARK_COLOURS = { cordoned: "waiting", tainted: "unknown", failed: "failed", absent: "quiet" };

/** @param {Card} card @param {Area} area @param {Scene} scene */
export function drawCard(card, area, { now, isNarrow }) {
  const { key, title, state } = card;
  const { x, y, width, height } = area;
  const size = isNarrow ? 13 : 17;
  const inner = width - 2 * PADDING;
  const isTall = height >= TALL_HEIGHT_MIN;
  const remarkStyle = { key: "remark", size, bold: true, colour: REMARK_COLOURS[state ?? "absent"] };
  const radius = isNarrow ? 14 : 20;
  const row = height - radius - (isNarrow ? 9 : 14);
  const wait = card.timer && card.timer.due > now ? card.timer : undefined;
  const timerWidth = wait ? 2 * radius + 4 + tagWidth(wait.label, size) : 0;
  const pods = drawPods(card, row, inner - timerWidth, isNarrow);
  const remark = card.remark || (pods.hidesMissing ? `${card.missingPods} missing` : "");
  const remarkWidth = isTall || !remark ? 0 : Math.min(inner * 0.62, tagWidth(remark, size));
  const meaning = key.includes(" ") ? { object: key, name: title } : {};
  const shapes = [
    box("card", 0, 0, width, height, { ...(state === "absent" && OFF), part: key, ...meaning }),
    (state === "cordoned" || state === "tainted") && stripedBar(key, 0, -7, width, size, REMARK_COLOURS[state]),
    text(PADDING, size + 5, title, { size, bold: true, fit: inner - remarkWidth - 4 }),
    isTall
      ? text(PADDING, 3 * size, remark, { ...remarkStyle, fit: inner })
      : text(width - PADDING, size + 5, remark, { ...remarkStyle, fit: remarkWidth, ...END }),
    pods.shapes,
    wait &&
      group("timer", width - PADDING - radius, row, [
        ring("ring", radius, (wait.due - now) / (wait.due - wait.began), "waiting"),
        text(-radius - 10, -0.6 * size, wait.label, { size, colour: "waiting", ...END }),
        text(-radius - 10, 0.6 * size, countdown(wait.due - now), { size, colour: "waiting", bold: true, ...END }),
      ]),
  ];
  return group(`card ${key}`, x, y, shapes);
}

/** Unhealthy Pods come first if the room is too small for all. @param {Card} card @param {number} y @param {number} room @param {boolean} isNarrow */
function drawPods({ pods = [], hiddenPods = 0, missingPods = 0 }, y, room, isNarrow) {
  const size = isNarrow ? 29 : 42;
  const pitch = size + (isNarrow ? 6 : 10);
  const capacity = Math.max(1, Math.floor((room + 10) / pitch));
  const xOf = (/** @type {number} */ index) => PADDING + size / 2 + index * pitch;
  const existing = pods.filter((each) => each !== null);
  const overflows = hiddenPods > 0 || existing.length > capacity;
  if (overflows) existing.sort((a, b) => Number(isHealthy(a)) - Number(isHealthy(b)));
  const cut = overflows ? existing.splice(capacity - 1) : [];
  const shown = overflows || pods.length > capacity ? existing : pods;
  const free = Array.from({ length: overflows ? 0 : capacity }, (_, index) => index).filter((index) => !shown[index]);
  const square = (/** @type {number} */ index) =>
    /** @type {const} */ ([xOf(index) - size / 2, y - size / 2, size, size]);
  const shapes = [
    free.slice(0, missingPods).map((index) => box(`missing ${index}`, ...square(index), { ...OFF, dash: "3 4" })),
    shown.map((view, index) => view && pod(view.key, xOf(index), y, view, { size })),
    overflows && [
      region("more", ...square(shown.length), { part: cut.map(({ key }) => key) }),
      label(xOf(shown.length), y, `+${cut.length + hiddenPods}`, { size: isNarrow ? 13 : 17, ...MIDDLE }),
    ],
  ];
  return { shapes, hidesMissing: missingPods > free.length };
}
