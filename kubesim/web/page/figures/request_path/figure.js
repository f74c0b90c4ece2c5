// @ts-check
// The path of a request: client, DNS, Ingress rule or load balancer, Service, NetworkPolicy and Pod.

/** @import { Layout } from "./layout.js" */
/** @import { Client, Entry, Service, State } from "./types.js" */
/** @import { Point, Scene } from "../types.js" */

import { barrier, policyLines } from "./barriers.js";
import { backendShapes, clientCard, groupCard, note, policyCard, serviceCard } from "./cards.js";
import { backdrop, dnsCard, entryCards } from "./entries.js";
import { area, layoutOf } from "./layout.js";
import { requestShapes, resultRows } from "./requests.js";
import { approach, deadEndOf, into, lookupRoute, startOf, stepped, throughBalancer } from "./routes.js";
import { arrow, circle, END, label, MIDDLE, path } from "../shapes.js";
import { badge } from "../symbols.js";

const DASHED = { dash: "5 6" };

/** Time passes only while results arrive. @param {State} state */
export const requestPathSlowdown = ({ flows }) =>
  flows.some((each) => each.trail && each.results.length > 5) ? 0.6 : 0;

/** @param {State} recorded @param {Scene} scene */
export function drawRequestPath(recorded, scene) {
  const state = withOneLookup(recorded);
  const layout = layoutOf(state, scene.isNarrow);
  const { width, height, font } = layout;
  const { clients, services, groups, policies, dns, entry, omitted } = state;
  const requests = state.flows.map((flow) => requestShapes(flow, state, scene, layout));
  const isEmpty = !clients.length && !services.length && !groups.length && !entry && !dns;
  const shapes = [
    isEmpty && label(width / 2, height / 3, "No Service yet", { size: font, ...MIDDLE }),
    backdrop(state, layout),
    groups.map((each) => groupCard(each, layout)),
    clients.map((each) => clientLines(each, state, layout)),
    entry && entryLines(entry, state, layout),
    policies.map((each, index) => policyLines(each, layout.policies[index], layout)),
    groups.map((each) => each.isIsolated && barrier(each, state, layout)),
    services.map((each) => endpointLines(each, state, layout)),
    requests.map((each) => each.lines),
    dns && dnsCard(dns, state, layout),
    entry && entryCards(entry, layout),
    clients.map((each) => clientCard(each, layout)),
    services.map((each) => serviceCard(each, layout)),
    policies.map((each, index) => policyCard(each, layout.policies[index], layout)),
    groups.map(({ backends }) => backends.map((each) => backendShapes(each, layout))),
    requests.map((each) => each.signs),
    resultRows(state, layout),
    omitted && label(width - 12, height - font * 0.6, omitted, { size: font, ...END }),
  ];
  return { width, height, shapes };
}

/**
 * A client has one line to the DNS. If it shows a lookup that has succeeded, an earlier failure ends at the client.
 * @param {State} state @returns {State}
 */
function withOneLookup(state) {
  const [first, last] = state.flows;
  const isReplaced = last?.trail?.usesDns && last.client === first.client && state.dns?.address;
  if (!isReplaced || first.isSending || first.trail?.end !== "dns" || !first.trail.reason) return state;
  return { ...state, flows: [{ ...first, trail: { ...first.trail, end: "egress" } }, last] };
}

