// @ts-check
// The columns of the grid of workloads: the nodes with their zones, those that are booting, and the Pods without a node.

/** @import { Area, GridLayout, GridState, Line, Node } from "./types.js" */

import { bottomOf, middleOf, zoneAreas } from "./layout.js";
import { nodeNotes } from "./live_nodes.js";
import { barrierColour, namesFitBesideStatus, nodeBoxes, nodeContents } from "./nodes.js";
import { distinctName, troublesOf } from "../nodes.js";
import { box, label, MIDDLE, OFF, path, text, title, widthOf } from "../shapes.js";
import { badge } from "../symbols.js";

const SLIM_BARRIER_HEIGHT = 7;
const HEADER_LINES_MAX = 4;

/** @param {Node} node */
export const isTroubled = ({ status, machine, link }) =>
  status !== "Ready" || machine !== "running" || link.state === "noHeartbeats";

/** The area of each key of a row's cells. @param {GridState} state @param {GridLayout} layout @returns {{key: string, area: Area, node?: Node}[]} */
export const columnsOf = ({ nodes, otherNodes }, layout) => [
  ...nodes.map((node) => ({ key: node.key, area: layout.nodes[node.place ?? 0], node })),
  ...(otherNodes ? [{ key: "other", area: layout.nodes[layout.nodes.length - 1] }] : []),
  { key: "", area: layout.unscheduled },
];

/** The columns that are the same in each block. @param {GridState} state @param {GridLayout} layout @param {number} now */
export function gridColumns(state, layout, now) {
  const headers = { ...layout, nodes: layout.nodes.map((area) => ({ ...area, height: layout.header })) };
  return [
    nodeBoxes({ ...state, otherNodes: undefined, bootingNodes: 0 }, layout),
    state.nodes.map((node) =>
      layout.hasNotes
        ? nodeContents(node, state, headers, now, nodeNotes(node, headers, now), !namesFitBesideStatus(state, headers))
        : slimHeader(node, state, layout),
    ),
    bootingColumn(state, layout),
    otherColumn(state, layout),
    zoneBrackets(state, layout),
  ];
}

/** A sign and a name, or only its number. The footer has the notes. @param {Node} node @param {GridState} state @param {GridLayout} layout */
function slimHeader(node, { nodes }, { nodes: areas, header, font: size }) {
  const { key, status, machine, barrier, place = 0 } = node;
  const area = areas[place];
  const fit = Math.max(area.width - 2, size * 1.5); // Two digits always fit.
  const numberOf = (/** @type {Node} */ { name }) => /\d+$/.exec(name)?.[0];
  const number = nodes.every((other) => other === node || numberOf(other) !== numberOf(node)) && numberOf(node);
  const fits = nodes.every(({ name }) => widthOf(name, size) * 1.03 <= fit);
  const name = (!fits && number) || distinctName(node.name, nodes, fit, size);
  const trouble = machine === "powered off" && status === "Ready" ? "stale" : "cross";
  const sign = status === "Unknown" ? "unknown" : isTroubled(node) ? trouble : "tick";
  const bar = { fill: barrierColour(node), stroke: "none", radius: 3 };
  return [
    barrier && box(`barrier ${key}`, area.x, area.y - 2, area.width, SLIM_BARRIER_HEIGHT, bar),
    badge(`sign ${key}`, middleOf(area), area.y + header - 29, sign, 0.7),
    title(middleOf(area), area.y + header - 11, name, { size, fit, ...MIDDLE }),
  ];
}

/** The lines of a header, from the bottom up. @param {string[]} lines @param {Area} area @param {(words: string) => string} colourOf @param {GridLayout} layout */
const headerLines = (lines, area, colourOf, { header, line, font: size }) =>
  lines.map((words, index) =>
    text(middleOf(area), area.y + header - 12 - index * line, words, {
      size,
      colour: colourOf(words),
      fit: area.width,
      brief: words.replace("powered off", "off"),
      ...MIDDLE,
    }),
  );

