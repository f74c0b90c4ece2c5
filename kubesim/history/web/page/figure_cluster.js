// @ts-check
// The whole cluster: the control plane above the nodes. See kubesim/history/figures/whole_cluster.py.

/** @import { Pod, Point, Scene, SentMessage } from "./figure_types.js" */

import { otherNodes, STATUS_COLOURS } from "./figure_nodes.js";
import { box, card, END, label, MIDDLE, NARROW_WIDTH, OFF, path, text, title, WIDE } from "./figure_shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod } from "./figure_symbols.js";

/** @typedef {{key: string, name: string, status: string, machine: string, remark: string, pods: (Pod | null)[], hiddenPods: number, problem: string}} Node */
/** @typedef {{key: string, kind: string, name: string, summary: string, isShort: boolean, colour?: number}} ObjectCard */
/**
 * @typedef {object} State
 * @property {string[]} stopped
 * @property {(ObjectCard | null)[]} objects
 * @property {number} hiddenWorkloads
 * @property {(Pod | null)[]} unscheduled
 * @property {number} unscheduledCount
 * @property {Node[]} nodes
 * @property {string[]} otherNodes
 */
/** @typedef {SentMessage & {sent?: number, by?: string}} Call */
/** @typedef {{x: number, y: number, width: number, height: number}} Area */

/** @type {Record<string, string>} */
const CLIENTS = { clients: "kubectl", scheduler: "Scheduler", "controller-manager": "Controller manager" };
/** @type {Record<string, string>} */
const NAMES = { ...CLIENTS, apiserver: "API server", etcd: "etcd" };
const GAP = 12;
const ARROW_SECONDS = 2; // An older request says nothing about the state that is drawn.
const BOLD_CHARACTER_WIDTH = 0.7; // Of a wide font, in font sizes.

/** @param {string} part */
const component = (part) => ({ part, object: `component ${part}`, name: NAMES[part] });

/** @param {State} state @param {boolean} isNarrow */
function layoutOf(state, isNarrow) {
  const count = Math.max(1, state.nodes.length + (state.otherNodes.length ? 1 : 0));
  if (isNarrow) {
    /** @type {(index: number) => Area} */
    const node = (index) => ({ x: (index % 2) * 190, y: 316 + Math.floor(index / 2) * 140, width: 184, height: 134 });
    return {
      isNarrow,
      width: NARROW_WIDTH,
      height: node(count - 1).y + 134,
      font: 13,
      heading: 14,
      padding: 8,
      pod: 29,
      client: (/** @type {number} */ index) => ({
        x: [0, 92, 200][index],
        y: 0,
        width: [86, 102, 174][index],
        height: 46,
      }),
      api: { x: 0, y: 98, width: 374, height: 168 },
      etcd: { x: 296, y: 104, width: 70, height: 24 },
      object: (/** @type {number} */ index) => ({ x: 7 + index * 122, y: 134, width: 116, height: 66 }),
      unscheduled: { x: 7, y: 206, width: 360, height: 54 },
      node,
    };
  }
  const width = Math.min(312, (WIDE.width - GAP * (count - 1)) / count);
  const left = (WIDE.width - count * width - (count - 1) * GAP) / 2;
  return {
    isNarrow,
    ...WIDE,
    font: 16,
    heading: 20,
    padding: 14,
    pod: 46,
    client: (/** @type {number} */ index) => ({ x: index * 285, y: 0, width: 262, height: 58 }),
    api: { x: 0, y: 124, width: 832, height: 148 },
    etcd: { x: 868, y: 160, width: 92, height: 76 },
    object: (/** @type {number} */ index) => ({ x: 14 + index * 204, y: 168, width: 194, height: 90 }),
    unscheduled: { x: 626, y: 168, width: 192, height: 90 },
    node: (/** @type {number} */ index) => ({ x: left + index * (width + GAP), y: 340, width, height: 280 }),
  };
}
/** @typedef {ReturnType<typeof layoutOf>} Layout */

