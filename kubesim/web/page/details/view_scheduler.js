// @ts-check
// The inside of the scheduler. kubesim/presentation/picture/scheduler.py builds its entries and the attempts in its steps.

/** @import { Scene } from "./types.js" */

import { objectLink } from "../panel/links.js";
import { make, mark } from "../shared/dom.js";
import { isStopped } from "./history.js";
import { nameOf } from "./objects.js";
import { ruleLink } from "./rule.js";
import { card, column, heading, more, note } from "./widgets.js";

/**
 * @typedef {{label: string, why: string, plugin?: string}} Rejection
 * @typedef {{label: string, parts: number[], total: number, isChosen: boolean}} Score
 * @typedef {{node: string, victims: {pod: string, priority: number, budget?: string}[], unlisted: number, spared: number}} Candidate
 * @typedef {object} Attempt
 * @property {string} pod
 * @property {string} needs
 * @property {number} nodes
 * @property {number} [evaluated]
 * @property {string} [chosen]
 * @property {string} [nominated]
 * @property {string} [rule]
 * @property {string[]} passed
 * @property {Rejection[]} rejected
 * @property {string[]} [plugins] One for each part of a score; "" stands for those in `equal`.
 * @property {string[]} [equal]
 * @property {Score[]} [scores]
 * @property {number} [unlisted]
 * @property {{candidates: Candidate[], unlisted: number, because: string, hopeless: Rejection[]}} [preemption]
 */

const PLACES = {
  active: "Active",
  binding: "Binding",
  backoff: "Backoff",
  unschedulable: "Unschedulable",
  gated: "Gated",
  ignored: "For another scheduler",
};
/** @type {Record<string, [number, string]>} The colour of each built-in plugin, and what it looks at. */
const PLUGINS = {
  NodeResourcesFit: [1, "requested resources"],
  PodTopologySpread: [2, "spreading"],
  NodeResourcesBalancedAllocation: [3, "CPU and memory in balance"],
  TaintToleration: [4, "PreferNoSchedule taints"],
  NodeAffinity: [5, "preferred nodes"],
  InterPodAffinity: [6, "preferred Pods"],
  ImageLocality: [7, "cached images"],
  VolumeBinding: [8, "storage capacity"],
};
const LABELLED_PERCENT = 9; // A narrower part of a bar has no room for its number.

/** @param {string} plugin */
const colorOf = (plugin) => `score-${plugin ? (Object.hasOwn(PLUGINS, plugin) ? PLUGINS[plugin][0] : 8) : 0}`;

/** @param {Scene} scene @param {string} key @param {string} text @param {boolean} isCurrent */
function podCard(scene, key, text, isCurrent) {
  return card(isCurrent, objectLink(scene, key), note(text));
}

/**
 * The attempt that is happening now; or else the last one for the first unschedulable Pod; or else the last one.
 * @param {Scene} scene
 */
export function attemptStep({ step, isActive, entries, run, picture }) {
  const pending = !isActive && entries.get("unschedulable")?.pods[0].pod;
  const steps = pending ? run.steps.get("scheduler") : undefined;
  return steps?.findLast((each) => each.turn <= picture.turn && each.data.pod === pending) ?? step;
}

/** @param {Scene} scene @param {Attempt | undefined} current The attempt that is happening now. */
function queueColumn(scene, current) {
  const isOff = isStopped("scheduler", scene.picture);
  let isListed = false;
  const parts = Object.entries(PLACES).flatMap(([place, title]) => {
    /** @type {{pods: {pod: string, note: string}[], count: number} | undefined} */
    const part = scene.entries.get(place);
    if (!part) return [];
    isListed ||= part.pods.some((each) => each.pod === current?.pod);
    const cards = part.pods.map((each) => podCard(scene, each.pod, each.note, each.pod === current?.pod));
    const caption = isOff && place === "active" ? "Pending, not queued" : title;
    return [heading(`${caption} (${part.count})`), ...cards, more(part.count - cards.length)];
  });
  const taken = current && !isListed ? podCard(scene, current.pod, current.needs, true) : "";
  return column("Queue", taken, ...parts, taken || parts.length ? "" : note("Empty: every Pod has a node."));
}

/** @param {Rejection} rejection */
const rejectionCard = ({ label, plugin, why }) =>
  card(false, make("b", {}, mark("failed"), label), note(plugin ? `${plugin}: ${why}` : why));

/** @param {Scene} scene @param {Attempt} attempt */
function filterColumn(scene, { pod, nodes, evaluated = nodes, passed, rejected }) {
  return column(
    "Filter",
    scene.isActive ? "" : make("p", { class: "last-attempt" }, note("Last attempt for "), objectLink(scene, pod)),
    ...passed.map((label) => card(false, make("b", {}, mark("met"), label))),
    ...rejected.map(rejectionCard),
    evaluated < nodes && passed.length ? note(`The search stopped after ${evaluated} of ${nodes} nodes.`) : "",
  );
}

