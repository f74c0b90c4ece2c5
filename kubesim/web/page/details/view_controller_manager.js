// @ts-check
// The inside of the controller manager. kubesim/presentation/picture/controller_manager.py builds its entries and steps.

/** @import { Scene, Step } from "./types.js" */

import { objectLink, podSymbol } from "../panel/links.js";
import { make } from "../shared/dom.js";
import { isStopped } from "./history.js";
import { nameOf, qualifiedNameOf } from "./objects.js";
import { ruleLink } from "./rule.js";
import { card, chip, column, facts, heading, more, note, timeUntil } from "./widgets.js";
import { clock } from "../shared/words.js";

const ROOTS_MAX = 20;
const CHILDREN_MAX = 4;
const DOTS_MAX = 24;
const TIMERS_MAX = 6;
const SHORT_KINDS = new Map([["HorizontalPodAutoscaler", "HPA"]]);

/** @param {string} key */
const kindOf = (key) => SHORT_KINDS.get(key.split(" ")[0]) ?? key.split(" ")[0];

/** @param {Scene} scene @param {string} type */
const entriesOf = (scene, type) => [...scene.entries].filter(([, entry]) => entry.type === type);

/** @param {Scene} scene @param {string} key */
const objectButton = (scene, key) => objectLink(scene, key, `${kindOf(key)} ${qualifiedNameOf(key)}`);

// -- the ownership tree ------------------------------------------------------------------------------------------

/** A symbol for each Pod, and an empty one for each missing Pod. @param {Scene} scene @param {[string, any][]} pods @param {number} missing */
function dots({ picture }, pods, missing) {
  const isOver = (/** @type {any} */ pod) => Number(pod.state === "terminating");
  const sorted = pods.toSorted(([, a], [, b]) => isOver(a) - isOver(b) || a.revision - b.revision).slice(0, DOTS_MAX);
  const squares = sorted.map(([key, { caption }]) =>
    make("span", { title: `${nameOf(key)}, ${caption}` }, podSymbol(picture, key)),
  );
  const gaps = Array.from({ length: Math.min(missing, DOTS_MAX - squares.length) }, () =>
    make("i", { class: "pod-symbol cm-missing", title: "not created yet" }),
  );
  const rest = pods.length + missing - squares.length - gaps.length;
  return squares.length + gaps.length ? make("p", { class: "cm-dots" }, ...squares, ...gaps, more(rest)) : "";
}

/** `rev 2` in its colour. @param {number} revision @param {any} pod One of its Pods. */
const revisionTag = (revision, pod) =>
  make("span", { class: "cm-revision", "data-colour": pod?.colour ?? undefined }, `rev ${revision}`);

/** @param {Scene} scene @param {string} key @param {any} owner @param {[string, any][]} pods */
function ownerCard(scene, key, owner, pods) {
  const byRevision = new Map(pods.filter(([, pod]) => pod.revision).map(([, pod]) => [pod.revision, pod]));
  const revisions = owner.revision ? [owner.revision] : [...byRevision.keys()].sort((a, b) => a - b);
  const element = card(
    scene.isActive && scene.step?.data.object === key,
    make(
      "p",
      { class: "cm-title" },
      objectButton(scene, key),
      ...revisions.map((each) => revisionTag(each, byRevision.get(each))),
    ),
    make("p", { class: "cm-counts" }, make("span", {}, owner.counts), make("small", {}, owner.note ?? "")),
    dots(scene, pods, owner.missing ?? 0),
  );
  element.dataset.owner = key;
  if (owner.revision && pods.length) element.dataset.colour = pods[0][1].colour;
  return element;
}

/** @param {Scene} scene */
function tree(scene) {
  const owners = entriesOf(scene, "Owner").filter(([key]) => scene.isShown(key));
  const pods = Map.groupBy(scene.picture.allPods, ([, pod]) => pod.owner);
  const children = Map.groupBy(owners, ([, owner]) => (scene.entries.has(owner.parent) ? owner.parent : ""));
  const autoscalers = Map.groupBy(owners, ([, owner]) => owner.target);
  /** @returns {HTMLElement} */
  const branch = (/** @type {[string, any]} */ [key, owner]) => {
    const all = children.get(key) ?? [];
    const shown = all.filter(([child], number) => number >= all.length - CHILDREN_MAX || pods.has(child));
    if (key.startsWith("CronJob ")) shown.reverse(); // The newest Job first.
    const below = make("div", { class: "cm-children" }, more(all.length - shown.length), ...shown.map(branch));
    const above = (autoscalers.get(key) ?? []).map(([name, autoscaler]) => ownerCard(scene, name, autoscaler, []));
    return make("div", {}, ...above, ownerCard(scene, key, owner, pods.get(key) ?? []), below);
  };
  const roots = (children.get("") ?? []).filter(([, owner]) => !scene.entries.has(owner.target));
  if (!roots.length) return [note("There are no workloads.")];
  return [...roots.slice(0, ROOTS_MAX).map(branch), more(roots.length - ROOTS_MAX)];
}

