// @ts-check
// The clients, Services, Pods and NetworkPolicies on the path of a request, with their labels and selectors as tags.

/** @import { Layout } from "./layout.js" */
/** @import { Area, Backend, Client, Group, Policy, Service, Tag } from "./types.js" */
/** @import { ShapeOptions } from "../shapes.js" */

import { centre, TAG_LINES } from "./layout.js";
import { box, END, group, label, MIDDLE, OFF, path, region, text, title, widthOf } from "../shapes.js";
import { badge, pod } from "../symbols.js";

const SELECTOR_INDENT = 58; // On a phone, the word "selector" is beside the tags if they have enough room.

/** @param {string} key @param {Area} place @param {ShapeOptions} [options] */
export const boxAt = (key, { x, y, width, height }, options) => box(key, x, y, width, height, options);
/** The options of a shape that stands for an object. @param {string} key */
export const selectable = (key) => ({ part: key, object: key, name: key });
/** `web` for `Pod default/web`. @param {string} key */
export const nameOf = (key) => key.split(/[ /]/).at(-1) ?? "";

/**
 * A label or a requirement, with a tick or a cross if it is compared. `y` is its middle.
 * @param {string} key @param {number} x @param {number} y @param {Tag} tag @param {number} room @param {Layout} layout
 */
function tagShape(key, x, y, { text: words, matches }, room, { line, isNarrow }, part = "") {
  const size = isNarrow ? 13 : Math.max(16, line * 0.56);
  const isCompared = matches !== undefined;
  const verdict = matches ? "running" : "failed";
  const stroke = isCompared ? verdict : "wire";
  const indent = isCompared ? line + 1 : line / 2;
  const width = Math.min(room, indent + widthOf(words, size) + 10);
  const half = line / 2;
  const outline = `M0 0L8 ${-half}H${width}V${half}H8z`;
  return group(key, x, y, [
    path("tag", outline, {
      fill: isCompared ? verdict : "ground",
      alpha: isCompared ? 0.12 : 1,
      stroke,
      weight: 1.5,
      part,
    }),
    isCompared && badge("sign", half + 1, 0, matches ? "tick" : "cross", line / 32),
    text(indent, 0, words, { size, fit: width - indent - 2, key: "words" }),
  ]);
}

/** @param {Tag[]} tags @param {number} x @param {number} y @param {number} room @param {Layout} layout */
const tagColumn = (tags, x, y, room, layout, { isSelector = false } = {}) =>
  tags.map((tag, index) => {
    const part = isSelector || tag.matches !== undefined ? "selector" : "";
    return tagShape(`tag ${index}`, x, y + index * TAG_LINES * layout.line, tag, room, layout, part);
  });

/** The kind of an object above its name. @param {string} key @param {number} x @param {number} y @param {number} fit @param {Layout} layout */
export const heading = (key, x, y, fit, { font, line }) => [
  label(x, y + line * 0.7, key.split(" ")[0], { size: font, fit }),
  title(x, y + line * 1.6, nameOf(key), { size: font * 1.18, fit }),
];

/** @param {Client} client @param {Layout} layout */
export function clientCard({ key, name, pod: view, tags = [], isIsolated }, layout) {
  const { font, padding, podSize, isNarrow } = layout;
  const { x, y, width, height } = layout.clients[key];
  const top = layout.hasClientTags ? Math.max(4, (height - 160) / 2) : (height - 96) / 2;
  const [iconX, iconY] = isNarrow ? [28, 23] : [width / 2, top + 34];
  const barrier = isNarrow ? `M0 ${height + 6}H${width}` : `M${width + 6} 0V${height}`;
  const part = view ? "" : key;
  return group(`client ${key}`, x, y, [
    box("card", 0, 0, width, height, key.startsWith("Node ") ? selectable(key) : { part }),
    view ? pod(key, iconX, iconY, view, { size: podSize }) : label(iconX, iconY, "client", { size: font, ...MIDDLE }),
    isNarrow
      ? title(56, iconY, name, { size: font, fit: width - 60 })
      : title(iconX, top + (view ? 54 + podSize / 2 : 60), name, { size: font, fit: width - 8, ...MIDDLE }),
    tagColumn(tags, padding / 2, isNarrow ? 55 : top + 108, width - padding, layout),
    isIsolated && path("barrier", barrier, { stroke: "waiting", weight: 7 }),
  ]);
}

/** @param {Service} service @param {Layout} layout */
export function serviceCard({ key, address = "", ports, selector = [], isMissing }, layout) {
  const { line, padding, isNarrow } = layout;
  const size = isNarrow ? 13 : 16;
  const { x, y, width, height } = layout.services[key];
  const fit = width - 2 * padding;
  const first = isNarrow ? 1.85 : 2.85;
  const isCrowded = isNarrow && selector.some((tag) => SELECTOR_INDENT + line + widthOf(tag.text, size) + 3 > fit);
  const indent = isNarrow && !isCrowded ? SELECTOR_INDENT : 0;
  /** @param {number} lines @param {string} name @param {string} value @param {string} part */
  const row = (lines, name, value, part, colour = "text") => [
    region(part, padding / 2, (lines - 0.5) * line, width - padding, line, { part, radius: 6 }),
    label(padding, lines * line, name, { size }),
    text(width - padding, lines * line, value, {
      size,
      colour,
      bold: colour !== "text",
      fit: fit - widthOf(name, size),
      ...END,
    }),
  ];
  return group(key, x, y, [
    box("card", 0, 0, width, height, isMissing ? { ...OFF, part: key } : selectable(key)),
    isNarrow
      ? title(padding, line * 0.75, `Service ${nameOf(key)}`, { size: 14, fit })
      : heading(key, padding, 2, fit, layout),
    isMissing && text(width / 2, first * line, "does not exist", { size, colour: "failed", ...MIDDLE }),
    address && row(first, /^[\d.]+$/.test(address) ? "IP" : "", address, "addresses"),
    ports && row(first + 1, "port", ports.text, "ports", ports.matches === false ? "failed" : "text"),
    selector.length && !isCrowded && label(padding, (first + 2.15) * line, "selector", { size }),
    tagColumn(selector, padding + indent, (first + (isNarrow ? 2.15 : 3.2)) * line, fit - indent, layout, {
      isSelector: true,
    }),
  ]);
}

