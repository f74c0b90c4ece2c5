// @ts-check
// The tab "Logs": the output of `kubectl logs`. That is a request to the cluster, so a timer does not repeat it.

/** @import { Context } from "./panel_types.js" */

import { isHostOff, isStopped } from "../details/history.js";
import { heading, note } from "../details/widgets.js";
import { make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { panelButton, partsOf } from "./links.js";
import { Loader } from "./loader.js";

const NOT_RECORDED = "Container logs are not part of the history. Return to the present to read them.";

/**
 * Why the logs cannot be read, or "". A request would wait for its timeout, which never expires in a paused cluster.
 * @param {Context} context
 */
function obstacleOf({ key, picture, isPresent }) {
  if (!isPresent) return NOT_RECORDED;
  const pod = picture.allPods.get(key);
  if (!pod) return "Only an existing Pod has logs.";
  if (isHostOff("apiserver", picture) || isStopped("etcd", picture))
    return "The API server cannot answer requests now.";
  const node = picture.nodes.get(pod.node);
  const isUnreachable = node && (!node.hasPower || node.isCut);
  return isUnreachable ? `The logs are on ${partsOf(pod.node).name}, which the API server cannot reach.` : "";
}

/** @param {string} container @param {{out: string, err: string}} log */
const output = (container, { out, err }) => [
  err && make("p", {}, err),
  out && make("pre", { class: "panel-logs", tabindex: 0, role: "group", "aria-label": `Output of ${container}` }, out),
  out || err ? "" : note("The log is empty."),
];

export class LogsTab extends Loader {
  #refreshes = 0;
  /** @type {Context | undefined} */ #context;

  /** @param {Context} context */
  show(context) {
    const { key, picture } = context;
    const obstacle = obstacleOf(context);
    const state = `${picture.objects.get(key)?.rev} ${this.#refreshes}`;
    this.#context = context;
    if (obstacle) this.request({ subject: obstacle }, async () => [note(obstacle)]);
    else this.request({ subject: "present", state }, () => this.#read(context));
  }

  #refresh() {
    this.#refreshes += 1;
    if (this.#context) this.show(this.#context);
  }

  /** @param {Context} context */
  async #read({ key, host, moment, picture }) {
    const spec = picture.objects.get(key)?.object.spec;
    const containers = [...(spec.initContainers ?? []), ...spec.containers, ...(spec.ephemeralContainers ?? [])];
    const names = containers.map(({ name }) => name);
    const answer = await host.ask?.("do/logs", { ...partsOf(key), containers: names });
    const refresh = panelButton("Refresh", () => this.#refresh());
    return [
      make("p", { class: "panel-buttons" }, refresh, note(`Read at ${clock(moment.t)}`)),
      ...names.flatMap((name, index) => [
        names.length > 1 ? heading(`Container ${name}`) : "",
        ...output(name, answer.logs[index]),
      ]),
    ];
  }
}
