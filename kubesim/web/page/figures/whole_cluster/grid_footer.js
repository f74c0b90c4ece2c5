// @ts-check
// The notes of the nodes below a grid whose columns are too slim for them. Nodes with the same notes share an entry.

/** @import { GridLayout, GridState, Node } from "./types.js" */
/** @import { Note } from "./notes.js" */

import { isTroubled } from "./grid_columns.js";
import { NOTE_HEIGHT } from "./grid_layout.js";
import { nodeNotes } from "./live_nodes.js";
import { barrierColour } from "./nodes.js";
import { noteLine } from "./notes.js";
import { STATUS_COLOURS, troublesOf } from "../nodes.js";
import { title, widthOf } from "../shapes.js";

/** @typedef {{names: string, notes: Note[]}} Entry */

const NOTE_WIDTHS = [340, 190, 110]; // Without room for all entries, the notes get shorter.
const GAP = 12;
const NAMES_MAX = 3;

/** @param {GridState} state @param {GridLayout} layout @param {number} now */
export function gridFooter(state, layout, now) {
  if (layout.hasNotes) return { shapes: [], lines: 0, end: 0, bottom: 0 };
  const linesMax = Math.max(1, Math.floor(layout.footer.height / NOTE_HEIGHT + 0.01));
  /** @type {Entry[]} */
  let entries = [];
  for (const noteWidth of NOTE_WIDTHS) {
    entries = entriesOf(state, { ...layout, nodes: [{ ...layout.footer, width: noteWidth }] }, now);
    const flowed = flow(entries, layout);
    if (flowed.lines <= linesMax) return flowed;
  }
  const shortened = entries.map((_, count) =>
    flow([...entries.slice(0, count), { names: `+${entries.length - count} more`, notes: [] }], layout),
  );
  return shortened.findLast(({ lines }) => lines <= linesMax) ?? shortened[0];
}

/** Failures come first. @param {GridState} state @param {GridLayout} layout @param {number} now @returns {Entry[]} */
function entriesOf({ nodes, otherNodes = [], bootingNodes: booting }, layout, now) {
  const noted = [...nodes.filter(isTroubled), ...nodes.filter((node) => !isTroubled(node))]
    .map((node) => ({ name: node.name, notes: notesOf(node, layout, now) }))
    .filter(({ notes }) => notes.length);
  const alike = Map.groupBy(noted, ({ notes }) => notes.map(({ words }) => words).join());
  const entries = [...alike.values()].map((same) => ({
    names: same.length > NAMES_MAX ? `${same.length} nodes` : same.map(({ name }) => name).join(", "),
    notes: same[0].notes,
  }));
  const troubles = troublesOf(otherNodes).map((words) => ({ words, colour: "failed" }));
  if (troubles.length) entries.push({ names: "other nodes", notes: troubles });
  if (!booting) return entries;
  const names = `+${booting} node${booting === 1 ? "" : "s"}`;
  return [...entries, { names, notes: [{ words: "booting", colour: "waiting" }] }];
}

/** The status already implies the taint of a failure. @param {Node} node @param {GridLayout} layout @param {number} now @returns {Note[]} */
function notesOf(node, layout, now) {
  const { status, barrier } = node;
  const hasBarrier = barrier && (status === "Ready" || barrier === "cordoned");
  return [
    ...(status === "Ready" ? [] : [{ words: status, colour: STATUS_COLOURS[status] }]),
    ...(hasBarrier ? [{ words: barrier, colour: barrierColour(node) }] : []),
    ...nodeNotes(node, layout, now),
  ];
}

/** Places the entries like the words of a paragraph. On a phone, each begins a line. @param {Entry[]} entries @param {GridLayout} layout */
function flow(entries, { footer, font: size, isNarrow }) {
  const fitMax = footer.width - GAP;
  let x = Infinity;
  let lines = 0;
  /** @param {number} width */
  const place = (width) => {
    if (x + width > footer.width) [x, lines] = [6, lines + 1];
    x += width + GAP;
    return { x: x - width - GAP, y: footer.y + (lines - 0.5) * NOTE_HEIGHT + 2 };
  };
  const shapes = entries.map(({ names, notes }, number) => {
    x += isNarrow ? Infinity : GAP;
    const width = Math.min(fitMax, widthOf(names, size) * 1.04);
    const start = place(width);
    return [
      title(start.x, start.y, names, { size, fit: width, key: `footer ${number}` }),
      notes.map((note, index) => {
        const fit = Math.min(fitMax, widthOf(note.words, size) * 0.95 + (note.symbol ? size * 1.5 : 2));
        const point = place(fit);
        return noteLine(`footer ${number} ${index}`, note, point.x, point.y, { size, fit });
      }),
    ];
  });
  const isInLastLine = lines > 0 && (lines + 0.99) * NOTE_HEIGHT > footer.height;
  return { shapes, lines, end: isInLastLine ? x : 0, bottom: isNarrow ? footer.y + lines * NOTE_HEIGHT : 0 };
}
