// @ts-check
// The bottom of the figure of dependencies: attempts on a time axis, a StatefulSet's names, and the topics.

/** @import { Shapes } from "../types.js" */
/** @import { Attempts, Dependencies, Sheet } from "./layout.js" */

import { COUNT_HEIGHT } from "./layout.js";
import { arrow, box, card, END, group, label, MIDDLE, OFF, path, region, text } from "../shapes.js";
import { badge, countdown, pod, timer } from "../symbols.js";

const AXIS_SECONDS_MIN = 16;

/** @param {Dependencies} state @param {Sheet} sheet @returns {Shapes} */
export function drawDependencyFooter(state, sheet) {
  const { size, footer, height, isNarrow } = sheet;
  const hasNames = Boolean(state.identities?.length);
  const pitch = isNarrow ? 94 : 156;
  return [
    hasNames && group("names", 0, footer, drawIdentities(state, sheet)),
    !hasNames && state.attempts && group("attempts", 0, footer, drawAttempts(state.attempts, sheet)),
    drawHiddenCount(state, pitch * (state.tabs?.length ?? 0), sheet),
    state.tabs?.map(({ topic, isBroken }, index) => {
      const isCurrent = topic === state.topic;
      const shapes = [
        card("tab", 0, 0, pitch - 4, 28, isCurrent ? { fill: "tint", stroke: "accent", weight: 2.5 } : {}),
        text(pitch / 2 - 2, 14, topic, { size, colour: "accent", ...MIDDLE }),
        isBroken && badge("broken", pitch - 12, 2, "cross", 0.75),
      ];
      return group(`tab ${topic}`, index * pitch, height - 28, shapes, { object: `subject ${topic}`, name: topic });
    }),
  ];
}

/** @param {Dependencies} state @param {number} tabsWidth @param {Sheet} sheet */
function drawHiddenCount({ hidden = "", hasFooter, identities }, tabsWidth, { size, width, footer, height, isNarrow }) {
  const style = { size, ...END };
  if (isNarrow && tabsWidth) return label(width, height - 16 - COUNT_HEIGHT, hidden, { ...style, fit: width });
  if (hasFooter && !identities?.length) return label(width - 84, footer + 14, hidden, { ...style, fit: width * 0.28 });
  return label(width, height - 14, hidden, { ...style, fit: width - tabsWidth });
}

/** Each wait is a bar as long as its delay. @param {Attempts} attempts @param {Sheet} sheet @returns {Shapes} */
function drawAttempts({ title, failed, succeeded, due }, { size, width, now }) {
  const times = [...failed, succeeded ?? due ?? now];
  const last = failed[failed.length - 1];
  const scale = (width - 104) / Math.max(AXIS_SECONDS_MIN, times[times.length - 1] - times[0]);
  /** @param {number} seconds */
  const xOf = (seconds) => 24 + (seconds - times[0]) * scale;
  const waits = times.slice(1).map((until, index) => {
    const since = times[index];
    const length = (until - since) * scale;
    const passed = Math.min(length, (now - since) * scale);
    return group(`wait ${index}`, xOf(since), 36, [
      box("delay", 0, 0, length, 18, { ...OFF, stroke: "waiting", dash: passed < length ? "5 4" : "none", radius: 3 }),
      box("passed", 0, 0, passed, 18, { fill: "waiting", alpha: 0.35, stroke: "none", radius: 3 }),
      length > size * 2.4 &&
        until - since >= 1 &&
        text(length / 2, 35, countdown(Math.floor(until - since + 0.01)), {
          size,
          colour: "waiting",
          key: "delay",
          ...MIDDLE,
        }),
    ]);
  });
  return [
    region("halo", 0, -2, width, 90, { part: "attempts" }),
    text(12, 16, title, { size, bold: true }),
    waits,
    failed.map((seconds, index) => badge(`failed ${index}`, xOf(seconds), 45, "cross")),
    succeeded !== undefined && badge("succeeded", xOf(succeeded), 45, "tick", 1.4),
    due !== undefined && due > now && timer("retry", xOf(due) + 36, 45, due - now, due - last),
  ];
}

/** A replacement cannot pass while a terminating Pod has its name. @param {Dependencies} state @param {Sheet} sheet @returns {Shapes} */
function drawIdentities({ identities = [], statefulSet = "" }, { size, width, isNarrow }) {
  const left = isNarrow ? 10 : 150;
  const pitch = (width - left) / identities.length;
  const hasRoom = pitch > 260;
  const slots = identities.map(({ name, pod: view, note = "" }, index) =>
    group(name, left + index * pitch, 60, [
      text(0, -40, name, { size, bold: true, fit: pitch - 20 }),
      box("slot", 0, -25, 50, 50, view ? { fill: "ground" } : OFF),
      view && pod(`pod ${view.letter}`, 25, 0, view, { size: 38 }),
      !view &&
        identities[index - 1]?.pod &&
        !identities[index - 1].note &&
        note !== "free" &&
        arrow(
          "order",
          [
            [58 - pitch, 0],
            [-8, 0],
          ],
          { stroke: "waiting", dash: "7 8", weight: 3 },
        ),
      !view && label(58, 0, note, { size, fit: pitch - 62 }),
      view &&
        note && [
          path("barrier", "M62-22v44", { stroke: "failed", weight: 6 }),
          arrow(
            "blocked",
            [
              [100, 0],
              [70, 0],
            ],
            { stroke: "failed", weight: 3 },
          ),
          pitch > 160 && [box("new", 104, -22, 50, 44, OFF), label(129, 0, "new", { size, ...MIDDLE })],
          hasRoom && text(164, 0, note, { size, colour: "failed", fit: pitch - 166 }),
        ],
    ]),
  );
  return [
    box("body", 0, 0, width, 92, { part: ["names", statefulSet] }),
    !isNarrow && [
      label(14, 34, "StatefulSet"),
      text(14, 58, statefulSet.split("/").at(-1) ?? "", { size: 20, bold: true, fit: 126 }),
    ],
    slots,
  ];
}
