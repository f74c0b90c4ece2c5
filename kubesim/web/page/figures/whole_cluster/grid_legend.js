// @ts-check
// The legend below a running cluster's grid. It explains the marks that are drawn.

/** @import { GridLayout, GridState } from "./types.js" */
/** @import { PodState } from "../types.js" */

import { NOTE_HEIGHT } from "./grid_layout.js";
import { label, widthOf } from "../shapes.js";
import { badge, pod } from "../symbols.js";

/** @typedef {PodState | "stale" | "unknown"} Mark */

/** Without room for all, the last ones are left out. @type {[Mark, string][]} */
const ENTRIES = [
  ["stale", "off, but still shows as ready"],
  ["unknown", "state unknown"],
  ["terminating", "terminating"],
  ["starting", "not ready yet"],
];
const SYMBOL_WIDTH = 22;
const GAP = 10;
const INSET = 6;

/** @param {GridState} state */
function drawnMarks({ grid, nodes }) {
  const cells = grid.rows.flatMap((row) => Object.values(row.cells));
  /** @type {Set<string>} */
  const marks = new Set(cells.flatMap(({ tallies }) => tallies.map(([view]) => view.state)));
  const hasStaleNode = nodes.some(({ machine, status }) => machine === "powered off" && status === "Ready");
  if (hasStaleNode || cells.some(({ stale }) => stale)) marks.add("stale");
  if (marks.has("notReady") || nodes.some(({ status }) => status === "Unknown")) marks.add("unknown");
  return marks;
}

/**
 * It fills the last line from the right, up to the notes of the nodes. On a phone, each entry has a line below them.
 * @param {GridState} state @param {GridLayout} layout @param {{end: number, bottom: number}} notes
 */
export function gridLegend(state, { footer, font: size, isNarrow }, notes) {
  const marks = drawnMarks(state);
  const entries = ENTRIES.filter(([mark]) => marks.has(mark));
  let x = footer.width;
  const shapes = entries.map(([mark, words], index) => {
    if (isNarrow) return entry(mark, words, INSET, notes.bottom + (index + 0.5) * NOTE_HEIGHT + 2, size);
    x -= SYMBOL_WIDTH + widthOf(words, size) + GAP;
    return x >= notes.end && entry(mark, words, x, footer.y + footer.height - NOTE_HEIGHT / 2 + 2, size);
  });
  return { shapes, bottom: isNarrow ? notes.bottom + entries.length * NOTE_HEIGHT : 0 };
}

/** @param {Mark} mark @param {string} words @param {number} x @param {number} y @param {number} size */
function entry(mark, words, x, y, size) {
  const key = `legend ${mark}`;
  const blank = { key: "", letter: "", suffix: "", caption: "", colour: 1 };
  const symbol =
    mark === "stale" || mark === "unknown"
      ? badge(key, x + 8, y, mark, 0.7)
      : pod(key, x + 8, y, { ...blank, state: mark }, { size: 15, hasLetter: false });
  return [symbol, label(x + SYMBOL_WIDTH, y, words, { size, key })];
}
