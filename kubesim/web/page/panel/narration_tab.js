// @ts-check
// The tab "Log": the narration up to the moment. Later lines are hidden only on the screen, so a printout has them all.

/** @import { Context } from "./panel_types.js" */

import { asDrawn } from "../details/history.js";
import { textOfLine } from "../details/run.js";
import { note } from "../details/widgets.js";
import { make, mark } from "../shared/dom.js";
import { proseElements } from "../shared/prose.js";
import { questionCard } from "../shared/question.js";
import { clock, tenths } from "../shared/words.js";
import { podEntrySymbol, unbroken } from "./links.js";

const SYMBOLS_MAX = 4;
const END_MARGIN_PIXELS = 24;
const SAME_TIME_SECONDS = 0.0005;

/** @param {any} line @param {Context} context */
export function hasHappened(line, { moment, picture, isPresent }) {
  if (isPresent || moment.isOver) return true;
  if (line.style === "say" && line.seconds < moment.t) return true;
  if (line.beat !== moment.beat.number) return line.beat < moment.beat.number;
  if (line.revisions.length) return Math.min(...line.revisions) <= picture.revision;
  return line.seconds <= moment.t + SAME_TIME_SECONDS;
}

/** @param {any} line @param {string} time */
const origin = ({ actor, because }, time) =>
  note(make("time", {}, time), ` ${actor}`, ...unbroken(because ? ` ← ${because}` : ""));

/** A line as a button that goes to its moment. @param {any} line @param {Context} context */
export function lineButton(line, { run, picture, seekLine }, countsSimilar = true) {
  const more = run.beats[line.beat].lines.length - 1;
  const addition = countsSimilar && more ? `, and ${more} more` : "";
  const symbolOf = (/** @type {string} */ key) =>
    podEntrySymbol(asDrawn(run.history.lastEntry(key, run.beats[line.beat].last), picture.hasRows));
  const pods = [...line.objects].filter((key) => key.startsWith("Pod "));
  const symbols = pods.length <= SYMBOLS_MAX && pods[0] === line.objects[0] ? pods.map(symbolOf) : [];
  const words = textOfLine(line);
  const text = make(line.style === "step" ? "code" : "span", { class: "what" }, ...unbroken(words), addition);
  const properties = { type: "button", class: "panel-line", "data-line": line.number };
  const time = clock(line.seconds) + tenths(line.seconds);
  return make("button", { ...properties, onclick: () => seekLine(line.number) }, ...symbols, text, origin(line, time));
}

/** @param {any} line @param {Context} context */
function lineItem(line, context) {
  const { style, text, prose } = line;
  if (style === "say") return make("li", { class: "say" }, ...proseElements(prose ?? text));
  if (line.ask) {
    const question = make("details", {}, make("summary", {}, ...proseElements(prose)), questionCard(line.ask));
    return make("li", { class: "ask" }, question);
  }
  if (style === "before") return make("li", { class: "before" }, text, origin(line, line.date.slice(11, 19)));
  if (line.due) return make("li", { class: "due" }, ...unbroken(text));
  if (style === "output" && !line.actor) return make("li", { class: "output" }, text);
  if (style === "met" || style === "failed") {
    const verdict = make("span", { class: "heard" }, style === "met" ? "met: " : "not met: ");
    return make("li", { class: `verdict ${style}` }, mark(style), verdict, text.slice(2));
  }
  return make("li", { class: `line ${style}` }, lineButton(line, context));
}

export class NarrationTab {
  element = make("ol", { id: "lines" });
  /** @type {{signature: string, item: HTMLElement}[]} */ #rows = [];
  #position = "";

  /** @param {Context} context */
  show(context) {
    const { run, moment, picture, isPresent } = context;
    const position = isPresent
      ? `present ${picture.turn} ${run.lines.length}`
      : `${picture.turn} ${moment.t} ${moment.beat.number}`;
    const scroller = this.element.closest(".panel-scroller");
    if (position === this.#position || !scroller) return;
    const isAtEnd = scroller.scrollHeight - scroller.scrollTop - scroller.clientHeight < END_MARGIN_PIXELS;
    this.#position = position;
    const lines = run.lines.filter((line) => !line.isLike);
    for (const { item } of this.#rows.splice(lines.length)) item.remove();
    lines.forEach((line, index) => {
      const item = this.#itemAt(index, line, context);
      item.classList.toggle("is-later", !hasHappened(line, context));
      if (line === moment.beat.line) item.setAttribute("aria-current", "step");
      else item.removeAttribute("aria-current");
    });
    // New lines must not interrupt a user who has scrolled up.
    if (isAtEnd || !isPresent) scroller.scrollTop = scroller.scrollHeight;
  }

  /** An unchanged line keeps its element. @param {number} index @param {any} line @param {Context} context */
  #itemAt(index, line, context) {
    const { run, picture } = context;
    const signature = [line.number, line.seconds, line.text, run.beats[line.beat].lines.length, picture.hasRows].join();
    const old = this.#rows[index];
    if (old?.signature === signature) return old.item;
    const item = lineItem(line, context);
    if (old) old.item.replaceWith(item);
    else this.element.append(item);
    this.#rows[index] = { signature, item };
    return item;
  }
}
