// The Markdown of lessons and exercises, as elements: paragraphs, headings, lists, tables, code, emphasis and links.
// It never makes markup of a text, so an author's HTML stays text, and a page needs no sanitiser.

import { make } from "./dom.js";

const SPANS = /(`[^`]+`|\*\*[^*]+\*\*|(?<![\w*])\*[^*\s][^*]*\*(?!\w)|\[[^\]]+\]\([^)\s]+\))/;
const BULLET = /^ {0,3}(?:[-*]|\d+\.) +/m;

export const inline = (text) => text.split(SPANS).map((part, place) => {
  if (place % 2 === 0) return part;
  if (part.startsWith("`")) return make("code", {}, part.slice(1, -1));
  if (part.startsWith("**")) return make("b", {}, ...inline(part.slice(2, -2)));
  if (part.startsWith("*")) return make("em", {}, ...inline(part.slice(1, -1)));
  const [, words, href] = part.match(/^\[(.*)\]\((.*)\)$/s);
  return /^https?:/.test(href) ? make("a", { href, target: "_blank", rel: "noreferrer" }, ...inline(words)) : make("span", {}, ...inline(words));
});

export function markdown(text) {
  return text.split(/^ *(```[^\n]*\n.*?^ *```)[^\n]*/ms).flatMap((part, place) => {
    if (place % 2 === 0) return part.split(/\n\s*\n|^(#+ .*)/m).filter((each) => each?.trim()).map((each) => block(each.replace(/^\n+|\s+$/g, "")));
    const [fence, ...lines] = part.split("\n").slice(0, -1);
    return listing(lines.join("\n"), /^```(ba)?sh\b/.test(fence));
  });
}

function block(text) {
  if (/^#+ /.test(text)) return make("h4", {}, ...inline(text.replace(/^#+ /, "")));
  if (text.startsWith("    ")) return listing(text.replace(/^ {4}/gm, ""), /^ +kube(ctl|sim) /.test(text));
  if (text.search(BULLET) === 0) return make(/^ *\d/.test(text) ? "ol" : "ul", { start: parseInt(text, 10) || undefined }, ...text.split(BULLET).slice(1).map((item) => make("li", {}, ...inline(item))));
  if (!text.startsWith("|")) return make("p", {}, ...inline(text));
  const rows = text.split("\n").filter((row) => !/^[-|: ]+$/.test(row)).map((row) => row.split(/(?<!\\)\|/).slice(1, -1));
  return make("div", { class: "wide" }, make("table", {}, ...rows.map((cells, place) => make("tr", {}, ...cells.map((cell) => make(place ? "td" : "th", {}, ...inline(cell.trim())))))));
}

// A page with a terminal listens for clicks on `data-command`.
const listing = (text, isCommand) => make("pre", {}, isCommand
  ? make("button", { type: "button", "data-command": text, title: "Run this in the terminal" }, make("code", {}, text))
  : make("code", {}, text));
