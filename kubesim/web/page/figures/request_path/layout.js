// @ts-check
// The places of the hops of a request. It travels from left to right, and on a phone from top to bottom.

/** @import { Area, Group, Room, Slot, State } from "./types.js" */
/** @import { Point } from "../types.js" */

import { NARROW_WIDTH, WIDE } from "../shapes.js";

const WIDE_SIZES = { isNarrow: false, width: WIDE.width, font: 17, line: 26, padding: 12, podSize: 48, resultRow: 58 };
const LARGE_SIZES = { ...WIDE_SIZES, font: 18, line: 32, podSize: 56 };
const DENSE_SIZES = { ...WIDE_SIZES, font: 16, line: 22, podSize: 36, resultRow: 52 };
const NARROW_SIZES = {
  isNarrow: true,
  width: NARROW_WIDTH,
  font: 13,
  line: 18,
  padding: 8,
  podSize: 30,
  resultRow: 46,
};
// The left edge and the width of each column.
const COLUMNS = { client: [12, 156], service: [340, 200], group: [684, 268] };
const COLUMNS_WITH_ENTRY = { client: [4, 86], service: [460, 184], group: [744, 208] };
export const TAG_LINES = 1.25; // The height of a row with a tag.
const SERVICE_LINES = 4.8; // Without its selector. On a phone, a card has one line less.
const GROUP_LINES = 3.6;
const TOP_BAND = 140;
const HEIGHT_MAX = 752; // On a laptop, the texts of a higher figure are smaller than 14 px.

/** @type {(x: number, y: number, width: number, height: number) => Area} */
export const area = (x, y, width, height) => ({ x, y, width, height });
/** @param {Area} place @returns {Point} */
export const centre = ({ x, y, width, height }) => [x + width / 2, y + height / 2];
/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
/** @param {Slot[]} slots */
const mostTags = (slots) => Math.max(0, ...slots.map(({ tags = 0 }) => tags));

/** @typedef {ReturnType<typeof layoutOf>} Layout */

/** @param {State} state @param {boolean} isNarrow */
export function layoutOf(state, isNarrow) {
  const places = isNarrow ? narrowPlaces(state.room) : widePlaces(state.room);
  /** Moves a point in the direction of travel, and across it. @type {(point: Point, along: number, across?: number) => Point} */
  const moved = ([x, y], along, across = 0) => (isNarrow ? [x + across, y + along] : [x + along, y + across]);
  /** @param {Area} place */
  const depth = (place) => (isNarrow ? place.height : place.width);
  /** @param {Group} group @returns {[string, Point][]} */
  const podsOf = ({ key, backends }) => {
    const place = places.groups[key];
    const count = state.room.groups.find((slot) => slot.key === key)?.pods ?? 1;
    const step = (isNarrow ? place.width - 8 : place.height - 12) / count;
    const middle = moved(centre(place), (isNarrow ? 26 : 40) - depth(place) / 2);
    return backends.map(({ pod }, index) => [pod.key, moved(middle, 0, (index - (count - 1) / 2) * step)]);
  };
  return {
    ...places,
    pods: Object.fromEntries(state.groups.flatMap(podsOf)),
    entrances: entrancePlaces(state, places.entry, isNarrow),
    hasClientTags: mostTags(state.room.clients) > 0,
    /** The number of tags that a group has room for. @param {string} key */
    groupTags: (key) => mostTags(state.room.groups.filter((slot) => slot.key === key)),
    moved,
    /** Where a request enters. @param {Area} place */
    front: (place) => moved(centre(place), -depth(place) / 2),
    /** Where a request leaves. @param {Area} place */
    back: (place) => moved(centre(place), depth(place) / 2),
    /** Moves a point in the direction of travel until it is level with another. @type {(point: Point, other: Point) => Point} */
    level: (point, other) => (isNarrow ? [point[0], other[1]] : [other[0], point[1]]),
  };
}

/** @param {Room} room */
function widePlaces(room) {
  const large = placesInColumns(room, LARGE_SIZES);
  const isFull = room.hasEntry || room.hasDns || room.hasPolicies || large.height > WIDE.height;
  if (!isFull) return large;
  const normal = placesInColumns(room, WIDE_SIZES);
  return normal.height <= HEIGHT_MAX ? normal : placesInColumns(room, DENSE_SIZES);
}

/** @param {Room} room @param {typeof WIDE_SIZES} sizes */
function placesInColumns(room, sizes) {
  const { line, resultRow, podSize } = sizes;
  const gapMin = sizes === DENSE_SIZES ? 8 : 16;
  const columns = room.hasEntry ? COLUMNS_WITH_ENTRY : COLUMNS;
  const top = room.hasDns || room.hasPolicies ? TOP_BAND : 0;
  const edge = room.hasBalancer ? 350 : 280;
  const resultsHeight = (room.flows ?? 0) * resultRow + (room.hasFootnote ? line : 0);
  const services = room.services.map(({ tags = 0 }) => (SERVICE_LINES + Math.min(1, tags) + tags * TAG_LINES) * line);
  const least = room.groups.map(({ pods = 0, tags = 0 }) =>
    Math.max(pods * (podSize + 10) + 12, (GROUP_LINES + tags * TAG_LINES) * line),
  );
  const needed = [services, least].map((heights) => sum(heights) + gapMin * heights.length);
  const height = Math.max(WIDE.height - top - resultsHeight - 10, ...needed);
  const stretch = Math.max(1, Math.min(2.2, (height - 40 * least.length) / sum(least)));
  const groups = least.map((each) => each * stretch);
  const clients = room.clients.map(({ tags = 0 }) => Math.max(room.clients.length > 1 ? 0 : 190, 104 + tags * 32));
  /** @param {Slot[]} slots @param {number[]} heights @param {number[]} column */
  const stack = (slots, heights, [x, width]) => {
    const gap = (height - sum(heights)) / slots.length;
    const tops = heights.map((_, index) => top + gap * (index + 0.5) + sum(heights.slice(0, index)));
    return Object.fromEntries(slots.map(({ key }, index) => [key, area(x, tops[index], width, heights[index])]));
  };
  return {
    ...sizes,
    height: top + height + 10 + resultsHeight,
    clients: stack(room.clients, clients, columns.client),
    services: stack(room.services, services, columns.service),
    groups: stack(room.groups, groups, columns.group),
    dns: area(0, 0, room.hasPolicies ? 240 : WIDE.width - 8, TOP_BAND - 6),
    balancer: area(48, top + height / 2 - 210, 196, 92),
    cluster: area(edge, 0, WIDE.width - edge, top + height),
    entry: area(268, top + 36, 164, height - 60),
    policies: [area(644, 4, 310, 120), area(320, 4, 310, 120)],
    resultsTop: top + height + 10,
    wallDistance: room.hasEntry ? 20 : 50,
    laneDistance: 48,
    legLength: room.hasEntry ? 164 : 156,
    stubLength: room.hasEntry ? 50 : 72,
  };
}

