// @ts-check
// A node failure. Above: the API objects. Below: the machines. See kubesim/presentation/figures/node_failure.py.

/** @import { Pod, Point, Scene, SentMessage } from "./types.js" */

import { distinctName, otherNodes, STATUS_COLOURS } from "./nodes.js";
import { arrow, box, card, END, label, MIDDLE, NARROW_WIDTH, OFF, region, text, title, WIDE } from "./shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod, timer, token } from "./symbols.js";

/**
 * @typedef {object} Node
 * @property {string} key
 * @property {string} name
 * @property {string} status
 * @property {string} taint
 * @property {string} machine
 * @property {boolean} isStale
 * @property {number | null} renewed
 * @property {{period: number, until: number}} [skipped] The renewals in idle time, which has no frames.
 * @property {{seconds: number, due: number} | null} toleration
 * @property {(Pod | null)[]} pods
 * @property {(Pod | null)[]} containers
 * @property {number} hiddenPods
 */
/**
 * @typedef {object} State
 * @property {Node[]} nodes
 * @property {string[]} otherNodes
 * @property {number} grace
 * @property {number} overdue The age of a Lease whose renewal is late.
 * @property {(Pod | null)[]} endpoints
 * @property {number | null} endpointCount
 * @property {string} workload
 * @property {number} desired
 * @property {number} actual
 * @property {(Pod | null)[]} unscheduled
 * @property {number} [hiddenUnscheduled]
 * @property {string[]} controllers
 * @property {boolean} [areControllersStopped]
 * @property {boolean} [hidesGrace]
 * @property {{began: number, scale: number, noticed?: number, tainted?: number, tolerated?: number} | null} outage
 */

/** In the order in which they act. @type {Record<string, string[]>} */
const CONTROLLERS = {
  node: ["Node lifecycle", "controller"],
  endpoints: ["EndpointSlice", "controller"],
  eviction: ["Taint eviction", "controller"],
  replicaset: ["ReplicaSet", "controller"],
  scheduler: ["Scheduler"],
};
const RENEWAL_SHOWN_SECONDS = 3.4;

const WIDE_LAYOUT = {
  ...WIDE,
  isNarrow: false,
  font: 16,
  heading: 20,
  padding: 14,
  api: { y: 106, height: 290 },
  endpoints: { x: 14, y: 152, width: 208, height: 124, pod: 36, step: 46, perRow: 4 },
  replicas: { x: 14, y: 286, width: 208, height: 96 },
  column: { x: 236, step: 240, width: 228, y: 120, height: 262 },
  pod: { size: 52, step: 72, y: 194 },
  taintY: 274,
  timer: { y: 338, radius: 29 },
  machine: { y: 462, height: 100, pod: 44 },
  timeline: { x: 236, width: 708, y: 588 },
};
const NARROW_LAYOUT = {
  width: NARROW_WIDTH,
  height: 548,
  isNarrow: true,
  font: 13,
  heading: 15,
  padding: 7,
  api: { y: 72, height: 308 },
  endpoints: { x: 7, y: 102, width: 177, height: 98, pod: 29, step: 36, perRow: 4 },
  replicas: { x: 190, y: 102, width: 177, height: 98 },
  column: { x: 7, step: 122, width: 116, y: 206, height: 167 },
  pod: { size: 29, step: 37, y: 268 },
  taintY: 303,
  timer: { y: 344, radius: 24 },
  machine: { y: 426, height: 70, pod: 29 },
  timeline: { x: 56, width: 314, y: 516 },
};
/** @typedef {typeof WIDE_LAYOUT} Layout */

