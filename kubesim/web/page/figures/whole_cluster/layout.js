// @ts-check
// The places of the whole-cluster figure's parts. They depend only on the plan, which all stops of a lesson share.

/** @import { Area, Grid, Layout, Plan, Sizes } from "./types.js" */

import { NARROW_WIDTH, WIDE } from "../shapes.js";

/** @type {Sizes} */
const WIDE_SIZES = {
  isNarrow: false,
  width: WIDE.width,
  font: 16,
  heading: 20,
  padding: 12,
  line: 22,
  smallPod: 35,
  component: 54,
  link: 52,
  cardHeading: 48,
  barrier: 26,
  client: 46,
};
/** @type {Sizes} */
const NARROW_SIZES = {
  isNarrow: true,
  width: NARROW_WIDTH,
  font: 13,
  heading: 14,
  padding: 6,
  line: 18,
  smallPod: 29,
  component: 42,
  link: 44,
  cardHeading: 25,
  barrier: 20,
  client: 56,
};
/** The shares of the top row. @type {Record<string, number>} */
const COMPONENT_WIDTHS = { missingController: 110, clients: 62, scheduler: 80, "controller-manager": 150, etcd: 70 };
/** The live figure's text is larger on a phone. @type {Record<string, number>} */
const LIVE_WIDTHS = { clients: 62, scheduler: 84, "controller-manager": 158, etcd: 58 };
const NARROW_COMPONENTS_MAX = 3; // Including a missing controller.
const COMPONENT_WIDTH_MAX = 290;
const SERVER_WIDTH = 160;
const CARD_WIDTH_MAX = 520;
const CARD_GAP = 28; // It has room for an arrow.
const NODE_WIDTH_MAX = 640;
const NODE_HEIGHT_MAX = 300;
const EMPTY_NODE_HEIGHT = 170;
const POD_SIZE_MAX = 68;
export const CLIENT_GAP = 26;
const NARROW_HEIGHT_MAX = 600;
const NARROW_COLUMNS_MAX = 4;
const ROW_GAP = 14; // It separates a barrier from the name of the node above.
const CARD_LINES = [5, 4, 3, 2];
export const NOTES_MAX = 2;

/** @type {(x: number, y: number, width: number, height: number) => Area} */
export const area = (x, y, width, height) => ({ x, y, width, height });
/** @param {Area} area */
export const middleOf = ({ x, width }) => x + width / 2;
/** @param {Area} area */
export const bottomOf = ({ y, height }) => y + height;
/** Whether a node's status needs a separate line. @param {number} width @param {Sizes} sizes */
export const isSlim = (width, { font }) => width < font * 13;

/** A phone leaves out facts until there is room for the sentence below. @param {Plan} plan @param {boolean} isNarrow */
export function layoutOf(plan, isNarrow) {
  if (!isNarrow) return stacked(plan, WIDE_SIZES, CARD_LINES[0]);
  const layouts = CARD_LINES.map((lines) => stacked(plan, NARROW_SIZES, lines));
  return layouts.find(({ height }) => height <= NARROW_HEIGHT_MAX) ?? layouts[layouts.length - 1];
}

/** @param {Plan} plan @param {Sizes} sizes @param {number} linesMax @returns {Layout} */
function stacked(plan, sizes, linesMax) {
  const link = sizes.link * (plan.servers ? 1.5 : 1);
  const row = topRow(plan, sizes);
  const { missingController, ...components } = row;
  const middle = storeAreas(plan, sizes, Object.keys(row).length ? sizes.component + link : 0, linesMax);
  const top = bottomOf(middle.store) + link;
  const clientsHeight = (plan.clients ?? 0) * sizes.client;
  const below = clientsHeight && clientsHeight + CLIENT_GAP;
  const { nodes, zones } = nodeAreas(plan, sizes, top, WIDE.height - top - below);
  const bottom = Math.max(...[...nodes, ...zones].map(bottomOf));
  return {
    ...sizes,
    ...middle,
    height: Math.max(bottom + below, sizes.isNarrow ? 0 : WIDE.height),
    components,
    missingController,
    nodes,
    zones,
    grid: gridOf(plan, nodes[0], sizes),
    clients: area(0, bottom + CLIENT_GAP, sizes.width, clientsHeight),
  };
}

/** Equal columns in the middle of an area. @param {Area} room @param {number} count @param {number} gap */
export function columns(room, count, gap, widthMax = Infinity) {
  const width = Math.min(widthMax, (room.width - gap * (count - 1)) / count);
  const left = middleOf(room) - (count * (width + gap) - gap) / 2;
  return Array.from({ length: count }, (_, index) => ({ ...room, x: left + index * (width + gap), width }));
}

/** @param {Plan} plan @param {Sizes} sizes @returns {Record<string, Area>} */
export function topRow({ components = [], servers, hasMissingController }, { isNarrow, isLive, width, component }) {
  const names = components.filter((name) => name in COMPONENT_WIDTHS && !(servers && name === "etcd"));
  if (hasMissingController && (!isNarrow || names.length < NARROW_COMPONENTS_MAX)) names.unshift("missingController");
  if (!isNarrow && !isLive) {
    const areas = columns(area(0, 0, width, component), names.length, 14, COMPONENT_WIDTH_MAX);
    return Object.fromEntries(names.map((name, index) => [name, areas[index]]));
  }
  const widths = isLive ? LIVE_WIDTHS : COMPONENT_WIDTHS;
  const gap = isNarrow ? 4 : 10;
  /** @param {string[]} some */
  const sum = (some) => some.reduce((total, name) => total + widths[name] + gap, 0);
  const spare = (width + gap - sum(names)) / names.length;
  return Object.fromEntries(
    names.map((name, index) => [
      name,
      area(sum(names.slice(0, index)) + index * spare, 0, widths[name] + spare, component),
    ]),
  );
}

