// @ts-check
// List and watch. A Pod has the same place on both sides. See kubesim/presentation/figures/list_and_watch.py.

/** @import { Pod, Point, Scene } from "./types.js" */

import { lateDetails } from "./list_and_watch_late.js";
import { snapshotBars } from "./list_and_watch_snapshot.js";
import { box, card, END, group, label, MIDDLE, NARROW_WIDTH, OFF, path, text, title, WIDE } from "./shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE, pod } from "./symbols.js";

/**
 * @typedef {object} State
 * @property {string} client
 * @property {boolean} isRunning
 * @property {"" | "open" | "broken" | "expired" | "partitioned" | "closed" | "late"} watch
 * @property {({stored: Pod | null, cached: Pod | null, isStale: boolean} | null)[]} slots
 * @property {number} storedCount
 * @property {number} cachedCount
 * @property {number | null} revision
 * @property {number | null} cacheRevision
 * @property {{revision: number, type: string, pod: Pod | null}[]} changes
 * @property {false} [isInformer]
 * @property {false} [isRecorded]
 * @property {false} [isListKnown]
 * @property {true} [beginsAtOpening]
 * @property {{kind: string, name: string, isStored: boolean, isCached: boolean, isStale: boolean}} [other]
 * @property {{name: string, stored: string, cached: string}} [difference] Of the first Pod, or of `other`.
 * @property {import("./list_and_watch_snapshot.js").Snapshot} [snapshot]
 */
/** @typedef {[x: number, y: number, width: number, height: number]} Area */
/**
 * @typedef {object} Layout
 * @property {number} width
 * @property {number} height
 * @property {boolean} isNarrow
 * @property {number} font
 * @property {number} padding
 * @property {Record<"server" | "cache" | "watch" | "history", Area>} areas
 * @property {{x: number, y: number, size: number, step: number, perRow: number}} pods Relative to their side.
 * @property {{count: number, y: number, height: number, pod: number}} cells Relative to the history.
 * @property {Record<string, {points: Point[], rest?: Point}>} routes
 */

const DIGITS_MAX = 6;
const WORKING_WATCHES = ["open", "closed", "late"];

/** @type {Layout} */
// biome-ignore format: A table.
const WIDE_LAYOUT = {
  ...WIDE,
  isNarrow: false,
  font: 17,
  padding: 20,
  areas: {
    server: [0, 0, 300, 350],
    cache: [660, 0, 300, 350],
    watch: [300, 226, 360, 56],
    history: [0, 384, 960, 236],
  },
  pods: { x: 62, y: 140, size: 62, step: 88, perRow: 3 },
  cells: { count: 8, y: 56, height: 112, pod: 36 },
  routes: {
    request: {
      points: [
        [660, 80],
        [300, 80],
      ],
    },
    response: {
      points: [
        [300, 150],
        [660, 150],
      ],
    },
    event: {
      points: [
        [300, 254],
        [660, 254],
      ],
    },
  },
};
/** @type {Layout} */
// biome-ignore format: A table.
const NARROW_LAYOUT = {
  width: NARROW_WIDTH, height: 490, isNarrow: true, font: 14, padding: 8,
  areas: { server: [0, 0, 374, 106], cache: [0, 214, 374, 106], watch: [274, 106, 44, 108], history: [0, 330, 374, 160] },
  pods: { x: 36, y: 76, size: 40, step: 60, perRow: 6 },
  cells: { count: 4, y: 32, height: 86, pod: 30 },
  routes: {
    request: { points: [[30, 214], [30, 106]], rest: [30, 188] },
    response: { points: [[196, 106], [196, 214]], rest: [196, 150] },
    event: { points: [[296, 106], [296, 214]], rest: [296, 150] },
  },
};
const WATCH_CAPTIONS = {
  open: "open watch",
  broken: "disconnected",
  expired: "expired",
  partitioned: "no messages",
  closed: "watch closed",
  late: "events are late",
};

