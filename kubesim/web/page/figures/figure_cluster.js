// @ts-check
// The whole cluster: the control plane above the nodes. See kubesim/presentation/figures/whole_cluster.py.

/** @import { Area, Layout, State } from "./figure_cluster_layout.js" */
/** @import { Point, Scene, SentMessage } from "./figure_types.js" */

import { narrowLayout, serverOf, wideLayout } from "./figure_cluster_layout.js";
import { nodeCard, podsOf } from "./figure_cluster_nodes.js";
import { objectCard } from "./figure_cluster_objects.js";
import { panel } from "./figure_cluster_panels.js";
import { otherNodes } from "./figure_nodes.js";
import { box, card, label, MIDDLE, OFF, path, text, title } from "./figure_shapes.js";
import { messages, NARROW_TOKEN_SCALE, pod } from "./figure_symbols.js";

/** @typedef {SentMessage & {sent?: number, by?: string}} Call */

/** @type {Record<string, string>} */
const NAMES = {
  clients: "kubectl",
  scheduler: "Scheduler",
  "controller-manager": "Controller manager",
  etcd: "etcd",
  apiserver: "API server",
};
const TOP_ROW = Object.keys(NAMES).slice(0, -1);
const ARROW_SECONDS = 2; // An older request says nothing about the state that is drawn.

/** @param {string} part */
const selectable = (part) => ({ part, object: `component ${part}`, name: NAMES[part] });

/** Time passes visibly only while something shows it. @param {State} state */
export function clusterSlowdown({ objects, nodes, panel: shown }) {
  const parts = [...objects, ...nodes, ...nodes.flatMap(({ details }) => Object.values(details))];
  return shown || parts.some((each) => each?.timer) ? 1 : 0;
}

/** @param {State} state @param {Scene} scene */
export function drawCluster(state, { isNarrow, now, messages: sent }) {
  const layout = isNarrow ? narrowLayout(state) : wideLayout(state);
  const { width, height, font } = layout;
  const rest = layout.nodes[state.nodes.length];
  /** @type {Call[]} */
  const all = sent;
  const calls = all.filter((call) => call.progress < 1 || now - (call.sent ?? now) <= ARROW_SECONDS);
  const shapes = [
    TOP_ROW.map((name, index) => component(name, layout.components[index], state, calls, layout)),
    apiServer(state, layout),
    state.objects.map((object, index) => object && objectCard(object, layout.objects[index], layout, now)),
    state.nodes.map((node, index) => nodeCard(node, state, layout.nodes[index], layout, now)),
    rest && otherNodes(state.otherNodes, rest.x, rest.y, rest.width, rest.height, font),
    panel(state, layout),
    unscheduled(state, layout),
    state.nodes.map((node, index) => podsOf(node, layout.nodes[index], layout, now)),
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
    const area = isOfNode ? layout.nodes[place < 0 ? nodes.length : place] : layout.components[TOP_ROW.indexOf(route)];
    if (!area || (isOfNode && area.y > layout.nodes[0].y)) return undefined; // Its arrow would cross the nodes above.
    const x = area.x + area.width / 2;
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

/** @param {State} state @param {string} name */
const stoppedReplicas = (state, name) => state.stoppedReplicas?.filter((each) => each.startsWith(name)) ?? [];

/** @param {string} name @param {Area} area @param {State} state @param {Call[]} calls @param {Layout} layout */
function component(name, { x, y, width, height }, state, calls, { font, heading, api, isNarrow }) {
  const isStopped = state.stopped.includes(name);
  const down = stoppedReplicas(state, name).length;
  const sender = calls.findLast(({ route }) => route === name)?.by ?? "";
  const isOtherClient = name === "clients" && sender && !sender.startsWith("kubectl");
  const problem = isStopped
    ? isNarrow && name === "etcd"
      ? "off"
      : "stopped"
    : (down && `${down} ${isNarrow ? "off" : "stopped"}`) || (name === "etcd" && state.isEtcdFull && "full");
  const server = serverOf(state, name);
  const connection = server && `${isNarrow ? "" : "via "}${server.name}`;
  const detail = problem || connection || ((name === "controller-manager" || isOtherClient) && sender);
  const middle = x + width / 2;
  return [
    name === "etcd" && path("storage", `M${middle} ${y + height}V${api.y}`),
    box(name, x, y, width, height, { ...(isStopped && OFF), ...selectable(name) }),
    title(middle, y + height / 2 - (detail ? font * 0.62 : 0), isOtherClient ? "Client" : NAMES[name], {
      size: heading - 1,
      key: `${name} title`,
      ...MIDDLE,
    }),
    detail &&
      text(middle, y + height / 2 + font * 0.68, detail, {
        size: font,
        colour: problem || server?.isStopped ? "failed" : "quiet",
        fit: width - 6,
        ...MIDDLE,
      }),
  ];
}

/** @param {State} state @param {Layout} layout */
function apiServer(state, { api, padding, font, heading, isNarrow }) {
  const y = api.y + (isNarrow ? 16 : 26);
  const isStopped = state.stopped.includes("apiserver");
  const pair = state.servers?.length === 2 ? state.servers : []; // Of more servers, only the stopped ones are named.
  const down = pair.length ? "" : stoppedReplicas(state, "apiserver").join(", ");
  const problem = isStopped ? "stopped" : down && `${down} stopped`;
  const hidden = state.hiddenWorkloads;
  const remark = problem || (hidden > 0 && `+${hidden} more workload${hidden === 1 ? "" : "s"}`);
  return [
    box("apiserver", api.x, api.y, api.width, api.height, { ...(isStopped && OFF), ...selectable("apiserver") }),
    title(padding + 2, y, NAMES.apiserver, { size: heading }),
    remark && text(heading * 7, y, remark, { size: font, colour: problem ? "failed" : "quiet", fit: font * 21 }),
    !remark &&
      pair.map(({ name, isStopped: isDown }, index) =>
        text(heading * 7 + index * font * 10.5, y, `${name} ${isDown ? "stopped" : "running"}`, {
          size: font,
          colour: isDown ? "failed" : "running",
          fit: font * 10.2,
        }),
      ),
  ];
}

/** @param {State} state @param {Layout} layout */
function unscheduled({ unscheduled: places, unscheduledCount }, { unscheduled: area, padding, font, smallPod: size }) {
  if (!unscheduledCount) return [];
  const y = area.y + area.height / 2;
  const step = size + 8;
  const left = area.x + area.width - (places.length - 0.5) * step - 4;
  return [
    card("unscheduled", area.x, area.y, area.width, area.height, { part: "unscheduled" }),
    label(area.x + padding, y, `${unscheduledCount} without a node`, { size: font }),
    places.map((view, index) => view && pod(view.key, left + index * step, y, view, { size, motion: "travels" })),
  ];
}
