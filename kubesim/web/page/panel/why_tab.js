// @ts-check
// The tab "Why": what `kubesim why` says about an object, the figures that show it, and its related objects.

/** @import { Context } from "./panel_types.js" */

import { heading, note, redraw, timeUntil } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { threadOf } from "./history_tab.js";
import { panelButton, partsOf, sentence } from "./links.js";
import { Loader, positionOf } from "./loader.js";
import { relatedObjects } from "./related.js";
import { Scheduling } from "./scheduling.js";

const LATEST_LINES = 3;

/** @type {Record<string, Record<string, string>>} */
const FIGURES_OF_KIND = {
  Pod: { kubelet: "Show containers", dependencies: "Show dependencies" },
  Node: { "node-failure": "Show heartbeats" },
  Service: { "request-path": "Show request path", service: "Show forwarding rules" },
  Deployment: { "rolling-update": "Show rollout" },
  ReplicaSet: { "control-loop": "Show control loop" },
};

/** The first sentence of the headline is the state. @param {string[]} texts @param {Context} context */
function explanation([headline, ...reasons], context) {
  const [state, ...causes] = headline.split(/(?<=\.) /);
  const lead = make("p", { class: "panel-lead" }, ...sentence(state, context));
  return [lead, ...[causes.join(" "), ...reasons].flatMap((text) => paragraph(text, context))];
}

/** The lines after the first one are a quotation, such as the end of a log. @param {string} text @param {Context} context */
function paragraph(text, context) {
  const [first, ...quoted] = text.split("\n");
  return [first && make("p", {}, ...sentence(first, context)), quoted.length ? make("pre", {}, quoted.join("\n")) : ""];
}

/** @param {string} title @param {(Node | string)[][]} items */
function section(title, items) {
  return items.length ? [heading(title), ...items.map((item) => make("p", {}, ...item))] : [];
}

/** @param {Context} context */
const isCreatedLater = ({ key, run, picture }) => !run.changeOf(key, picture.turn) && run.changeOf(key, Infinity);

/** @param {Context} context */
async function askWhy(context) {
  if (isCreatedLater(context)) return [note("It has not been created yet.")];
  const { kind, name, namespace } = partsOf(context.key);
  const body = { object: `${kind.toLowerCase()}/${name}`, namespace, timeline: false, ...positionOf(context) };
  const answer = await context.host.ask?.("do/why", body);
  const { summary, notes, awaited } = answer;
  const due = [...awaited]
    .filter(({ rule }) => !rule)
    .map(({ seconds, text }) => ["In ", timeUntil(seconds), ` ${text}.`]);
  const format = (/** @type {string} */ text) => sentence(text, context);
  return [
    ...explanation([summary.headline, ...summary.reasons], context),
    ...section("What would change it", [...summary.remedies.map(format), ...due]),
    ...section("How it got here", summary.changes.map(format)),
    ...section("Notes", notes.map(format)),
  ];
}

/** A recording has explanations at its stops. Elsewhere, the narration gives the causes. @param {Context} context */
function recordedWhy(context) {
  const { key, host, stop } = context;
  const texts = host.details.explanations?.[stop ?? -1]?.[key];
  if (texts) return explanation(texts, context);
  const thread = threadOf(context, LATEST_LINES);
  if (thread) return [heading("Its latest changes and their causes"), thread];
  return [note("The log does not mention it up to this time.")];
}

/** @param {Context} context */
function figureButtons({ key, picture, host: { showFigure } }) {
  if (!showFigure || !picture.objects.has(key)) return "";
  const figures = Object.entries(FIGURES_OF_KIND[partsOf(key).kind] ?? {});
  const buttons = figures.map(([name, label]) => panelButton(label, () => showFigure(name, key)));
  return make("p", { class: "panel-buttons" }, ...buttons);
}

export class WhyTab {
  #answer = new Loader();
  #scheduling = new Scheduling();
  #related = make("div", { class: "panel-answer" });
  #turn = -1;
  element = make("div", { class: "panel-why" }, this.#answer.element, this.#scheduling.element, this.#related);

  /** @param {Context} context */
  show(context) {
    const { picture, host } = context;
    if (host.ask) this.#answer.follow(context, () => askWhy(context));
    else redraw(this.#answer.element, recordedWhy(context));
    this.#scheduling.show(context);
    if (picture.turn !== this.#turn) redraw(this.#related, [figureButtons(context), ...relatedObjects(context)]);
    this.#turn = picture.turn;
  }
}
