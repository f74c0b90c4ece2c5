// @ts-check
// Filter and score. A Pod is as wide as its request. See kubesim/presentation/figures/scheduler.py.

/** @import { Pod, Point, Scene, SentMessage } from "./types.js" */
/** @import { Route } from "./symbols.js" */

import { distinctName } from "./nodes.js";
import {
  box,
  card,
  END,
  group,
  label,
  MIDDLE,
  NARROW_WIDTH,
  path,
  region,
  text,
  title,
  WIDE,
  widthOf,
} from "./shapes.js";
import { badge, cut, messages, NARROW_TOKEN_SCALE, pod } from "./symbols.js";

/** @typedef {{pod: Pod, share: number, priority?: number}} Request */
/**
 * @typedef {object} Row
 * @property {string} key
 * @property {string} name
 * @property {string} labels
 * @property {number} limit
 * @property {Request[]} pods
 * @property {Pod[]} small
 * @property {number} smallShare
 * @property {string} [verdict]
 * @property {string} [heading]
 * @property {string} [detail]
 * @property {number[]} [scores]
 * @property {Request[]} [packed]
 */
/**
 * @typedef {object} State
 * @property {string} stage
 * @property {Request | null} subject
 * @property {boolean} isBound
 * @property {string[]} lines
 * @property {string} resource
 * @property {string} allocatable
 * @property {Row[]} nodes
 * @property {string[]} plugins
 * @property {number} bestScore
 * @property {string} footnote
 * @property {number} [reach]
 */

const STAGES = ["Queue", "Filter", "Score", "Bind"];
const SCORE_ALPHAS = [1, 0.4, 0.16];
// A row has room up to this share of a node. A lesson can shorten the bars for more; beyond that, a Pod is cut off.
const REACH = 1.24;
const REACH_MAX = 1.5;
const LINES_MAX = 3;
const POD_HEIGHTS = [96, 96, 96, 68]; // In a wide figure, by the number of rows.

const WIDE_LAYOUT = {
  ...WIDE,
  isNarrow: false,
  font: 16,
  heading: 20,
  scheduler: { x: 0, y: 0, width: 600, height: 124 },
  stages: { x: 306, step: 84 },
  queue: { x: 20, y: 82, width: 190, line: 22, pod: 52 },
  api: { x: 810, y: 0, width: 150, height: 124 },
  rows: { y: 174, step: 196, height: 392, width: 924 },
  bar: { x: 140, y: 0, width: 370, pod: 52, reach: REACH },
  result: { x: 612, y: 0, width: 300 },
};
const NARROW_LAYOUT = {
  width: NARROW_WIDTH,
  height: 0,
  isNarrow: true,
  font: 13.4,
  heading: 15,
  scheduler: { x: 0, y: 66, width: NARROW_WIDTH, height: 88 },
  stages: { x: 150, step: 64 },
  queue: { x: 10, y: 123, width: 32, line: 17, pod: 29 },
  api: { x: 0, y: 0, width: NARROW_WIDTH, height: 24 },
  rows: { y: 180, step: 82, height: 410, width: 358 },
  bar: { x: 10, y: -1, width: 276, pod: 29, reach: REACH },
  result: { x: 10, y: 27, width: 340 },
};
/** @typedef {typeof WIDE_LAYOUT} Layout */

