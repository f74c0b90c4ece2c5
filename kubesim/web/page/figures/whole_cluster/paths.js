// @ts-check
// The lines to Pods in the live whole-cluster figure: the path of a request, and the broken line to a missing object.
// A request stays below the API server, because it never passes through it.

/** @import { Area, Call, Layout, Request, State } from "./types.js" */
/** @import { Point } from "../types.js" */

import { area, bottomOf, middleOf } from "./layout.js";
import { card, circle, path, pointAlong, ROUTE, text, widthOf } from "../shapes.js";
import { badge } from "../symbols.js";

const BROKEN = { stroke: "failed", weight: 2, dash: "4 6" };
const BADGE_WIDTH = 24;
const INSET = 10;

/** @param {State} state @param {Layout} layout */
export function missingLines(state, layout) {
  return state.objects.map(({ key, neededBy = [], place = 0 }) => {
    const lines = neededBy.map((other) => missingLine(layout.objects[place], other, state, layout));
    const drawn = lines.filter((points) => points.length);
    if (!drawn.length) return null;
    return [
      path(`needs ${key}`, drawn.map((points) => `M${points.join("L")}`).join(""), BROKEN),
      badge(`missing ${key}`, ...drawn[0][0], "cross", 0.75),
    ];
  });
}

/** From a card to a Pod or to a workload's card. @param {Area} from @param {string} key @param {State} state @param {Layout} layout @returns {Point[]} */
function missingLine(from, key, state, layout) {
  const isUnscheduled = state.unscheduled?.some((view) => view?.key === key);
  const workload = state.objects.find((each) => each.key === key);
  const gap = state.request ? 3 : 16;
  const level = isUnscheduled ? layout.objects[0].y - 3 : bottomOf(layout.store) + gap;
  /** @param {Area} card @returns {Point[]} */
  const exit = ({ x, y, width, height }) => {
    if (layout.isNarrow) return [point(x + width, y + height / 2), point(x + width + 4, y + height / 2)];
    return [point(x + width * 0.9, isUnscheduled ? y : y + height), point(x + width * 0.9, level)];
  };
  const start = exit(from);
  if (workload) return [...start, ...exit(layout.objects[workload.place ?? 0]).reverse()];
  start.push([start[1][0], level]);
  if (isUnscheduled) {
    const [x] = layout.pods?.get(key) ?? [middleOf(layout.unscheduled)];
    return [...start, [x, level], [x, bottomOf(layout.unscheduled) - 3]];
  }
  const node = state.nodes.find(({ pods }) => pods.some((view) => view?.key === key));
  const end = descent(key, node?.key ?? "", level, 0, state, layout);
  return end.length ? [...start, ...end] : [];
}

/** @param {number} x @param {number} y @returns {Point} */
const point = (x, y) => [x, y];

/**
 * From a level above the nodes to a Pod, past the other Pods; to its node if it is only counted.
 * @param {string} key @param {string} nodeKey @param {number} level @param {number} shift It separates two lines.
 * @param {State} state @param {Layout} layout @returns {Point[]}
 */
function descent(key, nodeKey, level, shift, state, { nodes, pods, smallPod, width }) {
  const node = state.nodes.find((each) => each.key === nodeKey);
  if (!node && !state.otherNodes) return [];
  const box = nodes[node ? (node.place ?? 0) : nodes.length - 1];
  const centre = pods?.get(key);
  let end = [point(box.x + box.width / 4 + shift, box.y)];
  if (centre) {
    const [x, y] = centre;
    const left = x - smallPod / 2;
    const isCovered = [...(pods?.values() ?? [])].some((other) => other[0] === x && other[1] > box.y && other[1] < y);
    end = isCovered ? [point(left - 4, y + shift), point(left - 1, y + shift)] : [[x + shift, y - smallPod / 2 - 1]];
  }
  const [x] = end[0];
  if (box.y === nodes[0].y) return [[x, level], ...end];
  const between = width / 2 + shift / 2; // The gap between a phone's two columns.
  const above = box.y - 7 + shift / 3;
  return [[between, level], [between, above], [x, above], ...end];
}