/** @param {State} state @param {Scene} scene */
export function drawNodeFailure(state, scene) {
  const layout = scene.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const { width, height, api, column, machine } = layout;
  const left = (/** @type {number} */ index) => column.x + index * column.step;
  const gapY = (api.y + api.height + machine.y) / 2;
  const shapes = [
    controllers(state, scene, layout),
    box("api", 0, api.y, width, api.height),
    title(layout.padding + 2, api.y + (layout.isNarrow ? 16 : 26), "What the API says", { size: layout.heading }),
    endpoints(state, layout),
    replicas(state, layout),
    !layout.isNarrow && [
      label(16, gapY, "Heartbeats"),
      title(16, machine.y + 36, "What is true"),
      label(16, machine.y + 62, "on the machines"),
    ],
    region("heartbeats", 2, gapY - 26, width - 4, 52, { part: "heartbeats" }),
    state.nodes.map((node, index) => [
      nodeObject(node, state.nodes, left(index), layout),
      !state.hidesGrace && countdown(withSkippedRenewals(node, scene.now), left(index), state, scene.now, layout),
      heartbeat(node, left(index), scene.now, layout),
      nodeMachine(node, left(index), layout),
    ]),
    otherNodes(state.otherNodes, left(state.nodes.length), column.y, column.width, column.height, layout.font),
    state.nodes.map((node, index) => pods(node, left(index), layout)),
    unscheduled(state, layout),
    timeline(state, scene.now, layout),
    messages(scene.messages.slice(-1), routesOf(state, layout), width, layout.isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
  return { width, height, shapes };
}

/** @param {string} name */
const controllerX = (name) => 90 + Object.keys(CONTROLLERS).indexOf(name) * 195;

/** A controller appears when it first acts. A phone has room for the latest only. @param {State} state @param {Scene} scene @param {Layout} layout */
function controllers(state, scene, layout) {
  const active = scene.messages.at(-1)?.route;
  const names = [...new Set([...state.controllers, ...(active ? [active] : [])])];
  const shown = layout.isNarrow ? [active ?? names.at(-1) ?? "node"] : [...new Set(["node", ...names])];
  return shown.map((name) => {
    const options = {
      colour: name === active ? "accent" : "quiet",
      bold: name === active,
      size: layout.font,
      ...MIDDLE,
    };
    const isStopped = state.areControllersStopped && name !== "scheduler";
    const outline = { stroke: name === active ? "accent" : "line", ...(isStopped && OFF) };
    const words = CONTROLLERS[name];
    if (layout.isNarrow) return [card("controller", 77, 0, 220, 26, outline), text(187, 13, words.join(" "), options)];
    const x = controllerX(name);
    return [
      card(`${name} controller`, x - 90, 0, 180, 50, outline),
      isStopped && badge(`${name} stopped`, x + 86, 12, "cross"),
      words.map((word, line) => text(x, words.length > 1 ? 15 + line * 20 : 25, word, options)),
    ];
  });
}

/** @param {State} state @param {Layout} layout */
function routesOf({ nodes }, { api, column, isNarrow, width }) {
  return (/** @type {SentMessage} */ { route, target }) => {
    const index = nodes.findIndex(({ key }) => key === target);
    const place = index < 0 && target?.startsWith("Node ") ? nodes.length : index;
    const from = isNarrow ? width / 2 : controllerX(route);
    const wideTo = place < 0 ? 118 : column.x + place * column.step + column.width / 2;
    const to = isNarrow ? from : wideTo;
    const top = isNarrow ? 26 : 50;
    const y = (top + api.y) / 2 - 4;
    /** @type {Point[]} */
    const points = [
      [from, top],
      [from, y],
      [to, y],
      [to, api.y],
    ];
    return { points, rest: /** @type {Point} */ ([to, y]) };
  };
}

/** @param {State} state @param {Layout} layout */
function endpoints(state, { endpoints: area, padding, font, isNarrow }) {
  if (state.endpointCount === null) return [];
  const top = area.y + (isNarrow ? 42 : 56);
  const count = `${state.endpointCount} ready ${state.endpointCount === 1 ? "endpoint" : "endpoints"}`;
  return [
    card("endpoints", area.x, area.y, area.width, area.height, { part: "endpoints" }),
    label(area.x + padding, area.y + font + 2, count, { size: font }),
    state.endpoints.map((view, index) => {
      const x = area.x + padding + area.pod / 2 + 2 + (index % area.perRow) * area.step;
      const y = top + Math.floor(index / area.perRow) * (area.pod + 6);
      return view && pod(`endpoint ${view.key}`, x, y, view, { size: area.pod });
    }),
  ];
}

/** @param {State} state @param {Layout} layout */
function replicas({ workload, desired, actual, hiddenUnscheduled }, { replicas: area, padding, font }) {
  const x = area.x + padding;
  const colour = desired === actual ? "text" : "failed";
  const inner = area.width - 2 * padding;
  const more = hiddenUnscheduled ? `+${hiddenUnscheduled}` : "";
  return [
    card("replicas", area.x, area.y, area.width, area.height, { part: "replicas" }),
    label(x, area.y + font + 2, workload, { size: font, fit: inner - more.length * font }),
    more && label(x + inner, area.y + font + 2, more, { size: font, ...END }),
    text(x, area.y + 48, `${desired} desired`, { size: font + 1, bold: true }),
    text(x, area.y + 74, `${actual} actual`, { size: font + 1, bold: true, colour }),
  ];
}

/** New Pods wait beside their ReplicaSet until they have a node. @param {State} state @param {Layout} layout */
function unscheduled(state, { replicas: area, endpoints: { pod: size }, font }) {
  const right = area.x + area.width - size / 2 - 8;
  return [
    state.unscheduled.map(
      (view, index) =>
        view && pod(view.key, right - (1 - index) * (size + 4), area.y + 46, view, { size, motion: "travels" }),
    ),
    state.unscheduled.some(Boolean) && label(right - size / 2 - 2, area.y + 80, "no node", { size: font, ...MIDDLE }),
  ];
}

/** @param {Node} node @param {Node[]} nodes @param {number} x @param {Layout} layout */
function nodeObject(node, nodes, x, { column, padding, font, heading, taintY, isNarrow }) {
  const { key, status } = node;
  const inner = column.width - 2 * padding;
  const statusOptions = { size: font, bold: true, colour: STATUS_COLOURS[status] };
  const taintOptions = { fill: "unknown", alpha: 0.14, stroke: "none", radius: 5, part: ["taint", `taint ${key}`] };
  const taint = isNarrow ? node.taint : `taint: ${node.taint}`;
  const fit = isNarrow ? inner : 116;
  const name = distinctName(node.name, nodes, fit, heading);
  return [
    card(key, x, column.y, column.width, column.height, {
      part: ["node", key],
      object: key,
      name: `Node ${node.name}`,
    }),
    title(x + padding, column.y + heading + (isNarrow ? 0 : 4), name, { size: heading, fit }),
    isNarrow
      ? text(x + padding, column.y + 34, status, statusOptions)
      : text(x + column.width - padding, column.y + 24, status, { ...statusOptions, ...END }),
    node.taint && [
      box(`taint ${key}`, x + padding, taintY - font * 0.8, inner, font * 1.6, taintOptions),
      text(x + column.width / 2, taintY, taint, { size: font, bold: true, colour: "unknown", fit: inner, ...MIDDLE }),
    ],
  ];
}

/** @param {Node} node @param {number} now @returns {Node} */
function withSkippedRenewals(node, now) {
  const { renewed, skipped } = node;
  if (renewed === null || !skipped) return node;
  const count = Math.floor((Math.min(now, skipped.until + skipped.period) - renewed) / skipped.period);
  return { ...node, renewed: renewed + count * skipped.period };
}

/** The timer that runs for a node: its grace period, and later its Pods' toleration. @param {Node} node @param {number} left @param {{grace: number, overdue: number}} state @param {number} now @param {Layout} layout */
function countdown({ key, renewed, toleration, status }, left, { grace, overdue }, now, layout) {
  const { padding, font, column, isNarrow } = layout;
  const { y, radius } = layout.timer;
  const x = left + padding + radius + (isNarrow ? 0 : 3);
  const age = now - (renewed ?? now);
  const captions = (/** @type {string} */ first, /** @type {string} */ second) => [
    text(x + radius + (isNarrow ? 5 : 14), y - font * 0.7, first, { size: font, colour: isNarrow ? "quiet" : "text" }),
    label(x + radius + (isNarrow ? 5 : 14), y + font * 0.7, second, { size: font }),
  ];
  const outline = region(
    `timer ${key}`,
    left + 5,
    y - radius - 8,
    column.width - 10,
    2 * radius + (isNarrow ? 10 : 16),
    {
      part: ["timer", `timer ${key}`],
    },
  );
  if (toleration) {
    const words = isNarrow ? captions("to be", "evicted") : captions("toleration", "until eviction");
    return [outline, timer(`toleration ${key}`, x, y, toleration.due - now, toleration.seconds, { radius }), words];
  }
  if (renewed === null || (status !== "Ready" && age > grace + overdue)) return [];
  const words = isNarrow ? captions("grace", "period") : captions("grace period", `Lease: ${Math.floor(age)} s old`);
  return [outline, timer(`grace ${key}`, x, y, grace - age, grace, { radius, isRoutine: age < overdue }), words];
}

/** @param {Node} node @param {number} left @param {number} now @param {Layout} layout */
function heartbeat({ key, machine, isStale, renewed }, left, now, layout) {
  const { api, column, font, isNarrow } = layout;
  const x = left + column.width / 2;
  const [top, bottom] = [api.y + api.height, layout.machine.y];
  const y = (top + bottom) / 2;
  if (machine === "running" || machine === "shutting down") {
    const isRecent = renewed !== null && now - renewed < RENEWAL_SHOWN_SECONDS;
    const scale = isNarrow ? NARROW_TOKEN_SCALE : 1;
    /** @type {Point[]} */
    const points = [
      [x, bottom],
      [x, top],
    ];
    return [
      arrow(`wire ${key}`, points),
      isRecent && token(`renewal ${key}`, x, y + 4, "routine", "renew Lease", scale),
    ];
  }
  if (!isStale) return label(x, y, "none", { size: font, ...MIDDLE });
  if (isNarrow) return badge(`stale ${key}`, x, y, "stale", 1.3);
  const options = { size: font, bold: true, colour: "failed" };
  return [
    badge(`stale ${key}`, left + 38, y, "stale", 1.6),
    text(left + 68, y - 10, "The API does not", options),
    text(left + 68, y + 10, "match the machine", options),
  ];
}

/** @param {Node} node @param {number} x @param {Layout} layout */
function nodeMachine({ key, name, machine: state }, x, { machine, column, padding, font, isNarrow }) {
  const isRunning = state === "running";
  const options = { size: font, bold: !isRunning, colour: isRunning ? "quiet" : "failed" };
  const outline = { ...(state === "powered off" && OFF), part: ["machine", `machine ${key}`] };
  const isTooLongForOneLine = ["kubelet stopped", "shutting down"].includes(state);
  const lines = isTooLongForOneLine ? state.split(" ") : [state];
  const firstLineY = machine.y + (isTooLongForOneLine ? 15 : 20);
  return [
    {
      ...box(`machine ${key}`, x, machine.y, column.width, machine.height, outline),
      object: key,
      name: `Machine of ${key}`,
      isCopy: true,
    },
    isNarrow
      ? text(x + column.width / 2, machine.y + 14, state.replace("stopped", "down"), { ...options, ...MIDDLE })
      : [
          title(x + padding, machine.y + 20, name, { size: 17, fit: isRunning ? 130 : 80 }),
          lines.map((line, index) =>
            text(x + column.width - padding, firstLineY + 18 * index, line, { ...options, ...END }),
          ),
        ],
  ];
}

/** Each Pod is drawn twice: as an API object, and as its containers on the machine. @param {Node} node @param {number} left @param {Layout} layout */
function pods(node, left, { pod: { size, step, y }, machine, column, font, isNarrow }) {
  const x = (/** @type {number} */ index) => left + column.width / 2 + (index - 1) * step;
  const containerY = machine.y + machine.height - machine.pod / 2 - (isNarrow ? 8 : 12);
  const hasCount = node.hiddenPods > 0 && !isNarrow;
  const containerX = (/** @type {number} */ index) => (hasCount ? left + 34 + index * (machine.pod + 14) : x(index));
  const captions = [...new Set(node.pods.flatMap((view) => (view ? [view.caption] : [])))];
  const caption = [...(node.hiddenPods ? [`+${node.hiddenPods} more`] : []), ...captions].join(", ");
  return [
    node.pods.map((view, index) => view && pod(view.key, x(index), y, view, { size, motion: "travels" })),
    !isNarrow && label(left + 16, y + size / 2 + 20, caption, { size: font, fit: column.width - 28 }),
    isNarrow &&
      node.hiddenPods > 0 &&
      label(left + column.width - 4, column.y + 34, `+${node.hiddenPods}`, { size: font, ...END }),
    hasCount && label(left + column.width - 8, containerY, `+${node.hiddenPods}`, { size: font, ...END }),
    node.containers.map(
      (view, index) =>
        view && pod(`container ${node.key} ${view.key}`, containerX(index), containerY, view, { size: machine.pod }),
    ),
  ];
}

/** The time since the failure, to scale. It grows with the clock, so it gives no answer away. @param {State} state @param {number} now @param {Layout} layout */
function timeline({ outage }, now, { timeline: line, font, isNarrow }) {
  if (!outage) return [];
  const { began, scale, noticed, tainted, tolerated } = outage;
  const elapsed = Math.max(0, Math.round(now - began));
  const x = (/** @type {number} */ seconds) => line.x + Math.min(1, (seconds - began) / scale) * line.width;
  /** @type {(key: string, from: number, to: number, alpha: number) => import("./types.js").Shape} */
  const bar = (key, from, to, alpha) =>
    box(key, x(from), line.y - 6, x(to) - x(from), 12, { stroke: "none", fill: "waiting", radius: 0, alpha });
  const minutes = Math.floor(elapsed / 60);
  const clock = minutes < 60 ? `${minutes}:${String(elapsed % 60).padStart(2, "0")}` : `${Math.floor(minutes / 60)} h`;
  const clockSize = (isNarrow ? 18 : 28) * Math.min(1, 4 / clock.length);
  const hasRoom = tainted !== undefined && x(tainted) - line.x > (isNarrow ? 38 : 52);
  const captionY = line.y + font + 4;
  return [
    region("timeline", 2, line.y - 18, line.x + line.width + (isNarrow ? 0 : 8), 50, { part: "timeline" }),
    title(isNarrow ? 6 : 14, line.y + 4, clock, { size: clockSize }),
    !isNarrow && label(96, line.y + 6, "since the failure", { size: font }),
    box("track", line.x, line.y - 6, line.width, 12, { stroke: "none", fill: "line", alpha: 0.6, radius: 0 }),
    bar("undetected", began, noticed ?? now, 1),
    now > began && (tainted === undefined || hasRoom) && label(line.x, captionY, "grace", { size: font }),
    tainted !== undefined &&
      now > tainted && [
        bar("tolerated", tainted, tolerated ?? now, 0.55),
        label(Math.min(x(tainted) + 4, line.x + line.width - 90), captionY, "toleration", { size: font }),
      ],
  ];
}
