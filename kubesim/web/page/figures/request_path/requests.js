// @ts-check
// The requests of the clients: the trail of the latest one, the cross where it fails, and the row of results.

/** @import { Layout } from "./layout.js" */
/** @import { Flow, Result, State, Trail } from "./types.js" */
/** @import { MessageKind, Point, Scene, Shapes } from "../types.js" */

import { note } from "./cards.js";
import { area } from "./layout.js";
import { dnsDeadEnd, lookupRoute, routeOf, startOf } from "./routes.js";
import { arrow, box, circle, END, group, MIDDLE, pointAlong, region, ROUTE, text, widthOf } from "../shapes.js";
import { badge, NARROW_TOKEN_SCALE, token } from "../symbols.js";

const RESULTS_MAX = 20;

/**
 * The shapes of a flow's request: `lines` go below the cards, and `signs` above them.
 * @param {Flow} flow @param {State} state @param {Scene} scene @param {Layout} layout @returns {{lines?: Shapes, signs?: Shapes}}
 */
export function requestShapes(flow, state, scene, layout) {
  const { trail } = flow;
  if (!trail) return {};
  const key = `flow ${state.flows.indexOf(flow)}`;
  const points = routeOf(flow, trail, state, layout);
  const hasLookup = state.dns && trail.usesDns && trail.end !== "dns" && trail.end !== "egress";
  const lookup = hasLookup ? lookupRoute(flow.client, state, layout) : [];
  const message = flow.isSending ? scene.messages.find(({ progress }) => progress < 1) : undefined;
  const hasArrived = !flow.isSending || message?.route === "response";
  const hasFailed = hasArrived && Boolean(trail.reason);
  const lines = [
    hasLookup && arrow(`${key} lookup`, lookup, { stroke: "text", weight: 3, dash: "2 7" }),
    hasArrived &&
      arrow(`${key} trail`, points, { stroke: hasFailed && !trail.isRelayed ? "failed" : "text", weight: 4 }),
  ];
  /** @type {Shapes[]} */
  const signs = [hasFailed && failure(key, points[points.length - 1], trail, state, layout)];
  if (message) {
    /** @type {Record<string, Point[]>} */
    const routes = { lookup: [...lookup, ...[...lookup].reverse()], request: points, response: [...points].reverse() };
    const route = routes[message.route].length ? routes[message.route] : points;
    signs.push(fittedToken(`${key} moving`, pointAlong(route, message.progress), message.kind, message.label, layout));
  }
  const isOnlyLookup = trail.end === "dns" && state.room.clients.length === 1 && !layout.isNarrow;
  if (!flow.isSending && !isOnlyLookup) signs.push(restingTokens(key, startOf(flow, state, layout), trail, layout));
  const isLastLookup = state.flows.findLast((each) => each.trail?.usesDns && each.trail.end !== "egress") === flow;
  if (!flow.isSending && isLastLookup && !layout.isNarrow) signs.push(lookupTokens(trail, state, layout));
  return { lines, signs };
}

/** @param {string} key @param {Point} point @param {MessageKind} kind @param {string} words @param {Layout} layout */
function fittedToken(key, [x, y], kind, words, { isNarrow, legLength }) {
  const room = isNarrow ? 160 : legLength - 20;
  let fitted = words;
  for (let length = words.length - 1; widthOf(fitted) > room; length--) fitted = `${words.slice(0, length)}…`;
  return token(key, x, y, kind, fitted, isNarrow ? NARROW_TOKEN_SCALE : 1);
}

/** The query on its line, and the answer beside it. @param {Trail} trail @param {State} state @param {Layout} layout */
function lookupTokens({ end, reason, response }, { dns, room }, layout) {
  if (!dns || room.clients.length > 1) return [];
  const { x, y, width } = layout.clients[room.clients[0].key];
  const hasFailed = end === "dns" && reason;
  const middle = Math.max(80, x + width / 2);
  const answer = hasFailed ? response : dns.address;
  const distance = (Math.min(layout.legLength, widthOf(`${dns.name}?`)) + widthOf(answer)) / 2 + 28;
  return [
    fittedToken("query", [middle, y - 28], "packet", `${dns.name}?`, layout),
    token("answer", middle + distance, y - 28, hasFailed ? "error" : "response", answer),
  ];
}

/** The request on its line, and the response beside it. @param {string} key @param {Point} start @param {Trail} trail @param {Layout} layout */
function restingTokens(key, start, { end, label, response, reason, isLost }, layout) {
  const { moved, legLength, isNarrow } = layout;
  const isSent = end !== "dns" && end !== "egress";
  const middle = legLength / 2 + 4;
  const request = moved(start, isNarrow ? 18 : middle);
  const reply = isNarrow ? moved(start, 50) : moved(start, middle, end === "dns" ? 0 : 38);
  const error = isLost ? "lost" : "error";
  const way = [moved(start, legLength - 8, 38), moved(start, 2, 38)];
  return [
    isSent && !isLost && !isNarrow && arrow(`${key} return`, way, { stroke: reason ? "failed" : "accent" }),
    isSent && fittedToken(`${key} request`, request, "packet", label, layout),
    fittedToken(`${key} response`, reply, reason ? error : "response", response, layout),
  ];
}

