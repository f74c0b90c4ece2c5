// @ts-check
// The shape of each kind in the figure of dependencies. Each is drawn around the middle of its top edge.

/** @import { Shapes } from "../types.js" */
/** @import { Placed, Sheet } from "./layout.js" */
/** @typedef {(item: Placed, sheet: Sheet) => Shapes} Painter */

import { box, card, END, group, label, MIDDLE, OFF, path, region, text, title, widthOf } from "../shapes.js";
import { badge, pod, timer } from "../symbols.js";

/** Outlines of 24 by 24 units. @type {Record<string, string>} */
const DEPENDENCY_ICONS = {
  image: "M0-11l12 6l-12 6l-12-6zM-12 0l12 6l12-6M-12 5l12 6l12-6",
  file: "M-8-11h10l6 6v16h-16zM2-11v6h6M-4 1h8M-4 6h8",
  variable: "M6-6c-3-5-12-3-12 1c0 7 12 3 12 10c0 4-9 6-12 1M0-12v24",
  config: "M-11-7h22M-11 0h22M-11 7h22M-5-10v6M5-3v6M-2 4v6",
  secret: "M-2 0a5 5 0 1 0 0 .1M-2 0h14v5M7 0v4",
  lock: "M-8-2h16v13h-16zM-5-2v-4a5 5 0 0 1 10 0v4M0 3v3",
  registry: "M-7 8a6 6 0 0 1-1-12a8 8 0 0 1 15 1a5.5 5.5 0 0 1 0 11z",
  plug: "M-4-11v6M4-11v6M-8-5h16v4a8 7 0 0 1-16 0zM0 6v5",
  account: "M5-6a5 5 0 1 0 0 .1M-10 11a10 9 0 0 1 20 0z",
  binding: "M-3-6h-3a6 6 0 0 0 0 12h3M3-6h3a6 6 0 0 1 0 12h-3M-5 0h10",
  bin: "M-10-7h20M-3-7v-4h6v4M-7-7l1 18h12l1-18M-2-2v8M2-2v8",
  role: "M0-12l10 4v7q0 9-10 13q-10-4-10-13v-7z",
};
/** @type {Record<string, string>} */
const ABSENCES = { missing: "does not exist", deleted: "deleted", unrecorded: "not recorded" };
/** A value that names a colour gets a sample of it. */
const SAMPLE_COLOURS = new Map([
  ["red", "failed"],
  ["green", "running"],
  ["blue", "accent"],
]);
const POLICY_ICONS = new Map([
  ["policy: Delete", "bin"],
  ["policy: Retain", "lock"],
]);
const ROOMY_WIDTH = 144; // A narrower item has no icon.

/** @param {string} name @param {number} x @param {number} y */
const kindIcon = (name, x, y, colour = "text", scale = 1) =>
  group(`icon ${name}`, x, y, path("icon", DEPENDENCY_ICONS[name], { stroke: colour }), { scale });

/** @param {string} value @param {number} x @param {number} y */
function colourSample(value, x, y) {
  const fill = SAMPLE_COLOURS.get(value);
  return fill && box("sample", x - 17, y - 9, 34, 18, { fill, stroke: fill, radius: 2 });
}

/** @param {Placed} item */
const isAbsent = ({ presence }) => presence === "missing" || presence === "deleted";
/** @param {Placed} item */
const inkOf = (item) => (isAbsent(item) ? "quiet" : "text");
/** @param {Placed} item @param {string[]} marks */
const edgeOf = (item, ...marks) => ({
  ...(isAbsent(item) ? OFF : { fill: "ground", stroke: "quiet" }),
  weight: 2,
  part: [item.key, ...marks],
});

/** @type {Painter} */
function paintNode(item, { size }) {
  const { width, height, note = "" } = item;
  const margin = size - 4;
  const words = width > 400 ? note : note.split(",")[0];
  const nameWidth = note ? Math.max(size * 4.7, width - widthOf(words, size) - 3 * margin) : width - margin;
  const body = box("body", -width / 2, 0, width, height, { ...(isAbsent(item) && OFF), part: item.key });
  if (note && width < ROOMY_WIDTH) {
    const style = { size, fit: width - 6, ...MIDDLE };
    return [body, title(0, 14, item.name, style), title(0, 31, words, { ...style, colour: "failed" })];
  }
  return [
    body,
    title(margin - width / 2, 23, item.name, { size: size + 2, fit: nameWidth, key: "name" }),
    text(width / 2 - margin, 23, words, {
      size,
      bold: true,
      colour: "failed",
      fit: width - nameWidth - 2 * margin,
      ...END,
    }),
  ];
}

