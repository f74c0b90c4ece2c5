// @ts-check
// The cards of objects in the whole-cluster figure, with their facts, and their desired and actual Pods.

/** @import { Area, Fact, Layout, ObjectCard, Replicas, Sizes } from "./types.js" */

import { bottomOf } from "./layout.js";
import { noteLine, timerNote } from "./notes.js";
import { arrow, box, card, END, label, OFF, path, region, text, widthOf } from "../shapes.js";
import { badge, pod } from "../symbols.js";

const SLOT_GAP = 7;
const IN_ROW = { badgeDrop: 4 }; // A Pod's badge must not reach the text of the row above.
const MAXIMUM_SHARE = 0.5; // Of a row's width.
const UNSELECTABLE = { object: undefined, name: undefined, pod: undefined }; // The keyboard visits each Pod only once.
const KIND_SHARE_MIN = 0.35; // Of a heading that is too long.
/** @type {Record<string, string>} */
const SHORT_KINDS = {
  CustomResourceDefinition: "CRD",
  HorizontalPodAutoscaler: "HPA",
  PersistentVolume: "PV",
  PersistentVolumeClaim: "PVC",
  PodDisruptionBudget: "PDB",
};

/** @param {string} words They begin with a kind. */
export const withShortKind = (words) => words.replace(/^\S+/, (kind) => SHORT_KINDS[kind] ?? kind);

/** @param {ObjectCard} object @param {Layout} layout @param {number} now */
export function objectCard(object, layout, now) {
  const { key, kind, name, isMissing, replicas, mainFact, place = 0 } = object;
  const area = layout.objects[place];
  const rows = factRows(object, layout);
  const last = lastRow(object, layout);
  const main = !layout.isLive && (rows.find(({ index }) => index === mainFact)?.row ?? (replicas && last));
  const absence = { words: "does not exist", colour: object.neededBy ? "failed" : "quiet" };
  const note = isMissing ? absence : timerNote(object.timer, now);
  const noteY = last.y - layout.line / 2;
  const missing = object.neededBy ? missingMeaning(key, `${kind} ${name}`, object.neededBy[0]) : OFF;
  const meaning = isMissing ? missing : { object: key, name: `${kind} ${name}` };
  return [
    card(`card ${key}`, area.x, area.y, area.width, area.height, { part: main ? undefined : key, ...meaning }),
    main && region(`main ${key}`, main.x - 5, main.y, main.width + 10, main.height, { part: key, radius: 7 }),
    (layout.isLive ? liveHeading : heading)(object, { ...last, y: area.y }, layout),
    rows.map(({ fact, index, row }) => (fact.maximum ? limitLine : factLine)(`${key} ${index}`, fact, row, layout)),
    note &&
      noteY > area.y + layout.cardHeading &&
      noteLine(`card ${key}`, note, last.x, noteY, { size: layout.font, fit: last.width }),
    replicas && replicaRow(object, replicas, last, layout),
  ];
}

/** The dashed place of an object that is needed. Without a Pod to draw, it opens the workload. @param {string} key @param {string} name */
export function missingMeaning(key, name, neededBy = "") {
  const object = neededBy && !neededBy.startsWith("Pod ") ? neededBy : `figure dependencies ${key}`;
  return { ...OFF, stroke: "failed", object, name: `${name} does not exist. Show what needs it` };
}

/** The row of the replicas. Without replicas, it has no height. @param {ObjectCard} object @param {Layout} layout @returns {Area} */
function lastRow({ replicas, place = 0 }, { objects, padding, line }) {
  const area = objects[place];
  const height = replicas ? 2 * line : 0;
  return { x: area.x + padding + 2, y: bottomOf(area) - height - 5, width: area.width - 2 * padding - 4, height };
}

/** @param {Fact} fact */
export const linesOf = ({ pods, gate, maximum }) => (pods || gate || maximum ? 2 : 1);

/** Counts the Pods that would cover the label of a fact. @param {Fact} fact @param {Area} row @param {Layout} layout @returns {Fact} */
function withFittingPods(fact, { width }, { font, smallPod }) {
  const { pods = [], value } = fact;
  /** @param {string} words */
  const roomBeside = (words) => Math.floor((width - widthOf(fact.label + words, font) * 0.95) / (smallPod + 4));
  if (!pods.length || pods.length <= roomBeside(value)) return fact;
  const total = pods.length + Number(value);
  const count = Math.max(0, roomBeside(` +${total}`));
  return { ...fact, pods: pods.slice(0, count), value: count ? `+${total - count}` : String(total) };
}

/** Names or counts the Pods of a fact, which then needs only one line. @param {Fact} fact @returns {Fact} */
function withLetters({ pods = [], ...fact }) {
  if (!pods.length) return fact;
  if (fact.value) return { ...fact, value: String(pods.length + Number(fact.value)) };
  return { ...fact, value: pods.map(({ letter }) => letter).join(", ") };
}

