// @ts-check
// The lines between the hops: those that requests can take, and the route of one request.

/** @import { Layout } from "./layout.js" */
/** @import { Flow, Group, State, Trail } from "./types.js" */
/** @import { Point } from "../types.js" */

import { centre, dnsPlaces, wallOf } from "./layout.js";

const GATE_OFFSET = 36; // Allowed requests pass a barrier on one side of its middle; others hit the other side.

/** A line with two bends, halfway between the points, unless they are nearly level. @param {Point} from @param {Point} to @param {Layout} layout @returns {Point[]} */
export function stepped(from, to, { level }) {
  /** @type {Point} */
  const middle = [(from[0] + to[0]) / 2, (from[1] + to[1]) / 2];
  const [x, y] = level(from, to);
  if (Math.hypot(x - to[0], y - to[1]) < 24) return [from, [x, y]];
  return [from, level(from, middle), level(to, middle), to];
}

/** The opening in the barrier around a group. @param {string} key @param {Layout} layout */
export const gateOf = (key, layout) => layout.moved(layout.front(wallOf(key, layout)), 0, -GATE_OFFSET);

/** Whether a policy allows anything, or a request has passed. @param {Group} group @param {State} state */
export const isOpen = (group, state) =>
  isPassed(group, state) ||
  state.policies.some(({ isolates, allows }) => allows.length && isolates.includes(group.key));

/** @param {Group} group @param {State} state */
const isPassed = ({ backends }, { flows }) =>
  flows.some(({ trail }) => trail?.end === "pod" && backends.some(({ pod }) => pod.key === trail.pod));

/** Where the line of a Service without endpoints ends. @param {string} key @param {Layout} layout */
export const deadEndOf = (key, { moved, back, services, stubLength }) => moved(back(services[key]), stubLength);

/** The last points of a line to a Pod. @param {string} key @param {State} state @param {Layout} layout @returns {Point[]} */
export function approach(key, state, layout, isDropped = false) {
  const { moved, pods, podSize, isNarrow } = layout;
  const group = state.groups.find(({ backends }) => backends.some(({ pod }) => pod.key === key));
  if (!group) return [];
  const gate = gateOf(group.key, layout);
  if (isDropped || (group.isIsolated && !isOpen(group, state))) return [moved(gate, -8, 2 * GATE_OFFSET)];
  if (group.isIsolated && state.isAsking && !isPassed(group, state)) return [moved(gate, -18)];
  const hasPort = group.backends.some(({ pod, port }) => pod.key === key && port);
  const socket = isNarrow ? 18 : 52;
  const end = moved(pods[key], -podSize / 2 - 3 - (hasPort ? socket : 0));
  if (group.isIsolated) return [moved(gate, -12), moved(gate, 8), end];
  return [moved(end, isNarrow ? -14 : -24), end];
}

/** Where the requests of a flow leave their client. @param {Flow} flow @param {State} state @param {Layout} layout */
export function startOf(flow, { flows, room }, { moved, back, clients, laneDistance }) {
  const isShared = flows.filter(({ client }) => client === flow.client).length > 1;
  const hasLanes = isShared || (room.clients.length === 1 && room.flows === 2);
  const side = flows.indexOf(flow) ? 1 : -1;
  return moved(back(clients[flow.client]), 0, hasLanes ? side * laneDistance : 0);
}

/** From a client to the DNS. @param {string} client @param {State} state @param {Layout} layout @returns {Point[]} */
export function lookupRoute(client, state, layout) {
  const { server } = dnsPlaces(state, layout);
  const place = layout.clients[client];
  const [x, y] = centre(place);
  const bottom = server.y + server.height + 2;
  if (layout.isNarrow)
    return [
      [place.x + 28, place.y],
      [Math.min(place.x + 28, server.x + server.width - 16), bottom],
    ];
  if (state.room.clients[0].key === client)
    return [
      [x, place.y],
      [x, bottom],
    ];
  return [
    [place.x, y],
    [0, y],
    [0, bottom + 30],
    [server.x + 20, bottom],
  ];
}

