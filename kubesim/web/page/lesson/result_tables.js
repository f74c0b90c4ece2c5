// @ts-check
// The measurements and the settings at the last stop of an experiment's run.

import { make } from "../shared/dom.js";

/** @typedef {{title: string, value: string, goal?: string, isMet?: boolean}} ResultRow A setting has no goal. */
/** @typedef {{heading: string, rows: ResultRow[]}} ResultTable */

/** @param {ResultTable[]} tables */
export const resultTables = (tables) =>
  tables
    .filter(({ rows }) => rows.length)
    .map(({ heading, rows }) =>
      make("table", { class: "results" }, make("caption", {}, heading), make("tbody", {}, ...rows.map(resultRow))),
    );

/** @param {ResultRow} row */
function resultRow({ title, value, goal, isMet }) {
  if (!goal) return make("tr", {}, make("th", { scope: "row" }, title), make("td", {}, value));
  const mark = make("span", { role: "img", "aria-label": isMet ? "met" : "missed" }, isMet ? "✔" : "✘");
  return make(
    "tr",
    { class: isMet ? "goal-met" : "goal-missed" },
    make("th", { scope: "row" }, title, make("small", {}, `goal: ${goal}`)),
    make("td", {}, value, " ", mark),
  );
}