/** The request that travels, or else the latest one. @param {State} state @param {Call | undefined} packet @param {Layout} layout @param {number} now */
export function requestShapes(state, packet, layout, now) {
  const request = packet?.request ?? state.request;
  if (!request || (!packet && now > (request.until ?? Infinity))) return undefined;
  const verdict = request.hasFailed ? "failed" : "running";
  const colour = packet ? "text" : verdict;
  const { plate, shapes } = summary(request, colour, Boolean(packet), layout, now);
  const y = plate.y + plate.height / 2;
  /** @param {string} key @param {string} node @param {number} shift @returns {Point[]} */
  const fromPlate = (key, node, shift) => {
    const points = node ? descent(key, node, y + shift * 0.7, shift, state, layout) : [];
    if (!points.length) return [];
    const [x, level] = points[0];
    const edge = Math.max(plate.x + INSET, Math.min(plate.x + plate.width - INSET, x));
    return edge === x ? points : [[edge, level], ...points];
  };
  const sent = fromPlate(request.sender, request.senderNode, -7).reverse();
  const delivered = fromPlate(request.target, request.targetNode, 7);
  const whole = [...(sent.length ? sent : [point(plate.x, y)]), point(middleOf(plate), y), ...delivered];
  const end = delivered.at(-1);
  return {
    lines: [
      sent.length && path("request sent", `M${sent.join("L")}`, { stroke: "text", weight: 2.5 }),
      end && path("request delivered", `M${delivered.join("L")}`, { stroke: colour, weight: 2.5 }),
    ],
    labels: [
      shapes,
      packet && circle("packet", ...pointAlong(whole, packet.progress), 7, { fill: "accent", stroke: "ground" }),
      !packet && end && !request.isRelayed && badge("request end", ...end, request.hasFailed ? "cross" : "tick", 0.7),
    ],
  };
}

/** The hops and the outcome, on a phone in two lines. @param {Request} request @param {string} colour @param {boolean} isTravelling @param {Layout} layout @param {number} now */
function summary({ hops, outcome, sent, hasFailed }, colour, isTravelling, layout, now) {
  const { font: size, isNarrow, line } = layout;
  const route = hops.join(ROUTE.separator);
  const result = `${outcome}${ageOf(now - sent)}`;
  const room = layout.width - 2 * INSET;
  const resultWidth = Math.min(room, widthOf(result, size) * 1.04 + BADGE_WIDTH + 4);
  const routeWidth = Math.min(isNarrow ? room : room - resultWidth, widthOf(route, size) * 0.92 + INSET);
  const width = 2 * INSET + (isNarrow ? Math.max(routeWidth, resultWidth) : routeWidth + resultWidth);
  const plate = area((layout.width - width) / 2, bottomOf(layout.store) + 6, width, (isNarrow ? 2 : 1) * line + 7);
  const left = plate.x + INSET;
  const top = plate.y + 3 + line / 2;
  const [x, y] = isNarrow ? [left, top + line] : [left + routeWidth, top];
  const meaning = {
    object: "figure request-path",
    name: `Request from ${hops.join(" to ")}: ${outcome}. Show its path`,
  };
  const shapes = [
    card("request", plate.x, plate.y, width, plate.height, { stroke: colour, radius: 6, ...meaning }),
    text(left, top, route, { size, fit: routeWidth, key: "request hops", ...ROUTE }),
    !isTravelling && [
      badge("request sign", x + 9, y, hasFailed ? "cross" : "tick", 0.75),
      text(x + BADGE_WIDTH, y, result, { size, colour, bold: true, fit: resultWidth - BADGE_WIDTH, key: "outcome" }),
    ],
  ];
  return { plate, shapes };
}

/** An old outcome must not read as a statement about the present. @param {number} seconds */
function ageOf(seconds) {
  const minutes = Math.floor(seconds / 60);
  if (minutes < 1) return "";
  return minutes < 60 ? `, ${minutes} min ago` : `, ${Math.floor(minutes / 60)} h ago`;
}