/** A Pod encloses its container. @type {Painter} */
function paintPod(item, { size, now }) {
  const { width, height, note = "", pod: view, timer: countdown } = item;
  if (!view) return [];
  const left = -width / 2;
  const isRoomy = width >= ROOMY_WIDTH;
  const isLong = note.length * size * 0.54 > width - 74;
  const colour = { ready: "quiet", completed: "quiet", stopped: "failed" }[String(view.state)] ?? "waiting";
  const isRunning = !item.entries?.[0].isMissing;
  // A long status takes the place of the container that it prevents.
  const hasContainer = isRunning || !isLong || !isRoomy;
  const ink = isRunning ? `pod-${view.colour}` : "wire";
  const words = width > 84 && hasContainer ? (item.entries?.[0].text ?? "") : "";
  const hasTimer = countdown && countdown.due > now && width > 200;
  const fit = width - (hasTimer ? 130 : 72);
  return [
    card("body", left, 0, width, height, { part: item.key }),
    pod("pod", isRoomy ? left + 30 : 0, 34, view, { size: 46 }),
    isRoomy && text(left + 66, 23, item.name, { size, bold: true, fit, key: "name" }),
    isRoomy &&
      hasContainer &&
      text(left + 66, 46, hasTimer ? countdown.label : note, { size, colour, fit, key: "status" }),
    hasTimer && timer("timer", width / 2 - 36, 34, countdown.due - now, countdown.due - countdown.began),
    height > 90 && [
      box("container", left + 7, 68, width - 14, 28, {
        ...(isRunning ? { fill: ink, alpha: 0.16, stroke: ink } : OFF),
        radius: 6,
      }),
      isRunning &&
        (isRoomy || !words) &&
        path("runs", `M${words ? left + 19 : -4} 76l10 6l-10 6z`, { fill: ink, stroke: ink }),
      text(0, 82, words, { size, colour: isRunning ? "text" : "quiet", key: "container", ...MIDDLE }),
      !hasContainer && text(0, 82, note, { size: Math.min(size, 16), colour, fit: width - 16, ...MIDDLE }),
    ],
  ];
}

/** An image, or a container's copy of a value. @type {Painter} */
function paintChip(item, { size }) {
  const { width, height } = item;
  const hasIcon = width >= ROOMY_WIDTH;
  const left = (hasIcon ? 44 : 5) - width / 2;
  const fit = width / 2 - left - (item.isLocked ? 30 : 3);
  const edge = edgeOf(item, item.row.startsWith("in registry") ? "" : "copies");
  const isImage = item.shape === "image" && !isAbsent(item);
  return [
    box("body", -width / 2, 0, width, height, { ...edge, ...(isImage && { fill: "tint" }), radius: 6 }),
    hasIcon && kindIcon(item.shape, 23 - width / 2, height / 2, isImage ? "accent" : inkOf(item)),
    label(left, 15, item.presence === "unrecorded" ? ABSENCES.unrecorded : (item.title ?? ""), {
      size: Math.min(size, 16),
      fit,
      key: "title",
    }),
    text(left, 35, item.name, { size, bold: true, colour: inkOf(item), fit, key: "name" }),
    item.shape !== "image" && width > 100 && colourSample(item.name, width / 2 - 24, 35),
    item.isLocked && kindIcon("lock", width / 2 - 19, height / 2, "text", 1.15),
  ];
}

/** @type {Painter} */
function paintRegistry(item, { size }) {
  const { width, height } = item;
  const words = `${item.title}: ${item.name}${isAbsent(item) ? " (down)" : ""}`;
  return [
    box("body", -width / 2, 0, width, height, { ...(isAbsent(item) && OFF), radius: 26, part: [item.key, "registry"] }),
    kindIcon("registry", 32 - width / 2, height - 23, "text", 1.2),
    title(56 - width / 2, height - 23, words, { size: size + 2, fit: width - 66, key: "name" }),
  ];
}

/** A ConfigMap, a Secret and a Role are sheets with a folded corner. @type {Painter} */
function paintDocument(item, { size }) {
  const { width, height, entries = [] } = item;
  const left = -width / 2;
  const hasIcon = width >= ROOMY_WIDTH;
  const indent = hasIcon ? 58 : 10;
  const edge = edgeOf(item, item.shape);
  const isRound = item.shape === "account" || item.shape === "binding";
  const top = isRound ? height / 2 - 33 : 0;
  const absence = ABSENCES[item.presence ?? ""];
  const fit = width - indent - 6;
  const absenceStyle = { size, colour: isAbsent(item) ? "failed" : "quiet", fit, key: "absence" };
  return [
    isRound && box("body", left, 0, width, height, { ...edge, radius: item.shape === "binding" ? height / 2 : 12 }),
    !isRound && path("body", `M${left} 0H${-left - 22}l22 22V${height}H${left}zM${-left - 22} 0v22h22`, edge),
    hasIcon && kindIcon(item.shape, left + 31, top + 33, inkOf(item), 1.3),
    label(left + indent, top + 21, item.title ?? "", { size, fit, key: "title" }),
    title(left + indent, top + 44, item.name, { size: size + 3, colour: inkOf(item), fit, key: "name" }),
    absence && text(left + indent, top + (item.name ? 70 : 44), absence, absenceStyle),
    entries.map(({ text: words, isMissing }, index) =>
      group(`entry ${index}`, left + 10, 78 + index * 27, [
        box("row", 0, -12, width - 20, 24, {
          stroke: "none",
          ...(isMissing && { ...OFF, stroke: "failed" }),
          radius: 4,
        }),
        text(8, 0, words, { size, mono: true, colour: isMissing ? "failed" : "text", fit: width - 32 }),
        words.length * size * 0.62 < width - 70 && colourSample(words.split(": ")[1], width - 42, 0),
        isMissing && badge("missing", width - 36, 0, "cross", 0.85),
      ]),
    ),
  ];
}