/** @param {Room} room */
function narrowPlaces(room) {
  const { line, width, resultRow } = NARROW_SIZES;
  let bottom = 0;
  /** Reserves the next row, if it is needed. @param {unknown} isNeeded @param {number} height @param {number} gap */
  const row = (isNeeded, height, gap) => {
    const place = area(8, bottom, width - 16, height);
    if (isNeeded) bottom += height + gap;
    return place;
  };
  const dns = row(room.hasDns, 96, 34);
  const clients = row(room.clients.length, 46 + mostTags(room.clients) * TAG_LINES * line, 74);
  const balancer = row(room.hasBalancer, 44, 12);
  const entry = row(room.hasEntry, room.hasBalancer ? 62 : 92, 24);
  const clusterTop = entry.y + (room.hasBalancer ? 34 : 8);
  const serviceHeight = (SERVICE_LINES - 1.2 + mostTags(room.services) * TAG_LINES) * line;
  const services = row(true, serviceHeight, room.hasPolicies ? 66 : 48);
  const groups = row(
    true,
    42 + (GROUP_LINES - 1.2 + mostTags(room.groups) * TAG_LINES) * line,
    room.hasPolicies ? 16 : 12,
  );
  const policies = row(room.hasPolicies, 84, 6);
  const weights = room.groups.map(({ pods = 0 }) => Math.max(3, pods));
  return {
    ...NARROW_SIZES,
    height: bottom + (room.flows ?? 0) * resultRow + (room.hasFootnote ? line : 0),
    clients: sideBySide(room.clients, clients),
    services: sideBySide(room.services, services),
    groups: sideBySide(room.groups, groups, weights),
    dns: { ...dns, x: 0, width },
    balancer: { ...balancer, x: width - 179, width: 152 },
    cluster: area(0, clusterTop, width, bottom - clusterTop - 6),
    entry,
    policies: [0, 1].map((index) => ({ ...policies, x: 2 + index * 188, width: 182 })),
    resultsTop: bottom,
    wallDistance: 26,
    laneDistance: 84,
    legLength: 66,
    stubLength: 24,
  };
}

/** @param {{key: string}[]} slots @param {Area} place */
function sideBySide(slots, { x, y, width, height }, weights = slots.map(() => 1)) {
  const GAP = 8;
  const used = slots.length > 1 ? width : 250;
  const unit = (used + GAP) / sum(weights);
  const lefts = weights.map((_, index) => x + (width - used) / 2 + unit * sum(weights.slice(0, index)));
  return Object.fromEntries(
    slots.map(({ key }, index) => [key, area(lefts[index], y, unit * weights[index] - GAP, height)]),
  );
}

/** @param {State} state @param {Area} place @param {boolean} isNarrow */
function entrancePlaces({ entry }, { x, y, width, height }, isNarrow) {
  const entrances = entry?.entrances ?? [];
  const hasHeading = entry?.kind === "ingress";
  if (isNarrow) return sideBySide(entrances, area(x + 6, y + height - 50, width - 12, 44));
  const heading = hasHeading ? 66 : 0;
  const step = (height - heading) / entrances.length;
  return Object.fromEntries(
    entrances.map(({ key }, index) => [key, area(x + 10, y + heading + step * (index + 0.5) - 32, width - 20, 64)]),
  );
}

/** The barrier around Pods that a NetworkPolicy isolates. @param {string} key @param {Layout} layout */
export function wallOf(key, { groups, wallDistance, isNarrow }) {
  const { x, y, width, height } = groups[key];
  if (isNarrow) return area(x - 4, y - wallDistance, width + 8, height + wallDistance + 4);
  return area(x - wallDistance, y - 6, width + wallDistance + 6, height + 12);
}

/** The cards of the DNS: its Service, and the Pods of CoreDNS if there is room. @param {State} state @param {Layout} layout */
export function dnsPlaces({ dns, room }, { dns: { x, y }, isNarrow }) {
  const hasPods = Boolean(dns?.workload) && (isNarrow || !room.hasPolicies);
  if (isNarrow)
    return { server: area(x + 6, y + 26, hasPods ? 108 : 160, 62), pods: hasPods && area(x + 190, y + 8, 178, 80) };
  return { server: area(x + 12, y + 34, hasPods ? 156 : 216, 88), pods: hasPods && area(x + 340, y + 12, 600, 110) };
}