/** The box with the cards, between the API servers if there are several. @param {Plan} plan @param {Sizes} sizes @param {number} top @param {number} linesMax */
function storeAreas({ servers = 0, cardLines = [], hasUnscheduled, hasOtherObjects }, sizes, top, linesMax) {
  const { isNarrow, padding, line } = sizes;
  const link = isNarrow ? 12 : 32;
  const hasSlimServers = isNarrow || servers > 2 || cardLines.length > 2;
  const side = hasSlimServers ? Math.ceil(servers / 2) * sizes.font * 2.4 : SERVER_WIDTH;
  const x = servers && side + link;
  const width = sizes.width - 2 * x;
  const inner = area(x + padding, top + (isNarrow ? 30 : 50), width - 2 * padding, 0);
  const heights = cardLines.map((lines) => sizes.cardHeading + Math.min(lines, linesMax) * line + 6);
  let y = inner.y;
  /** @param {number} height */
  const next = (height) => {
    y += height && height + 8;
    return { ...inner, y: y - height - 8, height };
  };
  const trayWidth = Math.min(440, width - 150);
  const objects = isNarrow
    ? heights.map(next)
    : columns(next(Math.max(0, ...heights)), heights.length, CARD_GAP, CARD_WIDTH_MAX);
  const trayHeight = hasUnscheduled ? 37 : 0;
  const unscheduled = isNarrow ? next(trayHeight) : area(x + width - padding - trayWidth, top + 4, trayWidth, 42);
  const height = Math.max(servers && 100, y - top + (hasOtherObjects ? line : 0));
  const left = columns(area(0, top, side, height), Math.ceil(servers / 2), 2);
  const right = columns(area(sizes.width - side, top, side, height), Math.floor(servers / 2), 2);
  return { store: area(x, top, width, height), servers: [...left, ...right], unscheduled, objects };
}

/** The height of a node's name, status and notes. @param {number} width @param {Sizes} sizes */
const footerHeight = (width, sizes) => (NOTES_MAX + (isSlim(width, sizes) ? 2 : 1)) * (sizes.line - 2) + sizes.padding;

/** One row of nodes; on a phone, two if there are many. @param {Plan} plan @param {Sizes} sizes @param {number} top @param {number} room */
function nodeAreas({ zones = [], hasOtherNodes, pods = 0 }, sizes, top, room) {
  const { isNarrow, line } = sizes;
  const count = Math.max(1, zones.length + (hasOtherNodes ? 1 : 0));
  const rows = isNarrow && (count > NARROW_COLUMNS_MAX || hasOtherNodes) ? 2 : 1;
  const margin = zones.some(Boolean) ? sizes.padding / 2 : 0;
  const row = area(margin, top, sizes.width - 2 * margin, 0);
  const areas = columns(row, Math.ceil(count / rows), sizes.padding + margin, NODE_WIDTH_MAX);
  const { width } = areas[0];
  const cell = sizes.smallPod + 7;
  const needed =
    sizes.barrier + Math.ceil((pods || 1) / Math.floor((width - 6) / cell)) * cell + footerHeight(width, sizes);
  const zoneName = margin && line + margin;
  const height = isNarrow
    ? needed
    : Math.max(needed, Math.min(pods ? NODE_HEIGHT_MAX : EMPTY_NODE_HEIGHT, room - zoneName));
  const nodes = Array.from({ length: count }, (_, index) =>
    area(areas[Math.floor(index / rows)].x, top + (index % rows) * (height + (zoneName || ROW_GAP)), width, height),
  );
  return { nodes, zones: zoneAreas(zones, nodes, rows > 1 ? rows : count, margin, zoneName) };
}

/**
 * A frame around neighbouring nodes of one zone. It ends with a row or a column of `length` nodes.
 * @param {string[]} zones @param {Area[]} nodes @param {number} length @param {number} margin @param {number} zoneName
 */
export function zoneAreas(zones, nodes, length, margin, zoneName) {
  /** @param {number} index */
  const beginsGroup = (index) => zones[index] !== zones[index - 1] || index % length === 0;
  return zones.flatMap((name, index) => {
    if (!name || !beginsGroup(index)) return [];
    let end = index;
    while (!beginsGroup(end + 1)) end++;
    const { x, y, width } = nodes[index];
    return {
      name,
      ...area(
        x - margin,
        y - margin,
        nodes[end].x + width - x + 2 * margin,
        bottomOf(nodes[end]) - y + margin + zoneName,
      ),
    };
  });
}

/** The largest Pods that fit. @param {Plan} plan @param {Area} node @param {Sizes} sizes @returns {Grid} */
function gridOf({ pods = 1, hasImages }, node, sizes) {
  const room = area(3, sizes.barrier, node.width - 6, node.height - sizes.barrier - footerHeight(node.width, sizes));
  const places = Array.from({ length: pods }, (_, index) => index);
  /** @param {number} perRow */
  const fit = (perRow) => Math.min(POD_SIZE_MAX * 1.4, room.width / perRow, room.height / Math.ceil(pods / perRow));
  const perRow = places.map((index) => pods - index).reduce((best, count) => (fit(count) > fit(best) ? count : best));
  const width = room.width / perRow;
  const height = room.height / Math.ceil(pods / perRow);
  const size = Math.max(sizes.smallPod, fit(perRow) / 1.4);
  const cells = places.map((index) =>
    area(room.x + (index % perRow) * width, room.y + Math.floor(index / perRow) * height, width, height),
  );
  return {
    size,
    cells,
    hasCaptions: height >= size + 2 * sizes.line,
    hasImages: hasImages && height >= size + 4 * sizes.line,
  };
}
