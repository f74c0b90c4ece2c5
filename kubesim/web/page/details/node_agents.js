// @ts-check
// The kubelet and the kube-proxy of a node.
// kubesim/presentation/picture/nodes.py and services.py describe the entries.

/** @import { Picture, Scene } from "./types.js" */

import { partsOf, podSymbol } from "../panel/links.js";
import { make, mark } from "../shared/dom.js";
import { countBefore } from "./history.js";
import { nameOf, qualifiedNameOf } from "./objects.js";
import { ruleLink } from "./rule.js";
import { card, chip, column, heading, more, note, timeSince, timeUntil } from "./widgets.js";
import { clock, span } from "../shared/words.js";

const LISTED_MAX = 8;

/** @type {WeakMap<Map<string, any>, Map<string, any[]>>} */
const grouped = new WeakMap();

/** The entries of one type, such as `wait`. @param {string} type @param {Scene} scene */
function entriesOf(type, { entries }) {
  const groups = grouped.get(entries) ?? Map.groupBy(entries, ([key]) => key.split("/")[0]);
  grouped.set(entries, groups);
  return (groups.get(type) ?? []).map(([, entry]) => entry);
}

/** Leaves out the pod-template-hash, which has no vowels: `web-…-krrfl`. @param {string} name */
const shorten = (name) => name.replace(/-[^aeiou.-]{7,10}(?=-[a-z0-9]{5}$)/, "-…");

/** @param {string} key @param {Picture} picture */
const subjectName = (key, picture) => make("b", { title: key }, podSymbol(picture, key), " ", shorten(nameOf(key)));

/** A node that is shutting down still has power. @param {string} node @param {Picture} picture */
const isPoweredOff = (node, { nodes }) => nodes.get(`Node ${node}`)?.hasPower === false;

/** @param {string} program @param {string} node @param {Scene} scene */
const isDown = (program, node, { picture }) => isPoweredOff(node, picture) || picture.off.has(`${program}/${node}`);

/** @param {string} node @param {Scene} scene @returns {any[]} */
function probesOn(node, scene) {
  const pods = entriesOf("probes", scene).filter((each) => each.node === node && scene.isShown(each.pod));
  return pods.flatMap(({ pod, probes }) => probes.map((/** @type {any} */ probe) => ({ pod, ...probe })));
}

/** The age of the last heartbeat runs with the clock. @param {HTMLElement} box @param {string} node @param {Scene} scene */
export function updateHeartbeat(box, node, { entries, moment, run }) {
  const live = run.heartbeats?.[node] ?? -Infinity; // If it is old, the page may merely be ahead of its last update.
  const times = [entries.get(`heartbeat/${node}`), moment.t - live < run.silentAfter ? live : undefined];
  const known = times.filter((at) => at <= moment.t + 0.001);
  const age = Math.max(0, moment.t - Math.max(...known));
  for (const element of box.querySelectorAll(".heartbeat")) {
    const text = known.length ? `♥ Lease renewed ${span(Math.floor(age))} ago` : "";
    if (element.textContent !== text) element.textContent = text;
    element.classList.toggle("is-overdue", age > run.silentAfter);
  }
}

/** The state of a node's kube-proxy and its rules. @param {string} node @param {Scene} scene */
function proxyOf(node, scene) {
  const own = scene.entries.get(`proxy/${node}`);
  const services = (own?.services ?? entriesOf("rules", scene)).filter((/** @type {any} */ each) =>
    scene.isShown(each.key),
  );
  let trouble = own || scene.entries.has(`cut/${node}`) ? "disconnected" : "";
  if (isDown("kube-proxy", node, scene)) trouble = "not running";
  return { own, services, trouble, isStale: Boolean(own?.isStale) && !isPoweredOff(node, scene.picture) };
}

/** A captioned list, shortened to its first items. @template T @param {string} caption @param {T[]} items @param {(item: T) => Node} draw */
function section(caption, items, draw) {
  if (!items.length) return [];
  return [heading(caption), ...items.slice(0, LISTED_MAX).map(draw), more(items.length - LISTED_MAX)];
}

