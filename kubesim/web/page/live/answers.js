// What the cluster answers when it is asked about an object, beside its story.

import { make, mark } from "../shared/dom.js";
import { span } from "../shared/words.js";

const table = (heads, rows) => make("div", { class: "wide", tabindex: 0, role: "group", "aria-label": "Table" }, make("table", {},
  make("thead", {}, make("tr", {}, ...heads.map((head) => make("th", { scope: "col" }, head)))),
  make("tbody", {}, ...rows.map(({ cells, isChosen }) => make("tr", { class: isChosen ? "is-winner" : undefined }, ...cells.map((cell) => make("td", {}, String(cell))))))));

const section = (title, texts) => (texts.length ? [make("h4", {}, title), make("ul", { class: "events" }, ...texts.map((text) => make("li", {}, text)))] : []);

// The lines after the first one are a quotation, such as the end of a log.
function paragraph(text) {
  const [first, ...quoted] = text.split("\n");
  return [first ? make("p", {}, first) : "", quoted.length ? make("pre", { tabindex: 0, "aria-label": "Log" }, quoted.join("\n")) : ""];
}

export function reasons({ summary: { headline, reasons: found, remedies, changes }, notes, awaited, seconds }) {
  const due = awaited.filter((each) => !each.rule).map((each) => `In ${span(each.seconds - seconds)} ${each.text}.`);
  return [make("p", {}, make("b", {}, headline)), ...found.flatMap(paragraph),
    ...section("What would change it", [...remedies, ...due]), ...section("How it got here", changes), ...section("Notes", notes)];
}

export function printed({ out, err }) {
  return [err ? make("p", {}, err) : "", out || !err ? make("pre", { tabindex: 0, "aria-label": "Output" }, out || "The log is empty.") : ""];
}

export function events({ events: found }) {
  if (!found.length) return [make("p", {}, "No events found.")];
  return [make("ul", { class: "events" }, ...found.map(({ date, type, reason, message, count, by }) => make("li", {},
    make("b", {}, type === "Warning" ? mark("failed") : "", reason, count > 1 ? ` × ${count}` : ""), make("small", {}, `${date.slice(11, 19)} ${by}`), make("p", {}, message))))];
}

// Which nodes the scheduler compared for a Pod. Plugins that think the same of all nodes have no column.
export function placement({ attempts, node, scheduler }) {
  const last = attempts.at(-1);
  if (!last) return [make("p", {}, node ? `It is on ${node}, but the scheduler did not place it there.` : `It has no scheduling attempt yet; its schedulerName is ${scheduler}.`)];
  const { chosen, table: seen, message, error, forgotten, feasible, nodes, attempt } = last;
  const result = chosen ? `${chosen} is chosen; ${feasible} of ${nodes} nodes are feasible.` : `No node fits: ${message ?? error}`;
  const title = make("p", {}, make("b", {}, result), attempt > 1 ? ` This was attempt ${attempt}.` : "");
  if (!seen) return [title, forgotten ? make("p", {}, `The score table is not available: ${forgotten}.`) : ""];
  return [title, ...scores(seen, chosen), ...(seen.rejected ?? []).map(({ nodes: out, count = out.length, plugin, words }) =>
    make("p", {}, `${out.slice(0, 3).join(", ")}${count > 3 ? ` and ${count - 3} more` : ""}: ${words} (${plugin}).`))];
}

function scores({ plugins, feasible = [] }, chosen) {
  if (!feasible[0]?.weighted) return [];
  const names = Object.keys(plugins), columns = names.map((_, place) => place).filter((place) => new Set(feasible.map((entry) => entry.weighted[place])).size > 1);
  const rows = feasible.flatMap(({ nodes, weighted, total }) => nodes.map((node) => ({ cells: [node, ...columns.map((place) => weighted[place]), total], isChosen: node === chosen })));
  const alike = names.filter((_, place) => !columns.includes(place));
  return [table(["Node", ...columns.map((place) => names[place]), "Total"], rows), alike.length ? make("small", {}, `Equal for all nodes: ${alike.join(", ")}.`) : ""];
}

export function way({ verdict, arrived, hops }) {
  const steps = hops.map(({ at, text, details }) => make("li", {}, make("small", {}, at), make("p", {}, text),
    details.length ? make("details", {}, make("summary", {}, "Rules"), make("pre", { tabindex: 0, "aria-label": "Rules" }, details.join("\n"))) : ""));
  return [make("p", { class: "is-state" }, mark(arrived ? "running" : "failed"), make("b", {}, verdict)), make("ol", { class: "way" }, ...steps)];
}