/** @param {GridState} state @param {GridLayout} layout */
function bootingColumn({ nodes, bootingNodes: count }, layout) {
  if (!count) return [];
  const area = layout.nodes[nodes.length];
  const lines = area.width > 64 ? ["booting", `+${count}`] : [`+${count}`];
  return [
    box("booting", area.x, area.y, area.width, area.height, { ...OFF, stroke: "waiting" }),
    headerLines(lines, area, () => "waiting", layout),
  ];
}

/** @param {GridState} state @param {GridLayout} layout */
function otherColumn({ otherNodes }, layout) {
  if (!otherNodes) return [];
  const area = layout.nodes[layout.nodes.length - 1];
  const [heading, ...counts] = otherNodes;
  const troubles = troublesOf(otherNodes);
  const outline = { object: "", name: otherNodes.join(", "), ...(troubles.length > 0 && { stroke: "failed" }) };
  const frame = box("other nodes", area.x, area.y, area.width, area.height, outline);
  if (layout.hasNotes) {
    const healthy = counts.slice(0, -1).filter((words) => !troubles.includes(words));
    const lines = [heading, ...troubles, ...healthy].slice(0, HEADER_LINES_MAX).toReversed();
    return [frame, headerLines(lines, area, (words) => (troubles.includes(words) ? "failed" : "text"), layout)];
  }
  const lines = heading.split(" ").slice(0, area.width > 48 && !troubles.length ? 2 : 1);
  const signY = area.y + layout.header - 29;
  return [
    frame,
    troubles.length > 0 && badge("sign other", middleOf(area), signY, signOfOthers(troubles), 0.7),
    headerLines(lines.toReversed(), area, () => "text", layout),
  ];
}

/** @param {string[]} troubles */
function signOfOthers(troubles) {
  if (troubles.some((words) => words.endsWith("powered off"))) return "stale";
  return troubles.every((words) => words.endsWith("Unknown")) ? "unknown" : "cross";
}

/** It counts only the Pods of its block. @param {Line[]} lines @param {GridLayout} layout */
export function unscheduledColumn(lines, layout) {
  const tallies = lines.flatMap((line) => (typeof line === "string" ? [] : (line.cells[""]?.tallies ?? [])));
  const count = tallies.reduce((sum, [, each]) => sum + each, 0);
  const area = layout.unscheduled;
  const slim = area.width >= 35 ? ["node", "no"] : ["–"];
  const words = area.width > 84 ? ["no node", count ? `${count} Pending` : ""] : slim;
  const options = { fill: "ground", stroke: count ? "waiting" : "line", part: "unscheduled" };
  return [
    box("unscheduled", area.x, area.y, area.width, area.height, options),
    headerLines(words, area, () => (count ? "waiting" : "quiet"), layout),
  ];
}

/** A bracket below the neighbouring nodes of each zone. @param {GridState} state @param {GridLayout} layout */
function zoneBrackets({ plan: { zones = [] } }, { nodes, font: size }) {
  const areas = zoneAreas(zones, nodes, nodes.length, 0, 0);
  // All zones have the same form. Their names differ in their endings: eu-west-1a, eu-west-1b.
  const choices = [areas.map(({ name }) => `zone ${name}`), areas.map(({ name }) => name)];
  const labels =
    choices.find((all) => all.every((words, index) => widthOf(words, size) * 0.92 <= areas[index].width - 2)) ??
    areas.map(({ name }) => name.replace(/^.*-/, ""));
  return areas.map((zone, index) => {
    const y = bottomOf(zone) + 2;
    return [
      path(`zone ${zone.x}`, `M${zone.x + 2} ${y - 2}v4h${zone.width - 4}v-4`, { stroke: "quiet", weight: 1.5 }),
      label(middleOf(zone), y + 12, labels[index], { size, fit: zone.width - 2, ...MIDDLE }),
    ];
  });
}