/** Through the DNS Service, if it has no Pods. @param {State} state @param {Layout} layout @returns {Point[]} */
export function dnsDeadEnd(state, layout) {
  const { server, pods } = dnsPlaces(state, layout);
  const [x, y] = centre(server);
  return pods && !state.dns?.pods?.length
    ? [
        [x, y],
        [(server.x + server.width + pods.x) / 2, y],
      ]
    : [];
}

/** From the client to the hop at which a request ends. @param {Flow} flow @param {Trail} trail @param {State} state @param {Layout} layout */
export function routeOf(flow, trail, state, layout) {
  const { moved, front, back, level, legLength } = layout;
  if (trail.end === "dns" && state.dns)
    return [...lookupRoute(flow.client, state, layout), ...dnsDeadEnd(state, layout)];
  const start = startOf(flow, state, layout);
  if (trail.end === "egress") return [moved(start, -12), moved(start, 6)];
  const bend = moved(start, legLength);
  if (trail.end === "network" || trail.end === "dns")
    return [start, state.isOutside ? level(start, front(layout.cluster)) : bend];
  if (trail.end === "ingress") return [start, level(start, front(layout.entry))];
  const points = trail.usesBalancer ? throughBalancer(start, layout) : [start, bend];
  const last = () => points[points.length - 1];
  const entrance = layout.entrances[trail.rule ?? trail.node ?? ""];
  if (entrance) points.push(...stepped(last(), front(entrance), layout).slice(1));
  if (trail.end === "node") return points;
  if (entrance) points.push(back(entrance));
  const service = state.services.find(({ key }) => key === trail.service);
  if (service) {
    const place = layout.services[service.key];
    points.push(
      ...(entrance ? stepped(last(), front(place), layout).slice(1) : into(start, service.key, layout).slice(2)),
    );
    if (trail.end === "service" && !service.hasNoEndpoints && !state.hidesEndpoints) return points;
    points.push(moved(last(), 20), moved(back(place), -20), back(place));
    if (trail.end === "service")
      return [...points, moved(deadEndOf(service.key, layout), state.hidesEndpoints ? -16 : 0)];
  } else if (trail.pod && state.services.length) {
    const passed = state.services.find(({ endpoints }) => endpoints?.includes(trail.pod ?? "")) ?? state.services[0];
    points.push(...around(last(), passed.key, layout));
  }
  return [...points, ...approach(trail.pod ?? "", state, layout, trail.end === "policy")];
}

/** A request to a Pod's own address does not pass a Service. @param {Point} from @param {string} key @param {Layout} layout */
function around(from, key, { services, moved, level, back }) {
  const place = services[key];
  const beside = moved([place.x, place.y], 0, -14);
  return [level(beside, from), level(beside, moved(back(place), 20))];
}

/** From a client to the nearest point of a Service. @param {Point} start @param {string} key @param {Layout} layout @returns {Point[]} */
export function into(start, key, { services, moved, legLength, isNarrow }) {
  const { x, y, width, height } = services[key];
  /** @type {(value: number, from: number, length: number) => number} */
  const within = (value, from, length) => Math.min(from + length - 14, Math.max(from + 14, value));
  /** @type {Point} */
  const end = isNarrow ? [within(start[0], x, width), y] : [x, within(start[1], y, height)];
  return [start, moved(start, legLength), end];
}

/** @param {Point} start @param {Layout} layout @returns {Point[]} */
export function throughBalancer(start, { balancer, back, front, moved, legLength, isNarrow }) {
  if (isNarrow) return [start, moved(start, legLength), front(balancer), back(balancer)];
  const x = balancer.x + balancer.width - 60;
  return [start, [x, start[1]], [x, centre(balancer)[1]], back(balancer)];
}
