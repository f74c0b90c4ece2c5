// @ts-check
// The cards of objects in the whole-cluster figure, with their facts, bars and timers.

/** @import { Area, Fact, Layout, ObjectCard, Timer } from "./figure_cluster_layout.js" */

import { shownFacts } from "./figure_cluster_layout.js";
import { box, card, END, group, label, OFF, text, widthOf } from "./figure_shapes.js";
import { countdown, pod, ring } from "./figure_symbols.js";

/** @param {Timer | undefined} timer @param {number} now */
export const running = (timer, now) => (timer && timer.due > now ? timer : undefined);

/**
 * A timer in one line: a small ring, and what happens when it has drained.
 * @param {string} key @param {number} x @param {number} y @param {Timer} timer @param {number} now
 * @param {{size: number, fit: number}} options
 */
export function timerLine(key, x, y, { label: event, began, due }, now, { size, fit }) {
  return [
    group(`timer ${key}`, x + size / 2, y, ring("ring", size / 2 - 1, (due - now) / (due - began), "waiting", 4)),
    text(x + size + 6, y, `${event}: ${countdown(due - now)}`, {
      size,
      bold: true,
      colour: "waiting",
      fit: fit - size - 6,
    }),
  ];
}

/** @param {ObjectCard} object @param {Area} area @param {Layout} layout @param {number} now */
export function objectCard(object, { x, y, width, height }, layout, now) {
  const { key, kind, name, isMissing } = object;
  const { padding, font, line, isNarrow } = layout;
  const inner = { x: x + padding, width: width - 2 * padding };
  const timer = running(object.timer, now);
  let top = y + (isNarrow ? 25 : 47);
  const facts = shownFacts(object, layout.factsMax).map((fact, index) => {
    const factHeight = fact.pods ? 2 * line : line;
    top += factHeight;
    return factLine(`${key} ${index}`, fact, { ...inner, y: top - factHeight, height: factHeight }, layout);
  });
  const meaning = isMissing ? OFF : { object: key, name: `${kind} ${name}` };
  return [
    card(`card ${key}`, x, y, width, height, { part: key, ...meaning }),
    heading(object, inner.x, y, inner.width, layout),
    facts,
    timer && timerLine(key, inner.x, top + line / 2, timer, now, { size: font, fit: inner.width }),
  ];
}

/** @param {ObjectCard} object @param {number} x @param {number} y @param {number} width @param {Layout} layout */
function heading({ key, kind, name, colour, isMissing }, x, y, width, { font, isNarrow }) {
  const kindWidth = Math.min(width * 0.62, widthOf(kind, font) * 0.95);
  const [left, middle] = isNarrow ? [x + kindWidth + 8, y + 14] : [x, y + 35];
  const indent = colour ? font + 6 : 0;
  const swatch = { fill: `pod-${colour}`, stroke: "none", radius: 4 };
  return [
    label(x, y + 15, kind, { size: font, fit: isNarrow ? kindWidth + 4 : width }),
    colour && box(`colour ${key}`, left, middle - font / 2, font, font, swatch),
    text(left + indent, middle, name, {
      size: font + (isNarrow ? 0 : 1),
      bold: true,
      colour: isMissing ? "quiet" : "text",
      fit: x + width - left - indent,
    }),
  ];
}

/** @param {string} key @param {Fact} fact @param {Area} area @param {Layout} layout */
function factLine(key, { label: name, value, tone = "text", share, pods = [] }, { x, y, width, height }, layout) {
  const { font, smallPod } = layout;
  const middle = y + height / 2;
  const nameWidth = Math.min(
    widthOf(name, font) * 0.95,
    value ? Math.max(width / 2, width - widthOf(value, font)) : width,
  );
  const valueWidth = Math.min(width - nameWidth - 8, value ? widthOf(value, font) : 0);
  const barLeft = x + nameWidth + 10;
  const barWidth = x + width - Math.max(valueWidth, font * 4.5) - 6 - barLeft;
  const lastPod = x + width - valueWidth - smallPod / 2 - (value ? 6 : 0);
  const bar = { stroke: "none", radius: 4 };
  return [
    label(x, middle, name, { size: font, fit: nameWidth + 4 }),
    share !== undefined &&
      barWidth > font && [
        box(`track ${key}`, barLeft, middle - 5, barWidth, 10, { ...bar, fill: "line" }),
        box(`bar ${key}`, barLeft, middle - 5, barWidth * share, 10, {
          ...bar,
          fill: tone === "text" ? "running" : tone,
        }),
      ],
    pods.map((view, index) =>
      pod(`${key} ${view.key}`, lastPod - (pods.length - 1 - index) * (smallPod + 4), middle, view, { size: smallPod }),
    ),
    value &&
      text(x + width, middle, value, {
        size: font,
        colour: tone,
        bold: tone !== "text",
        fit: width - nameWidth - 8,
        ...END,
      }),
  ];
}
