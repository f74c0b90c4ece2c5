// @ts-check
// A control loop, drawn as one closed path through the API server. See kubesim/presentation/figures/control_loop.py.

/** @import { Pod, Point, Scene } from "./types.js" */

import { arrow, box, card, END, label, MIDDLE, NARROW_WIDTH, OFF, pointAlong, text, title, WIDE } from "./shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod } from "./symbols.js";

/** @typedef {{replicas: number | null, pods: (Pod | null)[], hidden: number}} Objects */
/**
 * @typedef {object} State
 * @property {Objects} stored
 * @property {Objects} cached
 * @property {{desired: number, actual: number, action: string} | null} reconcile
 * @property {"running" | "starting" | "stopped"} status
 * @property {{key: string, replicas: number, isMatched: boolean}} [owner]
 * @property {boolean} [showsOwner]
 * @property {string} [workload]
 * @property {boolean} [isRefused]
 */
/** @typedef {[x: number, y: number, width: number, height: number]} Area */
/**
 * @typedef {object} Layout
 * @property {number} width
 * @property {number} height
 * @property {number} scale Of texts and Pods.
 * @property {number} font
 * @property {Record<"controller" | "observe" | "compare" | "act" | "api" | "spec" | "pods" | "user", Area>} areas
 * @property {Record<"watch" | "compare" | "decide" | "act" | "user", Point[]>} wires
 * @property {Record<string, Point>} rests
 * @property {{area: Area, wire: Point[], route?: {points: Point[], rest: Point}}} [owner]
 */

const LARGE_PODS_MAX = 4;
const PODS_PER_ROW = 5;

/** @type {Layout} */
// biome-ignore format: A table.
const WIDE_LAYOUT = {
  ...WIDE, scale: 1, font: 17,
  areas: {
    controller: [0, 0, 960, 252], observe: [20, 56, 260, 176], compare: [350, 56, 260, 176], act: [680, 56, 260, 176],
    api: [250, 314, 460, 184], spec: [266, 364, 160, 118], pods: [440, 364, 254, 118], user: [410, 574, 140, 46],
  },
  wires: {
    watch: [[250, 406], [150, 406], [150, 232]], compare: [[280, 144], [350, 144]], decide: [[610, 144], [680, 144]],
    act: [[810, 232], [810, 406], [710, 406]], user: [[480, 574], [480, 498]],
  },
  rests: { watch: [150, 286], act: [810, 286], user: [480, 542] },
};
/** @type {Layout} */
// biome-ignore format: A table.
const NARROW_LAYOUT = {
  width: NARROW_WIDTH, height: 476, scale: 0.7, font: 14,
  areas: {
    controller: [0, 0, 374, 228], observe: [8, 36, 184, 184], compare: [214, 36, 152, 104], act: [214, 160, 152, 60],
    api: [0, 274, 374, 142], spec: [8, 306, 150, 102], pods: [166, 306, 200, 102], user: [8, 444, 100, 32],
  },
  wires: {
    watch: [[112, 274], [112, 220]], compare: [[192, 88], [214, 88]], decide: [[290, 140], [290, 160]],
    act: [[290, 220], [290, 274]], user: [[108, 460], [340, 460], [340, 416]],
  },
  rests: { watch: [112, 252], act: [290, 244], user: [224, 460] },
};
/** @type {Layout} */
// biome-ignore format: A table.
const WIDE_OWNER_LAYOUT = {
  ...WIDE_LAYOUT,
  areas: { ...WIDE_LAYOUT.areas, api: [130, 324, 680, 174], spec: [366, 370, 160, 114], pods: [540, 370, 254, 114] },
  wires: { ...WIDE_LAYOUT.wires, watch: [[130, 406], [90, 406], [90, 232]], act: [[860, 232], [860, 406], [810, 406]] },
  rests: { ...WIDE_LAYOUT.rests, watch: [90, 286], act: [860, 286] },
  owner: { area: [146, 370, 160, 114], wire: [[306, 442], [366, 442]], route: { points: [[410, 597], [226, 597], [226, 484]], rest: [226, 546] } },
};
/** @type {Layout} */
// biome-ignore format: A table.
const NARROW_OWNER_LAYOUT = {
  ...NARROW_LAYOUT, height: 520,
  areas: { ...NARROW_LAYOUT.areas, api: [0, 274, 374, 186], spec: [8, 398, 150, 54], pods: [166, 306, 200, 146], user: [8, 488, 100, 32] },
  wires: { ...NARROW_LAYOUT.wires, user: [[108, 504], [340, 504], [340, 460]] },
  rests: { ...NARROW_LAYOUT.rests, user: [224, 504] },
  owner: { area: [8, 306, 150, 54], wire: [[83, 360], [83, 398]] },
};

