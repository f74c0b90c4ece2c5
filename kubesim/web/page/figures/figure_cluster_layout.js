// @ts-check
// The state of the whole-cluster figure, and the places of its parts. See kubesim/presentation/figures/whole_cluster.py.

/** @import { Pod } from "./figure_types.js" */

import { NARROW_WIDTH, WIDE } from "./figure_shapes.js";

/** @typedef {{label: string, began: number, due: number}} Timer */
/** @typedef {{name: string, status: string, restarts?: number, timer?: Timer}} PodDetail */
/** @typedef {{key: string, name: string, status: string, machine: string, remark: string, pods: (Pod | null)[], hiddenPods: number, problem: string, details: Record<string, PodDetail>, zone?: string, disks?: string, timer?: Timer}} Node */
/** @typedef {{label: string, value: string, tone?: string, share?: number, pods?: Pod[]}} Fact */
/** @typedef {{key: string, kind: string, name: string, facts: Fact[], colour?: number, timer?: Timer, isMissing?: boolean, isSubject?: boolean}} ObjectCard */
/** @typedef {{route: string, results: {letter?: string, colour?: number, failure?: string}[], failure: string}} Client */
/** @typedef {{name: string, clients: string[], isStopped?: boolean}} Server */
/**
 * @typedef {object} State
 * @property {string[]} stopped
 * @property {(ObjectCard | null)[]} objects
 * @property {number} hiddenWorkloads
 * @property {(Pod | null)[]} unscheduled
 * @property {number} unscheduledCount
 * @property {Node[]} nodes
 * @property {string[]} otherNodes
 * @property {string[]} [stoppedReplicas]
 * @property {string} [panel]
 * @property {Client[]} [clients]
 * @property {Server[]} [servers]
 * @property {boolean} [isEtcdFull]
 */
/** @typedef {{x: number, y: number, width: number, height: number}} Area */
/**
 * @typedef {object} Layout
 * @property {boolean} isNarrow
 * @property {number} width
 * @property {number} height
 * @property {number} font
 * @property {number} heading
 * @property {number} padding
 * @property {number} line The height of a fact.
 * @property {number} smallPod The size of a Pod outside a node.
 * @property {number} factsMax Of an object that the stop does not highlight.
 * @property {boolean} listsPods Each Pod has a row with its name and state.
 * @property {boolean} hasSmallNodes They are in two rows, and each has one row of Pods.
 * @property {Area[]} components kubectl, the scheduler, the controller manager and etcd.
 * @property {Area} api
 * @property {Area} unscheduled
 * @property {Area[]} objects
 * @property {Area[]} nodes The last one may be the summary of the other nodes.
 * @property {Area} panel
 */

const GAP = 12;
const COLUMNS_MAX = 4;
const LISTED_PODS_MAX = 3;
const LIST_WIDTH_MIN = 290;
const NARROW_HEIGHT_MAX = 560;
const PANEL_WIDTH = 348;
export const NARROW_ROW = 48;

/** @type {(x: number, y: number, width: number, height: number) => Area} */
const area = (x, y, width, height) => ({ x, y, width, height });
/** @param {Node} node */
const placesUsed = (node) => node.pods.findLastIndex(Boolean) + 1;
/** @param {State} state */
const columnsOf = (state) => Math.max(1, state.nodes.length + (state.otherNodes.length ? 1 : 0));
/** @param {State} state */
const hasFewPods = (state) => state.nodes.every((node) => placesUsed(node) <= LISTED_PODS_MAX);

/** The API server that a component is connected to, if there are several. @param {State} state @param {string} client */
export const serverOf = (state, client) => state.servers?.find(({ clients }) => clients.includes(client));

/** @param {ObjectCard} card @param {number} factsMax */
export const shownFacts = (card, factsMax) => (card.isSubject ? card.facts : card.facts.slice(0, factsMax));