/** @param {any} wait @param {Picture} picture */
function drawWait({ object, text, due }, picture) {
  const parts = text.flatMap((/** @type {string} */ part, /** @type {number} */ n) =>
    n ? [timeUntil(due), part] : [part],
  );
  return make(
    "p",
    { class: "agent-row countdown" },
    mark("waiting"),
    make("span", {}, subjectName(object, picture), " ", ...parts),
  );
}

/** @param {any} probe @param {Picture} picture */
function drawProbe({ pod, container, kind, state, detail }, picture) {
  const text = ` ${kind} probe: ${detail}`;
  const title = `container ${container}`;
  return make("p", { class: "agent-row", title }, mark(state), make("span", {}, subjectName(pod, picture), text));
}

/** The kubelet's latest decisions, newest first. @param {string} node @param {Scene} scene */
function decisionCards(node, { run, picture, step, isActive, isShown }) {
  const all = run.steps.get(`node/${node}`) ?? [];
  const past = all.slice(
    0,
    countBefore(all, (each) => each.turn <= picture.turn),
  );
  const latest = past.filter(({ data }) => isShown(data.object)).slice(-LISTED_MAX);
  return latest.reverse().map((each) => {
    const { object, brief, rule } = each.data;
    const subject = make("p", {}, note(clock(each.t)), " ", subjectName(object, picture), ` ${brief}`);
    return card(isActive && each === step, subject, ruleLink(run, rule));
  });
}

/** @param {string} node @param {Scene} scene */
export function kubeletColumn(node, scene) {
  const isOff = isDown("kubelet", node, scene);
  const waits = entriesOf("wait", scene).filter((each) => each.node === node && scene.isShown(each.object));
  const probes = probesOn(node, scene).sort((a, b) => Number(a.state === "running") - Number(b.state === "running"));
  const decisions = decisionCards(node, scene);
  return column(
    "kubelet",
    isOff ? chip("failed", "not running") : "",
    isDown("runtime", node, scene) && !isOff ? chip("failed", "container runtime not running") : "",
    make("p", {}, make("span", { class: "heartbeat" })),
    ...section("Waiting", isOff ? [] : waits, (wait) => drawWait(wait, scene.picture)),
    ...section("Probes", isOff ? [] : probes, (probe) => drawProbe(probe, scene.picture)),
    heading("Latest decisions"),
    ...(decisions.length ? decisions : [note("None recorded outside the system namespaces.")]),
  );
}

/** @param {any} service @param {Picture} picture */
function drawService({ key, clusterIP, count, endpoints, dependsOnNode }, picture) {
  const rows = endpoints.map((/** @type {any} */ { ip, pod, isStale }) =>
    make(
      "li",
      { class: isStale && "is-stale", title: isStale && "No longer an endpoint" },
      make("code", {}, `${isStale ? "✕" : "→"} ${ip}`),
      " ",
      podSymbol(picture, `Pod ${partsOf(key).namespace}/${pod}`),
      ` ${shorten(pod)}`,
    ),
  );
  return card(
    false,
    make("p", {}, make("b", {}, qualifiedNameOf(key)), " ", make("code", {}, clusterIP)),
    count ? make("ul", { class: "endpoints" }, ...rows) : note("No endpoints: connections fail."),
    count > rows.length ? note(`and ${count - rows.length} more. `) : "",
    dependsOnNode ? note("A traffic policy or topology hint can limit this node to some of them.") : "",
  );
}

/** @param {string} node @param {Scene} scene */
export function proxyColumn(node, scene) {
  const { own, services, trouble, isStale } = proxyOf(node, scene);
  let state = [note("Its rules follow the EndpointSlices.")];
  if (own && services.length) state = [note("The kernel has kept these rules for ", timeSince(own.since), ".")];
  else if (!scene.entries.has("proxy")) state = [note("Its rules were not recorded.")];
  else if (!services.length) state = [note("No Service rules.")];
  else if (trouble) state = [note("The kernel keeps these rules.")];
  return column(
    "kube-proxy",
    trouble && chip("failed", isStale ? `${trouble}, stale rules` : trouble),
    make("p", {}, ...state),
    ...services.map((/** @type {any} */ service) => drawService(service, scene.picture)),
  );
}
