// @ts-check
// The labelled arrows between the API server and the other components.
//
// Each component has a wire: a strip as wide as its box, in which its arrows and their labels stay. So no arrow can
// cross a text, at any window size.

/** @import { Arrow, Change, Moment } from "./types.js" */
/** @import { Run } from "./run.js" */

import { make } from "../shared/dom.js";

/** A place for the arrows of a component: `scheduler`, `node/node-1`, or `nodes` for all nodes. @param {string} component */
export const wire = (component) => make("div", { class: "wire", "data-wire": component });

/** The writes that are happening at a moment. @param {Moment} moment */
export function writesAt({ step, beat, isSilent, isOver }) {
  if (step) return step.writes;
  return isSilent || isOver ? [] : beat.writes;
}

/** @param {string} component @param {Change} change @returns {Arrow} */
const watchEvent = (component, { verb, kind }) => ({ component, kind: "watch", label: `watch: ${verb} ${kind}` });

/** The watch events of some writes, for each component that reacts to one. @param {Run} run @param {Change[]} writes */
function reactionsTo(run, writes) {
  const written = new Map(writes.map((write) => [write.rev, write]));
  const reactions = written.size ? [...run.changes, ...[...run.steps.values()].flat()] : [];
  return reactions.flatMap(({ component, causes = [] }) => {
    const cause = causes.map((revision) => written.get(revision)).find(Boolean);
    return cause && component && component !== cause.component ? [watchEvent(component, cause)] : [];
  });
}

/** @param {Run} run @param {Moment} moment @returns {Arrow[]} */
export function arrowsAt(run, moment) {
  const { step, hasLanded } = moment;
  const writes = writesAt(moment);
  /** @type {Arrow[]} */
  const arrows = [...(step?.arrows ?? [])];
  if (step?.revisions) return arrows; // The step has recorded its own messages.
  const trigger = step?.causes?.flatMap((revision) => run.writeOf(revision, step.t) ?? []).at(-1);
  if (step && trigger) arrows.push(watchEvent(step.component, trigger));
  for (const { component = "", request = "", verb } of writes) {
    if (!request) continue;
    arrows.push({ component, kind: "request", label: request });
    arrows.push({ component: "etcd", kind: "request", label: verb === "DELETED" ? "delete" : "put" });
  }
  return hasLanded ? [...arrows, ...reactionsTo(run, writes)] : arrows;
}

/** One arrow for several messages of the same kind. @param {Arrow[]} arrows */
function drawArrow(arrows) {
  const { kind, label } = arrows[0];
  const count = arrows.filter((arrow) => arrow.label === label).length;
  const text = kind !== "watch" && count > 1 ? `${label} ×${count}` : label;
  return make("p", { class: `arrow is-${kind}`, title: text }, make("i"), make("span", {}, text));
}

/** Draws the arrows into the wires below `root`. @param {HTMLElement} root @param {Arrow[]} arrows */
export function drawArrows(root, arrows) {
  const wires = new Map([...root.querySelectorAll(".wire")].map((each) => [each.getAttribute("data-wire"), each]));
  const wireOf = (/** @type {Arrow} */ { component }) =>
    wires.get(component) ?? (component.startsWith("node/") ? wires.get("nodes") : undefined);
  const byWire = Map.groupBy(arrows, wireOf);
  for (const element of wires.values()) {
    const kinds = Map.groupBy(byWire.get(element) ?? [], (arrow) => arrow.kind === "watch");
    const drawn = [...kinds.values()].map(drawArrow);
    const isSame =
      drawn.length === element.children.length && drawn.every((each, n) => each.isEqualNode(element.children[n]));
    if (!isSame) element.replaceChildren(...drawn);
  }
}
