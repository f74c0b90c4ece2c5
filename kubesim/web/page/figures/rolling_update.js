// @ts-check
// A rolling update. Available Pods are stacked first, so both limits can be read as heights.
// See kubesim/presentation/figures/rolling_update.py.

/** @import { Pod, Point, Scene } from "./types.js" */

import {
  box,
  card,
  circle,
  END,
  group,
  label,
  MIDDLE,
  NARROW_WIDTH,
  path,
  region,
  text,
  title,
  WIDE,
} from "./shapes.js";
import { badge, countdown, messages, NARROW_TOKEN_SCALE, pod } from "./symbols.js";

/** @typedef {{colour: number, isReady: boolean, count: number}} Layer */
/** @typedef {{key: string, revision: number, image: string, colour: number, replicas: number, others?: number}} ReplicaSet */
/**
 * @typedef {object} State
 * @property {number} replicas
 * @property {number} maxSurge
 * @property {number} maxUnavailable
 * @property {boolean} isRecreate
 * @property {ReplicaSet[]} sets
 * @property {Layer[]} layers
 * @property {Pod[]} pods
 * @property {number} requested
 * @property {number} available
 * @property {(Pod | null)[]} terminating
 * @property {number} terminatingCount
 * @property {Layer[][]} history
 * @property {{seconds: number, due?: number}} [deadline]
 * @property {{to: string, failed?: number, samples: number[]}[]} [traffic]
 * @property {boolean} [isComplete]
 * @property {string} [name]
 */

const WIDE_LAYOUT = {
  ...WIDE,
  isNarrow: false,
  font: 16,
  heading: 20,
  set: { y: 0, width: 240, height: 92 },
  controller: { x: 400, y: 6, width: 160, height: 80 },
  top: 166,
  base: 586,
  history: { x: 262, step: 26.5 },
  now: { x: 740, width: 84 },
  terminating: { x: 830, y: 520, size: 36, perRow: 3 },
  deadline: { x: 290, y: 116, width: 380 },
  traffic: { y: 104, row: 32, x: 240, step: 25 },
};
const NARROW_LAYOUT = {
  width: NARROW_WIDTH,
  height: 520,
  isNarrow: true,
  font: 14,
  heading: 15,
  set: { y: 58, width: 183, height: 62 },
  controller: { x: 132, y: 0, width: 110, height: 44 },
  top: 166,
  base: 496,
  history: { x: 150, step: 5.6 },
  now: { x: 263, width: 44 },
  terminating: { x: 318, y: 410, size: 30, perRow: 2 },
  deadline: { x: 8, y: 139, width: 348 },
  traffic: { y: 126, row: 22, x: 96, step: 8.1 },
};
/** @typedef {typeof WIDE_LAYOUT} Layout */
/** @typedef {{slot: number, heightOf: (count: number) => number, isBar: boolean}} Scale `slot` is the height of one Pod. */

const TRAFFIC_ROWS = 3;
const DEADLINE_HEIGHT = 54;
const NAME_HEIGHT = 24;
const SLOT_MAX = 84;
const STACKED_PODS_MAX = 10;
const CHARACTER_WIDTH = 0.63; // Of a wide font, in font sizes.