/** @param {State} state @param {Scene} scene */
export function drawControlLoop(state, scene) {
  const [plain, withOwner] = scene.isNarrow ? [NARROW_LAYOUT, NARROW_OWNER_LAYOUT] : [WIDE_LAYOUT, WIDE_OWNER_LAYOUT];
  const layout = state.showsOwner ? withOwner : plain;
  const { width, height, areas, wires, rests, font } = layout;
  const isRunning = state.status === "running";
  const wire = { weight: 3, stroke: isRunning ? "wire" : "line" };
  const sent = scene.messages.filter(({ route, progress }) => progress < 1 || !isOutdated(route, state));
  const isUsed = (/** @type {string} */ name) => sent.some(({ route }) => route === name);
  const isRefused = state.isRefused && isRunning && !isUsed("act");
  const requests = isRefused ? "refused" : "requests";
  const routeOf = (/** @type {{route: string, target?: string}} */ { route, target }) => {
    if (target === "Deployment" && layout.owner?.route) return layout.owner.route;
    return { points: wires[/** @type {keyof typeof wires} */ (route)], rest: rests[route] };
  };
  const shapes = [
    controller(state, layout),
    apiServer(state, layout),
    card("user", ...areas.user),
    title(...centreOf(areas.user), "kubectl", { size: font + 3, ...MIDDLE }),
    arrow("to compare", wires.compare, wire),
    arrow("to act", wires.decide, wire),
    !isUsed("watch") && arrow("to observe", wires.watch, { ...wire, dash: "2 7" }),
    !isUsed("act") && arrow("to API", wires.act, isRefused ? { ...wire, stroke: "failed" } : wire),
    isRefused && badge("refused", ...rests.act, "cross", 1.4 * layout.scale),
    scene.isNarrow
      ? [
          !isUsed("watch") && label(98, 252, "watch events", { size: font, ...END }),
          !isUsed("act") && label(305, 252, requests, { size: font }),
        ]
      : [label(wires.watch[0][0] - 10, 428, "watch events", END), label(wires.act[2][0] + 14, 428, requests)],
    state.status === "stopped" && badge("no watch", ...rests.watch, "cross"),
    messages(sent, routeOf, width, scene.isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
  return { width, height, shapes };
}

/** Whether an earlier message would contradict "stopped", "refused" or "nothing to do". @param {string} route @param {State} state */
function isOutdated(route, state) {
  if (route === "watch") return state.status === "stopped";
  return route === "act" && (state.status !== "running" || state.isRefused || isIdle(state));
}

/** @param {Pick<State, "reconcile">} state */
const isIdle = ({ reconcile }) => Boolean(reconcile && reconcile.desired === reconcile.actual);

/** @param {Area} area @returns {Point} */
const centreOf = ([x, y, width, height]) => [x + width / 2, y + height / 2];

/** @param {State} state @param {Layout} layout */
function controller({ cached, reconcile, status }, layout) {
  const { areas, scale, font } = layout;
  const isRunning = status === "running";
  const station = (/** @type {"observe" | "compare" | "act"} */ part, /** @type {string} */ name) => [
    card(part, ...areas[part], { part }),
    title(areas[part][0] + 16 * scale, areas[part][1] + 28 * scale, name, {
      size: font + 3,
      colour: isRunning ? "text" : "quiet",
    }),
  ];
  const [x, y, width, height] = areas.observe;
  const [actX, actY] = centreOf(areas.act);
  const action = reconcile?.action ?? "";
  const statusOptions = { size: font + 3, colour: status === "stopped" ? "failed" : "waiting", ...END };
  return [
    box("controller", ...areas.controller, { ...(status === "stopped" && OFF), part: "controller" }),
    title(20 * scale, 28 * scale, "ReplicaSet controller", { size: font + 3 }),
    !isRunning && title(layout.width - 20 * scale, 28 * scale, status, statusOptions),
    station("observe", "1. Observe"),
    pods(cached, "cached ", [x, y + 4, width, height], layout),
    cached.replicas !== null &&
      label(x + 16 * scale, y + height - 24 * scale, `replicas: ${cached.replicas}`, { size: font }),
    cached.hidden > 0 &&
      label(x + width - 12, y + height - 24 * scale, `+${cached.hidden} more`, { size: font, ...END }),
    station("compare", "2. Compare"),
    reconcile && comparison(reconcile.desired, reconcile.actual, layout),
    station("act", "3. Act"),
    action && title(actX, actY + 11, action, { size: 24 * scale, colour: "accent", ...MIDDLE }),
    isIdle({ reconcile }) && label(actX, actY + 11, "nothing to do", { size: 24 * scale, key: "idle", ...MIDDLE }),
  ];
}

/** @param {number} desired @param {number} actual @param {Layout} layout */
function comparison(desired, actual, { areas, scale, font }) {
  const [x, y] = centreOf(areas.compare);
  const offset = areas.compare[2] * 0.29;
  const isEqual = desired === actual;
  const size = scale * ([60, 54, 38][String(Math.max(desired, actual)).length - 1] ?? 28) * (scale < 1 ? 0.75 : 1);
  const captionY = areas.compare[1] + areas.compare[3] - 24 * scale;
  return [
    title(x - offset, y + 4, desired, { size, ...MIDDLE }),
    title(x, y + 4, isEqual ? "=" : "≠", { size: size * 0.85, colour: isEqual ? "running" : "failed", ...MIDDLE }),
    title(x + offset, y + 4, actual, { size, colour: isEqual ? "text" : "failed", ...MIDDLE }),
    label(x - offset, captionY, "desired", { size: font, ...MIDDLE }),
    label(x + offset, captionY, "actual", { size: font, ...MIDDLE }),
  ];
}

/** @param {State} state @param {Layout} layout */
function apiServer({ stored, owner, workload }, layout) {
  const { areas, scale, font } = layout;
  const [x, y, width] = areas.pods;
  const places = layout.owner ? Math.min(stored.replicas ?? 0, 2 * PODS_PER_ROW) : 0;
  const missing = Math.max(0, places - stored.pods.filter(Boolean).length);
  return [
    box("api", ...areas.api, { part: "api" }),
    title(areas.api[0] + 20 * scale, areas.api[1] + 26 * scale, "API server", { size: font + 3 }),
    workload &&
      label(areas.api[0] + areas.api[2] - 16 * scale, areas.api[1] + 26 * scale, workload, {
        size: font,
        fit: areas.api[2] - 190 * scale,
        ...END,
      }),
    deployment(owner, layout),
    card("spec", ...areas.spec, { part: "spec" }),
    replicasText("ReplicaSet", stored.replicas, areas.spec, layout),
    card("pods", ...areas.pods, { part: "pods" }),
    label(x + 12 * scale, y + 19 * scale, "Pods", { size: font }),
    !stored.pods.length &&
      !missing &&
      label(x + 12 * scale, centreOf(belowCaption(areas.pods, scale))[1], "none", { size: font + 3 }),
    pods(stored, "", belowCaption(areas.pods, scale), layout, missing),
    stored.hidden > 0 && label(x + width - 12, y + 19 * scale, `+${stored.hidden} more`, { size: font, ...END }),
  ];
}

/** @param {Area} area @param {number} scale @returns {Area} */
const belowCaption = ([x, y, width, height], scale) => [x, y + 30 * scale, width, height - 30 * scale];

/** @param {State["owner"]} owner @param {Layout} layout */
function deployment(owner, layout) {
  if (!layout.owner) return [];
  const { area, wire } = layout.owner;
  return [
    card("deployment", ...area, owner && { part: owner.key, object: owner.key, name: owner.key }),
    replicasText("Deployment", owner?.replicas ?? null, area, layout),
    owner && arrow("owns", wire, { weight: 3 }),
    owner && !owner.isMatched && badge("differs", ...pointAlong(wire, 0.4), "stale"),
  ];
}

/** @param {string} kind @param {number | null} replicas @param {Area} area @param {Layout} layout */
function replicasText(kind, replicas, area, { scale, font }) {
  const x = area[0] + 12 * scale;
  const y = centreOf(belowCaption(area, scale))[1];
  return [
    label(x, area[1] + 19 * scale, kind, { size: font }),
    replicas === null
      ? label(x, y, "none", { size: font + 3 })
      : text(x, y, `replicas: ${replicas}`, { size: font + (replicas < 100 ? 4 : 0), bold: true, key: kind }),
  ];
}

/** Few Pods are one row, and more are two. Missing ones are empty places. @param {Objects} objects @param {string} prefix @param {Area} area @param {Layout} layout */
function pods(objects, prefix, area, { scale }, missing = 0) {
  const length = Math.max(objects.pods.length, objects.pods.filter(Boolean).length + missing);
  const places = Array.from({ length }, (_, index) => index);
  const vacant = places.filter((index) => !objects.pods[index]).slice(0, missing);
  const isLarge = length <= LARGE_PODS_MAX;
  const size = Math.max(30, (isLarge ? 50 : 36) * scale);
  const perRow = isLarge ? LARGE_PODS_MAX : PODS_PER_ROW;
  const step = (area[2] - 14) / perRow;
  return places.map((index) => {
    const view = objects.pods[index];
    const x = area[0] + 7 + step * ((index % perRow) + 0.5);
    const y = centreOf(area)[1] + (isLarge ? 0 : (Math.floor(index / perRow) - 0.5) * (size + 4 * scale) - 1);
    if (vacant.includes(index))
      return card(`vacant ${index}`, x - size / 2, y - size / 2, size, size, { stroke: "wire" });
    return view && pod(prefix + view.key, x, y, view, { size });
  });
}