/** @param {State} state @param {Scene} scene */
export function drawListAndWatch(state, scene) {
  const layout = scene.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const { width, height, routes } = layout;
  const sent = scene.messages.filter(({ route }) => route !== "event" || WORKING_WATCHES.includes(state.watch));
  const objects = state.other?.kind ?? "Pods";
  const contents =
    state.isInformer === false ? "The Pods it received" : `Its cache${state.other ? "" : " of the Pods"}`;
  const shapes = [
    connection(state, layout),
    side("server", ["API server", `The stored ${objects}`], state, layout),
    side("cache", [state.client, state.isRunning ? contents : "stopped"], state, layout),
    box("history", ...layout.areas.history, { part: "history" }),
    state.snapshot
      ? group("snapshot", 0, layout.areas.history[1], snapshotBars(state.snapshot, state, scene.isNarrow))
      : history(state, layout),
    messages(sent, ({ route }) => routes[route], width, scene.isNarrow ? NARROW_TOKEN_SCALE : 1),
  ];
  return { width, height, shapes };
}

/** @param {State} state @param {Layout} layout */
function connection({ watch }, { areas, font, isNarrow }) {
  if (!watch) return box("watch", ...areas.watch, { fill: "none", stroke: "none", radius: 0, part: "watch" });
  const [x, y, width, height] = areas.watch;
  const isOpen = watch === "open" || watch === "late";
  const hasFailed = !isOpen && watch !== "closed";
  const outline = hasFailed ? OFF : { fill: isOpen ? "tint" : "none", stroke: isOpen ? "accent" : "wire", weight: 1 };
  const words = { size: font, bold: true, colour: isOpen ? "accent" : hasFailed ? "failed" : "quiet" };
  return [
    box("watch", ...areas.watch, { ...outline, radius: 0, part: "watch" }),
    isNarrow
      ? text(x - 5, y + 12, WATCH_CAPTIONS[watch], { ...words, ...END })
      : text(x + width / 2, y + height + 22, WATCH_CAPTIONS[watch], { ...words, ...MIDDLE }),
    hasFailed && badge("cut", x + width / 2, y + height / 2, "cross", 1.4),
  ];
}

/** @param {"server" | "cache"} part @param {string[]} words @param {State} state @param {Layout} layout */
function side(part, [name, about], state, { areas, pods: grid, font, padding, isNarrow }) {
  const [x, y, width, height] = areas[part];
  const isCache = part === "cache";
  const isOff = isCache && !state.isRunning;
  const stored = Math.max(state.revision ?? 0, state.snapshot?.missedWrite ?? 0) || null;
  const [count, revision] = isCache ? [state.cachedCount, state.cacheRevision] : [state.storedCount, stored];
  const views = state.slots.map((slot) => slot?.[isCache ? "cached" : "stored"]);
  const hidden = state.other ? 0 : count - views.filter(Boolean).length;
  const right = x + width - padding;
  const pods = state.slots.map((slot, index) => {
    const centreX = x + grid.x + (index % grid.perRow) * grid.step;
    const centreY = y + grid.y + Math.floor(index / grid.perRow) * grid.step;
    const [view, half] = [views[index], grid.size / 2];
    const isStale = isCache && slot?.isStale;
    const gap = { fill: "none", stroke: "wire", radius: half / 2 };
    return [
      view &&
        pod(isCache ? `cached ${view.key}` : view.key, centreX, centreY, view, { size: grid.size, part: view.key }),
      isStale && !view && box(`missing ${index}`, centreX - half, centreY - half, grid.size, grid.size, gap),
      isStale && badge(`stale ${index}`, centreX + half - 2, centreY - half + 2, "stale", isNarrow ? 0.8 : 1.15),
    ];
  });
  const isEmpty = !count && !state.other && !isOff && !state.slots.some((slot) => isCache && slot?.isStale);
  const isUnknown = isCache && state.isRecorded === false;
  const placeholder = isUnknown || (isCache && state.isListKnown === false) ? "not recorded" : "empty";
  const isLong = String(revision).length > DIGITS_MAX;
  const version = {
    size: isLong ? Math.min(font, 15) : isNarrow ? 17 : 26,
    colour: revision ? "text" : "quiet",
    ...END,
  };
  return [
    box(part, x, y, width, height, { ...(isOff && OFF), part }),
    title(x + padding, y + (isNarrow ? 17 : 32), name, {
      size: font + (isNarrow ? 1 : 3),
      fit: isNarrow ? 220 : width - 2 * padding,
    }),
    text(x + padding, y + (isNarrow ? 37 : 60), hidden ? `${count} Pods, ${hidden} not shown` : about, {
      size: font,
      bold: isOff,
      colour: isOff ? "failed" : "quiet",
      fit: isNarrow ? 260 : width - 2 * padding,
    }),
    pods,
    group(`${part} details`, x, y, lateDetails(state, isCache, isNarrow)),
    isEmpty &&
      label(x + width / 2, y + (isNarrow ? grid.y : 184), placeholder, {
        size: font + 3,
        ...MIDDLE,
      }),
    !isOff &&
      !isUnknown &&
      (revision !== null || state.watch !== "late") && [
        isNarrow
          ? label(right, y + 17, "resourceVersion", { size: font, ...END })
          : label(x + padding, y + 314, "resourceVersion"),
        title(right, y + (isNarrow ? 37 : 314), revision ?? "none", { ...version, fit: 116 }),
      ],
  ];
}