/** @param {State} state @param {Scene} scene */
export function drawRollingUpdate(state, scene) {
  const layout = withPanels(scene.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT, state);
  const { width, height, top, base, now, font } = layout;
  const ceiling = state.replicas + state.maxSurge;
  const rows = Math.max(1, ceiling, totalOf(state.layers) - 1, ...state.history.map((layers) => totalOf(layers) - 1));
  const slot = Math.min(SLOT_MAX, (base - top) / rows);
  /** @type {Scale} */
  const scale = { slot, heightOf: (count) => base - count * slot, isBar: rows > STACKED_PODS_MAX };
  const nowTop = scale.heightOf(rows) - 8;
  const sent = scene.messages.filter(({ progress }) => progress < 1 || !state.isComplete);
  const shapes = [
    state.sets.map((set, index) => replicaSet(set, index, layout)),
    controller(state, layout),
    scene.isNarrow && nameBelow(state, layout),
    trafficRows(state, layout),
    progressDeadline(state, scene.now, layout),
    box("now", now.x - now.width / 2, nowTop, now.width, height - nowTop, { part: "now" }),
    title(now.x, (base + height) / 2, "Now", { size: font, ...MIDDLE }),
    history(state, scale, layout),
    state.sets.length > 0 && limits(state, scale, layout),
    requested(state, scale, layout),
    scale.isBar ? bar("now", state.layers, now.x, now.width - 16, scale, font) : stack(state, scale, layout),
    terminating(state, layout),
    messages(sent, ({ route }) => routeTo(route, layout), width, scene.isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
  return { width, height: scene.isNarrow ? height + NAME_HEIGHT : height, shapes };
}

/** Lowers the top of the stacks to make room. @param {Layout} layout @param {State} state @returns {Layout} */
function withPanels(layout, { traffic, deadline }) {
  const shift = traffic ? TRAFFIC_ROWS * layout.traffic.row + 10 : 0;
  const top = layout.top + shift + (deadline && layout.isNarrow ? DEADLINE_HEIGHT : 0);
  return { ...layout, top, deadline: { ...layout.deadline, y: layout.deadline.y + shift } };
}

/** A dot for each period in which all requests succeeded, and a cross for any other. @param {State} state @param {Layout} layout */
function trafficRows({ traffic: rows }, { traffic: { x, y, row, step }, width, font, isNarrow }) {
  if (!rows?.length) return [];
  const sample = (/** @type {number} */ failures, /** @type {number} */ index) =>
    failures
      ? badge(`failed ${index}`, x + index * step, 0, "cross", isNarrow ? 0.6 : 1)
      : circle(`answered ${index}`, x + index * step, 0, step / 4, { fill: "running", stroke: "none" });
  return [
    box("requests", 0, y, width, rows.length * row + 4, { part: "requests" }),
    rows.map(({ to, failed = 0, samples }, index) =>
      group(`traffic ${index}`, 0, y + 2 + (index + 0.5) * row, [
        text(font / 2, 0, isNarrow ? to : `Requests to ${to}`, { size: font, fit: x - step - 8 }),
        samples.map(sample),
        title(width - font / 2, 0, `${failed} failed`, { size: font, colour: failed ? "failed" : "running", ...END }),
      ]),
    ),
  ];
}

/** The time without progress, as a bar that fills. @param {State} state @param {number} now @param {Layout} layout */
function progressDeadline({ deadline }, now, { deadline: { x, y, width }, font }) {
  if (!deadline) return [];
  const { seconds, due } = deadline;
  const share = due ? Math.max(0, Math.min(1, 1 - (due - now) / seconds)) : 1;
  const colour = due ? "waiting" : "failed";
  return group("deadline", x, y, [
    region("outline", -font / 2, -font, width + font * 1.7, font * 3.3, { part: "deadline" }),
    title(0, 0, due ? "No progress" : "ProgressDeadlineExceeded", { size: font, colour }),
    label(width - font, 0, countdown(seconds), { size: font, ...END }),
    box("track", 0, font - 2, width, 12, { fill: "line", radius: 3 }),
    box("elapsed", 0, font - 2, width * share, 12, { fill: colour, stroke: "none", radius: 3 }),
    !due && badge("exceeded", width, font + 4, "cross"),
  ]);
}

/** @param {Layer[]} layers */
const totalOf = (layers) => layers.reduce((sum, { count }) => sum + count, 0);

/** @param {string} route @param {Layout} layout @returns {{points: Point[], rest: Point}} */
function routeTo(route, { controller, set, width, isNarrow }) {
  const y = controller.y + controller.height / 2;
  const mirrored = (/** @type {number} */ x) => (route === "new" ? width - x : x);
  /** @type {Point[]} */
  const points = [
    [mirrored(controller.x), y],
    [mirrored(isNarrow ? 14 : set.width), y],
  ];
  if (isNarrow) points.push([mirrored(14), set.y]);
  return { points, rest: [mirrored(isNarrow ? 74 : (controller.x + set.width) / 2 + 6), y] };
}

/** On a phone, the card has no room for the Deployment's name. @param {State} state @param {Layout} layout */
function controller({ name }, { controller: { x, y, width, height }, font, heading, isNarrow }) {
  const hasName = name && !isNarrow;
  const lineY = (/** @type {number} */ line) => y + height / 2 + (line - (hasName ? 1 : 0.5)) * font * 1.4;
  return [
    card("controller", x, y, width, height, { part: "controller" }),
    title(x + width / 2, lineY(0), "Deployment", { size: heading - 1, ...MIDDLE }),
    label(x + width / 2, lineY(1), "controller", { size: font, ...MIDDLE }),
    hasName && label(x + width / 2, lineY(2), `for ${name}`, { size: font, fit: width - 12, ...MIDDLE }),
  ];
}

/** @param {State} state @param {Layout} layout */
function nameBelow({ name }, { width, height, font }) {
  return name && title(4, height + NAME_HEIGHT / 2, `Deployment ${name}`, { size: font, fit: width - 8 });
}

/** @param {ReplicaSet} view @param {number} index @param {Pick<Layout, "set" | "width" | "font" | "heading" | "isNarrow">} layout */
export function replicaSet(
  { key, revision, image, colour, replicas, others },
  index,
  { set, width, font, heading, isNarrow },
) {
  const padding = isNarrow ? 8 : 16;
  const x = index * (width - set.width);
  const [left, right] = [x + padding, x + set.width - padding];
  const y = (/** @type {number} */ line) => set.y + set.height / 2 + (line - 1) * (isNarrow ? 18 : 25);
  const part = [index ? "new" : "old", key];
  const room = right - left - font * 4.3;
  const characters = Math.floor(room / (font * CHARACTER_WIDTH));
  const withTag = image.length > characters ? `…${image.slice(1 - characters)}` : image;
  return [
    box(`set ${index}`, x, set.y, set.width, set.height, { part, object: key, name: `Revision ${revision}` }),
    box(`colour ${index}`, left, y(0) - font / 2, font, font, { fill: `pod-${colour}`, stroke: "none", radius: 4 }),
    title(left + font + 6, y(0), `Revision ${revision}`, { size: heading - 1 }),
    label(left, y(1), others ? `and ${others} older` : "ReplicaSet", { size: font }),
    label(left, y(2), withTag, { size: font, fit: room }),
    title(right, y(replicas < 100 ? 0.6 : 1), replicas, { size: heading * (replicas < 100 ? 1.7 : 1.1), ...END }),
    label(right, y(2), "desired", { size: font, ...END }),
  ];
}

/** The captions of the upper limit are above its line, and those of the lower limit below. @param {State} state @param {Scale} scale @param {Layout} layout */
function limits(state, { heightOf }, layout) {
  const { replicas, maxSurge, maxUnavailable, isRecreate, available, requested } = state;
  const [ceiling, floor, total] = [replicas + maxSurge, replicas - maxUnavailable, totalOf(state.layers)];
  const { isNarrow } = layout;
  const isRolling = state.history.length > 0 && !state.isComplete;
  const noun = (/** @type {number} */ count) => (count === 1 ? "Pod" : "Pods");
  /** @param {string} sign @param {string} setting */
  const sum = (sign, setting) => (isRecreate ? "Recreate" : isNarrow ? setting : `${replicas} ${sign} ${setting}`);
  const upper = {
    part: "surge",
    name: `At most ${ceiling} ${noun(ceiling)}`,
    sum: sum("+", `maxSurge ${maxSurge}`),
    count: total,
    unit: noun(total),
    remark: requested ? `${requested} requested` : "",
    isReached: isRolling && total + requested >= ceiling,
  };
  const lower = {
    part: "unavailable",
    name: isNarrow ? `At least ${floor}` : `At least ${floor} available`,
    sum: sum("−", `maxUnavailable ${maxUnavailable}`),
    count: available,
    unit: "available",
    remark: "",
    isReached: isRolling && available <= floor,
  };
  const lineHeight = layout.font * 1.4;
  const lowerY = Math.min(heightOf(floor) + 0.85 * lineHeight, layout.base - 1.8 * lineHeight);
  const lowerCountY = Math.min(lowerY, layout.terminating.y - 92);
  const captionHeight = 2.3 * lineHeight;
  const upperY = Math.min(heightOf(ceiling) - 1.8 * lineHeight, lowerY - captionHeight);
  return [
    limit(upper, heightOf(ceiling), upperY, Math.min(upperY, lowerCountY - captionHeight), layout),
    limit(lower, heightOf(floor), lowerY, lowerCountY, layout),
  ];
}

/**
 * A line at `y`, with its reason on the left, from `top`, and the present count on the right, from `countY`.
 * @param {{part: string, name: string, sum: string, count: number, unit: string, remark: string, isReached: boolean}} words
 * @param {number} y @param {number} top @param {number} countY @param {Layout} layout
 */
function limit({ part, name, sum, count, unit, remark, isReached }, y, top, countY, layout) {
  const { width, font, heading, now, isNarrow } = layout;
  const lineHeight = font * 1.4;
  const right = now.x + now.width / 2;
  const colour = isReached ? "waiting" : "text";
  const room = layout.history.x - 6;
  return [
    path(`${part} line`, `M0 ${y}H${right + 8}`, {
      stroke: isReached ? "waiting" : "quiet",
      weight: isReached ? 4 : 2,
    }),
    region(part, 0, top - lineHeight * 0.65, room, lineHeight * 2.3, { radius: 6, part }),
    title(4, top, name, { size: heading - 1, fit: room - 4 }),
    label(4, top + lineHeight, sum, { size: font, fit: room - 4 }),
    isNarrow
      ? [
          title(width, countY, count, { size: heading, colour, ...END }),
          text(width, countY + lineHeight * 0.85, unit, { size: font, colour, ...END }),
        ]
      : [
          title(right + 16, countY, `${count} ${unit}`, { size: heading - 1, colour }),
          text(right + 16, countY + lineHeight, remark || (isReached ? "limit reached" : ""), { size: font, colour }),
        ],
  ];
}

/** @param {number} slot @param {Layout} layout */
const podSize = (slot, { now, isNarrow }) => Math.min(slot - (isNarrow ? 3 : 6), now.width - 14, 62);

/** @param {State} state @param {Scale} scale @param {Layout} layout */
function stack({ pods }, { slot, heightOf }, layout) {
  const size = podSize(slot, layout);
  return pods.map((view, index) =>
    pod(view.key, layout.now.x, heightOf(index + 0.5), view, { size, motion: "travels" }),
  );
}

/** Empty places for the Pods that the new ReplicaSet is about to create. @param {State} state @param {Scale} scale @param {Layout} layout */
function requested({ requested: count, layers, sets }, { slot, heightOf, isBar }, layout) {
  const { x, width } = layout.now;
  const total = totalOf(layers);
  const outline = { fill: "none", stroke: `pod-${sets.at(-1)?.colour}`, radius: isBar ? 2 : 8 };
  if (isBar)
    return count > 0 && box("requested", x - width / 2 + 8, heightOf(total + count), width - 16, count * slot, outline);
  const size = podSize(slot, layout);
  return Array.from({ length: count }, (_, index) => {
    const y = heightOf(total + index + 0.5);
    return [
      box(`requested ${total + index}`, x - size / 2, y - size / 2, size, size, outline),
      path(`plus ${total + index}`, `M${x - 6} ${y}h12m-6-6v12`, { stroke: outline.stroke }),
    ];
  });
}

/** Ready Pods are filled, and others are pale. With a `font`, each layer that has room shows its count. @param {string} key @param {Layer[]} layers @param {number} x @param {number} width @param {Scale} scale */
export function bar(key, layers, x, width, { slot, heightOf, isBar }, font = 0) {
  let below = 0;
  return layers.map(({ colour, isReady, count }) => {
    const name = `${key} ${below}`;
    const paint = { fill: `pod-${colour}`, stroke: `pod-${colour}`, alpha: isReady ? 1 : 0.15, radius: isBar ? 2 : 4 };
    const first = below;
    below += count;
    if (!isBar) {
      return Array.from({ length: count }, (_, index) =>
        box(`${name} ${index}`, x - width / 2, heightOf(first + index + 1) + 5, width, slot - 10, paint),
      );
    }
    const words = { size: font, colour: isReady ? "ground" : "text", key: name, ...MIDDLE };
    return [
      box(name, x - width / 2, heightOf(below), width, count * slot, paint),
      font > 0 && count * slot > font * 1.5 && title(x, heightOf(first + count / 2), count, words),
    ];
  });
}

/** @param {State} state @param {Scale} scale @param {Layout} layout */
function history({ history: stacks }, scale, { history: { x, step }, base, height, font, top, isNarrow }) {
  const bars = stacks.map((layers, index) =>
    bar(`step ${index}`, layers, x + (index + 0.5) * step, step * 0.72, { ...scale, isBar: scale.isBar || isNarrow }),
  );
  return (
    stacks.length > 0 && [
      region("history", x - 3, top - 4, Math.max(stacks.length * step + 6, isNarrow ? 90 : 140), height - top + 4, {
        part: "history",
      }),
      group("stacks", 0, 0, bars, { opacity: 0.55 }),
      label(x + 4, (base + height) / 2, isNarrow ? "Earlier" : "Earlier steps", { size: font }),
    ]
  );
}

/** Terminating Pods count towards neither limit, so they leave the stack. @param {State} state @param {Layout} layout */
function terminating(
  { terminating: pods, terminatingCount: count },
  { terminating: area, font, width, base, height, isNarrow },
) {
  const step = area.size + (isNarrow ? 6 : 10);
  const caption = isNarrow || count <= pods.length ? "Terminating" : `${count} terminating`;
  return [
    pods.map((view, index) => {
      const [x, y] = [area.x + (index % area.perRow) * step, base - step * (Math.floor(index / area.perRow) + 0.5)];
      return view && pod(view.key, x, y, view, { size: area.size, motion: "travels" });
    }),
    count > 0 &&
      label(isNarrow ? width : area.x - 26, (base + height) / 2, caption, { size: font, ...(isNarrow && END) }),
  ];
}