// -- the reconcile -----------------------------------------------------------------------------------------------

/** @param {[string, number, number][]} caches */
function cacheLines(caches) {
  const stale = caches.filter(([, , behind]) => behind);
  if (!stale.length)
    return caches.length ? [`revision ${Math.max(...caches.map(([, revision]) => revision))}, up to date`] : [];
  return stale.map(([kind, revision, behind]) =>
    make(
      "p",
      { class: "is-waiting" },
      `${kind}s: ${behind} ${behind === 1 ? "change" : "changes"} behind`,
      note(` (${revision})`),
    ),
  );
}

/** The other decisions of the same reconcile. @param {Scene} scene @param {Step[]} related */
function otherDecisions(scene, related) {
  if (!related.length) return "";
  const described = related.filter((step) => step.data);
  const lines = described.map(({ what, why, data }) =>
    make("p", { title: why }, note(what, " "), ruleLink(scene.run, data.rule)),
  );
  const summary = make("summary", {}, `${related.length} more ${related.length === 1 ? "decision" : "decisions"}`);
  return make("details", { class: "cm-related" }, summary, ...lines, more(related.length - described.length));
}

/** @param {Scene} scene @param {Step} step */
function reconcile(scene, { t, data, related = [] }) {
  const values = [...(data.values ?? [])].map(([name, value]) =>
    make("span", {}, note(name), " ", make("b", {}, value)),
  );
  const element = card(
    scene.isActive,
    facts([
      ["object", objectButton(scene, data.object)],
      ["trigger", data.trigger],
      ["cache", ...cacheLines(data.caches ?? [])],
      ["values", values.length ? make("p", { class: "cm-values" }, ...values) : ""],
      ["decision", make("b", { class: `cm-${data.effect}` }, data.brief)],
      ["rule", ruleLink(scene.run, data.rule)],
    ]),
    otherDecisions(scene, related),
  );
  element.classList.add("cm-reconcile");
  return [heading(`${scene.isActive ? "This reconcile" : `Earlier, at ${clock(t)}`}: ${data.controller}`), element];
}

/** The work queues as they were during the current reconcile. @param {Scene} scene */
function queues({ step, isActive }) {
  const keys = isActive ? [...(step?.data.queues ?? [])] : [];
  const chips = keys.map(([name, key, state]) => {
    const element = chip(state === "processing" ? "current" : "", `${name}: ${nameOf(key)} `, note(state));
    element.title = `${key} is ${state} in the ${name} queue`;
    return element;
  });
  return chips.length ? [heading("Work queues (first keys)"), make("p", { class: "cm-queues" }, ...chips)] : [];
}

// -- timers ------------------------------------------------------------------------------------------------------

/** The running timers, the earliest first. Equal timers of several objects form a group. @param {Scene} scene */
function runningTimers(scene) {
  if (isStopped("controller-manager", scene.picture)) return [];
  const all = entriesOf(scene, "Timer").map(([, timer]) => timer);
  const running = all.filter((timer) => timer.until > scene.moment.t && scene.isShown(timer.object));
  const groups = Map.groupBy(running, (timer) => `${timer.text} ${Math.round(timer.until)}`);
  return [...groups.values()].sort((a, b) => a[0].until - b[0].until);
}

/** @param {any} timer */
const timerText = ({ text, until }) =>
  String(text)
    .split("{wait}")
    .flatMap((part, number) => (number ? [make("b", {}, timeUntil(until)), part] : [part]));

/** @param {Scene} scene */
function timers(scene) {
  const groups = runningTimers(scene);
  const cards = groups.slice(0, TIMERS_MAX).map(([first, ...others]) => {
    const element = card(
      false,
      make("p", { class: "cm-title" }, objectButton(scene, first.object), more(others.length)),
      make("p", { class: "countdown" }, ...timerText(first), " ", ruleLink(scene.run, first.rule)),
    );
    element.classList.add("cm-timer");
    return element;
  });
  return cards.length ? [heading("Timers and back-offs"), ...cards, more(groups.length - TIMERS_MAX)] : [];
}

/** @param {Scene} scene */
function activity(scene) {
  const { step, isActive, run } = scene;
  if (step && isActive) return [...reconcile(scene, step), ...queues(scene), ...timers(scene)];
  if (step) return [...timers(scene), ...reconcile(scene, step)];
  const text = run.steps.has("controller-manager")
    ? "No reconcile so far."
    : "The history contains no decisions of controllers.";
  return [...timers(scene), heading("Reconcile"), note(text)];
}

/** @param {Scene} scene */
export const controllerManagerTables = (scene) => [
  make("div", { class: "column", role: "group", "aria-label": "Reconciles" }, ...activity(scene)),
  column("Desired and actual state", ...tree(scene)),
];