/** @param {State} state @param {Scene} scene */
export function drawScheduler(state, scene) {
  const layout = withReach(scene.isNarrow ? NARROW_LAYOUT : wideLayout(state), state.reach);
  const { width, api, rows, isNarrow } = layout;
  const step = Math.min(rows.step, rows.height / state.nodes.length);
  const height = step - (isNarrow ? 4 : 10);
  const middle = (/** @type {number} */ index) => rows.y + index * step + height / 2;
  const bottom = rows.y + state.nodes.length * step;
  const shapes = [
    scheduler(state, layout),
    box("api", api.x, api.y, api.width, api.height),
    title(api.x + api.width / 2, api.y + api.height / 2, "API server", { size: layout.heading, ...MIDDLE }),
    headings(state, bottom, layout),
    state.nodes.map((node, index) =>
      group(node.key, 0, middle(index), [
        nodeRow(node, state, height, layout),
        result(node, state, layout),
        packedRow(node, layout),
        smallSubject(node, state, layout),
      ]),
    ),
    state.nodes.map((node, index) => pods(node, middle(index), state, layout)),
    queued(state, layout),
    state.nodes.map((node, index) => limitLine(node, middle(index), layout)),
    footer(state, bottom, layout),
    messages(
      latest(scene.messages, isNarrow),
      routesOf(state, middle, layout),
      width,
      isNarrow ? NARROW_TOKEN_SCALE : 1,
    ),
  ];
  const legendLines = isLegendStacked(state.plugins, layout) ? state.plugins.length : 1;
  return { width, height: layout.height || bottom + 20 + 18 * legendLines, shapes };
}

/** Few rows have taller Pods, and the queued Pod can use all room beside its text. @param {State} state @returns {Layout} */
function wideLayout({ nodes, lines }) {
  const { scheduler: area, bar, queue, font } = WIDE_LAYOUT;
  const room = area.width - 2 * queue.x - Math.max(0, ...shownLines(lines).map((words) => widthOf(words, font)));
  return {
    ...WIDE_LAYOUT,
    bar: { ...bar, pod: POD_HEIGHTS[nodes.length] ?? bar.pod },
    queue: { ...queue, width: Math.max(queue.width, room) },
  };
}

/** The first line is the Pod's request. It also counts the rules that have no room. @param {string[]} lines */
function shownLines(lines) {
  const hidden = lines.length - LINES_MAX;
  if (hidden <= 0) return lines;
  return [`${lines[0]} (+${hidden} ${hidden === 1 ? "rule" : "rules"})`, ...lines.slice(1, LINES_MAX)];
}

/** @param {Layout} layout @returns {Layout} */
function withReach(layout, wanted = REACH) {
  const reach = Math.min(REACH_MAX, Math.max(REACH, wanted));
  return { ...layout, bar: { ...layout.bar, reach, width: (layout.bar.width * REACH) / reach } };
}

/** The last message, and the binding that caused it. @param {SentMessage[]} sent @param {boolean} isNarrow */
const latest = (sent, isNarrow) => sent.slice(!isNarrow && sent.at(-1)?.route === "kubelet" ? -2 : -1);

/** @param {State} state @param {Layout} layout */
const queuedWidth = ({ subject }, { bar, queue }) =>
  Math.min(queue.width, Math.max(queue.pod, (subject?.share ?? 0) * bar.width - 6));

/** @param {State} state @param {Layout} layout */
function scheduler(state, layout) {
  const { scheduler: area, stages, queue, font, heading, isNarrow } = layout;
  const y = area.y + heading + (isNarrow ? 0 : 6);
  const left = queue.x + queuedWidth(state, layout) + font;
  const lines = shownLines(state.lines);
  const slot = { fill: "none", stroke: "wire" };
  const stageWidth = stages.step - font;
  return [
    box("scheduler", area.x, area.y, area.width, area.height, { part: "queue", choice: "" }),
    title(queue.x, y, "Scheduler", { size: heading }),
    STAGES.map((stage, index) => {
      const x = stages.x + index * stages.step;
      const isCurrent = stage === state.stage;
      return [
        region(`stage ${stage}`, x - stageWidth / 2, y - font, stageWidth, 2 * font, { choice: stage.toLowerCase() }),
        text(x, y, stage, { size: font + 1, bold: isCurrent, colour: isCurrent ? "accent" : "quiet", ...MIDDLE }),
        index > 0 && label(x - stages.step / 2, y, "›", { size: font, ...MIDDLE }),
      ];
    }),
    state.isBound && box("slot", queue.x, queue.y - queue.pod / 2, queuedWidth(state, layout), queue.pod, slot),
    lines.map((words, index) => {
      const options = { size: font, fit: area.width - left - 6, key: `line ${index}` };
      return text(left, queue.y + (index - (lines.length - 1) / 2) * queue.line, words, options);
    }),
    !state.subject && label(queue.x, queue.y, "No Pod is being scheduled.", { size: font }),
  ];
}

