// @ts-check
// The boxes of the figure of dependencies: nodes with their Pods at the top, and what they need below them.

/** @import { Pod } from "../types.js" */

import { NARROW_WIDTH, WIDE } from "../shapes.js";

/**
 * See kubesim/presentation/figures/dependencies/views.py.
 * @typedef {{label: string, began: number, due: number}} Countdown
 * @typedef {{pulls: number, window: number, expiries: number[]}} Limit
 * @typedef {object} Item
 * @property {string} key
 * @property {string} shape
 * @property {string} row
 * @property {string} name
 * @property {string} [title]
 * @property {"missing" | "deleted" | "unrecorded" | "example"} [presence]
 * @property {string} [note]
 * @property {{text: string, isMissing?: boolean}[]} [entries]
 * @property {number} [place]
 * @property {boolean} [isLocked]
 * @property {Pod} [pod]
 * @property {Countdown} [timer]
 * @property {Limit} [limit]
 * @property {string} [nextName]
 */
/** @typedef {{start: string, end: string, state: "works" | "broken" | "waiting" | "pulling" | "stale" | "idle", reason?: string}} Link */
/** @typedef {{title: string, failed: number[], succeeded?: number, due?: number}} Attempts */
/**
 * @typedef {object} Dependencies
 * @property {string} topic
 * @property {Item[]} items
 * @property {Link[]} links
 * @property {Record<string, number>} places
 * @property {string} [hidden]
 * @property {Attempts} [attempts]
 * @property {string} [statefulSet]
 * @property {{name: string, pod: Pod | null, note?: string}[]} [identities]
 * @property {boolean} [hasFooter]
 * @property {{topic: string, isBroken: boolean}[]} [tabs]
 */
/** @typedef {{x: number, y: number, width: number, height: number}} Area `x` is its middle, and `y` its top. */
/** @typedef {Item & Area} Placed */
/** @typedef {{width: number, height: number, size: number, isNarrow: boolean, now: number, footer: number, nodeBottom: number}} Sheet */

export const POD_TOP = 44;
export const POD_HEIGHT = 104;
export const HELD_TOP = 182;
export const CHIP_HEIGHT = 50;
/** Without the footer. @type {Record<string, number>} */
const NARROW_HEIGHTS = { images: 450, configuration: 480, volumes: 490, permissions: 460 };
const FOOTER_HEIGHT = 92;
const MARGIN_HEIGHT = 32; // For the tabs, and the count of what is hidden.
export const COUNT_HEIGHT = 28; // On a phone, that count is above the tabs.

/** @param {Dependencies} state @param {boolean} isNarrow @param {number} now @returns {Sheet} */
export function sheetOf(state, isNarrow, now) {
  const hasCountBelowNames = Boolean(state.identities?.length && state.hidden);
  const hasMargin = Boolean(state.tabs?.length) || !state.hasFooter || hasCountBelowNames;
  const margin = MARGIN_HEIGHT + (isNarrow && state.tabs?.length ? COUNT_HEIGHT : 0);
  const below = (state.hasFooter ? FOOTER_HEIGHT : 0) + (hasMargin ? margin : 0);
  const narrowHeight = state.items.some((item) => item.limit) ? 510 : NARROW_HEIGHTS[state.topic];
  const height = isNarrow ? narrowHeight + below : WIDE.height;
  const footer = height - below;
  const nodeBottom = { volumes: 190, permissions: 170 }[state.topic] ?? 246;
  const width = isNarrow ? NARROW_WIDTH : WIDE.width;
  return { width, height, size: isNarrow ? 13 : 17, isNarrow, now, footer, nodeBottom };
}

/** @param {Dependencies} state @param {Sheet} sheet @returns {Placed[]} */
export function placeItems(state, sheet) {
  if (state.topic === "permissions") return placeChain(state, sheet);
  const whole = { x: sheet.width / 2, y: 0, width: sheet.width, height: sheet.nodeBottom };
  /** @param {Item} node */
  const weight = ({ key }) => Math.max(1, state.places[`pods ${key}`] ?? 0, state.places[`in ${key}`] ?? 0);
  const nodes = shareWidth(itemsIn(state, "nodes"), whole, weight, sheet.isNarrow ? 6 : 16);
  const outside = { x: sheet.isNarrow ? 32 : 85, y: sheet.nodeBottom + 4, width: sheet.isNarrow ? 64 : 170 };
  return [
    ...nodes,
    ...nodes.flatMap((node) => placeOnNode(state, node, sheet)),
    ...itemsIn(state, "pods ").map((item) => ({ ...item, ...outside, height: 66 })),
    ...placeSources(state, sheet),
  ];
}

/** @param {Dependencies} state @param {string} row */
const itemsIn = (state, row) =>
  state.items.filter((item) => item.row === row).sort((a, b) => (a.place ?? 0) - (b.place ?? 0));

