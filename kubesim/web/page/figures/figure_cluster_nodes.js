// @ts-check
// The nodes of the whole-cluster figure. A few Pods are listed with their names and timers; more form a grid.

/** @import { Area, Layout, Node, State } from "./figure_cluster_layout.js" */
/** @import { Pod } from "./figure_types.js" */

import { NARROW_ROW, serverOf } from "./figure_cluster_layout.js";
import { running, timerLine } from "./figure_cluster_objects.js";
import { STATUS_COLOURS } from "./figure_nodes.js";
import { box, END, label, OFF, text, title } from "./figure_shapes.js";
import { badge, pod, timer as timerRing } from "./figure_symbols.js";

const BOLD_CHARACTER_WIDTH = 0.7; // Of a wide font, in font sizes.
/** @type {Record<string, string>} */
const CAPTION_COLOURS = { stopped: "failed", starting: "waiting", notReady: "unknown" };

/**
 * Keeps the end of a name that has no room, if its start is also that of another node.
 * @param {string} name @param {Node[]} nodes @param {number} room In characters.
 */
function distinctName(name, nodes, room) {
  const kept = Math.max(1, Math.floor(room) - 1);
  const isAmbiguous = nodes.some((other) => other.name !== name && other.name.startsWith(name.slice(0, kept)));
  return name.length > room && isAmbiguous ? `…${name.slice(-kept)}` : name;
}

/** @param {Node} node @param {State} state @param {Area} area @param {Layout} layout @param {number} now */
export function nodeCard(node, state, area, layout, now) {
  const { x, y, width, height } = area;
  const { padding, font, heading } = layout;
  const { key, machine, status } = node;
  const inner = width - 2 * padding;
  const isStale = machine === "powered off" && status === "Ready";
  const server = machine === "running" ? serverOf(state, `kubelet/${node.name}`) : undefined;
  const remarks = [machine === "running" ? "" : machine, node.remark, server && `via ${server.name}`].filter(Boolean);
  // A narrow node has room for only one remark.
  const remark = (width < 290 ? remarks[0] : remarks.join(", ")) || (node.zone ? `zone ${node.zone}` : "");
  const top = y + heading;
  const fit = inner - font * 5;
  const name = distinctName(node.name, state.nodes, fit / (heading * BOLD_CHARACTER_WIDTH));
  const meaning = { part: key, object: key, name: `Node ${node.name}` };
  return [
    box(key, x, y, width, height, { ...(machine === "powered off" && OFF), ...meaning }),
    title(x + padding, top, name, { size: heading, fit }),
    text(x + width - padding, top, status, { size: font, bold: true, colour: STATUS_COLOURS[status], ...END }),
    isStale && badge(`stale ${key}`, x + width - 10, y - 2, "stale"),
    text(x + padding, top + font * 1.35, remark, {
      size: font,
      colour: machine === "running" && !server?.isStopped ? "quiet" : "failed",
      fit: inner,
    }),
    footer(node, area, layout, now),
  ];
}

/** Up to two lines below a grid of Pods, and otherwise one. @param {Node} node @param {Area} area @param {Layout} layout @param {number} now */
function footer(node, { x, y, width, height }, { padding, font, listsPods, hasSmallNodes }, now) {
  const options = { size: font, fit: width - 2 * padding };
  const podTimers = listsPods ? [] : Object.values(node.details).map((each) => each.timer);
  const timer = [node.timer, ...podTimers].find((each) => running(each, now));
  const problem = listsPods ? "" : node.problem;
  const words = [problem, node.hiddenPods && `+${node.hiddenPods} more`, node.disks && `attached disk: ${node.disks}`];
  const bottom = y + height - font * 0.9;
  return [
    timer && timerLine(node.key, x + padding, bottom, timer, now, options),
    !(timer && (listsPods || hasSmallNodes)) &&
      text(x + padding, timer ? bottom - font * 1.25 : bottom, words.filter(Boolean).join(", "), {
        ...options,
        colour: problem ? "failed" : "quiet",
      }),
  ];
}

/** The size of the Pods, how many fit in a row, the middle of the first row, and the distance between rows. @param {Layout} layout */
function podGrid({ isNarrow, listsPods, hasSmallNodes }) {
  if (listsPods && isNarrow) return { size: 36, perRow: 1, top: 66, step: NARROW_ROW };
  if (listsPods) return { size: 44, perRow: 1, top: 82, step: 58 };
  if (isNarrow) return { size: 29, perRow: 5, top: 58, step: 34 };
  return hasSmallNodes ? { size: 38, perRow: 6, top: 77, step: 0 } : { size: 44, perRow: 3, top: 82, step: 52 };
}

/** @param {Node} node @param {Area} area @param {Layout} layout @param {number} now */
export function podsOf(node, area, layout, now) {
  const { isNarrow, listsPods, padding } = layout;
  const { size, perRow, top, step } = podGrid(layout);
  const distance = Math.min(size * 1.7, (area.width - (isNarrow ? 6 : 20)) / perRow);
  return node.pods.map((view, index) => {
    if (!view) return null;
    const x = listsPods
      ? area.x + padding + size / 2 + 4
      : area.x + area.width / 2 + ((index % perRow) - (perRow - 1) / 2) * distance;
    const y = area.y + top + Math.floor(index / perRow) * step;
    const row = { x: x + size / 2 + 14, y, width: area.x + area.width - padding - x - size / 2 - 14 };
    return [pod(view.key, x, y, view, { size, motion: "travels" }), listsPods && podRow(view, node, row, layout, now)];
  });
}

/** @param {Pod} view @param {Node} node @param {{x: number, y: number, width: number}} row @param {Layout} layout @param {number} now */
function podRow({ key, letter, state, caption }, node, { x, y, width }, { font, isNarrow }, now) {
  const { name, status, restarts, timer: latest } = node.details[letter];
  const timer = running(latest, now);
  const radius = isNarrow ? 23 : 27;
  const counted = restarts ? `${restarts} restart${restarts === 1 ? "" : "s"}` : "";
  const isRoomy = width > font * 21;
  const timerWidth = timer ? 2 * radius + 8 : 0;
  const options = { size: font, fit: width - timerWidth };
  const lines = [
    { words: [name, isRoomy && counted].filter(Boolean).join(", "), colour: "text" },
    { words: status || caption, colour: CAPTION_COLOURS[state] ?? "quiet" },
    { words: !isRoomy && (timer?.label ?? counted), colour: timer ? "waiting" : "quiet" },
  ].filter(({ words }) => words);
  const lineY = (/** @type {number} */ index) => y + (index - (lines.length - 1) / 2) * font * 1.12;
  return [
    lines.map(({ words, colour }, index) =>
      text(x, lineY(index), String(words), { ...options, colour, key: `${index} ${key}` }),
    ),
    timer && [
      isRoomy &&
        label(x + width - timerWidth, lineY(1), timer.label, {
          size: font,
          colour: "waiting",
          key: `event ${key}`,
          ...END,
        }),
      timerRing(`timer ${key}`, x + width - radius, y, timer.due - now, timer.due - timer.began, {
        radius,
        size: isNarrow ? font : font - 2,
      }),
    ],
  ];
}