/** @param {State} state @param {Layout} layout */
function queued(state, layout) {
  if (!state.subject || state.isBound) return [];
  const { pod: view } = state.subject;
  const width = queuedWidth(state, layout);
  // With another key than on its node, the Pod fades in there. A movement would suggest that the scheduler sends it.
  const { queue, bar, isNarrow } = layout;
  const x = queue.x + width / 2;
  return [
    pod(`queued ${view.key}`, x, queue.y, view, { size: queue.pod, width, part: view.key }),
    !isNarrow && [
      state.subject.share * bar.width - 6 > width && cut("queued cut", queue.x + width, queue.y, queue.pod),
      priorityTag("queued priority", state.subject, [x, queue.y + queue.pod / 2], width, state, layout),
    ],
  ];
}

/** @param {State} state @param {number} bottom @param {Layout} layout */
function headings(state, bottom, { rows, bar, result: column, font, isNarrow }) {
  const y = rows.y - font - (isNarrow ? 0 : 2);
  const hasResults = state.nodes.some((node) => node.verdict);
  const isUnschedulable = hasResults && !state.isBound && state.nodes.every((node) => node.heading);
  const [requests, allocatable] = [
    isNarrow ? `${state.resource} requests` : `width = ${state.resource} request`,
    `${state.allocatable} allocatable`,
  ];
  const end = Math.min(rows.width, bar.x + Math.max(bar.width + 2, widthOf(`${requests} ${allocatable}`, font)));
  return [
    region("nodes", -3, y - font, rows.width + 7, bottom - y + font - 3, { part: ["nodes", "filter"] }),
    label(bar.x, y, requests, { size: font }),
    label(end, y, allocatable, { size: font, ...END }),
    !isNarrow && state.nodes.some((node) => node.packed) && title(column.x, y, "With bin packing", { size: font }),
    !isNarrow &&
      hasResults &&
      !state.isBound &&
      (isUnschedulable
        ? text(column.x, y, "No feasible node", { size: font, bold: true, colour: "failed" })
        : label(column.x, y, state.plugins.length ? "Filter and score" : "Filter", { size: font })),
  ];
}

/** The shapes of a row are relative to its middle. @param {Row} node @param {State} state @param {number} height @param {Layout} layout */
function nodeRow(node, state, height, layout) {
  const { rows, bar, font, heading, isNarrow } = layout;
  const part = [node.key, node.verdict ?? "", ...(node.scores?.length ? ["free-resources", "score"] : [])].filter(
    (each) => each !== "filter",
  );
  const letters = node.small.filter(({ key }) => key !== state.subject?.pod.key).map((view) => view.letter);
  const small = letters.length > 3 ? `+ ${letters.length} Pods` : letters.length ? `+ ${letters.join(", ")}` : "";
  const notes = [node.labels, small].filter(Boolean);
  const fit = isNarrow ? 130 : bar.x - 22;
  const name = distinctName(node.name, state.nodes, fit, font);
  const nameOptions = {
    size: name.length > 8 ? font : heading,
    colour: node.heading ? "quiet" : "text",
    fit,
    key: "name",
  };
  const meaning = { part, object: node.key, name: `Node ${node.name}` };
  const margin = bar.pod / 10;
  const smallWidth = Math.min(bar.reach, node.smallShare) * bar.width - 2;
  return [
    box("row", 0, -height / 2, rows.width, height, { fill: node.heading ? "ground" : "panel", ...meaning }),
    isNarrow
      ? [
          title(bar.x, -28, name, nameOptions),
          label(rows.width - 10, -28, notes.join("  "), { size: font, fit: 200, ...END }),
        ]
      : [
          title(14, -10 * notes.length, name, nameOptions),
          notes.map((words, index) =>
            label(14, 22 + 20 * index - 10 * notes.length, words, { size: font, fit: bar.x - 20 }),
          ),
        ],
    card("capacity", bar.x - 2, bar.y - bar.pod / 2 - margin, node.limit * bar.width + 4, bar.pod + 2 * margin, {
      stroke: "wire",
      radius: 3,
    }),
    node.smallShare > 0 &&
      box("small", bar.x + 1, bar.y - bar.pod / 2, Math.max(2, smallWidth), bar.pod, {
        fill: "wire",
        stroke: "none",
        radius: 3,
      }),
    trial(node, state, layout),
  ];
}