/** @param {State} state @param {Scene} scene */
export function drawCluster(state, scene) {
  const layout = layoutOf(state, scene.isNarrow);
  const { width, height, font, isNarrow } = layout;
  const rest = layout.node(state.nodes.length);
  /** @type {Call[]} */
  const all = scene.messages;
  const calls = all.filter(({ sent = scene.now, progress }) => progress < 1 || scene.now - sent <= ARROW_SECONDS);
  const shapes = [
    Object.keys(CLIENTS).map((name, index) => client(name, layout.client(index), state, calls, layout)),
    apiServer(state, layout),
    state.objects.map((object, index) => object && objectCard(object, layout.object(index), layout)),
    state.nodes.map((node, index) => nodeCard(node, state.nodes, layout.node(index), layout)),
    otherNodes(state.otherNodes, rest.x, rest.y, rest.width, rest.height, font),
    unscheduled(state, layout),
    state.nodes.map((node, index) => pods(node, layout.node(index), layout)),
    messages(calls.slice(isNarrow ? -1 : 0), routesOf(state, layout), width, isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
  return { width, height, shapes };
}

/** @param {State} state @param {Layout} layout */
function routesOf({ nodes }, layout) {
  const { api } = layout;
  return (/** @type {SentMessage} */ { route, target, kind }) => {
    const isOfNode = route === "node";
    const place = nodes.findIndex(({ key }) => key === target);
    const area = isOfNode
      ? layout.node(place < 0 ? nodes.length : place)
      : layout.client(Object.keys(CLIENTS).indexOf(route));
    if (area.y > layout.node(0).y) return undefined; // Its arrow would cross the nodes above it.
    const x = Math.min(area.x + area.width / 2, api.width - 24);
    const [from, to] = isOfNode ? [area.y, api.y + api.height] : [area.y + area.height, api.y];
    /** @type {Point[]} */
    const points = [
      [x, from],
      [x, to],
    ];
    const towardsEnd = (kind === "error") === isOfNode ? 1 : -1;
    /** @type {Point} */
    const rest = [x, (from + to) / 2 - 4 * towardsEnd];
    return { points: kind === "error" ? points.toReversed() : points, rest };
  };
}

/** @param {string} name @param {Area} area @param {State} state @param {Call[]} calls @param {Layout} layout */
function client(name, { x, y, width, height }, state, calls, { font, heading }) {
  const isStopped = state.stopped.includes(name);
  const controller = name === "controller-manager" ? calls.findLast(({ route }) => route === name)?.by : "";
  const detail = isStopped ? "stopped" : controller;
  const middle = x + width / 2;
  return [
    box(name, x, y, width, height, { ...(isStopped && OFF), ...component(name) }),
    title(middle, y + height / 2 - (detail ? font * 0.7 : 0), CLIENTS[name], {
      size: heading - 1,
      key: `${name} title`,
      ...MIDDLE,
    }),
    detail &&
      text(middle, y + height / 2 + font * 0.8, detail, {
        size: font,
        colour: isStopped ? "failed" : "quiet",
        fit: width - 10,
        ...MIDDLE,
      }),
  ];
}

/** @param {State} state @param {Layout} layout */
function apiServer({ stopped, hiddenWorkloads }, { api, etcd, padding, font, heading, isNarrow }) {
  const y = api.y + (isNarrow ? 18 : 24);
  const isStopped = stopped.includes("apiserver");
  const isEtcdStopped = stopped.includes("etcd");
  const remark = isStopped ? "stopped" : hiddenWorkloads > 0 && `+${hiddenWorkloads} more workloads`;
  const etcdY = etcd.y + etcd.height / 2;
  return [
    box("apiserver", api.x, api.y, api.width, api.height, { ...(isStopped && OFF), ...component("apiserver") }),
    title(padding + 2, y, "API server", { size: heading }),
    remark && text(heading * 7, y, remark, { size: font, colour: isStopped ? "failed" : "quiet" }),
    !isNarrow && path("storage", `M${api.width} ${etcdY}H${etcd.x}`),
    box("etcd", etcd.x, etcd.y, etcd.width, etcd.height, { ...(isEtcdStopped && OFF), ...component("etcd") }),
    title(etcd.x + etcd.width / 2, etcdY, "etcd", { size: heading, ...MIDDLE }),
    isEtcdStopped && badge("etcd stopped", etcd.x + etcd.width - 8, etcd.y + 4, "cross"),
  ];
}

/** @param {ObjectCard} object @param {Area} area @param {Layout} layout */
function objectCard({ key, kind, name, summary, isShort, colour }, { x, y, width, height }, { padding, font }) {
  const options = { size: font, fit: width - 2 * padding };
  const indent = colour ? font + 6 : 0;
  const line = (/** @type {number} */ number) => y + height / 2 + (number - 1) * font * 1.5;
  return [
    card(key, x, y, width, height, { part: key, object: key, name: `${kind} ${name}` }),
    label(x + padding, line(0), kind, options),
    colour &&
      box(`colour ${key}`, x + padding, line(1) - font / 2, font, font, {
        fill: `pod-${colour}`,
        stroke: "none",
        radius: 4,
      }),
    text(x + padding + indent, line(1), name, { size: font, bold: true, fit: options.fit - indent }),
    text(x + padding, line(2), summary, { ...options, colour: isShort ? "waiting" : "text" }),
  ];
}

/** @param {State} state @param {Layout} layout */
function unscheduled({ unscheduled: places, unscheduledCount }, { unscheduled: area, padding, font, isNarrow }) {
  if (!unscheduledCount) return [];
  const size = isNarrow ? 30 : 40;
  const [left, y] = isNarrow ? [area.x + 170, area.y + 27] : [area.x + padding + size / 2 + 2, area.y + 59];
  return [
    card("unscheduled", area.x, area.y, area.width, area.height, { part: "unscheduled" }),
    label(area.x + padding, isNarrow ? y : area.y + 20, `${unscheduledCount} without a node`, { size: font }),
    places.map(
      (view, index) => view && pod(view.key, left + index * (size + 16), y, view, { size, motion: "travels" }),
    ),
  ];
}

/**
 * Keeps the end of a name that has no room, if its start is also that of another node.
 * @param {string} name @param {Node[]} nodes @param {number} room In characters.
 */
function distinctName(name, nodes, room) {
  const kept = Math.max(1, Math.floor(room) - 1);
  const isAmbiguous = nodes.some((other) => other.name !== name && other.name.startsWith(name.slice(0, kept)));
  return name.length > room && isAmbiguous ? `…${name.slice(-kept)}` : name;
}

/** @param {Node} node @param {Node[]} nodes @param {Area} area @param {Layout} layout */
function nodeCard(node, nodes, { x, y, width, height }, { padding, font, heading }) {
  const { key, machine, status } = node;
  const inner = width - 2 * padding;
  const isStale = machine === "powered off" && status === "Ready";
  const remarks = [machine === "running" ? "" : machine, node.remark].filter(Boolean).join(", ");
  const footer = [node.problem, node.hiddenPods ? `+${node.hiddenPods} Pods` : ""].filter(Boolean).join(", ");
  const top = y + heading + 3;
  const fit = inner - font * 5;
  const name = distinctName(node.name, nodes, fit / (heading * BOLD_CHARACTER_WIDTH));
  return [
    box(key, x, y, width, height, {
      ...(machine === "powered off" && OFF),
      part: key,
      object: key,
      name: `Node ${node.name}`,
    }),
    title(x + padding, top, name, { size: heading, fit }),
    text(x + width - padding, top, status, { size: font, bold: true, colour: STATUS_COLOURS[status], ...END }),
    isStale && badge(`stale ${key}`, x + width - 10, y + 2, "stale"),
    text(x + padding, top + font * 1.5, remarks, {
      size: font,
      colour: machine === "running" ? "quiet" : "failed",
      fit: inner,
    }),
    text(x + padding, y + height - font * 0.9, footer, {
      size: font,
      colour: node.problem ? "failed" : "quiet",
      fit: inner,
    }),
  ];
}

/** @param {Node} node @param {Area} area @param {Layout} layout */
function pods(node, area, { pod: size, isNarrow }) {
  const top = area.y + (isNarrow ? 62 : 94);
  const perRow = isNarrow ? 5 : 3;
  const step = Math.min(size * 1.7, (area.width - (isNarrow ? 6 : 20)) / perRow);
  return node.pods.map((view, index) => {
    const x = area.x + area.width / 2 + ((index % perRow) - (perRow - 1) / 2) * step;
    return (
      view &&
      pod(view.key, x, top + Math.floor(index / perRow) * size * (isNarrow ? 1.15 : 1.26), view, {
        size,
        motion: "travels",
      })
    );
  });
}