/** A stacked bar. The highest total fills the width. @param {Score} score @param {string[]} plugins @param {number} highest */
function bar({ parts, total }, plugins, highest) {
  let x = 0;
  const shapes = parts.flatMap((points, place) => {
    const width = (100 * points) / highest;
    const title = make("title", {}, `${plugins[place] || "equal on all nodes"}: ${points}`);
    const box = { x: `${x}%`, width: `${width}%`, height: "100%", class: colorOf(plugins[place]) };
    const label = make("text", { x: `${x + width / 2}%`, y: "50%" }, String(points));
    x += width;
    return [make("rect", { ...box, "data-points": points }, title), width >= LABELLED_PERCENT ? label : ""];
  });
  return make("svg", { class: "score-bar", role: "img", "aria-label": `${parts.join(" + ")} = ${total}` }, ...shapes);
}

/** @param {Attempt} attempt */
function scoreCards({ scores = [], plugins = [], equal = [], unlisted }) {
  if (!scores.length) return [note("Only one node passed, so nothing is scored.")];
  const highest = Math.max(1, ...scores.map((score) => score.total));
  const cards = scores.map((score) => {
    const title = make("p", { class: "score-title" }, make("b", {}, score.label), make("b", {}, String(score.total)));
    return card(score.isChosen, title, bar(score, plugins, highest));
  });
  const legend = plugins.map((plugin) => {
    const meaning = Object.hasOwn(PLUGINS, plugin) ? PLUGINS[plugin][1] : undefined;
    const title = plugin ? meaning : equal.join(", ");
    return make("li", { title }, make("i", { class: colorOf(plugin) }), plugin || "equal on all nodes");
  });
  return [...cards, more(unlisted), make("ul", { class: "score-legend" }, ...legend)];
}

/** @param {Candidate} candidate @param {boolean} isChosen */
function candidateCard({ node, victims, unlisted, spared }, isChosen) {
  const rows = victims.map(({ pod, priority, budget }) =>
    make(
      "p",
      { class: "victim" },
      isChosen ? "evict " : "would evict ",
      nameOf(pod),
      " ",
      note(`priority ${priority}${budget ? ", violates its PDB" : ""}`),
    ),
  );
  const sparing = spared ? note(`spares ${spared} other lower-priority ${spared === 1 ? "Pod" : "Pods"}`) : "";
  return card(isChosen, make("b", {}, isChosen ? `${node}: nominated` : node), ...rows, more(unlisted), sparing);
}

/** @param {Attempt} attempt */
function preemptionCards({ preemption, nominated }) {
  if (!preemption)
    return [note(nominated ? `${nominated} is nominated.` : "No node passed, so the Pod stays Pending.")];
  const { candidates, unlisted, because, hopeless } = preemption;
  if (!candidates.length) {
    const verdict = hopeless.length ? "No candidate node" : "Evicting Pods would not help on any node";
    return [...hopeless.map(rejectionCard), note(`${verdict}, so the Pod stays Pending.`)];
  }
  const cards = candidates.map((candidate) => candidateCard(candidate, candidate.node === nominated));
  return [...cards, more(unlisted), because ? note(`Why ${nominated}: ${because}.`) : ""];
}

/** @param {Scene} scene @param {Attempt} attempt */
function resultColumn({ run, picture }, attempt) {
  const link = attempt.rule ? ruleLink(run, attempt.rule) : "";
  if (!attempt.chosen) return column("Preempt", ...preemptionCards(attempt), make("p", {}, link));
  const isBound = picture.objects.get(attempt.pod)?.object.spec?.nodeName === attempt.chosen;
  const binding = make("code", {}, isBound ? `spec.nodeName: ${attempt.chosen}` : `to ${attempt.chosen}`);
  const result = make("div", { class: "binding" }, heading("Bind"), binding, link);
  return column("Score", ...scoreCards(attempt), result);
}

/** @param {Scene} scene @param {Attempt} attempt */
export const attemptColumns = (scene, attempt) => [filterColumn(scene, attempt), resultColumn(scene, attempt)];

/** @param {Scene} scene */
export function schedulerTables(scene) {
  const attempt = attemptStep(scene)?.data;
  const queue = queueColumn(scene, scene.isActive ? attempt : undefined);
  if (attempt) return [queue, ...attemptColumns(scene, attempt)];
  return [
    queue,
    column("Filter", note("Filter plugins remove the nodes on which a Pod cannot run.")),
    column("Score", note("Score plugins rank the other nodes, and the Pod is bound to the best one.")),
  ];
}