/** The facts that fit. @param {ObjectCard} object @param {Layout} layout */
function factRows(object, layout) {
  const { isLive, line } = layout;
  const last = lastRow(object, layout);
  const bottom = last.y - (object.timer || object.isMissing ? line : 0);
  let y = layout.objects[object.place ?? 0].y + layout.cardHeading;
  if (isLive && hasNameLine(object, layout)) y += line;
  const rows = object.facts.map((whole, index) => {
    const fact = isLive && y + line * linesOf(whole) > bottom ? withLetters(whole) : whole;
    const row = { ...last, y, height: line * linesOf(fact) };
    y += row.height;
    return { fact: isLive ? withFittingPods(fact, row, layout) : fact, index, row };
  });
  return rows.filter(({ row }) => bottomOf(row) <= bottom);
}

/** @param {ObjectCard} object @param {Area} area @param {Layout} layout */
function heading(object, { x, y, width }, { font, isNarrow }) {
  const { kind, name, replicas, isMissing } = object;
  const kindWidth = Math.min(width * (replicas ? 0.4 : 0.66), widthOf(kind, font) * 0.95);
  const [left, middle] = isNarrow ? [x + kindWidth + 8, y + 14] : [x, y + 35];
  const count = countOf(object, x + width - left, font);
  const fit = x + width - left - widthOf(count, font);
  return [
    label(x, y + 14, kind, { size: font, fit: isNarrow ? kindWidth + 4 : width }),
    text(left, middle, name, {
      size: font + (isNarrow ? 0 : 2),
      bold: true,
      colour: isMissing ? "quiet" : "text",
      fit,
    }),
    replicas &&
      count &&
      text(x + width, middle, count, {
        size: font,
        colour: (replicas.ready ?? 0) < replicas.desired ? "waiting" : "quiet",
        ...END,
      }),
  ];
}

/** The widths of a live card's kind, and of its name with the count. @param {ObjectCard} object @param {number} font */
function headingWidths(object, font) {
  return {
    kind: widthOf(withShortKind(object.kind), font) * 0.92 + 8,
    name: widthOf(object.name, font) * 1.1 + widthOf(` ${countOf(object, 0, font)}`, font),
  };
}

/** Whether a live card's kind and name need two lines. @param {ObjectCard} object @param {Area} area @param {Sizes} sizes */
export function hasLongHeading(object, { width }, { font, padding }) {
  const { kind, name } = headingWidths(object, font);
  return kind + name > width - 2 * padding - 4;
}

/** Whether a live card's name needs a separate line, and has room for it. @param {ObjectCard} object @param {Layout} layout */
function hasNameLine(object, layout) {
  const area = layout.objects[object.place ?? 0];
  const hasRoom = layout.isNarrow || area.height > layout.cardHeading + 3 * layout.line;
  return hasRoom && hasLongHeading(object, area, layout);
}

/** The kind is shortened before the name. @param {ObjectCard} object @param {Area} area @param {Layout} layout */
function liveHeading(object, { x, y, width }, layout) {
  const { key, kind, name, replicas } = object;
  const size = layout.font;
  const isBelow = hasNameLine(object, layout);
  const wanted = headingWidths(object, size);
  const kindWidth = isBelow ? width : Math.min(wanted.kind, Math.max(width * KIND_SHARE_MIN, width - wanted.name));
  const [left, middle] = isBelow ? [x, y + 14 + layout.line] : [x + kindWidth, y + 14];
  const room = x + width - left;
  const count = countOf(object, room, size);
  const colour = replicas && (replicas.ready ?? 0) < replicas.desired ? "waiting" : "quiet";
  return [
    label(x, y + 14, withShortKind(kind), { size, fit: kindWidth, key: `kind ${key}` }),
    text(left, middle, name, { size, bold: true, fit: room - widthOf(count, size), key: `heading ${key}` }),
    count && text(x + width, middle, count, { size, colour, key: `count ${key}`, ...END }),
  ];
}

/** `2/3 ready`, beside the name. @param {ObjectCard} object @param {number} room @param {number} font */
function countOf({ name, replicas, hasNoController }, room, font) {
  if (hasNoController) return "no status";
  const unit = widthOf(`${name} ${replicas?.ready ?? 0}/${replicas?.desired} ready`, font) < room ? " ready" : "";
  return replicas && replicas.ready !== null ? `${replicas.ready}/${replicas.desired}${unit}` : "";
}

/** The centre and the size of each slot, with its Pod. @param {ObjectCard} object @param {Layout} layout */
function slotsOf(object, layout) {
  const slots = object.replicas?.slots ?? [];
  const { x, y, width, height } = lastRow(object, layout);
  const step = Math.min(layout.smallPod + SLOT_GAP, width / slots.length);
  const size = Math.min(layout.smallPod, step - 3);
  return slots.map((view, index) => ({
    view,
    x: x + index * step + size / 2,
    y: y + height / 2,
    size,
    end: x + (index + 0.5) * step + size / 2,
  }));
}