/** A bound Pod that is too narrow for its letter is enlarged, inside the bar if there is room. @param {Row} node @param {State} state @param {Layout} layout */
function smallSubject({ small, smallShare, pods: requests, limit }, { subject }, { bar, queue, font }) {
  const view = small.find(({ key }) => key === subject?.pod.key);
  const used = requests.reduce((sum, { share }) => sum + share, smallShare) * bar.width + 3;
  const hasRoom = used + queue.pod <= limit * bar.width;
  const x = hasRoom ? used + queue.pod / 2 : bar.width + queue.pod;
  const remark = smallShare ? "drawn larger" : "requests 0";
  const left = used + queue.pod + font / 2;
  if (!view) return [];
  return [
    pod(view.key, bar.x + x, bar.y, view, { size: queue.pod }),
    left + widthOf(remark, font) <= limit * bar.width && label(bar.x + left, bar.y, remark, { size: font }),
  ];
}

/** The Pods that bin packing would put on the node. @param {Row} node @param {Layout} layout */
function packedRow({ packed, limit, smallShare }, { result: { x, y, width }, bar, font, isNarrow }) {
  if (!packed) return [];
  const [scale, height] = isNarrow ? [bar.width, 15] : [width - 4, bar.pod];
  let used = smallShare;
  const blocks = packed.map(({ pod: view, share }) => {
    const left = x + used * scale;
    used += share;
    const paint = { fill: `pod-${view.colour}`, stroke: `pod-${view.colour}`, alpha: 0.2, radius: height / 5 };
    return [
      box(`packed ${view.key}`, left + 2, y - height / 2, share * scale - 4, height, paint),
      title(left + (share * scale) / 2, y, view.letter, { size: isNarrow ? font : 24, ...MIDDLE }),
    ];
  });
  return [
    card("packed", x - 2, y - height * 0.6, limit * scale + 4, height * 1.2, {
      stroke: "wire",
      radius: 3,
      part: "packed",
    }),
    blocks,
    isNarrow && label(x + width, y, "packed", { size: font, ...END }),
  ];
}

/** The Pod as it would lie on a node. @param {Row} node @param {State} state @param {Layout} layout */
function trial(node, { subject, isBound }, { bar, heading }) {
  if (!subject || isBound || !node.verdict) return [];
  const used = node.pods.reduce((sum, { share }) => sum + share, node.smallShare);
  const x = bar.x + used * bar.width + 3;
  const width = Math.min(subject.share, bar.reach - used) * bar.width - 6;
  if (width < 2) return [];
  const colour = node.heading ? "failed" : "accent";
  const words = `${subject.pod.letter}?`;
  // The letter stays clear of the limit, on the side that has more room.
  const inside = Math.min(width, Math.max(0, bar.x + node.limit * bar.width + 2 - x));
  const [from, room] = inside >= width - inside ? [x, inside] : [x + inside, width - inside];
  return [
    box("trial", x, bar.y - bar.pod / 2, width, bar.pod, {
      fill: colour,
      alpha: 0.1,
      stroke: colour,
      weight: 2,
      radius: bar.pod / 4,
    }),
    used + subject.share > bar.reach + 0.001 && cut("cut", x + width, bar.y, bar.pod),
    room > widthOf(words, heading) &&
      title(from + room / 2, bar.y, words, { size: heading, colour, key: "letter", ...MIDDLE }),
  ];
}

