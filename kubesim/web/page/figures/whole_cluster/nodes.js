// @ts-check
// The nodes of the whole-cluster figure, in their zones. A cordon or a taint is a barrier above a node's Pods.

/** @import { Area, Layout, Node, State } from "./types.js" */

import { bottomOf, isSlim, middleOf, NOTES_MAX } from "./layout.js";
import { failureNote, firstDue, fitsWithSymbol, noteLine, restartNote, running, timerNote } from "./notes.js";
import { BOLD_CHARACTER_WIDTH, distinctName, otherNodes, STATUS_COLOURS, stripedBar } from "../nodes.js";
import { box, END, label, MIDDLE, OFF, text, title, widthOf } from "../shapes.js";
import { badge, timer as timerRing } from "../symbols.js";

/** @type {Record<string, string>} */
const EFFECT_COLOURS = { NoSchedule: "unknown", NoExecute: "failed" };
const STATUS_WIDTH = 5.7; // The longest status and the gap before it, in font sizes.

/** @param {State} state @param {Layout} layout */
export function zoneFrames(state, layout) {
  return layout.zones.map((zone, index) => [
    box(`zone ${index}`, zone.x, zone.y, zone.width, zone.height, {
      fill: "line",
      alpha: 0.6,
      stroke: "wire",
      radius: 16,
    }),
    zoneCaption(zone, state, layout),
  ]);
}

/** A zone's name and a tally of its Pods, if all are drawn. Like the scheduler, it ignores terminating and completed Pods. @param {Area & {name: string}} zone @param {State} state @param {Layout} layout */
function zoneCaption(zone, { nodes, otherNodes: summary }, { font, line, padding, isNarrow }) {
  const members = nodes.filter((node) => node.zone === zone.name);
  const pods = members
    .flatMap((node) => node.pods)
    .filter((view) => view && !["terminating", "completed"].includes(view.state));
  const name = `zone ${zone.name}`;
  const unit = pods.length === 1 ? "Pod" : "Pods";
  const words = isNarrow ? name : `${name}: ${pods.length} ${unit}`;
  const y = bottomOf(zone) - line * 0.62;
  const step = font + 3;
  const left = padding + widthOf(words, font) + 4;
  if (summary || members.some((node) => node.hiddenPods) || left + pods.length * step > zone.width)
    return title(middleOf(zone), y, name, { size: font, fit: zone.width - 12, ...MIDDLE });
  return [
    title(zone.x + padding, y, words, { size: font }),
    pods.map((_, index) =>
      box(`tally ${zone.x} ${zone.y} ${index}`, zone.x + left + index * step, y - font / 2, step - 3, font, {
        fill: "quiet",
        stroke: "none",
        radius: 4,
      }),
    ),
  ];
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

/** Whether every name has room beside a status. @param {State} state @param {Layout} layout */
export function namesFitBesideStatus(state, layout) {
  const room = layout.nodes[0].width - 2 * layout.padding - layout.font * STATUS_WIDTH;
  return state.nodes.every(({ name }) => name.length * layout.heading * BOLD_CHARACTER_WIDTH <= room);
}

/** All of a node but its box and its Pods. @param {Node} node @param {State} state @param {Layout} layout @param {number} now */
export function nodeContents(node, state, layout, now, notes = notesOf(node, layout, now), isStacked = false) {
  const { key, status, place = 0 } = node;
  const { padding, font, heading } = layout;
  const area = layout.nodes[place];
  const x = area.x + padding;
  const inner = area.width - 2 * padding;
  const line = layout.line - 2;
  const hasStatusLine = isStacked || isSlim(area.width, layout);
  const bottom = bottomOf(area) - (padding + line) / 2;
  const nameY = hasStatusLine ? bottom - line : bottom;
  const fit = hasStatusLine ? inner : inner - font * STATUS_WIDTH;
  const isStale = node.machine === "powered off" && status === "Ready";
  const timer = !node.pods.length && !layout.isNarrow && !layout.isLive && running(node.timer, now);
  return [
    node.barrier && barrier(node, area, layout),
    timer &&
      timerRing(`timer ${key}`, middleOf(area), (area.y + nameY) / 2, timer.due - now, timer.due - timer.began, {
        radius: 36,
      }),
    notes.map((note, index) =>
      noteLine(`${key} ${index}`, note, x, nameY - (index + 1) * line - 3, { size: font, fit: inner + padding / 2 }),
    ),
    title(x, nameY, distinctName(node.name, state.nodes, fit, heading), {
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
  const timer = running(node.timer, now) ?? firstDue(Object.values(node.details), now);
  const countdown = timerNote(timer, now);
  const notes = [
    node.machine !== "running" && failureNote(node.machine),
    node.hiddenPods && { words: `+${node.hiddenPods} more`, colour: "quiet" },
    node.problem && { words: node.problem, colour: "failed" },
    countdown,
    node.link.state === "noHeartbeats" && failureNote("no heartbeats"),
    node.isRestarted && restartNote("kubelet restarted"),
  ];
  const shown = notes.flatMap((note) => note || []).slice(0, NOTES_MAX);
  if (!timer || !countdown || shown.at(-1) !== countdown) return shown;
  const { width } = layout.nodes[0];
  if (!isSlim(width, layout) || fitsWithSymbol(countdown.words, layout.font, width - 1.5 * layout.padding))
    return shown;
  // A slim node has the timer's label on a separate line, if its last row of Pods is free.
  const { cells } = layout.grid;
  const hasRoom = node.pods.length && node.pods.every((_, index) => cells[index].y < cells[cells.length - 1].y);
  return [
    ...shown.slice(0, -1),
    { ...countdown, words: `${countdown.brief} left` },
    ...(hasRoom ? [{ words: timer.label, colour: countdown.colour }] : []),
  ];
}

/** @param {Node} node */
export const barrierColour = ({ barrier: words, taintEffect = "" }) =>
  words === "cordoned" ? "waiting" : EFFECT_COLOURS[taintEffect];

/** @param {Node} node @param {Area} area @param {Layout} layout */
function barrier(node, area, { barrier: room, font }) {
  const { key, barrier: words = "", taintEffect = "" } = node;
  const isCordon = words === "cordoned";
  const colour = barrierColour(node);
  const { x, width } = area;
  const y = area.y - 4;
  const choices = isCordon ? [] : [`${words}:${taintEffect}`, words, taintEffect];
  const shown = choices.find((each) => widthOf(each, font) < width - 20) ?? words.split(":")[0];
  const plate = widthOf(shown, font) + 10;
  return [
    stripedBar(key, x, y, width, room, colour),
    box(`plate ${key}`, middleOf(area) - plate / 2, y, plate, room, { fill: colour, stroke: colour, radius: 0 }),
    title(middleOf(area), y + room / 2, shown, { size: font, colour: "ground", fit: plate, ...MIDDLE }),
  ];
}
