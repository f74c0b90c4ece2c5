// @ts-check
// The kubelet, and a time lane for each container. See kubesim/presentation/figures/kubelet.

/** @import { Axis, GroupPlace, Lane, LanePlace, State } from "./layout.js" */
/** @import { Point, Scene, SentMessage } from "../types.js" */

import { clock } from "../../shared/words.js";
import { drawLane, extentOf, labelRow, resultSign, visibleSpans } from "./lane.js";
import { axisOf, placeGroups } from "./layout.js";
import { arrow, box, card, group, label, MIDDLE, OFF, path, region, text, title, widthOf } from "../shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod } from "../symbols.js";

const TICK_SECONDS = [0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600, 21600];
const DAY_SECONDS = 86400;
const REPORT_SHARE = 0.08; // A report stays while the clock passes this share of the axis.
const AXIS_SECONDS_MIN = 10; // On a shorter axis, the clock runs more slowly.
const WIRE_X = 56;

/** @param {State} state */
export const kubeletSlowdown = ({ begin, end }) => Math.max(1, AXIS_SECONDS_MIN / (end - begin));

/** @param {State} state @param {Scene} scene */
export function drawKubelet(state, scene) {
  const axis = axisOf(state, scene);
  const { width } = axis;
  const places = placeGroups(state.groups, axis);
  if (!places.length) {
    const panel = box("empty", 0, 0, width, 120, { part: "kubelet" });
    return {
      width,
      height: axis.height,
      shapes: [panel, label(width / 2, 60, "No selected Pod is on a node.", MIDDLE)],
    };
  }
  const { bottom } = places[places.length - 1];
  const lanes = places.flatMap((place) => place.lanes).filter(({ lane }) => lane.object);
  const timed = [
    places.map((place) => group(`outages ${place.group.key}`, 0, 0, outages(place, axis))),
    lanes.map((place) => group(place.lane.key, 0, 0, drawLane(place, axis))),
    ticks(state, bottom, axis),
  ];
  const scale = axis.isNarrow ? NARROW_TOKEN_SCALE : 1;
  const [trails, tokens] = messages(scene.messages, (sent) => routeOf(sent, places, axis), width, scale);
  const shapes = [
    places.map((place) => group(place.group.key, 0, 0, frame(place, places, axis))),
    isWired(places) &&
      !places[1].group.down?.includes("actor") &&
      path("wire", `M${WIRE_X} ${places[0].bottom}V${places[1].top + 8}`),
    trails,
    group(`axis ${state.begin} ${state.end}`, 0, 0, timed), // With a new key, the old scale fades out.
    state.hidden && label(0, bottom + 18, state.hidden, { size: axis.font }),
    tokens,
  ];
  return { width, height: bottom + 28, shapes };
}

/** @param {GroupPlace[]} places */
const isWired = (places) => places.length > 1 && !places[0].group.actor;

/** A group's panel, components and headings. @param {GroupPlace} place @param {GroupPlace[]} places @param {Axis} axis */
function frame(place, places, axis) {
  const { group: content, top, bottom } = place;
  const lanes = place.lanes.filter(({ lane }) => lane.object);
  const rails = lanes.filter(({ rows }) => rows.includes("actions"));
  const isWaiting = content.runtime && place.lanes.length > 0 && !lanes.length;
  const objects = [...new Set(lanes.map(({ lane }) => lane.object))];
  const later = places.slice(places.indexOf(place) + 1).flatMap((each) => each.lanes.map(({ lane }) => lane.object));
  return [
    box("panel", 0, top, axis.width, bottom - top, { part: content.key === "api" ? "api" : undefined }),
    isWaiting && label(axis.left, (top + place.header + bottom) / 2, "no new Pod yet", { size: axis.font }),
    rails.map((each) => path(`rail ${each.lane.key}`, railLine(each, place, axis), { weight: 1.5 })),
    content.actor ? components(place, axis) : title(axis.trunk - 6, top + 18, content.title, { size: axis.font + 2 }),
    objects.map((object) =>
      together(
        lanes.filter(({ lane }) => lane.object === object),
        !later.includes(object),
        axis,
      ),
    ),
    lanes.map((each) => group(each.lane.key, 0, 0, heading(each, axis))),
  ];
}

/** Joins the lanes of one object. @param {LanePlace[]} lanes @param {boolean} isOutlined @param {Axis} axis */
function together([first, ...others], isOutlined, axis) {
  const { object = "", pod: view } = first.lane;
  const height = (others.at(-1) ?? first).bottom - first.top;
  const x = axis.trunk + 8 + axis.pod / 2;
  const members = others.filter(({ lane }) => !lane.pod).map(({ y }) => `M${x} ${first.y}V${y}h${axis.pod / 2 - 2}`);
  return [
    isOutlined && region(object, 4, first.top + 2, axis.width - 8, height - 1, { part: object }),
    view && members.length && path(object, members.join(""), { stroke: `pod-${view.colour}` }),
  ];
}

