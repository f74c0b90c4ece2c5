// @ts-check
// The panel's header: what is selected, and its state.

/** @import { Picture } from "../details/types.js" */
/** @import { Context } from "./panel_types.js" */

import { isHostOff } from "../details/history.js";
import { make, mark } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { COMPONENTS } from "./components.js";
import { partsOf, podSymbol } from "./links.js";
import { ownersOf } from "./related.js";

const SCALED_KINDS = ["Deployment", "ReplicaSet", "ReplicationController", "StatefulSet"];
const NODE_NAMES_MAX = 2;

/** @typedef {{text: string, sign?: string}} State `sign` is the name of a mark. */

/** @param {string} key @param {Picture} picture @returns {State} */
function nodeState(key, { nodes, off, objects }) {
  const { ready, hasPower, isCut } = nodes.get(key);
  const { name } = partsOf(key);
  const problem = [
    !hasPower && "powered off",
    off.has(key) && "shutting down",
    isCut && "disconnected",
    off.has(`kubelet/${name}`) && "kubelet stopped",
    off.has(`runtime/${name}`) && "container runtime stopped",
  ].find(Boolean);
  if (ready !== "True") return { sign: "failed", text: [problem, `Ready=${ready}`].filter(Boolean).join(", ") };
  if (problem) return { sign: "failed", text: `${problem}, still shows as Ready` };
  return { sign: "running", text: objects.get(key)?.object.spec?.unschedulable ? "Ready, cordoned" : "Ready" };
}

/** @returns {State} */
const readiness = (ready = 0, desired = 0) => ({
  sign: ready < desired ? "waiting" : "running",
  text: `${ready} of ${desired} ${desired === 1 ? "Pod" : "Pods"} ready`,
});

/** The Pods that still show as Ready on a node that is powered off. @param {Map<string, any>} pods */
const stalePods = (pods) => [...pods].filter(([, pod]) => pod.sign === "believed");

/**
 * Qualifies a count of ready Pods or endpoints that includes such Pods.
 * @param {State} state Its text has the word "ready". @param {number} ready @param {[string, any][]} stale @returns {State}
 */
function withStale(state, ready, stale) {
  if (!ready || !stale.length) return state;
  const nodes = [...new Set(stale.map(([, pod]) => partsOf(pod.node).name))];
  const names = nodes.length > NODE_NAMES_MAX ? `${nodes.length} nodes` : nodes.sort().join(" and ");
  const counted = `${state.text.replace(" ready", "")} still ${ready === 1 ? "shows" : "show"} as ready`;
  return {
    sign: stale.length < ready ? "waiting" : "failed",
    text: `${counted}, but ${names} ${nodes.length === 1 ? "is" : "are"} powered off`,
  };
}

/** @param {string} key @param {Picture} picture */
function workloadState(key, picture, ready = 0, desired = 0) {
  const stale = stalePods(picture.allPods).filter(([pod]) => ownersOf(pod, picture).includes(key));
  return withStale(readiness(ready, desired), ready, stale);
}

/** @param {string[]} endpoints @param {Picture} picture */
function serviceState(endpoints, { allPods }) {
  const count = endpoints.length;
  const state = { sign: "running", text: `${count} ready ${count === 1 ? "endpoint" : "endpoints"}` };
  const stale = stalePods(allPods).filter(([pod]) => endpoints.includes(pod));
  return withStale(state, count, stale);
}

/** @param {{conditions?: {type: string, status: string}[], active?: number}} status @returns {State} */
function jobState({ conditions = [], active = 0 }) {
  const has = (/** @type {string} */ type) => conditions.some((each) => each.type === type && each.status === "True");
  if (has("Complete")) return { sign: "ended", text: "Complete" };
  if (has("Failed")) return { sign: "failed", text: "Failed" };
  return { sign: "waiting", text: has("Suspended") ? "Suspended" : `${active} active` };
}

/** @param {string} key @param {Picture} picture @returns {State} */
export function stateOf(key, picture) {
  const object = picture.objects.get(key)?.object;
  if (!object) return { text: "does not exist" };
  if (picture.nodes.has(key)) return nodeState(key, picture);
  const pod = picture.allPods.get(key);
  if (pod?.sign === "believed") return { text: `still shows as Ready, but ${partsOf(pod.node).name} is powered off` };
  if (pod) return { text: [pod.caption, pod.node && `on ${partsOf(pod.node).name}`].filter(Boolean).join(", ") };
  if (object.metadata.deletionTimestamp) return { sign: "ending", text: "Terminating" };
  const endpoints = picture.services.get(key);
  if (endpoints?.length) return serviceState(endpoints, picture);
  const selectsPods = object.spec?.selector && object.spec.type !== "ExternalName";
  if (endpoints && selectsPods) return { sign: "failed", text: "no ready endpoints" };
  const { kind } = partsOf(key);
  const { spec, status = {} } = object;
  if (kind === "Job") return jobState(status);
  if (kind === "DaemonSet") return workloadState(key, picture, status.numberReady, status.desiredNumberScheduled);
  if (SCALED_KINDS.includes(kind)) return workloadState(key, picture, status.readyReplicas, spec?.replicas ?? 1);
  return { text: String(status.phase ?? "") };
}

/** @param {string} name @param {Picture} picture @returns {State} */
function componentState(name, picture) {
  const { off } = picture;
  if (off.has(name)) return { sign: "failed", text: "not running" };
  if (isHostOff(name, picture)) return { sign: "failed", text: "the control plane host is off" };
  const hosts = new Set([...off].map((each) => each.replace(`${name}/`, ""))); // `etcd/etcd-1` runs on `etcd-1`.
  const replicas = [...hosts].filter((host) => host.replace(/-\d+$/, "") === name);
  return replicas.length ? { sign: "failed", text: `${replicas.join(", ")} not running` } : { text: "" };
}

/** @param {Context} context @returns {{title: (Node | string)[], state: State}} */
function describe({ key, run, picture }) {
  const { kind, name, namespace } = partsOf(key);
  if (kind === "cluster") {
    const { ready, wanted, pods } = picture;
    const text = wanted ? withStale(readiness(ready, wanted), ready, stalePods(pods)).text : "";
    return { title: ["Cluster"], state: { text } };
  }
  if (kind === "component") {
    const state = componentState(name, picture);
    return { title: [COMPONENTS.get(name)?.title ?? name], state };
  }
  const state = run.changeOf(key, Infinity) ? stateOf(key, picture) : { text: "not in the recorded history" };
  const path = ["", "default"].includes(namespace) ? name : `${namespace}/${name}`;
  return { title: [make("small", {}, kind), " ", make("span", {}, path)], state };
}

/** @param {Context} context @param {boolean} isKnown Whether the picture is that of the moment. */
export function headerOf(context, isKnown) {
  const { key, picture, moment, host, isPresent } = context;
  const { title, state: pictured } = describe(context);
  const state = isKnown ? pictured : { text: "" };
  const time = host.ask && !isPresent ? make("time", {}, `at ${clock(moment.t)}`) : "";
  const line = make("p", { id: "panel-state" }, state.sign && mark(state.sign), state.text, time && " ", time);
  const symbol = isKnown ? podSymbol(picture, key) : "";
  return [symbol, make("div", {}, make("h2", { id: "panel-name" }, ...title), line)];
}
