// @ts-check
// The legend below a figure. It explains the symbols that a stop uses, and names its Pods beside kubectl's output.

/** @import { MessageKind, Pod, PodState, Shape } from "../figures/types.js" */

import { make } from "../shared/dom.js";
import { FigureCanvas } from "../figures/render.js";
import { group } from "../figures/shapes.js";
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
