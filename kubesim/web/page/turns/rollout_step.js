// @ts-check
// The Deployment controller's turn: the figure `rolling-update` with a button for each step, and a column for the
// result of the selected one. See kubesim/presentation/turns/deployment.py.

/** @import { Layer, ReplicaSet } from "../figures/rolling_update.js" */
/** @import { Pod, Scene } from "../figures/types.js" */
/** @import { Progress } from "./turn_types.js" */

import { bar, replicaSet } from "../figures/rolling_update.js";
import {
  arrow,
  box,
  card,
  END,
  group,
  label,
  MIDDLE,
  NARROW_WIDTH,
  path,
  text,
  title,
  WIDE,
} from "../figures/shapes.js";
import { pod } from "../figures/symbols.js";
import { button, selecting, statusOf } from "./option_shapes.js";

/** @typedef {{layers: Layer[], total: number, available: number, broken?: string}} Stack */
/**
 * @typedef {object} Step
 * @property {number} replicas
 * @property {number} maxSurge
 * @property {number} maxUnavailable
 * @property {ReplicaSet[]} sets
 * @property {Stack} now
 * @property {Record<string, Stack>} after
 */
/** @typedef {Step & Progress} State */

const WIDE_LAYOUT = {
  ...WIDE,
  isNarrow: false,
  font: 16,
  heading: 20,
  set: { y: 8, width: 240, height: 92 },
  buttons: { down: [258, 34], wait: [412, 60], up: [566, 34], width: 136, height: 40 },
  settings: { y: 142, xs: [270, 450, 670], size: 20 },
  top: 180,
  base: 586,
  column: { now: 646, after: 734, width: 78 },
  history: { x: 276, step: 26, count: 12 },
};
const NARROW_LAYOUT = {
  width: NARROW_WIDTH,
  height: 456,
  isNarrow: true,
  font: 14,
  heading: 15,
  set: { y: 0, width: 183, height: 62 },
  buttons: { down: [0, 70], wait: [126, 70], up: [252, 70], width: 122, height: 42 },
  settings: { y: 134, xs: [48, 157, 297], size: 14 },
  top: 156,
  base: 430,
  column: { now: 189, after: 260, width: 68 },
  history: { x: 0, step: 0, count: 0 },
};
/** @typedef {typeof WIDE_LAYOUT} Layout */
/** @typedef {{slot: number, heightOf: (count: number) => number, isBar: boolean}} Scale */

const ACTIONS = { down: "Scale down", wait: "Wait", up: "Scale up" };
const SLOT_MAX = 72;

/** @param {State} state @param {Scene} scene */
export function drawRolloutStep(state, scene) {
  const layout = scene.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const { width, height, top, base, column } = layout;
  const slot = Math.min(SLOT_MAX, (base - top) / (Math.max(state.now.total, state.replicas + state.maxSurge) + 1));
  /** @type {Scale} */
  const scale = { slot, heightOf: (count) => base - count * slot, isBar: false };
  const selected = state.tried.at(-1) ?? "";
  const after = state.after[selected];
  // In a single step, working out the limits is the student's task.
  const showsLimits = Boolean(state.earlier) || state.tried.length > 0;
  const outline = { fill: "none", stroke: after?.broken ? "failed" : "running", dash: "7 5", weight: 2 };
  const shapes = [
    !scene.isNarrow && controller(),
    state.sets.map((set, index) =>
      replicaSet(set, index, layout).map((shape) => ({ ...shape, object: undefined, name: "" })),
    ),
    buttons(state, layout),
    settings(state, layout),
    box("now", column.now - column.width / 2, top - 8, column.width, height - top + 8),
    after && box("after", column.after - column.width / 2, top - 8, column.width, height - top + 8, outline),
    showsLimits && limits(state, after ?? state.now, scale, layout),
    history(state.earlier ?? [], scale, layout),
    stack("Now", state.now, column.now, "text", state, scale, layout),
    after &&
      stack(
        selected === state.chosen ? "After" : `If ${selected}`,
        after,
        column.after,
        outline.stroke,
        state,
        scale,
        layout,
      ),
  ];
  return { width, height, shapes };
}

function controller() {
  const { width, set } = WIDE_LAYOUT;
  const y = set.y + set.height / 2;
  const wire = (/** @type {string} */ key, /** @type {number} */ x) =>
    // biome-ignore format: The points are easier to read on one line.
    arrow(key, [[width / 2, y], [x, y]], { stroke: "accent", weight: 2.5 });
  return [
    wire("to old", set.width),
    wire("to new", width - set.width),
    card("controller", 404, 0, 152, 110, { stroke: "accent", weight: 2 }),
    title(width / 2, 19, "Deployment", { size: 18, ...MIDDLE }),
    title(width / 2, 41, "controller", { size: 18, ...MIDDLE }),
  ];
}

