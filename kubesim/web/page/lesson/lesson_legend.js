// @ts-check
// The legend below a figure. It names the workloads' colours, and explains the symbols or names the Pods.

/** @import { MessageKind, Pod, PodState, Shape } from "../figures/types.js" */

import { make } from "../shared/dom.js";
import { FigureCanvas } from "../figures/render.js";
import { circle, group } from "../figures/shapes.js";
import { badge, pod, token } from "../figures/symbols.js";

/** @type {Record<PodState, string>} */
const POD_STATES = {
  ready: "ready Pod",
  starting: "not ready yet",
  notReady: "not ready",
  terminating: "terminating",
  stopped: "stopped",
  completed: "completed",
};
/** @type {Partial<Record<MessageKind, string>>} */
const MESSAGE_KINDS = {
  request: "request",
  response: "response",
  error: "error",
  watch: "watch event",
  packet: "packet",
  lost: "lost packet",
};

const NAMES_MAX = 3; // Of the workloads that share a colour.
const DOT_WIDTH = 36;

/** @param {Shape} symbol @param {number} width @param {string} words */
function entry(symbol, width, words) {
  const svg = /** @type {SVGSVGElement} */ (/** @type {unknown} */ (make("svg", { "aria-hidden": "true" })));
  new FigureCanvas(svg).draw({ width, height: 40, shapes: group("symbol", width / 2, 20, symbol) }, [], false);
  return make("li", {}, /** @type {any} */ (svg), words);
}

/**
 * The colour of a drawn Pod in this state. Grey is the last choice, because it also means "other Pod".
 * @param {Shape[]} shapes @param {PodState} state
 */
export const colourOf = (shapes, state) =>
  shapes.find((shape) => shape.legend === state && shape.podColour)?.podColour ?? 0;

/**
 * The workloads of the drawn Pods, with a colour for each revision. Those with the same colours share an entry.
 * A single workload needs none.
 * @param {Shape[]} shapes @returns {{words: string, colours: number[]}[]}
 */
export function workloadsOf(shapes) {
  /** @type {Map<string, Set<number>>} */
  const byApp = new Map();
  for (const { app, podColour, legend } of shapes) {
    const isColoured = podColour && legend !== "stopped";
    if (app && isColoured) byApp.set(app, (byApp.get(app) ?? new Set()).add(podColour));
  }
  if (byApp.size < 2) return [];
  /** @type {Map<string, {names: string[], colours: number[]}>} */
  const entries = new Map();
  for (const app of [...byApp.keys()].sort()) {
    const colours = [...(byApp.get(app) ?? [])].sort();
    entries.set(colours.join(), { names: [...(entries.get(colours.join())?.names ?? []), app], colours });
  }
  return [...entries.values()].map(({ names, colours }) => {
    const more = names.length > NAMES_MAX ? ` +${names.length - NAMES_MAX}` : "";
    return { words: names.slice(0, NAMES_MAX).join(", ") + more, colours };
  });
}

/** A dot has no state, unlike the symbol of a Pod. @param {Shape[]} shapes */
export function workloadLegendOf(shapes) {
  return workloadsOf(shapes).map(({ words, colours }) => {
    const dots = colours.map((colour, index) =>
      circle(`dot ${colour}`, index * DOT_WIDTH, 0, 17, { fill: `pod-${colour}`, stroke: "none" }),
    );
    const item = entry(group("dots", ((1 - dots.length) * DOT_WIDTH) / 2, 0, dots), dots.length * DOT_WIDTH, words);
    item.classList.add("is-workload");
    return item;
  });
}

/** @param {Shape[]} shapes */
export function legendOf(shapes) {
  const used = new Set(shapes.map((shape) => shape.legend));
  const states = /** @type {PodState[]} */ (Object.keys(POD_STATES)).filter((state) => used.has(state));
  const kinds = /** @type {MessageKind[]} */ (Object.keys(MESSAGE_KINDS)).filter((kind) => used.has(kind));
  const blank = { key: "", letter: "", suffix: "", caption: "" };
  const sample = (/** @type {PodState} */ state, colour = colourOf(shapes, state)) =>
    pod("pod", 0, 0, { ...blank, state, colour }, { size: 38, hasLetter: false });
  const hasOthers = shapes.some((shape) => shape.pod?.colour === 0);
  // If only the other Pods are ready, both entries would have the same symbol.
  const explained = states.filter((state) => !(state === "ready" && hasOthers && colourOf(shapes, state) === 0));
  return [
    ...explained.map((state) => entry(sample(state), 44, POD_STATES[state])),
    ...(hasOthers ? [entry(sample("ready", 0), 44, "other Pod")] : []),
    ...kinds.map((kind) => entry(token("token", 0, 0, kind, ""), 48, MESSAGE_KINDS[kind] ?? "")),
    ...(used.has("stale") ? [entry(badge("badge", 0, 0, "stale", 1.5), 40, "out of date")] : []),
  ];
}

/** The letter of each Pod with the end of its name. @param {Shape[]} shapes */
export function podNamesOf(shapes) {
  /** @type {Map<string, Pod>} */
  const pods = new Map(shapes.flatMap((shape) => (shape.pod ? [[shape.pod.letter, shape.pod]] : [])));
  return [...pods.keys()].sort().map((letter) => {
    const { key, suffix } = /** @type {Pod} */ (pods.get(letter));
    return make("li", {}, make("b", {}, letter), make("code", {}, key.endsWith(`/${suffix}`) ? suffix : `…-${suffix}`));
  });
}