/** The latest changes, and how far the cache has followed them. @param {State} state @param {Layout} layout */
function history(state, { areas, cells, font, padding, isNarrow }) {
  const { changes, cacheRevision, watch, client, isInformer, beginsAtOpening } = state;
  const [x, y, width] = areas.history;
  const shown = changes.slice(-cells.count);
  const step = (width - 2 * padding + 6) / cells.count;
  const middle = (/** @type {number} */ index) => x + padding + index * step + (step - 6) / 2;
  const reached = shown.findLastIndex(({ revision }) => revision <= (cacheRevision ?? 0));
  const colour = watch === "expired" ? "failed" : "text";
  const reader = isInformer === false ? client : "cache";
  const tip = { fill: colour, stroke: "none" };
  const atChange = [
    path("tip", "M0 0l9 13h-18z", tip),
    title(0, font + 11, isNarrow ? reader : `${reader} is here`, { size: font, colour, ...MIDDLE }),
  ];
  const edge = 3 - step / 2;
  const earlier = `${reader} is at ${lastDigits(cacheRevision ?? 0)}, before these changes`;
  const beforeChanges = [
    path("tip", `M${edge} ${font}l15-8v16z`, tip),
    title(edge + 22, font, earlier, { size: font, colour, fit: width - 2 * padding - 22 }),
  ];
  const cursor = reached < 0 ? beforeChanges : atChange;
  return [
    title(x + padding, y + cells.y / 2, "The API server's recent changes", { size: font + (isNarrow ? 1 : 3) }),
    beginsAtOpening &&
      shown.length === 0 &&
      label(x + padding, y + cells.y + font, "None since this figure was opened", { size: font }),
    shown.map(({ revision, type, pod: view }, index) =>
      group(`change ${revision} ${type} ${view?.key}`, middle(index), y + cells.y, [
        card("cell", 3 - step / 2, 0, step - 6, cells.height),
        title(0, cells.height * 0.17, lastDigits(revision), { size: font + 2, fit: step - 12, ...MIDDLE }),
        label(0, cells.height * 0.39, type, { size: isNarrow ? font : 16, ...MIDDLE }),
        view && pod("pod", 0, cells.height * 0.75, view, { size: cells.pod }),
      ]),
    ),
    cacheRevision !== null &&
      shown.length > 0 &&
      group("cursor", middle(Math.max(0, reached)), y + cells.y + cells.height + (isNarrow ? 4 : 10), cursor, {
        motion: "travels",
      }),
  ];
}

/** Shortens a long resourceVersion to the digits in which recent ones differ. @param {number} revision */
function lastDigits(revision) {
  const digits = String(revision);
  return digits.length > DIGITS_MAX ? `…${digits.slice(-4)}` : digits;
}