/** @param {Item[]} items @param {Area} area @param {(item: Item) => number} weight @param {number} gap */
function shareWidth(items, area, weight, gap) {
  const unit = (area.width - gap * (items.length - 1)) / items.reduce((total, item) => total + weight(item), 0);
  let left = area.x - area.width / 2;
  return items.map((item) => {
    const width = unit * weight(item);
    left += width + gap;
    return { ...item, ...area, x: left - gap - width / 2, width };
  });
}

/** Gives a row equal places. @param {Dependencies} state @param {string} row @param {Area} area @param {number} widthMax */
function spreadRow(state, row, area, widthMax) {
  const pitch = area.width / (state.places[row] ?? 1);
  const width = Math.min(widthMax, pitch - (pitch > 130 ? 10 : 4));
  const first = area.x - area.width / 2 + pitch / 2;
  return itemsIn(state, row).map((item) => ({ ...item, ...area, x: first + pitch * (item.place ?? 0), width, pitch }));
}

/** @param {Dependencies} state @param {Placed} node @param {Sheet} sheet @returns {Placed[]} */
function placeOnNode(state, node, sheet) {
  const inside = { x: node.x, width: node.width - (sheet.isNarrow ? 4 : 12) };
  const held = { ...inside, y: HELD_TOP, height: CHIP_HEIGHT };
  const widthMax = state.topic === "configuration" ? 320 : 250;
  const pods = spreadRow(state, `pods ${node.key}`, { ...inside, y: POD_TOP, height: POD_HEIGHT }, widthMax);
  const copies = pods.flatMap(({ key, x, pitch }) => {
    const below = sheet.isNarrow && pods.length === 1 ? held : { ...held, x, width: pitch };
    return spreadRow(state, `in ${key}`, { ...below, width: Math.min(below.width, 720) }, 200);
  });
  const edge = { ...inside, y: sheet.nodeBottom - 16, height: 32 };
  const stored = state.topic === "volumes" ? { area: edge, width: 136 } : { area: held, width: 200 };
  return [...pods, ...copies, ...spreadRow(state, `in ${node.key}`, stored.area, stored.width)];
}

/** @param {Dependencies} state @param {Sheet} sheet @returns {Placed[]} */
function placeSources(state, sheet) {
  const bottom = sheet.footer - 12;
  const whole = { x: sheet.width / 2, width: sheet.width };
  if (state.topic === "configuration")
    return spreadRow(state, "sources", { ...whole, y: bottom - 150, height: 150 }, 380);
  if (state.topic === "volumes") {
    const height = bottom > 540 ? 150 : 112;
    const claim = { ...whole, y: bottom - height - (bottom > 500 ? 116 : 104), height: 62 };
    return spreadRow(state, "sources", claim, 230).map((item) =>
      item.shape === "disk" ? { ...item, y: bottom - height, height, width: Math.min(item.width, 200) } : item,
    );
  }
  /** @param {Item} item */
  const weight = ({ key }) => (state.places[`in ${key}`] ?? 0) + 1;
  const sources = shareWidth(itemsIn(state, "sources"), { ...whole, y: bottom - 112, height: 112 }, weight, 16);
  const images = sources.flatMap(({ key, x, y, width }) =>
    spreadRow(state, `in ${key}`, { x, y: y + 16, width: width - 12, height: CHIP_HEIGHT }, 200),
  );
  return [...sources, ...images];
}

/** The API server is beside the node, and the chain below both. On a phone, the line to a second binding passes behind the first. @param {Dependencies} state @param {Sheet} sheet */
function placeChain(state, { isNarrow, width, nodeBottom, footer }) {
  const side = isNarrow ? 112 : 280;
  const top = { y: 0, width: side, height: nodeBottom };
  /** @type {Record<string, Area>} */
  const areas = {
    node: { ...top, x: side / 2 },
    pod: { x: side / 2, y: POD_TOP, width: side - 24, height: POD_HEIGHT },
    api: { ...top, x: width - side / 2 },
  };
  return state.items.map((item) => {
    if (item.shape in areas) return { ...item, ...areas[item.shape] };
    const step = ["account", "binding", "role"].indexOf(item.shape);
    const count = state.places[item.row];
    const offset = (item.place ?? 0) - (count - 1) / 2;
    if (isNarrow) {
      const areaOfStep = [
        { x: 86, y: 230, width: 172, height: 82 },
        { x: 290 + offset * 86, y: 230, width: 172 / count - 4, height: 82 },
        { x: width / 2 + offset * 190, y: 336, width: 380 / count - 6, height: 118 },
      ];
      return { ...item, ...areaOfStep[step] };
    }
    const y = (nodeBottom + footer) / 2 - 34 + offset * 134;
    return { ...item, x: [140, 470, 820][step], y, width: [240, 230, 280][step], height: 124 };
  });
}
