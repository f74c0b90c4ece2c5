// @ts-check
// The rows of the grid of workloads, each with its name, its count and its verdict, and their sum above them.

/** @import { GridLayout, GridState, Line, Row, WorkloadGrid } from "./types.js" */

import { gridCell } from "./grid_cell.js";
import { columnsOf } from "./grid_columns.js";
import { namedKind } from "./grid_layout.js";
import { briefNames } from "./grid_names.js";
import { box, END, label, path, region, text, title, widthOf } from "../shapes.js";
import { badge } from "../symbols.js";

/** @type {Record<string, string>} */
const VERDICT_COLOURS = {
  down: "failed",
  failed: "failed",
  failing: "failed",
  degraded: "waiting",
  stuck: "waiting",
  waiting: "waiting",
};
const INSET = 6;
const TOTAL_LINES_MAX = 3;
const AFTER_COUNT = { withWords: 102, slim: 26 };

/** @param {GridLayout} layout */
const countEnd = ({ left, hasWords }) => left - AFTER_COUNT[hasWords ? "withWords" : "slim"];

/** @param {Line[]} lines @param {GridState} state @param {GridLayout} layout @param {boolean} isContinued */
export function gridRows(lines, state, layout, isContinued) {
  const { step, header, unscheduled, hasHeadings } = layout;
  const top = unscheduled.y + header;
  const columns = columnsOf(state, layout);
  const [first] = lines;
  const briefs = briefNames(state.grid.rows.map(({ name }) => name));
  const placed = lines.map((line, place) => ({ line, y: top + (place + 0.5) * step }));
  return [
    isContinued && hasHeadings && typeof first === "object" && heading(first.namespace, top - 14, layout),
    placed.map(({ line, y }) =>
      typeof line === "string" ? heading(line, y, layout) : rowLabel(line, briefs.get(line.name), y, layout),
    ),
    // The badge of a Pod reaches into the row above it, so the Pods are painted last.
    placed.map(
      ({ line, y }) =>
        typeof line === "object" &&
        columns.map((column) => line.cells[column.key] && gridCell(line, column, y, layout)),
    ),
  ];
}

/** @param {string} namespace @param {number} y @param {GridLayout} layout */
const heading = (namespace, y, { font: size, left, hasWords }) =>
  label(INSET, y + 2, hasWords ? `namespace ${namespace}` : namespace, { size, bold: true, fit: left - 2 * INSET });

/** Only a workload that is down or fails colours its whole row. @param {Row} row @param {string | undefined} brief @param {number} y @param {GridLayout} layout */
function rowLabel(row, brief, y, layout) {
  const { font: size, step, left, blockWidth, hasWords } = layout;
  const { key, name, count, verdict = "", isStale } = row;
  const colour = VERDICT_COLOURS[verdict];
  const isDown = colour === "failed";
  const sign = isStale ? "stale" : isDown && "cross";
  const top = y - step / 2;
  const right = countEnd(layout);
  const countWidth = widthOf(count, size) * 1.05;
  const kindEnd = right - Math.max(46, countWidth + 8);
  const hasKind = hasWords && INSET + widthOf(`${name} ${namedKind(row)}`, size) <= kindEnd + 4;
  const wordEnd = count ? right - countWidth - 6 : right;
  const hasSlimWord = !hasWords && colour && INSET + widthOf(`${name} ${verdict}`, size) <= wordEnd;
  const tint = { fill: colour, alpha: 0.15, stroke: "none", radius: 0 };
  const meaning = { part: key, object: key, name: [key, count, verdict].filter(Boolean).join(", ") };
  return [
    path(`rule ${key}`, `M0 ${top}H${blockWidth}`, { stroke: "line", weight: 1 }),
    colour && box(`tint ${key}`, 0, top, isDown ? blockWidth : left - 3, step, tint),
    region(`row ${key}`, 0, top, left - 3, step, { radius: 6, ...meaning }),
    text(INSET, y, name, { size, fit: right - countWidth - INSET - 4, brief, bold: isDown, key: `name ${key}` }),
    hasKind && label(kindEnd, y, namedKind(row), { size, key: `kind ${key}`, ...END }),
    text(right, y, count, { size, colour: colour ?? "quiet", bold: Boolean(colour), key: `count ${key}`, ...END }),
    hasWords && text(right + (sign ? 24 : 8), y, verdict, { size, colour: colour ?? "quiet", key: `word ${key}` }),
    hasSlimWord && text(wordEnd, y, verdict, { size, colour, key: `word ${key}`, ...END }),
    sign && badge(`sign ${key}`, right + 13, y, sign, 0.7),
  ];
}

/** The counts of the verdicts, wrapped into lines of one colour each. @param {WorkloadGrid["verdicts"]} verdicts @param {number} width @param {number} size */
function totalsOf(verdicts, width, size) {
  /** @type {{words: string, colour: string}[]} */
  const lines = [];
  for (const [name, colour] of Object.entries(VERDICT_COLOURS)) {
    if (!verdicts[name]) continue;
    const words = `${verdicts[name]} ${name}`;
    const last = lines.at(-1);
    const fits = last?.colour === colour && widthOf(`${last.words}, ${words}`, size) * 0.95 <= width;
    if (last && (fits || lines.length === TOTAL_LINES_MAX)) last.words += `, ${words}`;
    else lines.push({ words, colour });
  }
  return lines;
}

/** The corner above the names. @param {WorkloadGrid} grid @param {GridLayout} layout */
export function gridSummary({ rows, total, verdicts }, layout) {
  const { unscheduled, header, left, font: size, heading, line, hasNotes, hasWords, hasHeadings } = layout;
  const fit = left - 2 * INSET;
  const totals = totalsOf(verdicts, fit, size);
  const top = unscheduled.y + header - 12 - Math.max(2, totals.length) * line;
  const shown = rows.length < total ? `${rows.length} of ${total}` : total;
  const sum = `${shown} workloads`;
  const sumSize = hasNotes ? heading : size;
  const { namespace } = rows[0];
  const located = `${sum} in ${namespace}`;
  const hasNamespace = !hasHeadings && namespace !== "default" && widthOf(located, sumSize) <= fit;
  const hasRoom = totals.length < 2 || INSET + widthOf(`${totals.at(-1)?.words} ready`, size) < countEnd(layout);
  return [
    title(INSET, top, hasNamespace ? located : sum, { size: sumSize, fit, key: "summary" }),
    !totals.length && label(INSET, top + line, "none is down", { size }),
    totals.map(({ words, colour }, index) => title(INSET, top + (index + 1) * line, words, { size, colour, fit })),
    hasWords && hasRoom && label(countEnd(layout), unscheduled.y + header - 12, "ready", { size, ...END }),
  ];
}