/** A PersistentVolumeClaim is a ticket. @type {Painter} */
function paintClaim(item, { size }) {
  const { width, height } = item;
  const side = height / 2 - 8;
  const outline = `M${-width / 2} 0h${width}v${side}a8 8 0 0 0 0 16v${side}h${-width}v${-side}a8 8 0 0 0 0-16z`;
  const style = { fit: width - 14, ...MIDDLE };
  return [
    path("body", outline, edgeOf(item)),
    title(0, 20, `${item.title} ${item.name}`, { size: size + 1, colour: inkOf(item), ...style }),
    label(0, 44, ABSENCES[item.presence ?? ""] ?? item.note ?? "", { size, ...style }),
  ];
}

/** @type {Painter} */
function paintDisk(item, { size }) {
  const { width, height } = item;
  const arc = `a${width / 2} 16 0 0 0`;
  const file = item.entries?.at(-1)?.text;
  const style = { fit: width - 10, ...MIDDLE };
  const edge = edgeOf(item, file ? "files" : "");
  const policy = POLICY_ICONS.get(item.note ?? "");
  const hasNote = height > 130 || !(file || item.presence === "deleted");
  return [
    path("body", `M${-width / 2} 16V${height - 16}${arc} ${width} 0V16`, edge),
    path("lid", `M${-width / 2} 16${arc} ${width} 0${arc} ${-width} 0`, {
      ...edge,
      fill: isAbsent(item) ? "ground" : "line",
    }),
    title(0, 54, `${item.title} ${item.name}`, { size: size + 1, colour: inkOf(item), ...style }),
    hasNote && label(0, 78, item.note ?? "", { size, ...style }),
    item.presence === "deleted" && badge("deleted", 0, height - 30, "cross", 1.5),
    policy && kindIcon(policy, 0, 16, inkOf(item)),
    file &&
      group("file", -width * 0.3, height - 32, [
        kindIcon("file", 0, 0, "accent", size / 13),
        text(size + 2, 0, file, { size, bold: true, colour: "accent", fit: width * 0.8 - size - 6 }),
      ]),
  ];
}

/** @type {Painter} */
function paintPlug({ key, width, height, name }, { size }) {
  const hasName = width > 120;
  return [
    region("halo", -width / 2 - 5, -5, width + 10, height + 10, { part: [key, "attachment"] }),
    box("body", -width / 2, 0, width, height, { fill: "running", stroke: "running", radius: 6 }),
    kindIcon("plug", hasName ? 20 - width / 2 : 0, height / 2, "ground"),
    hasName && text(14, height / 2, name, { size, bold: true, colour: "ground", ...MIDDLE }),
  ];
}

/** Authorization is a barrier, which is raised if it has allowed the latest request. @type {Painter} */
function paintApiServer(item, { size, isNarrow }) {
  const { width, height } = item;
  const hasResult = item.entries?.length === 2;
  const isOpen = hasResult && !item.isLocked;
  const colour = isOpen ? "running" : "failed";
  const x = 22 - width / 2;
  const bars = isOpen ? `M${x} 50v6M${x} 140v6` : `M${x} 50v96`;
  return [
    box("body", -width / 2, 0, width, height, { part: item.key }),
    title(size - 4 - width / 2, 23, item.name, { size: size + 2 }),
    path("barrier", bars, { stroke: hasResult ? colour : "wire", weight: 10 }),
    region("authentication", x + 14, 52, width - 44, 44, { part: "account" }),
    item.entries?.length && badge("authenticated", x + 38, 74, "tick", 1.3),
    !isNarrow && text(x + 68, 74, "Authentication", { size: 20 }),
    hasResult && badge("result", x + 38, 122, isOpen ? "tick" : "cross", 1.3),
    !isNarrow && text(x + 68, 122, "Authorization", { size: 20 }),
  ];
}

/** @type {Record<string, Painter>} */
const PAINTERS = {
  node: paintNode,
  pod: paintPod,
  image: paintChip,
  variable: paintChip,
  file: paintChip,
  registry: paintRegistry,
  claim: paintClaim,
  disk: paintDisk,
  plug: paintPlug,
  api: paintApiServer,
};
const SELECTABLE_SHAPES = ["node", "config", "claim"]; // The page has the details of these, and of Pods.

/** @param {Placed} item @param {Sheet} sheet @param {"glides" | ""} motion */
export function drawDependencyItem(item, sheet, motion = "glides") {
  const isSelectable = SELECTABLE_SHAPES.includes(item.shape) && (!item.presence || item.shape === "node");
  const meaning = { object: item.key, name: `${item.title ?? "Node"} ${item.name}` };
  const shapes = [
    (PAINTERS[item.shape] ?? paintDocument)(item, sheet),
    isSelectable && region("button", -item.width / 2, 0, item.width, item.height, meaning),
  ];
  return group(item.key, item.x, item.y, shapes, { motion });
}
