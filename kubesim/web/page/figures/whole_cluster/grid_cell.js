// @ts-check
// The Pods of one workload on one node: their letters if they fit, and otherwise their number in each state.

/** @import { Area, Cell, GridLayout, Node, Row } from "./types.js" */
/** @import { Pod, Shapes } from "../types.js" */

import { isTroubled } from "./grid_columns.js";
import { CAPTION_COLOURS } from "./pods.js";
import { text, widthOf } from "../shapes.js";
import { badge, pod } from "../symbols.js";

/** @typedef {{view: Pod, count: number, words: string, width: number}} Item */

const GAP = 5;
const POD_WIDTH = 29;
const CAPTION_WIDTH_MIN = 70;
const BY_SEVERITY = ["stopped", "starting", "notReady", "terminating", "stale", "ready", "completed"];

/** @param {Row} row @param {{key: string, area: Area, node?: Node}} column @param {number} y @param {GridLayout} layout */
export function gridCell(row, { key, area, node }, y, { font, smallPod: size }) {
  const cell = row.cells[key];
  const padding = area.width > 70 ? 7 : 2;
  const end = area.x + area.width - padding;
  let x = area.x + padding;
  const pods = itemsOf(cell, end - x, font).map(({ view, count, words, width }) => {
    const centre = x + width / 2;
    x += width + GAP;
    const symbol = pod(view.key, centre, y, { ...view, letter: words }, { size, width, font, motion: "travels" });
    const name = count > 1 ? `${count} Pods of ${row.name}` : view.key.replace(/^.*\//, "");
    const tooltip = { tag: "title", key: "name", attributes: {}, children: name };
    symbol.children = [/** @type {Shapes} */ (symbol.children), tooltip];
    const one = { pod: view, name: `Pod ${view.letter}, ${name}, ${view.caption}` };
    const isStale = cell.stale?.includes(view.key);
    return [
      { ...symbol, ...(count > 1 ? { object: row.key, name, pod: undefined, isCopy: true } : one) },
      isStale && badge(`stale ${view.key}`, x - GAP, y - size / 2 + 3, "stale", 0.5),
    ];
  });
  // The Pods of a failed node share the notes of that node.
  const { words, colour } = captionOf(node && isTroubled(node) ? { ...cell, problem: "" } : cell);
  const fit = area.x + area.width - x - 5;
  const hasCaption = words && fit >= Math.min(CAPTION_WIDTH_MIN, widthOf(words, font) * 0.9);
  return [pods, hasCaption && text(x + 2, y, words, { size: font, colour, fit, key: `caption ${row.key} ${key}` })];
}

/** The most detailed symbols that fit. @param {Cell} cell @param {number} room @param {number} font @returns {Item[]} */
function itemsOf(cell, room, font) {
  const { pods, tallies } = cell;
  /** @param {Pod} view @param {number} count @param {string} words @returns {Item} */
  const item = (view, count, words, widthMin = POD_WIDTH) => {
    const width = words.length > 2 ? widthOf(words, font) + 12 : widthMin;
    return { view, count, words, width };
  };
  /** @param {(count: number) => string} wordsOf */
  const counted = (wordsOf) =>
    tallies.map(([view, count]) => item(view, count, count > 1 ? wordsOf(count) : view.letter));
  const choices = [
    pods.map((view) => item(view, 1, view.letter)),
    counted((count) => `${count} Pods`),
    counted((count) => `×${count}`),
    tallies.map(([view, count]) => item(view, count, String(count), count > 9 ? POD_WIDTH : 22)),
  ];
  const fitting = choices.find(
    (items) => items.length && items.reduce((sum, { width }) => sum + width + GAP, -GAP) <= room + 0.5,
  );
  if (fitting) return fitting;
  // "1+" is one Pod in the worst state, and others.
  const [view, count] = worstOf(cell);
  const total = tallies.reduce((sum, [, each]) => sum + each, 0);
  return [{ view, count: total, words: total > count ? `${count}+` : String(count), width: Math.min(room, 44) }];
}

/** @param {Cell} cell */
function worstOf({ tallies, stale = [] }) {
  const rankOf = (/** @type {Pod} */ { key, state }) => BY_SEVERITY.indexOf(stale.includes(key) ? "stale" : state);
  return tallies.toSorted(([a], [b]) => rankOf(a) - rankOf(b))[0];
}

/** A single new Pod is the last of its cell. @param {Cell} cell */
function captionOf(cell) {
  const { pods, problem, new: added = 0 } = cell;
  if (problem) return { words: problem, colour: CAPTION_COLOURS[worstOf(cell)[0].state] ?? "quiet" };
  const isPlain = added === pods.length || (added === 1 && pods.length === 2);
  return { words: added ? `${isPlain ? "" : `${added} `}new` : "", colour: "text" };
}
