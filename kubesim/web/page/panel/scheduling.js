// @ts-check
// The scheduler's last attempt for a Pod, up to the moment: which nodes it rejected, and how it scored the others.

/** @import { Step } from "../details/types.js" */
/** @import { Context } from "./panel_types.js" */

import { attemptColumns } from "../details/view_scheduler.js";
import { note } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { sceneOf } from "./components.js";
import { Loader, positionOf } from "./loader.js";

/** A running cluster also knows the attempts from before the page opened. @param {Context} context @param {Step} [step] */
async function lastAttempt(context, step) {
  const { key, picture, host } = context;
  if (!host.ask) return step && { ...step.data, t: step.t };
  const uid = picture.objects.get(key)?.object.metadata.uid;
  return (await host.ask("do/last-attempt", { uid, ...positionOf(context) })).attempt;
}

/** @param {Context} context @param {Step} [step] */
async function attemptTables(context, step) {
  const attempt = await lastAttempt(context, step);
  if (!attempt) return [note("The history has no scheduling attempt for this Pod.")];
  const result = attempt.chosen ? `chose ${attempt.chosen}` : "found no node";
  const scene = { ...sceneOf("scheduler", context), isActive: true };
  const columns = attemptColumns(scene, { ...attempt, pod: context.key });
  return [
    make("p", {}, `At ${clock(attempt.t)}, the scheduler ${result}.`),
    make("div", { class: "panel-tables", "data-part": "scheduler" }, ...columns),
  ];
}

export class Scheduling {
  #answer = new Loader();
  /** @type {Context | undefined} */ #context;
  element = make(
    "details",
    { id: "panel-scheduling", ontoggle: () => this.#context && this.show(this.#context) },
    make("summary", {}, "Explain scheduling"),
    this.#answer.element,
  );

  /** @param {Context} context */
  show(context) {
    const { key, run, picture } = context;
    const pod = picture.allPods.get(key);
    this.#context = context;
    this.element.hidden = !pod;
    if (!pod || !this.element.hasAttribute("open")) return;
    const uidAt = (/** @type {number} */ turn) => run.changeOf(key, turn)?.object?.metadata.uid;
    const uid = uidAt(picture.turn);
    const last = run.steps.get("scheduler")?.findLast(({ turn, data }) => turn <= picture.turn && data.pod === key);
    const step = last && uidAt(last.turn) === uid ? last : undefined; // A StatefulSet reuses the names of its Pods.
    this.#answer.request({ subject: `${uid} ${last?.turn} ${pod.node}` }, () => attemptTables(context, step));
  }
}