/** The line from the component reaches the present, and what it has planned. @param {Lane} lane @param {Axis} axis */
const railEnd = ({ checks = [], actions = [] }, { x, now }) =>
  x(Math.max(now, ...[...checks, ...actions].map(({ at }) => at)));

/** The line has a gap for each outage. @param {LanePlace} lanePlace @param {GroupPlace} place @param {Axis} axis */
function railLine({ lane, rail }, place, axis) {
  const gaps = visibleSpans(place.group.outages, axis)
    .filter(({ kind }) => kind === "off")
    .map((span) => extentOf(span, axis))
    .sort(([a], [b]) => a - b);
  let line = `M${trunkStart(place, axis).join("L")}V${rail - 8}q0 8 8 8`;
  let reached = axis.left;
  for (const [left, right] of gaps) {
    line += `H${Math.max(reached, left)}`;
    reached = Math.max(reached, right);
    line += `M${reached} ${rail}`;
  }
  return `${line}H${railEnd(lane, axis)}`;
}

/**
 * The lines leave the runtime if the row of the outages gives them room. Probes come from the kubelet itself.
 * @param {GroupPlace} place @param {Axis} axis @returns {Point[]}
 */
function trunkStart({ group: content, top, header, lanes }, axis) {
  const y = top + header - 4;
  const hasProbes = lanes.some(({ rows }) => rows.includes("probes"));
  if (!content.runtime || !content.hasOutages || hasProbes) return [[axis.trunk, y]];
  const x = headerOf(content.actor ?? "", axis).next + axis.font;
  return [
    [x, y],
    [x, y + axis.line],
    [axis.trunk, y + axis.line],
  ];
}

/** The sizes of the components. The second one begins at `next`. @param {string} actor @param {Axis} axis */
function headerOf(actor, { font, isNarrow }) {
  const size = isNarrow ? font : font + 3;
  const padding = isNarrow ? 14 : 28;
  const left = isNarrow ? 5 : 12;
  const right = left + widthOf(actor, size) + padding;
  return { size, padding, left, right, next: right + (isNarrow ? 28 : 64) };
}

/** The component that acts, with its runtime or its manifest file. @param {GroupPlace} place @param {Axis} axis */
function components({ group: content, top, header }, axis) {
  const { isNarrow, width } = axis;
  const { key, actor = "", runtime, manifest, down = [] } = content;
  const { size, padding, left, right, next } = headerOf(actor, axis);
  const [y, height] = [top + 4 + (header - 2) / 2, header - 10];
  /** @type {(part: string, x: number, words: string, isDown: boolean) => import("../types.js").Shapes} */
  const component = (part, x, words, isDown) => {
    const length = widthOf(words, size) + padding;
    return [
      card(part, x, y - height / 2, length, height, { stroke: "quiet", ...(isDown && OFF), part }),
      title(x + length / 2, y, words, { size, colour: isDown ? "quiet" : "text", ...MIDDLE }),
      isDown && badge(`${part} down`, x + length, y - height / 2 + 4, "cross", 0.85),
    ];
  };
  const file = manifest && (isNarrow ? "manifest file" : `a file in ${manifest}`);
  const second = file || runtime;
  const end = second ? next + widthOf(second, size) + padding : right;
  /** @type {Point[]} */
  const link = [
    [right, y],
    [next, y],
  ];
  const isBroken = down.length > 0;
  const sheet = `M${next} ${y - height / 2}H${end - 12}l12 12V${y + height / 2}H${next}zM${end - 12} ${y - height / 2}v12h12`;
  const titleWidth = Math.min(width - end - 20, widthOf(content.title, size));
  return [
    second &&
      arrow("link", file ? link.reverse() : link, {
        stroke: isBroken ? "failed" : "quiet",
        dash: isBroken ? "3 6" : "none",
      }),
    component("kubelet", left, actor, down.includes("actor")),
    runtime && component("runtime", next, runtime, down.includes("runtime")),
    file && [
      path("manifest", sheet, { fill: "ground", stroke: "quiet", part: "manifest" }),
      text((next + end) / 2, y, file, { size, ...MIDDLE }),
    ],
    title(end + 14, y, content.title, { size, fit: width - end - 20 }),
    key.startsWith("Node ") &&
      region("title", end + 14, y - height / 2, titleWidth, height, { object: key, name: key }),
  ];
}

