// @ts-check
// The scheduler's last attempt for a Pod, up to the moment: which nodes it rejected, and how it scored the others.

/** @import { Context } from "./panel_types.js" */

import { attemptColumns } from "../details/view_scheduler.js";
import { redraw } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { sceneOf } from "./components.js";

export class Scheduling {
  #tables = make("div", { class: "panel-tables", "data-part": "scheduler" });
  element = make("details", { id: "panel-scheduling" }, make("summary", {}, "Explain scheduling"), this.#tables);

  /** @param {Context} context */
  show(context) {
    const { key, run, picture } = context;
    const step = run.steps.get("scheduler")?.findLast(({ turn, data }) => turn <= picture.turn && data.pod === key);
    this.element.hidden = !step || !picture.objects.has(key);
    if (!step) return;
    const scene = { ...sceneOf("scheduler", context), isActive: true };
    const result = make("p", {}, make("time", {}, clock(step.t)), ` ${step.what} ${step.why ?? ""}`);
    redraw(this.#tables, [result, ...attemptColumns(scene, step.data)]);
  }
}