/** @param {Row} node @param {number} y @param {State} state @param {Layout} layout */
function pods(node, y, state, layout) {
  const { bar, queue } = layout;
  let used = node.smallShare;
  return node.pods.map((request) => {
    const { pod: view, share } = request;
    const width = Math.min(share, bar.reach - used) * bar.width;
    const x = bar.x + used * bar.width + width / 2;
    used += share;
    const options = { size: bar.pod, width: width - queue.pod / 8, motion: /** @type {const} */ ("travels") };
    return (
      width > queue.pod / 2 && [
        pod(view.key, x, y + bar.y, view, options),
        priorityTag(
          `priority ${view.key}`,
          request,
          [x, y + bar.y + (layout.isNarrow ? 0 : bar.pod / 2)],
          width,
          state,
          layout,
        ),
      ]
    );
  });
}

/**
 * Shown if any Pod has a priority. The tags of the highest priority are filled, and a narrow Pod has only an arrow.
 * @param {string} key @param {Request} request @param {Point} centre @param {number} room @param {State} state
 * @param {Layout} layout
 */
function priorityTag(key, { priority = 0 }, [x, y], room, { subject, nodes }, { font, isNarrow }) {
  const all = [...nodes.flatMap((node) => node.pods), ...(subject ? [subject] : [])].map((each) => each.priority ?? 0);
  const isHighest = priority === Math.max(...all) && priority > Math.min(...all);
  const sign = isHighest ? "↑" : "";
  const choices = [`${sign} priority ${priority}`.trim(), `${sign}${priority}`, sign];
  const words = choices.find((each) => widthOf(each, font) * 0.9 <= (isNarrow ? room / 2 - 14 : room - 8));
  if (!words || !all.some(Boolean)) return [];
  const width = widthOf(words, font) * 0.9 + (isNarrow ? 8 : 16);
  const left = isNarrow ? x + (room - width) / 2 - 4 : x;
  const shapes = [
    box("tag", -width / 2, -10, width, 20, { fill: isHighest ? "text" : "ground", stroke: "wire", radius: 5 }),
    text(0, 0, words, { size: font, colour: isHighest ? "ground" : "text", ...MIDDLE }),
  ];
  return group(key, left, y, shapes, { motion: "travels" });
}

/** @param {Row} node @param {number} y @param {Layout} layout */
function limitLine({ key, limit }, y, { bar }) {
  const line = path("line", `M0 ${-bar.pod * 0.63}v${bar.pod * 1.26}`, { stroke: "text", weight: 2.5 });
  return group(`limit ${key}`, bar.x + limit * bar.width + 2, y + bar.y, line);
}

/** @param {Row} node @param {State} state @param {Layout} layout */
function result({ verdict, heading, detail = "", scores = [] }, state, layout) {
  const {
    result: { x, y, width },
    font,
    isNarrow,
  } = layout;
  if (!verdict) return [];
  if (scores.length) return scoreBar(scores, state.bestScore, layout);
  const [left, scale] = isNarrow ? [x + 22, 0.8] : [x + 36, 1.15];
  const options = {
    size: isNarrow ? font : 18,
    bold: true,
    colour: heading ? "failed" : "running",
    fit: x + width - left,
  };
  const detailX = isNarrow ? left + Math.min(200, widthOf(heading ?? "", font)) + 12 : left;
  return [
    badge("verdict", x + 11 * scale, y, heading ? "cross" : "tick", scale),
    text(left, heading && !isNarrow ? y - 12 : y, heading || "feasible", { ...options, ...(isNarrow && { fit: 200 }) }),
    heading && label(detailX, isNarrow ? y : y + 13, detail, { size: font, fit: x + width - detailX }),
  ];
}

