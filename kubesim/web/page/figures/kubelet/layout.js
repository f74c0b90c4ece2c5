// @ts-check
// The places of the groups and lanes of the figure `kubelet`. Its state is in presentation/figures/kubelet/views.py.

/** @import { Pod, Scene } from "../types.js" */

import { NARROW_WIDTH, WIDE } from "../shapes.js";

/** @typedef {{kind: string, began: number, ended?: number, label?: string, brief?: string, isMinor?: boolean}} Span */
/** @typedef {{result: string, at: number, label?: string, until?: number, period?: number}} Check */
/**
 * @typedef {object} Lane
 * @property {string} key
 * @property {string} [object]
 * @property {string} [name]
 * @property {string} [detail]
 * @property {Pod} [pod]
 * @property {number} [colour]
 * @property {Span[]} [spans]
 * @property {Span[]} [hooks]
 * @property {{kind: string, at: number, label?: string, due?: number}[]} [actions]
 * @property {Check[]} [checks]
 * @property {{at: number, label: string, isFailure?: boolean, outcome?: string}[]} [exits]
 * @property {{part: string, began: number, ended: number, label: string}[]} [brackets]
 * @property {string} [rule]
 * @property {{part: string, label: string, restarts: boolean}[]} [branches]
 * @property {string[]} [tally]
 * @property {boolean} [isStale]
 * @property {boolean} [isGone]
 * @property {string[]} [rows]
 */
/** @typedef {{key: string, title: string, lanes: Lane[], actor?: string, runtime?: string, manifest?: string, outages?: Span[], down?: string[], hasOutages?: boolean}} Group */
/** @typedef {{groups: Group[], begin: number, end: number, hidden?: string, timeOfDay?: number}} State */
/** @typedef {{lane: Lane, rows: string[], top: number, rail: number, y: number, half: number, bracket: number, bottom: number}} LanePlace `y` is the middle of its bars. */
/** @typedef {{group: Group, top: number, header: number, bottom: number, lanes: LanePlace[]}} GroupPlace */
/** @typedef {ReturnType<typeof axisOf>} Axis */

const WIDE_SIZES = { ...WIDE, left: 216, right: 930, font: 16, line: 22, bar: 28, header: 48, trunk: 26, pod: 36 };
const NARROW_SIZES = {
  width: NARROW_WIDTH,
  height: 540,
  left: 122,
  right: 360,
  font: 13,
  line: 18,
  bar: 22,
  header: 40,
  trunk: 11,
  pod: 29,
};
const AXIS_HEIGHT = 28;
const WIRE_HEIGHT = 40;
const HEADER_GROWTH = 12;
const GAP = 8;
const PROBE_MARGIN = 9; // The label of a probe is above its sign.
const STRETCH_MAX = 6;
const NARROW_STRETCH_MAX = 2.6;
const EPSILON = 0.0011; // Times are rounded to milliseconds.

/** @param {State} state @param {Scene} scene */
export function axisOf(state, { now, isNarrow }) {
  const sizes = isNarrow ? NARROW_SIZES : WIDE_SIZES;
  const { begin } = state;
  const end = Math.max(state.end, now);
  const scale = (sizes.right - sizes.left) / (end - begin);
  return {
    ...sizes,
    isNarrow,
    begin,
    end,
    now,
    scale,
    x: (/** @type {number} */ time) => sizes.left + (Math.min(end, Math.max(begin, time)) - begin) * scale,
    has: (/** @type {number} */ time) => time >= begin - EPSILON && time <= end + EPSILON,
    isPast: (/** @type {number} */ time) => time <= now + EPSILON,
  };
}

/** Stretches the lanes to fill the figure. If they do not fit, they lose rows, the least important first. @param {Group[]} groups @param {Axis} axis */
export function placeGroups(groups, axis) {
  const room = axis.height - AXIS_HEIGHT;
  const rows = new Map(groups.flatMap((group) => group.lanes).map((lane) => [lane, lane.rows ?? []]));
  const heightAt = (/** @type {number} */ stretch) => stack(groups, rows, axis, stretch).at(-1)?.bottom ?? 0;
  const isCrowded = heightAt(1) > room;
  for (const [lane, kept] of rows) {
    if (isCrowded && !kept.includes("interventions"))
      rows.set(
        lane,
        kept.filter((row) => row !== "actions"),
      );
  }
  for (const dropped of ["exits", "brackets", "actions"]) {
    for (const [lane, kept] of [...rows].reverse()) {
      const fewer = kept.filter((row) => row !== dropped);
      if (heightAt(1) > room) rows.set(lane, fewer);
    }
  }
  const stretch = 1 + Math.max(0, room - heightAt(1)) / (heightAt(2) - heightAt(1) || 1);
  return stack(groups, rows, axis, Math.min(axis.isNarrow ? NARROW_STRETCH_MAX : STRETCH_MAX, stretch));
}

/** @param {Group[]} groups @param {Map<Lane, string[]>} rows @param {Axis} axis @param {number} stretch @returns {GroupPlace[]} */
function stack(groups, rows, axis, stretch) {
  let y = 0;
  return groups.map((group) => {
    const top = y;
    const header = group.actor ? Math.min(axis.header + HEADER_GROWTH, axis.header - 10 + 8 * stretch) : axis.line + 10;
    y += header + (group.hasOutages ? axis.line : 0);
    const lanes = group.lanes.map((lane) => {
      const place = placeLane(lane, rows.get(lane) ?? [], y, axis, group.actor ? stretch : 0.6 + 0.4 * stretch);
      y = place.bottom;
      return place;
    });
    const bottom = y + 4 * stretch;
    y = bottom + (group.actor ? GAP : WIRE_HEIGHT);
    return { group, top, header, bottom, lanes };
  });
}

/** @param {Lane} lane @param {string[]} rows @param {number} top @param {Axis} axis @param {number} stretch @returns {LanePlace} */
function placeLane(lane, rows, top, { line, bar }, stretch) {
  const margin = 9 * stretch - 3;
  const half = (bar * (0.6 + 0.4 * stretch)) / 2;
  const rail = top + margin + line + (rows.includes("probes") ? PROBE_MARGIN : 0);
  const y = half + (rows.includes("actions") ? rail + 18 * stretch - 2 : top + margin);
  const below = y + half + (rows.includes("exits") ? line : 0);
  const bracket = below + 7 + 3 * stretch;
  const bottom = rows.includes("brackets") ? bracket + line + margin - 4 : below + margin;
  return { lane, rows, top, rail, y, half, bracket, bottom };
}
