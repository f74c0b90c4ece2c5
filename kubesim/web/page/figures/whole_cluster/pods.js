// @ts-check
// The Pods on the nodes of the whole-cluster figure. Their captions use the room that is free around them.

/** @import { Layout, Node, PodDetail, State } from "./types.js" */
/** @import { Pod, Point } from "../types.js" */

import { middleOf } from "./layout.js";
import { running, shareLeft } from "./notes.js";
import { group, MIDDLE, text, widthOf } from "../shapes.js";
import { badge, pod, ring } from "../symbols.js";

/** @type {Record<string, string>} */
export const CAPTION_COLOURS = { stopped: "failed", starting: "waiting", notReady: "unknown" };

/** @param {Node} node @param {number} index @param {Layout} layout @returns {Point} */
function centreOf({ place = 0 }, index, { nodes, grid }) {
  const cell = grid.cells[index];
  return [nodes[place].x + middleOf(cell), nodes[place].y + cell.y + cell.height / 2];
}

/** The centre of a Pod, if it is drawn on a node. @param {string} key @param {State} state @param {Layout} layout */
export function placeOfPod(key, { nodes }, layout) {
  if (layout.pods) return layout.pods.get(key);
  const found = nodes.flatMap((node) =>
    node.pods.flatMap((view, index) => (view?.key === key ? [centreOf(node, index, layout)] : [])),
  );
  return found.at(0);
}

/** @param {Node} node @param {Layout} layout @param {number} now */
export function podsOf(node, layout, now) {
  const { size, hasCaptions } = layout.grid;
  return node.pods.map((view, index) => {
    if (!view) return null;
    const [x, y] = centreOf(node, index, layout);
    const detail = node.details[view.letter];
    const symbol = [pod(view.key, x, y, view, { size, motion: "travels" }), staleBadge(node, view, [x, y], size)];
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

/** Marks a Pod that the API still shows as ready. @param {Node} node @param {Pod} view @param {Point} centre @param {number} size */
export function staleBadge({ machine }, { key, state }, [x, y], size) {
  const isStale = machine === "powered off" && state === "ready";
  return isStale && badge(`stale ${key}`, x + size / 2 - 2, y - size / 2 + 2, "stale", Math.min(1, size / 46));
}