/** @param {LanePlace} place @param {Axis} axis */
function heading({ lane, y, rows }, { trunk, pod: size, left, font, line, isNarrow }) {
  const { name, detail, tally = [], object = "" } = lane;
  const x = trunk + 8 + (object.startsWith("Pod ") ? size + (isNarrow ? 4 : 10) : 0);
  const offset = name && detail ? font * 0.58 : 0;
  const options = { size: font, fit: left - x - 6 };
  const words = [name && title(x, y - offset, name, options), detail && label(x, y + offset, detail, options)];
  const step = isNarrow ? 12 : 23;
  return [
    lane.pod && pod("pod", trunk + 5 + size / 2, y, lane.pod, { size }), // Its badge must not reach the words.
    group("words", 0, 0, words),
    name &&
      object &&
      !object.startsWith("Pod ") &&
      region("name", x, y - font, options.fit, 2 * font, { object, name: object }),
    rows.includes("exits") &&
      tally.map((result, index) =>
        resultSign(`tally ${index}`, x + (index + 0.4) * step, y + offset + line, result, step / 26),
      ),
  ];
}

/** @param {GroupPlace} place @param {Axis} axis */
function outages({ group: content, top, header, bottom }, axis) {
  const y = top + header + 1;
  const write = labelRow(y + axis.line / 2 + 1, axis);
  return visibleSpans(content.outages, axis)
    .reverse()
    .map((span) => {
      const [left, right] = extentOf(span, axis);
      const colour = span.kind === "off" ? "failed" : "waiting";
      const hasRoom = span.ended !== undefined || widthOf(span.label ?? "", axis.font) + 12 < right - left;
      const band = `M${left} ${y}H${Math.max(left + 3, right)}V${bottom - 3}H${left}z`;
      return [
        path(`${span.label} ${span.began}`, band, { fill: colour, alpha: 0.12, stroke: "none", part: "outage" }),
        write((hasRoom ? left : right) + 4, span.label, colour, [1, -1.1]),
      ];
    });
}

/** @param {State} state @param {number} y @param {Axis} axis */
function ticks({ timeOfDay }, y, axis) {
  const shortest = (axis.font * 4.6) / axis.scale;
  const wholeDays = DAY_SECONDS * Math.ceil(shortest / DAY_SECONDS);
  const step = TICK_SECONDS.find((each) => each >= shortest && (timeOfDay === undefined || each >= 60)) ?? wholeDays;
  const offset = timeOfDay ?? 0;
  const write = labelRow(y + 19, axis, axis.left - 24);
  const x = axis.x(axis.now);
  const shapes = [
    path("now", `M${x} ${y - 1}l6 9h-12z`, { fill: "text", stroke: "none" }),
    write(x, "now", "text", [0]),
  ];
  for (let count = Math.ceil((axis.begin + offset) / step); count * step - offset <= axis.end; count++) {
    const at = axis.x(count * step - offset);
    const words = timeOfDay === undefined ? elapsed(count * step, axis.end) : timeOrDay(count * step, step);
    shapes.push(path(`tick ${count}`, `M${at} ${y}v6`), write(at, words, "quiet", [0]));
  }
  return shapes;
}

/** `6:00`, or `+2d` if all ticks are at midnight. @param {number} seconds @param {number} step */
function timeOrDay(seconds, step) {
  if (step >= DAY_SECONDS) return `+${seconds / DAY_SECONDS}d`;
  const minutes = (seconds % DAY_SECONDS) / 60;
  return `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, "0")}`;
}

/** @param {number} seconds @param {number} end */
function elapsed(seconds, end) {
  if (end < 150) return `${seconds} s`;
  return seconds % 1 ? "" : clock(seconds);
}

/** An action leaves its arrow in the lane, so its token is drawn only on its way. @param {SentMessage & {sent?: number}} message @param {GroupPlace[]} places @param {Axis} axis */
function routeOf({ route, kind, target, progress, label: words, sent = 0 }, places, axis) {
  if (route === "api") {
    if (!isWired(places) || axis.now - sent > REPORT_SHARE * (axis.end - axis.begin)) return undefined;
    /** @type {Point[]} */
    const points = [
      [WIRE_X, places[0].bottom],
      [WIRE_X, places[1].top + 8],
    ];
    /** @type {Point} */
    const rest = [WIRE_X + 24 + widthOf(words) / 2, (places[0].bottom + places[1].top) / 2];
    return { points: kind === "watch" ? points : points.reverse(), rest };
  }
  for (const groupPlace of progress < 1 ? places : []) {
    const place = groupPlace.lanes.find(({ lane }) => lane.key === target);
    if (!place) continue;
    const y = place.rows.includes("actions") ? place.rail : place.top;
    /** @type {Point[]} */
    const points = [
      ...trunkStart(groupPlace, axis),
      [axis.trunk, y],
      [axis.x(axis.now), y],
      [axis.x(axis.now), place.y - place.half],
    ];
    return { points };
  }
  return undefined;
}