/** A slot for each desired Pod, up to a line; for many Pods, a bar. @param {ObjectCard} object @param {Replicas} replicas @param {Area} row @param {Layout} layout */
function replicaRow(object, { desired, ready }, row, layout) {
  const { key } = object;
  const slots = slotsOf(object, layout);
  if (desired && !slots.length)
    return factLine(key, { label: "Pods", value: "", share: Math.min(1, (ready ?? 0) / desired) }, row, layout);
  const copy = layout.isLive ? { pod: undefined, isCopy: true } : UNSELECTABLE;
  const limit = desired ? slots[desired - 1].end : row.x - 2;
  const hasRoom = slots.length === desired && row.x + row.width - limit > layout.font * 6;
  return [
    path(`desired ${key}`, `M${limit} ${row.y + 4}v${row.height - 8}`, { stroke: "text" }),
    slots.map(({ view, x, y, size }, index) =>
      view
        ? {
            ...pod(`${key} ${view.key}`, x, y, view, { size, hasLetter: size === layout.smallPod, ...IN_ROW }),
            ...copy,
          }
        : box(`slot ${key} ${index}`, x - size / 2, y - size / 2, size, size, {
            stroke: "quiet",
            dash: "2 4",
            radius: size / 4,
          }),
    ),
    hasRoom &&
      label(limit + 8, row.y + row.height / 2, `${desired} desired`, { size: layout.font, key: `desired ${key}` }),
  ];
}

/** @param {string} key @param {Fact} fact @param {Area} area @param {Layout} layout */
function factLine(key, { label: name, value, tone = "text", share, gate, pods = [] }, { x, y, width, height }, layout) {
  const { font, smallPod } = layout;
  const middle = y + height / 2;
  const nameWidth = Math.min(
    widthOf(name, font) * 0.95,
    value ? Math.max(width / 2, width - widthOf(value, font)) : width,
  );
  const valueWidth = Math.min(width - nameWidth - 8, value ? widthOf(value, font) : 0);
  const barLeft = x + nameWidth + 10;
  const barWidth = x + width - Math.max(valueWidth, value ? font * 4.5 : 0) - 6 - barLeft;
  const lastPod = x + width - valueWidth - smallPod / 2 - (value ? 6 : 0);
  const bar = { stroke: "none", radius: 4 };
  return [
    label(x, middle, name, {
      size: font,
      fit: Math.min(nameWidth + 4, width - valueWidth - pods.length * (smallPod + 4)),
    }),
    gate && gateSymbol(key, gate, barLeft, middle, barWidth),
    share !== undefined &&
      barWidth > font && [
        box(`track ${key}`, barLeft, middle - 5, barWidth, 10, { ...bar, fill: "line" }),
        box(`bar ${key}`, barLeft, middle - 5, barWidth * share, 10, {
          ...bar,
          fill: tone === "text" ? "running" : tone,
        }),
      ],
    pods.map((view, index) => ({
      isCopy: layout.isLive,
      ...pod(`${key} ${view.key}`, lastPod - (pods.length - 1 - index) * (smallPod + 4), middle, view, {
        size: smallPod,
        ...IN_ROW,
      }),
    })),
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

/** A field's range ends at a barrier, and a rejected value goes beyond it. @param {string} key @param {Fact} fact @param {Area} area @param {Layout} layout */
function limitLine(key, { label: name, value, maximum = 1, rejected }, { x, y, width, height }, { font }) {
  const allowed = width * MAXIMUM_SHARE;
  const [wordsY, barY] = [y + height * 0.25, y + height * 0.72];
  const end = x + Math.min(width - 10, (allowed * (rejected ?? 0)) / maximum);
  const bar = { stroke: "none", radius: 2 };
  return [
    label(x, wordsY, `${name} ${value}`, { size: font, fit: rejected ? allowed : width }),
    box(`allowed ${key}`, x, barY - 5, allowed, 10, { ...bar, fill: "wire" }),
    rejected && [
      box(`excess ${key}`, x + allowed, barY - 5, Math.max(0, end - x - allowed), 10, { ...bar, fill: "failed" }),
      badge(`rejected ${key}`, end, barY, "cross", font / 20),
      text(x + width, wordsY, `${rejected} rejected`, {
        size: font,
        bold: true,
        colour: "failed",
        fit: width - allowed - 8,
        ...END,
      }),
    ],
    path(`maximum ${key}`, `M${x + allowed} ${barY - font / 2}v${font}`, { stroke: "text", weight: 5 }),
  ];
}

/** A request that passes a gate, or ends at it. @param {string} key @param {string} gate @param {number} x @param {number} y @param {number} width */
function gateSymbol(key, gate, x, y, width) {
  const isClosed = gate === "closed";
  const middle = x + width * 0.6;
  const stroke = isClosed ? "failed" : "quiet";
  return [
    arrow(
      `request ${key}`,
      [
        [x, y],
        [isClosed ? middle - 12 : x + width, y],
      ],
      { stroke, weight: 3 },
    ),
    path(`gate ${key}`, `M${middle} ${y - 15}${isClosed ? "v30" : "v5m0 20v5"}`, { stroke, weight: 7 }),
    isClosed && badge(`denied ${key}`, middle, y, "cross", 0.8),
  ];
}