/** @param {Group} pods @param {Layout} layout */
export function groupCard({ key, workload, note, tags, backends, hidden, listens }, layout) {
  const { line, padding, isNarrow } = layout;
  const size = isNarrow ? 13 : 16;
  const { x, y, width, height } = layout.groups[key];
  const left = isNarrow ? padding : 54 + layout.podSize / 2;
  const top = isNarrow ? 25 : (height - (3.3 + layout.groupTags(key) * TAG_LINES) * line) / 2;
  const fit = width - left - 6;
  const isBare = backends[0]?.pod.key === workload;
  const remark = [listens || (!hidden && note), hidden && `+${hidden} more`].filter(Boolean).join(", ");
  return [
    group(`group ${key}`, x, y, [
      box("card", 0, 0, width, height, isBare ? {} : selectable(workload)),
      isNarrow
        ? title(left, top + 1.6 * line, nameOf(workload), { size: 14, fit })
        : heading(workload, left, top, fit, layout),
      text(left, top + 2.55 * line, remark, {
        size,
        fit,
        colour: listens ? "failed" : "quiet",
        bold: Boolean(listens),
      }),
      tagColumn(tags, left, top + 3.75 * line, fit, layout),
    ]),
  ];
}

/** A Pod, with the port to which the latest request was sent. @param {Backend} backend @param {Layout} layout */
export function backendShapes({ pod: view, port, isClosed, openPort }, { pods, moved, podSize, isNarrow }) {
  const line = isNarrow ? 18 : 24;
  const size = isNarrow ? 13 : 16;
  const width = isNarrow ? 40 : 52;
  const colour = isClosed ? "failed" : "running";
  const look = { fill: "ground", stroke: colour, dash: isClosed ? "4 3" : "none", radius: 4, part: "ports" };
  return [
    port &&
      group(`port ${view.key}`, ...moved(pods[view.key], -(podSize + (isNarrow ? line : width)) / 2), [
        box("socket", -width / 2, -line / 2, width, line, look),
        text(0, 0, port, { size, colour, bold: true, ...MIDDLE }),
        openPort &&
          !isNarrow && [
            box("open", -width / 2, -line * 1.5 - 2, width, line, { ...look, stroke: "running", dash: "none" }),
            text(0, -line - 2, openPort, { size, colour: "running", bold: true, ...MIDDLE }),
          ],
      ]),
    pod(view.key, ...pods[view.key], view, { size: podSize }),
  ];
}

/** @param {Policy} policy @param {Area} place @param {Layout} layout */
export function policyCard({ key, name, selects, verb, allows }, { x, y, width, height }, layout) {
  const { padding, isNarrow } = layout;
  const size = isNarrow ? 13 : 16;
  const step = (height - 4) / 4;
  const left = isNarrow ? 62 : 118;
  const room = width - left - 4;
  const kind = isNarrow ? "Policy" : "NetworkPolicy";
  return group(`${key} ${verb}`, x, y, [
    box("card", 0, 0, width, height, { ...selectable(key), stroke: "waiting" }),
    title(padding, step * 0.55, `${kind} ${name}`, { size, fit: width - 2 * padding }),
    label(padding, step * 1.5, "selects", { size }),
    tagShape("selects", left, step * 1.5, selects, room, layout),
    label(padding, step * 2.52, isNarrow ? verb.split(" ")[1] : verb, { size }),
    !allows.length && title(left + 4, step * 2.52, "nowhere", { size, colour: "waiting" }),
    allows.map((tag, index) => tagShape(`allows ${index}`, left, step * (2.52 + index * 1.02), tag, room, layout)),
  ]);
}

/** A short text on a plain background, which may cover lines. @param {string} key @param {Area} place @param {string} words @param {Layout} layout */
export function note(key, place, words, { isNarrow }) {
  const size = isNarrow ? 13 : 16;
  const [first, ...others] = words.split(" ");
  const lines = [first];
  for (const word of others) {
    const longer = `${lines.at(-1)} ${word}`;
    if (widthOf(longer, size) <= place.width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  const width = Math.max(...lines.map((each) => widthOf(each, size)));
  const step = size * 1.25;
  return group(`${key} ${place.x} ${place.y}`, centre(place)[0], place.y, [
    box("ground", -width / 2, 0, width, step * lines.length, { fill: "ground", stroke: "none", radius: 4 }),
    lines.map((each, index) => text(0, step * (index + 0.5), each, { size, colour: "failed", bold: true, ...MIDDLE })),
  ]);
}