/** Where a client can send requests, while none of its requests is drawn. @param {Client} client @param {State} state @param {Layout} layout */
function clientLines({ key, unused = [] }, state, layout) {
  const { front, level, moved } = layout;
  const { entry, services, dns, isOutside } = state;
  const flows = state.flows.filter(({ client }) => client === key);
  const hasLookup = flows.some(({ trail }) => trail?.usesDns && trail.end !== "egress");
  const lookup = dns && !hasLookup && arrow(`lookup ${key}`, lookupRoute(key, state, layout), { dash: "2 7" });
  const sending = flows.find((each) => each.isSending);
  if (!sending && flows.some((each) => each.trail)) return lookup;
  const start = sending ? startOf(sending, state, layout) : layout.back(layout.clients[key]);
  const edge = level(start, front(layout.cluster));
  if (isOutside && !entry)
    return [
      path("no way in", `M${start}L${edge}`, DASHED),
      path("edge", `M${moved(edge, 0, -26)}L${moved(edge, 0, 26)}`, { stroke: "text", weight: 8 }),
    ];
  let routes = services.filter((each) => !unused.includes(each.key)).map((each) => into(start, each.key, layout));
  if (entry?.kind === "ingress") routes = [[start, level(start, front(layout.entry))]];
  else if (entry && hasAddress(entry)) routes = [throughBalancer(start, layout)];
  else if (entry)
    routes = Object.values(layout.entrances).map((each) => [
      start,
      ...stepped(moved(start, layout.legLength - 30), front(each), layout),
    ]);
  return [lookup, routes.map((points, index) => arrow(`line ${key} ${index}`, points))];
}

/** @param {Entry} entry */
const hasAddress = ({ balancer }) => Boolean(balancer) && balancer !== "<pending>";

/** @param {Entry} entry @param {State} state @param {Layout} layout */
function entryLines(entry, state, layout) {
  const { front, back } = layout;
  const trails = state.flows.flatMap(({ trail, isSending }) => (trail && !isSending ? trail : []));
  return entry.entrances.map(({ key, service }) => {
    const place = layout.entrances[key];
    const target = state.services.find((each) => each.key === service);
    const look = target?.isMissing ? DASHED : {};
    const isEntered = trails.some((each) => each.node === key);
    const isReached = trails.some((each) => each.service === service && (each.rule || each.node));
    return [
      hasAddress(entry) && wire(`to ${key}`, stepped(back(layout.balancer), front(place), layout), isEntered),
      target && wire(`from ${key}`, stepped(back(place), front(layout.services[target.key]), layout), isReached, look),
    ];
  });
}

/** An arrow, without its head if a trail covers its end. @param {string} key @param {Point[]} points @param {boolean} isCovered */
function wire(key, points, isCovered, look = {}) {
  const [line, head] = arrow(key, points, look);
  return [line, !isCovered && head];
}

/** A line to each endpoint, with a cross if its latest request has failed. @param {Service} service @param {State} state @param {Layout} layout */
function endpointLines({ key, endpoints = [], unready = [], hasNoEndpoints }, state, layout) {
  const { moved, isNarrow } = layout;
  const start = layout.back(layout.services[key]);
  const [x, y] = deadEndOf(key, layout);
  const stub = `M${start}L${x},${y}`;
  if (state.hidesEndpoints) return [path(`stub ${key}`, stub, DASHED), badge(`unknown ${key}`, x, y, "unknown", 1.25)];
  const failed = state.groups.flatMap(({ backends }) =>
    backends.flatMap((each) => (each.hasFailed ? each.pod.key : [])),
  );
  const lines = endpoints.map((pod) => {
    const points = [start, ...approach(pod, state, layout)];
    const hasFailed = failed.includes(pod);
    return [
      arrow(`${key} ${pod}`, points, { stroke: hasFailed ? "failed" : "wire", weight: 2.5 }).map((shape) => ({
        ...shape,
        part: "endpoints",
      })),
      hasFailed && badge(`failed ${key} ${pod}`, ...moved(points[points.length - 1], -14), "cross", isNarrow ? 0.8 : 1),
    ];
  });
  const room = 2 * (x - start[0]);
  const place = isNarrow ? area(x + 14, y - 14, 76, 0) : area(start[0], y + 22, room, 0);
  return [
    lines,
    unready.map((pod) =>
      path(`${key} ${pod}`, `M${[start, ...approach(pod, state, layout)].join("L")}`, { dash: "1 8" }),
    ),
    hasNoEndpoints && [
      path(`stub ${key}`, stub, { stroke: "failed", ...DASHED }),
      circle(`end ${key}`, x, y, 9, { stroke: "failed", fill: "ground", part: "endpoints" }),
      note(`empty ${key}`, place, "no endpoints", layout),
    ],
  ];
}