/** @param {State} state @param {Layout} layout */
function buttons(state, { buttons: places, font }) {
  return Object.entries(ACTIONS).map(([key, words]) => {
    const [x, y] = places[/** @type {keyof typeof ACTIONS} */ (key)];
    const area = { x, y, width: places.width, height: places.height, font };
    const [outline, caption] = button(key, words, statusOf(key, state), area);
    return [selecting(outline, key, state), caption];
  });
}

/** @param {State} state @param {Layout} layout */
function settings({ replicas, maxSurge, maxUnavailable }, { settings: { y, xs, size } }) {
  return Object.entries({ replicas, maxSurge, maxUnavailable }).map(([name, value], index) =>
    title(xs[index], y, `${name}: ${value}`, { size, ...MIDDLE }),
  );
}

/** The captions of the upper limit are above its line, and those of the lower one below. @param {State} state @param {Stack} counted @param {Scale} scale @param {Layout} layout */
function limits({ replicas, maxSurge, maxUnavailable, now }, counted, { heightOf }, layout) {
  const { width, base, font, isNarrow } = layout;
  const ceiling = replicas + maxSurge;
  const floor = replicas - maxUnavailable;
  const noun = (/** @type {number} */ count) => (count === 1 ? "Pod" : "Pods");
  const change = (/** @type {"total" | "available"} */ count) => [...new Set([now[count], counted[count]])].join(" → ");
  const upper = {
    part: "surge",
    y: heightOf(ceiling),
    top: heightOf(ceiling) - font * 2.3,
    lines: [`At most ${ceiling} ${noun(ceiling)}`, `${replicas} + maxSurge ${maxSurge}`],
    count: [change("total"), noun(counted.total)],
  };
  const lower = {
    part: "unavailable",
    y: heightOf(floor),
    top: floor ? heightOf(floor) + font : base - font * 2.3, // There is no room below the base.
    lines: [`At least ${floor} available`, `${replicas} − maxUnavailable ${maxUnavailable}`],
    count: [change("available"), "available"],
  };
  return [upper, lower].map(({ part, y, top, lines, count }) => {
    const isBroken = counted.broken === part;
    const colour = isBroken ? "failed" : "text";
    const countLines = isNarrow ? count : [count.join(" ")];
    const size = isNarrow ? font - 0.6 : font;
    return [
      path(`${part} line`, `M0 ${y}H${width}`, { stroke: isBroken ? "failed" : "quiet", weight: isBroken ? 4 : 2 }),
      title(0, top, lines[0], { size: isNarrow ? size : 19, key: part }),
      label(0, top + font * 1.35, lines[1], { size, key: `${part} sum` }),
      countLines.map((words, index) => {
        const options = { size: isNarrow ? size : 19, colour, key: `${part} count ${index}`, ...END };
        return title(width, top + index * font * 1.35, isBroken && !index ? `✕ ${words}` : words, options);
      }),
    ];
  });
}

/**
 * The controller counts replicas, so a Pod has the number of its revision in place of a letter.
 * @param {string} caption @param {Stack} pods @param {number} x @param {string} colour @param {State} state
 * @param {Scale} scale @param {Layout} layout
 */
function stack(caption, { layers }, x, colour, { sets }, { slot, heightOf }, { column, base, height, font }) {
  const size = Math.min(slot - 6, column.width - 14);
  const counts = new Map();
  const views = layers.flatMap((layer) =>
    Array.from({ length: layer.count }, () => {
      counts.set(layer.colour, (counts.get(layer.colour) ?? 0) + 1);
      const key = `${layer.colour} ${counts.get(layer.colour)}`;
      const letter = `r${sets.find((set) => set.colour === layer.colour)?.revision}`;
      return /** @type {Pod} */ ({ key, letter, colour: layer.colour, state: layer.isReady ? "ready" : "starting" });
    }),
  );
  const shapes = views.map((view, index) => {
    const ink = { size: font, bold: true, colour: view.state === "ready" ? "ground" : "text", ...MIDDLE };
    const drawn = [pod("pod", 0, 0, view, { size, hasLetter: false }), text(0, 0, view.letter, ink)];
    return group(view.key, 0, heightOf(index + 0.5), drawn, { motion: "travels" });
  });
  return group(`stack ${x}`, x, 0, [shapes, title(0, (base + height) / 2, caption, { size: font, colour, ...MIDDLE })]);
}

/** @param {Step[]} earlier @param {Scale} scale @param {Layout} layout */
function history(earlier, scale, { history: { x, step, count }, base, height, font }) {
  if (!count || !earlier.length) return [];
  const shown = earlier.slice(-count);
  const first = count - shown.length;
  const bars = shown.map(({ now }, index) =>
    bar(`step ${index}`, now.layers, x + (first + index + 0.5) * step, step * 0.72, scale),
  );
  return [
    group("stacks", 0, 0, bars, { opacity: 0.55 }),
    label(x + count * step, (base + height) / 2, "Earlier steps", { size: font, ...END }),
  ];
}
