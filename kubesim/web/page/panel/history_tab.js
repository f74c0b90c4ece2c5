// @ts-check
// The tab "History": what has happened to an object and what caused it, and who wrote which field.

/** @import { Change } from "../details/types.js" */
/** @import { Context } from "./panel_types.js" */

import { writtenFields } from "../details/objects.js";
import { note, redraw } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock, span } from "../shared/words.js";
import { hasHappened, lineButton } from "./narration_tab.js";
import { podChanges, podDisruptions } from "./pod_disruptions.js";

const LINES_MAX = 60;
const WRITES_MAX = 40;
const FIELDS_MAX = 6;
const NO_FIELDS = "The changed fields are not shown, such as timestamps or the values of a Secret.";

/** Names a workload's Pods in a line that is also about other Pods. @param {any} line @param {Map<string, string>} pods */
function ownPods({ objects }, pods) {
  const names = [...objects].flatMap((key) => pods.get(key) ?? []);
  if (!names.length || names.length === objects.length) return "";
  return note(`This includes ${names.length === 1 ? names[0] : `${names.length} Pods of this workload`}.`);
}

/** An object's latest narration lines with their causes; "" if it has none. @param {Context} context @param {number} count */
export function threadOf(context, count) {
  const { key, run, moment, picture } = context;
  const isPast = (/** @type {any} */ line) => line.beat <= moment.beat.number && hasHappened(line, context);
  const pods = new Map([...podChanges(run, key)].map((change) => [change.key, change.name]));
  const lines = [...run.lifeOf(key).filter(isPast), ...podDisruptions(run, key, picture.turn, isPast)];
  lines.sort((a, b) => a.number - b.number);
  const own = new Set(lines.slice(-count));
  const subjectOf = (/** @type {any} */ { objects }) => [key, ...pods.keys()].find((each) => objects.includes(each));
  const found = [...own, ...[...own].flatMap((line) => run.causesOf(line, subjectOf(line) ?? key))];
  const firstOfBeats = [...Map.groupBy(found, (line) => line.beat).values()].map(([first]) => first);
  const shown = firstOfBeats.sort((a, b) => a.beat - b.beat);
  const items = shown.flatMap((line, number) => {
    const pause = number ? run.beats[line.beat].t - run.beats[shown[number - 1].beat].t : 0;
    return [
      pause >= 1 ? make("li", { class: "gap" }, note(`${span(pause)} later`)) : "",
      make(
        "li",
        { class: own.has(line) ? "own" : "cause" },
        lineButton(line, context, !own.has(line) && !line.objects.length),
        ownPods(line, pods),
      ),
    ];
  });
  return items.length ? make("ol", { class: "thread", "aria-label": "History and causes" }, ...items) : "";
}

/** @param {Change} change */
function writeItem(change) {
  const fields = writtenFields(/** @type {any} */ (change));
  const listed = fields.slice(0, FIELDS_MAX).map((field) => make("p", {}, make("code", {}, field)));
  const more = fields.length - listed.length;
  const writer = note(`${clock(change.t)} ${change.by ?? ""}`);
  if (!fields.length) return make("li", {}, writer, make("p", {}, note(NO_FIELDS)));
  return make("li", {}, writer, ...listed, more ? note(`and ${more} more fields`) : "");
}

/** @param {Context} context @param {boolean} isFolded */
function fieldChanges({ key, run, picture }, isFolded) {
  const changes = run.changes.filter((change) => change.key === key && !change.initial && change.turn <= picture.turn);
  if (!changes.length) return "";
  const list = make("ol", { class: "panel-list" }, ...changes.slice(-WRITES_MAX).map(writeItem));
  return isFolded ? make("details", { id: "panel-fields" }, make("summary", {}, "Field changes"), list) : list;
}

export class HistoryTab {
  element = make("div", { class: "panel-answer" });
  #drawn = "";

  /** @param {Context} context */
  show(context) {
    const position = `${context.picture.turn} ${context.moment.beat.number}`;
    if (position === this.#drawn) return;
    this.#drawn = position;
    const thread = threadOf(context, LINES_MAX);
    const changes = fieldChanges(context, Boolean(thread));
    redraw(this.element, thread || changes ? [thread, changes] : [note("No change is recorded up to this time.")]);
  }
}