/** @param {string} key @param {Point} point @param {Trail} trail @param {State} state @param {Layout} layout */
function failure(key, point, trail, state, layout) {
  const service = state.services.find((each) => each.key === trail.service);
  if (trail.end === "service" && state.hidesEndpoints)
    return circle(`${key} halo`, ...layout.moved(point, 16), 19, { stroke: "none", part: "failure" });
  const isAtEdge = trail.end === "pod" || (trail.end === "service" && !service?.hasNoEndpoints);
  const first = state.flows.find(
    (each) => each.trail && sharesNote(each.trail, trail, layout) && needsNote(each.trail, state),
  );
  const [x, y] = isAtEdge ? layout.moved(point, layout.isNarrow && trail.end === "service" ? -3 : -14) : point;
  const isInGap = trail.end === "dns" && dnsDeadEnd(state, layout).length > 0;
  const gap = layout.isNarrow ? area(x - 60, y + 44, 120, 0) : area(x - 70, y + 22, 140, 0);
  const place = isInGap ? gap : reasonPlace([x, y], trail, layout);
  const scale = layout.isNarrow ? 0.9 : 1.25;
  return [
    first?.trail === trail && note(`${key} reason`, place, trail.reason ?? "", layout),
    !trail.isRelayed && badge(`${key} cross ${x} ${y}`, x, y, "cross", scale),
    !trail.isConsequence && circle(`${key} halo`, x, y, 15 * scale, { stroke: "none", part: "failure" }),
  ];
}

/** Whether two notes would be equal or overlap. @param {Trail} one @param {Trail} other @param {Layout} layout */
function sharesNote(one, other, { isNarrow }) {
  const isSamePlace = one.pod === other.pod && (Boolean(one.pod) || one.service === other.service);
  return one.end === other.end && (one.reason === other.reason || isSamePlace || isNarrow);
}

/** Whether a request has failed for a reason that no card shows. @param {Trail} trail @param {State} state */
function needsNote(trail, { services, groups }) {
  const service = services.find((each) => each.key === trail.service);
  const isExplained = trail.end === "service" && (service?.isMissing || service?.hasNoEndpoints);
  const isAtPort = groups.some(({ backends }) =>
    backends.some((each) => each.pod.key === trail.pod && each.port && each.isClosed),
  );
  return Boolean(trail.reason) && !trail.isConsequence && !isExplained && !isAtPort;
}

/** @param {Point} cross @param {Trail} trail @param {Layout} layout */
function reasonPlace([x, y], { end, service = "" }, { isNarrow, width, groups, services, back }) {
  if (isNarrow) {
    if (end === "service") return area(width - 176, y + 10, 170, 0);
    const offsets = { dns: 12, pod: -24, policy: -16, ingress: -8, network: -24, egress: 6, node: -16 };
    return area(x < width - 140 ? x + 10 : x - 134, y + offsets[end], 124, 0);
  }
  const isRising = service in services && back(services[service])[1] > y + 8;
  /** @type {Record<Trail["end"], [number, number, number]>} The left, the top and the width. */
  const places = {
    dns: [12, 16, 130],
    egress: [18, -10, 130],
    network: [-100, -42, 100],
    node: [0, 38, 140],
    ingress: [-164, -40, 156],
    service: [-160, -40, 176],
    policy: [-84, 20, 80],
    pod: [(Object.values(groups)[0]?.x ?? x) - x - 104, isRising ? -52 : 20, 100],
  };
  const [left, top, room] = places[end];
  return area(x + left, y + top, room, 0);
}

/** The latest results of each flow, from the oldest to the newest. @param {State} state @param {Layout} layout */
export function resultRows({ flows }, layout) {
  const { font, width, padding, resultsTop, resultRow, isNarrow } = layout;
  const step = isNarrow ? 18 : 34;
  const verdictY = Math.min(40, resultRow - 15);
  const rows = flows.map(({ title, results, isEarlier, isSample }, index) => {
    const failed = results.filter((each) => each.failure).length;
    const count = failed ? `${failed} of ${results.length} failed` : `${results.length} succeeded`;
    const kind = [isEarlier && "earlier", isSample && "sample"].filter(Boolean).join(" ");
    const verdict = results.length && (kind ? `${kind}: ${count}` : count);
    const opacity = isEarlier ? 0.4 : 1;
    const look = { size: font, colour: failed && !isEarlier ? "failed" : "quiet", key: "verdict" };
    const left = width - 7 - step * (RESULTS_MAX - 0.5);
    const titleRoom = isNarrow ? Math.min(204, width - 3 * padding - widthOf(verdict || "", font)) : 250;
    return group(`results ${index}`, 0, resultsTop + index * resultRow, [
      text(padding, font, title, { size: font, bold: true, fit: titleRoom, ...ROUTE }),
      verdict &&
        (isNarrow
          ? text(width - padding, font, verdict, { ...look, ...END })
          : text(padding, verdictY, verdict, { ...look, fit: 250 })),
      results.map((each, place) =>
        group(`${place}`, left + place * step, isNarrow ? 32 : 28, square(each, layout), { opacity }),
      ),
    ]);
  });
  return [
    flows.length && region("results", 0, resultsTop, width, flows.length * resultRow, { part: "requests" }),
    rows,
  ];
}

/** The Pod that has responded, and a cross for a failure. @param {Result} result @param {Layout} layout */
function square({ letter = "", colour = 0, failure: reason }, { isNarrow }) {
  const size = isNarrow ? 16 : 30;
  if (!letter) return badge("sign", 0, 0, reason ? "cross" : "tick", size / 25);
  const [fill, ink] = reason ? ["ground", `pod-${colour}`] : [`pod-${colour}`, "ground"];
  const hasRoom = letter.length <= (isNarrow ? 1 : 2);
  return [
    box("body", -size / 2, -size / 2, size, size, { fill, stroke: `pod-${colour}`, radius: size / 5 }),
    hasRoom && text(0, 0, letter, { size: isNarrow ? 13 : 17, bold: true, colour: ink, ...MIDDLE }),
    reason && badge("error", size / 2 - 5, size / 2, "cross", size / 42),
  ];
}
