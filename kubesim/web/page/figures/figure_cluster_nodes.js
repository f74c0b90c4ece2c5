// @ts-check
// The nodes of the whole-cluster figure, in their zones. A cordon or a taint is a barrier above a node's Pods.

/** @import { Area, Layout, Node, State } from "./figure_cluster_types.js" */

import { bottomOf, isSlim, middleOf, NOTES_MAX } from "./figure_cluster_layout.js";
import { failureNote, noteLine, restartNote, running, timerNote } from "./figure_cluster_notes.js";
import { listsPods } from "./figure_cluster_pods.js";
import { otherNodes, STATUS_COLOURS, stripedBar } from "./figure_nodes.js";
import { box, END, label, MIDDLE, OFF, text, title, widthOf } from "./figure_shapes.js";
import { badge, timer as timerRing } from "./figure_symbols.js";

const BOLD_CHARACTER_WIDTH = 0.7; // Of a wide font, in font sizes.

/** @param {Layout} layout */
export function zoneFrames({ zones, font, line }) {
  return zones.map((zone, index) => [
    box(`zone ${index}`, zone.x, zone.y, zone.width, zone.height, {
      fill: "line",
      alpha: 0.6,
      stroke: "wire",
      radius: 16,
    }),
    title(middleOf(zone), bottomOf(zone) - line * 0.62, `zone ${zone.name}`, {
      size: font,
      fit: zone.width - 12,
      ...MIDDLE,
    }),
  ]);
}

/** The nodes, those that are booting, and the summary of the others. @param {State} state @param {Layout} layout */
export function nodeBoxes({ nodes, plan, bootingNodes = 0, otherNodes: summary }, layout) {
  const places = layout.nodes.slice(0, plan.zones?.length);
  const free = places.filter((_, index) => nodes.every(({ place = 0 }) => place !== index));
  const last = layout.nodes[layout.nodes.length - 1];
  return [
    nodes.map(({ key, name, machine, place = 0 }) => {
      const { x, y, width, height } = layout.nodes[place];
      const off = machine === "powered off" && { ...OFF, stroke: "failed" };
      return box(key, x, y, width, height, { ...off, part: key, object: key, name: `Node ${name}` });
    }),
    free
      .slice(0, bootingNodes)
      .map(({ x, y, width, height }) => [
        box(`booting ${x} ${y}`, x, y, width, height, { ...OFF, stroke: "waiting" }),
        label(x + width / 2, y + height / 2, "booting", { size: layout.heading, colour: "waiting", ...MIDDLE }),
      ]),
    summary && otherNodes(summary, last.x, last.y, last.width, last.height, layout.font),
  ];
}

/** All of a node but its box and its Pods. @param {Node} node @param {State} state @param {Layout} layout @param {number} now */
export function nodeContents(node, state, layout, now) {
  const { key, status, place = 0 } = node;
  const { padding, font, heading } = layout;
  const area = layout.nodes[place];
  const x = area.x + padding;
  const inner = area.width - 2 * padding;
  const line = layout.line - 2;
  const hasStatusLine = isSlim(area.width, layout);
  const bottom = bottomOf(area) - (padding + line) / 2;
  const nameY = hasStatusLine ? bottom - line : bottom;
  const fit = hasStatusLine ? inner : inner - font * 5.2;
  const isStale = node.machine === "powered off" && status === "Ready";
  const timer = !node.pods.length && !layout.isNarrow && running(node.timer, now);
  return [
    node.barrier && barrier(key, node.barrier, area, layout),
    timer &&
      timerRing(`timer ${key}`, middleOf(area), (area.y + nameY) / 2, timer.due - now, timer.due - timer.began, {
        radius: 36,
      }),
    notesOf(node, layout, now).map((note, index) =>
      noteLine(`${key} ${index}`, note, x, nameY - (index + 1) * line - 3, { size: font, fit: inner + padding / 2 }),
    ),
    title(x, nameY, distinctName(node.name, state.nodes, fit / (heading * BOLD_CHARACTER_WIDTH)), {
      size: heading,
      fit,
    }),
    text(hasStatusLine ? x : x + inner, bottom, status, {
      size: font,
      bold: true,
      colour: STATUS_COLOURS[status],
      ...(!hasStatusLine && END),
    }),
    isStale &&
      badge(`stale ${key}`, hasStatusLine ? x + font * 4.5 : x + inner - font * 4.5, bottom, "stale", font / 16),
  ];
}

/** The most important notes, from the bottom up. @param {Node} node @param {Layout} layout @param {number} now */
function notesOf(node, layout, now) {
  const isListed = listsPods(node, layout);
  const podTimers = isListed ? [] : Object.values(node.details).map((each) => each.timer);
  const notes = [
    node.machine !== "running" && failureNote(node.machine),
    node.hiddenPods && { words: `+${node.hiddenPods} more`, colour: "quiet" },
    !isListed && node.problem && { words: node.problem, colour: "failed" },
    timerNote(
      [node.timer, ...podTimers].find((each) => running(each, now)),
      now,
    ),
    node.link.state === "noHeartbeats" && failureNote("no heartbeats"),
    node.isRestarted && restartNote("kubelet restarted"),
  ];
  return notes.flatMap((note) => note || []).slice(0, NOTES_MAX);
}

/** @param {string} key @param {string} words @param {Area} area @param {Layout} layout */
function barrier(key, words, area, { barrier: room, font }) {
  const colour = words === "cordoned" ? "waiting" : "unknown";
  const { x, width } = area;
  const y = area.y - 4;
  const shown = widthOf(words, font) < width - 20 ? words : words.split(":")[0];
  const plate = widthOf(shown, font) + 10;
  return [
    stripedBar(key, x, y, width, room, colour),
    box(`plate ${key}`, middleOf(area) - plate / 2, y, plate, room, { fill: colour, stroke: colour, radius: 0 }),
    title(middleOf(area), y + room / 2, shown, { size: font, colour: "ground", fit: plate, ...MIDDLE }),
  ];
}

/**
 * Keeps the end of a name that has no room, if its start is also that of another node.
 * @param {string} name @param {Node[]} nodes @param {number} room In characters.
 */
function distinctName(name, nodes, room) {
  const kept = Math.max(1, Math.floor(room) - 1);
  const isAmbiguous = nodes.some((other) => other.name !== name && other.name.startsWith(name.slice(0, kept)));
  return name.length > room && isAmbiguous ? `…${name.slice(-kept)}` : name;
}