/** @param {State} state @returns {Layout} */
export function wideLayout(state) {
  const hasSmallNodes = columnsOf(state) > COLUMNS_MAX;
  const count = hasSmallNodes ? 3 : columnsOf(state);
  const room = WIDE.width - (state.panel ? PANEL_WIDTH + GAP : 0);
  const width = Math.min(474, (room - GAP * (count - 1)) / count);
  const left = state.panel ? 0 : (room - count * width - (count - 1) * GAP) / 2;
  const panelLeft = count * (width + GAP);
  return {
    isNarrow: false,
    ...WIDE,
    font: 16,
    heading: 20,
    padding: 12,
    line: 22,
    smallPod: 35,
    factsMax: Infinity,
    listsPods: hasFewPods(state) && width >= LIST_WIDTH_MIN && !hasSmallNodes,
    hasSmallNodes,
    components: [area(0, 0, 250, 48), area(270, 0, 250, 48), area(540, 0, 290, 48), area(850, 0, 110, 48)],
    api: area(0, 96, WIDE.width, 220),
    unscheduled: area(520, 100, 430, 43),
    objects: [0, 1, 2].map((index) => area(10 + index * 317, 146, 306, 162)),
    nodes: Array.from({ length: columnsOf(state) }, (_, index) =>
      hasSmallNodes
        ? area(Math.floor(index / 2) * (width + GAP), 364 + (index % 2) * 132, width, 124)
        : area(left + index * (width + GAP), 364, width, 256),
    ),
    panel: area(panelLeft, 364, WIDE.width - panelLeft, 256),
  };
}

/** Leaves out details until the figure leaves room for the sentence below it. @param {State} state @returns {Layout} */
export function narrowLayout(state) {
  const canList = hasFewPods(state) && columnsOf(state) <= 2;
  const layouts = [
    stacked(state, canList, Infinity),
    stacked(state, canList, 1),
    stacked(state, false, Infinity),
    stacked(state, false, 1),
  ];
  return layouts.find(({ height }) => height <= NARROW_HEIGHT_MAX) ?? layouts[layouts.length - 1];
}

/** @param {Node} node @param {boolean} listsPods */
function narrowNodeHeight(node, listsPods) {
  const hasTimer = node.timer || (!listsPods && Object.values(node.details).some((each) => each.timer));
  const footer = [hasTimer, node.disks || node.hiddenPods || (!listsPods && node.problem)].filter(Boolean).length;
  const places = Math.max(1, placesUsed(node));
  return listsPods ? 44 + places * NARROW_ROW + (footer && 18) : 44 + Math.ceil(places / 5) * 34 + footer * 17;
}

/** Each part is as high as its content. @param {State} state @param {boolean} listsPods @param {number} factsMax @returns {Layout} */
function stacked(state, listsPods, factsMax) {
  const line = 18;
  let y = 114 + (state.unscheduledCount ? 44 : 0);
  /** @param {number} x @param {number} height */
  const next = (x, height) => {
    y += height && height + 5;
    return area(x, y - height - 5, NARROW_WIDTH - 2 * x, height);
  };
  /** @param {ObjectCard} card */
  const linesOf = (card) =>
    shownFacts(card, factsMax).reduce((sum, { pods }) => sum + (pods ? 2 : 1), card.timer ? 1 : 0);
  const objects = state.objects.map((card) => next(6, card ? 29 + linesOf(card) * line : 0));
  const api = area(0, 86, NARROW_WIDTH, y - 84);
  y += 46;
  const heights = state.nodes.map((node) => narrowNodeHeight(node, listsPods));
  const count = columnsOf(state);
  const tallest = Math.max(state.otherNodes.length ? 100 : 0, ...heights);
  const rows = listsPods
    ? heights.map((height) => next(0, height))
    : Array.from({ length: Math.ceil(count / 2) }, () => next(0, tallest));
  /** @param {number} index */
  const half = (index) => ({ ...rows[Math.floor(index / 2)], x: (index % 2) * 190, width: 184 });
  const panel = next(0, state.panel ? 36 + Math.max(1, state.clients?.length ?? 0) * 66 : 0);
  return {
    isNarrow: true,
    width: NARROW_WIDTH,
    height: y - 5,
    font: 13,
    heading: 14,
    padding: 8,
    line,
    smallPod: 29,
    factsMax,
    listsPods,
    hasSmallNodes: false,
    components: [area(0, 0, 68, 40), area(72, 0, 86, 40), area(162, 0, 160, 40), area(326, 0, 48, 40)],
    api,
    unscheduled: area(6, 114, 362, 39),
    objects,
    nodes: listsPods ? rows : Array.from({ length: count }, (_, index) => half(index)),
    panel,
  };
}