/** @param {number[]} scores @param {number} best @param {Layout} layout */
function scoreBar(scores, best, { result: { x, y, width }, font, isNarrow }) {
  const height = isNarrow ? 16 : 36;
  let left = x;
  const lengthOf = (/** @type {number} */ score) => (score / (best || 1)) * (width - 68);
  const hasRoom = (/** @type {number} */ score) => lengthOf(score) > widthOf(String(score), font) + 4;
  const parts = scores.map((score, index) => {
    const length = lengthOf(score);
    const paint = { fill: "accent", alpha: SCORE_ALPHAS[index], stroke: "none", radius: 4 };
    const options = { size: font, bold: true, colour: index ? "text" : "ground", key: `points ${index}`, ...MIDDLE };
    left += length;
    return [
      score > 0 && box(`score ${index}`, left - length, y - height / 2, Math.max(1, length - 2), height, paint),
      hasRoom(score) && text(left - length / 2 - 1, y, score, options),
    ];
  });
  const total = scores.reduce((sum, score) => sum + score);
  const showsTotal = scores.length > 1 || !hasRoom(total);
  return [parts, showsTotal && title(x + width, y, total, { size: isNarrow ? 16 : 26, ...END })];
}

/** @param {string[]} plugins @param {number} font */
const legendWidth = (plugins, font) => plugins.reduce((sum, name) => sum + widthOf(name, font) + 28, 0);

/** @param {string[]} plugins @param {Layout} layout */
const isLegendStacked = (plugins, { width, font, isNarrow }) => isNarrow && legendWidth(plugins, font) > width;

/** @param {State} state @param {number} bottom @param {Layout} layout */
function footer({ plugins, footnote }, bottom, layout) {
  const { rows, result: column, font, isNarrow } = layout;
  const x = Math.max(0, Math.min(column.x, rows.width - legendWidth(plugins, font)));
  const keys = plugins.map((name, index) => {
    const [left, y] = isLegendStacked(plugins, layout)
      ? [0, bottom + 28 + index * 18]
      : [x + legendWidth(plugins.slice(0, index), font), bottom + (isNarrow ? 28 : 10)];
    const paint = { fill: "accent", alpha: SCORE_ALPHAS[index], stroke: "none", radius: 3 };
    return group(`plugin ${name}`, left, y, [box("key", 0, -7, 14, 14, paint), label(20, 0, name, { size: font })]);
  });
  const y = bottom + (isNarrow || !plugins.length ? 10 : 36);
  return [keys, footnote && label(0, y, footnote, { size: font, fit: isNarrow ? NARROW_WIDTH : rows.width })];
}

/** @param {State} state @param {(index: number) => number} middle @param {Layout} layout */
function routesOf({ nodes }, middle, { width, scheduler: area, api, rows, isNarrow }) {
  /** @type {[Point, Point]} */
  const [fromScheduler, fromApi] = isNarrow
    ? [
        [width / 2, area.y],
        [width / 2, api.height],
      ]
    : [
        [area.width, 62],
        [api.x, 62],
      ];
  /** @type {(message: SentMessage) => Route | undefined} */
  return ({ route, target }) => {
    if (route === "request") return { points: [fromScheduler, fromApi] };
    if (route === "watch") return { points: [fromApi, fromScheduler] };
    const index = nodes.findIndex(({ key }) => key === target);
    if (index < 0) return undefined;
    const x = isNarrow ? width + 2 : width - 10;
    return {
      points: [
        [x, isNarrow ? api.height / 2 : api.height],
        [x, middle(index)],
        [rows.width, middle(index)],
      ],
      rest: [width, isNarrow ? 45 : 148],
    };
  };
}
