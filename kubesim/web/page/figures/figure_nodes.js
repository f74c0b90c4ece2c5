// @ts-check
// Parts that the figures with nodes share.

import { card, label, MIDDLE, title } from "./figure_shapes.js";

/** @type {Record<string, string>} */
export const STATUS_COLOURS = { Ready: "running", NotReady: "failed", Unknown: "unknown" };

/**
 * The summary of the nodes that have no place. It opens the details.
 * @param {string[]} lines @param {number} x @param {number} y @param {number} width @param {number} height @param {number} size
 */
export function otherNodes([heading, ...counts], x, y, width, height, size) {
  if (!heading) return [];
  const middle = x + width / 2;
  const top = y + height / 2 - (counts.length * (size + 6)) / 2;
  return [
    card("other nodes", x, y, width, height, { fill: "panel", object: "", name: `${heading}: ${counts.join(", ")}` }),
    title(middle, top, heading, { size: size + 2, ...MIDDLE }),
    counts.map((words, index) => label(middle, top + (index + 1) * (size + 6), words, { size, ...MIDDLE })),
  ];
}
