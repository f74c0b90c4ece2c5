// @ts-check
// The tab "Logs": the output of `kubectl logs`. That is a request to the cluster, so a timer does not repeat it.

/** @import { Context } from "./panel_types.js" */

import { note } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { panelButton, partsOf } from "./links.js";
import { Loader } from "./loader.js";

const NOT_RECORDED = "Container logs are not part of the history. Return to the present to read them.";

export class LogsTab extends Loader {
  #refreshes = 0;
  /** @type {Context | undefined} */ #context;

  /** @param {Context} context */
  show(context) {
    const { key, picture, isPresent } = context;
    const version = `${picture.allPods.get(key)?.state} ${this.#refreshes}`;
    this.#context = context;
    if (isPresent) this.request("present", version, () => this.#read(context));
    else this.request("past", "", async () => [note(NOT_RECORDED)]);
  }

  #refresh() {
    this.#refreshes += 1;
    if (this.#context) this.show(this.#context);
  }

  /** @param {Context} context */
  async #read({ key, host, moment }) {
    const answer = await host.ask?.("do/logs", partsOf(key));
    const { out, err } = answer;
    const refresh = panelButton("Refresh", () => this.#refresh());
    return [
      make("p", { class: "panel-buttons" }, refresh, note(`Read at ${clock(moment.t)}`)),
      err && make("p", {}, err),
      out && make("pre", { class: "panel-logs", tabindex: 0, role: "group", "aria-label": "Output" }, out),
      out || err ? "" : note("The log is empty."),
    ];
  }
}
