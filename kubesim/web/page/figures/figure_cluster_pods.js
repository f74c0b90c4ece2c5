// @ts-check
// The Pods on the nodes of the whole-cluster figure. Their names and states use the room that is free around them.

/** @import { Layout, Node, PodDetail, State } from "./figure_cluster_types.js" */
/** @import { Pod, Point } from "./figure_types.js" */

import { isSlim, LIST_ROWS, middleOf } from "./figure_cluster_layout.js";
import { noteLine, running, shareLeft, timerNote } from "./figure_cluster_notes.js";
import { group, MIDDLE, text, widthOf } from "./figure_shapes.js";
import { badge, pod, ring } from "./figure_symbols.js";

/** @type {Record<string, string>} */
const CAPTION_COLOURS = { stopped: "failed", starting: "waiting", notReady: "unknown" };

/** Whether each Pod has a row with its name and state. @param {Node} node @param {Layout} layout */
export const listsPods = (node, layout) =>
  layout.grid.isList && node.pods.length <= LIST_ROWS && !isSlim(layout.nodes[0].width, layout);

/** @param {Node} node @param {number} index @param {Layout} layout @returns {Point} */
function centreOf({ place = 0 }, index, { nodes, grid }) {
  const cell = grid.cells[index];
  return [nodes[place].x + middleOf(cell), nodes[place].y + cell.y + cell.height / 2];
}

/** The centre of a Pod, if it is drawn on a node. @param {string} key @param {State} state @param {Layout} layout */
export function placeOfPod(key, { nodes }, layout) {
  const found = nodes.flatMap((node) =>
    node.pods.flatMap((view, index) => (view?.key === key ? [centreOf(node, index, layout)] : [])),
  );
  return found.at(0);
}

/** @param {Node} node @param {Layout} layout @param {number} now */
export function podsOf(node, layout, now) {
  const { size, cells, hasCaptions } = layout.grid;
  return node.pods.map((view, index) => {
    if (!view) return null;
    const [x, y] = centreOf(node, index, layout);
    const detail = node.details[view.letter];
    const isStale = node.machine === "powered off" && view.state === "ready";
    const symbol = [
      pod(view.key, x, y, view, { size, motion: "travels" }),
      isStale && badge(`stale ${view.key}`, x + size / 2 - 2, y - size / 2 + 2, "stale", Math.min(1, size / 46)),
    ];
    if (listsPods(node, layout)) return [symbol, podRow(view, detail, [x + cells[0].width / 2, y], layout, now)];
    const timer = running(detail.timer, now);
    if (timer && size > layout.smallPod)
      return [
        group(`timer ${view.key}`, x, y, ring("ring", size * 0.72, shareLeft(timer, now), "waiting", size / 11)),
        symbol,
      ];
    return [symbol, hasCaptions && captions(view, detail, [x, y + size / 2], layout)];
  });
}

/** The lines below a Pod. @param {Pod} view @param {PodDetail} detail @param {Point} start @param {Layout} layout */
function captions({ key, state, caption, colour }, { status, image }, [x, y], { grid, font }) {
  const fit = grid.cells[0].width;
  const fitting = [status, caption].find((words) => words && widthOf(words, font) * 0.9 < fit);
  const lines = [
    grid.hasImages && image && { words: image, colour: `pod-${colour}`, key: `image ${key}` },
    state !== "ready" &&
      fitting && { words: fitting, colour: CAPTION_COLOURS[state] ?? "quiet", key: `caption ${key}` },
  ].flatMap((line) => line || []);
  return lines.map(({ words, ...options }, index) =>
    text(x, y + (index + 1) * font * 1.15, words, { size: font, fit, ...options, ...MIDDLE }),
  );
}

/** @param {Pod} view @param {PodDetail} detail @param {Point} start @param {Layout} layout @param {number} now */
function podRow(
  { key, state, caption },
  { name, status = caption, restarts, timer },
  [x, y],
  { font, nodes, grid, padding },
  now,
) {
  const fit = nodes[0].width - grid.cells[0].width - padding;
  const counted = `${name}, ${restarts} restart${restarts === 1 ? "" : "s"}`;
  const note = timerNote(timer, now);
  const used = widthOf(status, font) * 0.92 + 6;
  const below = y + font * 0.6;
  return [
    text(x, y - font * 0.6, restarts ? counted : name, { size: font, fit, key: `name ${key}` }),
    text(x, below, status, { size: font, fit, colour: CAPTION_COLOURS[state] ?? "quiet", key: `caption ${key}` }),
    note && fit - used > font * 3 && noteLine(key, note, x + used, below, { size: font, fit: fit - used }),
  ];
}
