// @ts-check
// Parts that the figures with nodes share.

import { box, card, label, MIDDLE, path, title } from "./shapes.js";

const STRIPE_WIDTH = 11;
export const BOLD_CHARACTER_WIDTH = 0.7; // Of a wide font, in font sizes.

/** @type {Record<string, string>} */
export const STATUS_COLOURS = { Ready: "running", NotReady: "failed", Unknown: "unknown" };

/**
 * Keeps the end of a name that has no room, if its start is also that of another node. It drops a domain.
 * @param {string} name @param {{name: string}[]} nodes @param {number} width @param {number} size
 */
export function distinctName(name, nodes, width, size) {
  const room = width / (size * BOLD_CHARACTER_WIDTH);
  const kept = Math.max(1, Math.floor(room) - 1);
  const isAmbiguous = nodes.some((other) => other.name !== name && other.name.startsWith(name.slice(0, kept)));
  if (name.length <= room || !isAmbiguous) return name;
  const host = name.split(".")[0];
  const isUnique = nodes.every((other) => other.name === name || other.name.split(".")[0] !== host);
  const distinct = isUnique ? host : name;
  return distinct.length > room ? `…${distinct.slice(-kept)}` : distinct;
}

/** The counts of failed nodes in a summary, which begins with all nodes and ends with their Pods. @param {string[]} lines */
export const troublesOf = (lines) => lines.slice(1, -1).filter((words) => !words.endsWith(" Ready"));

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
    counts.map((words, index) => {
      const colour = troublesOf([heading, ...counts]).includes(words) ? "failed" : "quiet";
      return label(middle, top + (index + 1) * (size + 6), words, { size, colour, fit: width - 4, ...MIDDLE });
    }),
  ];
}

/**
 * The barrier of a node that gets no new Pods.
 * @param {string} key @param {number} x @param {number} y @param {number} width @param {number} height @param {string} colour
 */
export function stripedBar(key, x, y, width, height, colour) {
  const count = Math.floor(width / (2 * STRIPE_WIDTH));
  const stripe = `h${STRIPE_WIDTH}l${-STRIPE_WIDTH} ${height}h${-STRIPE_WIDTH}z`;
  const stripes = Array.from(
    { length: count },
    (_, index) => `M${x + STRIPE_WIDTH + (index * width) / count} ${y}${stripe}`,
  );
  return [
    box(`barrier ${key}`, x, y, width, height, { fill: "ground", stroke: colour, radius: 3 }),
    path(`stripes ${key}`, stripes.join(""), { fill: colour, stroke: "none" }),
  ];
}
