// @ts-check
// The scheduler's turn: a Pod, and the nodes to select from. As in the figure `scheduler`, a Pod is as wide as its
// request. See kubesim/presentation/turns/scheduler_view.py.

/** @import { Pod, Scene } from "../figures/types.js" */
/** @import { Status } from "./option_shapes.js" */
/** @import { Progress } from "./turn_types.js" */

import {
  box,
  card,
  END,
  group,
  label,
  MIDDLE,
  NARROW_WIDTH,
  path,
  text,
  title,
  WIDE,
  widthOf,
} from "../figures/shapes.js";
import { badge, cut, pod } from "../figures/symbols.js";
import { button, selecting, statusOf } from "./option_shapes.js";

/** @typedef {{letter: string, share: number, label?: string}} Block */
/** @typedef {{limit: number, blocks: Block[], free: string}} Bar */
/** @typedef {{heading: string, detail: string, isFeasible?: boolean, points?: number}} Verdict */
/** @typedef {{name: string, labels: string, taints: string[], bars: Bar[], verdict: Verdict}} Row */
/** @typedef {{resource: string, share: number, amount: string}} Need */
/** @typedef {{pod: Pod, needs: Need[], rules: string[], nodes: Row[], footnote?: string} & Progress} State */

const NO_NODE = "no node";
const WIDTH_NOTE = "A Pod is as wide as its request.";
const STROKES = { open: "line", right: "running", wrong: "failed", passed: "line" };
const REGULAR_WIDTH = 0.9; // Of a bold text.

/** @param {State} state */
function wideLayout({ needs }) {
  const hasTwo = needs.length > 1;
  return {
    width: WIDE.width,
    isNarrow: false,
    font: 16,
    heading: 20,
    padding: 16,
    header: 104,
    gap: 9,
    row: 99,
    lastRow: 50,
    // `y` is the middle of the first bar within its row, and `end` is where an overhanging Pod is cut off.
    bar: { x: 222, y: hasTwo ? 27 : 49.5, width: 344, height: hasTwo ? 34 : 56, step: 45, end: 686 },
    result: { x: 700, y: 49.5 },
  };
}

/** @param {State} state @returns {Layout} */
function narrowLayout({ needs, rules }) {
  const height = needs.length > 1 ? 22 : 34;
  const step = height + 7;
  const row = 52 + needs.length * step;
  return {
    width: NARROW_WIDTH,
    isNarrow: true,
    font: 13.4,
    heading: 15,
    padding: 10,
    header: 34 + needs.length * 32 + rules.length * 19,
    gap: 5,
    row,
    lastRow: 40,
    bar: { x: 12, y: 30 + height / 2, width: 286, height, step, end: 366 },
    result: { x: 10, y: row - 14 },
  };
}
/** @typedef {ReturnType<typeof wideLayout>} Layout */

/** @param {State} state @param {Scene} scene */
export function drawNodeChoice(state, scene) {
  const layout = scene.isNarrow ? narrowLayout(state) : wideLayout(state);
  const { width, header, gap, row, lastRow, font, isNarrow } = layout;
  const top = (/** @type {number} */ index) => header + gap + index * (row + gap);
  const bottom = top(state.nodes.length) + lastRow;
  const footnote = isNarrow
    ? (state.footnote?.split(/(?<=:) /) ?? [])
    : [[WIDTH_NOTE, state.footnote].join(" ").trim()];
  const shapes = [
    pendingPod(state, layout),
    state.nodes.map((node, index) => group(node.name, 0, top(index), nodeRow(node, state, layout))),
    group(NO_NODE, 0, top(state.nodes.length), noNode(state, layout)),
    footnote.map((words, index) => words && label(0, bottom + font * (1.1 + 1.3 * index), words, { size: font })),
  ];
  return { width, height: bottom + font * 1.4 * footnote.length, shapes };
}

/** The node on which the Pod is drawn in the end. After a tie, it need not be the student's. @param {State} state */
const boundNode = ({ isSolved, chosen }) => (isSolved && chosen !== NO_NODE ? chosen : undefined);

/** @param {string} key @param {Pod} view @param {number} left @param {number} y @param {number} width @param {number} size */
function newPod(key, view, left, y, width, size) {
  const drawn = { ...pod(key, left + width / 2, y, view, { size, width, hasLetter: false }), legend: undefined };
  return [
    drawn,
    title(left + width / 2, y, view.letter, { size: Math.max(16, size * 0.4), key: `${key} letter`, ...MIDDLE }),
  ];
}

/** @param {State} state @param {Layout} layout */
function pendingPod(state, { width, header, bar, font, heading, padding, isNarrow }) {
  const { pod: view, needs, rules } = state;
  const status = `Pod ${view.letter}: ${boundNode(state) ? "bound" : "Pending"}`;
  const size = isNarrow ? 26 : 34;
  const needY = (/** @type {number} */ index) =>
    isNarrow ? 46 + index * 32 : header / 2 + (index - (needs.length - 1) / 2) * bar.step;
  const ruleY = (/** @type {number} */ index) =>
    isNarrow ? 41 + needs.length * 32 + index * 19 : header / 2 + (index - (rules.length - 1) / 2) * 26;
  const ruleX = isNarrow ? padding : width - padding;
  const requests = needs.map(({ share, amount, resource }, index) => {
    const full = Math.max(size, share * bar.width - 4);
    const drawn = Math.min(full, bar.width * (rules.length && !isNarrow ? 0.5 : 0.75));
    const words =
      isNarrow || rules.length ? amount : `requests ${amount}${resource === "CPU" ? "" : ` of ${resource}`}`;
    return [
      newPod(`request ${index}`, view, bar.x + 2, needY(index), drawn, size),
      drawn < full && cut(`cut ${index}`, bar.x + 2 + drawn, needY(index), size),
      title(bar.x + drawn + 14, needY(index), words, { size: font, key: `amount ${index}` }),
    ];
  });
  return [
    box("scheduler", 0, 0, width, header, { stroke: "accent", weight: 2 }),
    title(padding, isNarrow ? 17 : header / 2 - 13, "Scheduler", { size: heading }),
    isNarrow
      ? label(width - padding, 17, status, { size: font, ...END })
      : label(padding, header / 2 + 14, status, { size: font }),
    requests,
    rules.map((words, index) =>
      title(ruleX, ruleY(index), words, { size: isNarrow ? font : 17, ...(!isNarrow && END) }),
    ),
  ];
}

/** @param {string} key @param {number} height @param {State} state @param {Layout} layout */
function rowBox(key, height, state, { width }) {
  const status = statusOf(key, state);
  const isJudged = status === "right" || status === "wrong";
  const options = { fill: isJudged ? "ground" : "panel", stroke: STROKES[status], weight: isJudged ? 3 : 1.5 };
  return selecting(box("row", 0, 0, width, height, options), key, state);
}

/** @param {Row} node @param {State} state @param {Layout} layout */
function nodeRow(node, state, layout) {
  const status = statusOf(node.name, state);
  const { bar, font, result, row, isNarrow } = layout;
  const free = node.bars.map((each) => each.free).join(", ");
  return [
    rowBox(node.name, row, state, layout),
    isNarrow ? narrowName(node, layout) : wideName(node, layout),
    node.bars.map((_, index) =>
      group(`bar ${index}`, bar.x, bar.y + index * bar.step, resourceBar(node, index, state, layout)),
    ),
    status === "open"
      ? [
          action(`Place ${state.pod.letter} here`, result.y, layout),
          isNarrow && text(result.x, result.y, free, { size: font }),
        ]
      : verdict(node.verdict, status, result.y, layout),
  ];
}

/** @param {string} words @param {number} left @param {number} y @param {number} font */
function taintTag(words, left, y, font) {
  const width = widthOf(words, font) * REGULAR_WIDTH + 8;
  const paint = { fill: "unknown", alpha: 0.14, stroke: "none", radius: 5 };
  return group(words, left, y, [
    box("tag", 0, -font * 0.7, width, font * 1.4, paint),
    text(width / 2, 0, words, { size: font, colour: "unknown", ...MIDDLE }),
  ]);
}

/** @param {Row} node @param {Layout} layout */
function wideName({ name, labels, taints }, { row, padding, font, heading, bar }) {
  const count = taints.length + (labels ? 1 : 0);
  const y = (/** @type {number} */ line) => row / 2 + (line - count / 2) * 26;
  const room = bar.x - padding - 10;
  const fittingFont = (/** @type {string} */ words) =>
    font * Math.min(1, room / (widthOf(words, font) * REGULAR_WIDTH));
  return [
    title(padding, y(0), name, { size: name.length > 14 ? font : heading, fit: bar.x - 2 * padding, key: "name" }),
    labels && text(padding, y(1), labels, { size: fittingFont(labels), key: "labels" }),
    taints.map((words, index) => taintTag(words, padding - 4, y(count - index), fittingFont(words))),
  ];
}

/** @param {Row} node @param {Layout} layout */
function narrowName({ name, labels, taints }, { width, padding, font, heading }) {
  const y = 15;
  let right = width - padding / 2;
  const tags = taints.map((words) => {
    right -= widthOf(words, font) * REGULAR_WIDTH + 12;
    return taintTag(words, right, y, font);
  });
  const left = padding + widthOf(name, heading) + 8;
  return [
    title(padding, y, name, { size: heading }),
    labels && text(left, y, labels, { size: font, fit: right - left, key: "labels" }),
    tags,
  ];
}

/** The shapes are relative to the middle of its left edge. @param {Row} node @param {number} index @param {State} state @param {Layout} layout */
function resourceBar(node, index, state, layout) {
  const { bar, font, isNarrow } = layout;
  const { limit, blocks, free } = node.bars[index];
  const { share, resource } = state.needs[index];
  let used = 0;
  const requests = blocks.map((each, place) => {
    const left = used * bar.width;
    used += each.share;
    return group(
      `block ${place}`,
      left,
      0,
      block(each, Math.min(each.share * bar.width, bar.end - bar.x - left), layout),
    );
  });
  const isShown = statusOf(node.name, state) !== "open";
  const overhangs = isShown && used + share > limit + 0.001;
  const hasTrial = overhangs || (isShown && node.verdict.isFeasible);
  const stillFree = !hasTrial && free;
  const note = isNarrow ? state.needs.length > 1 && resource : stillFree;
  return [
    card("capacity", -2, -bar.height / 2 - 3, limit * bar.width + 4, bar.height + 6, { stroke: "wire", radius: 3 }),
    requests,
    hasTrial && trial(node, used, share, limit, state, layout),
    path("limit", `M${limit * bar.width + 2} ${-bar.height / 2 - 4}v${bar.height + 8}`, {
      stroke: "text",
      weight: 2.5,
    }),
    note && !overhangs && text(limit * bar.width + 10, 0, note, { size: font, key: "free" }),
  ];
}

/** Without room for `app=cache`, it has only the value. @param {Block} request @param {number} width @param {Layout} layout */
function block({ letter, label: words = "" }, width, { bar, font }) {
  const fits = (/** @type {string} */ each) => widthOf(each, font) * REGULAR_WIDTH <= width - 6;
  const shown = fits(words) ? words : words.slice(words.indexOf("=") + 1);
  const hasTwoLines = Boolean(shown) && bar.height > 2.4 * font;
  const offset = hasTwoLines ? bar.height * 0.21 : 0;
  const first = hasTwoLines ? letter : `${letter} ${shown}`.trim();
  const options = { size: font, colour: "ground", ...MIDDLE };
  return [
    box("request", 1.5, -bar.height / 2, width - 3, bar.height, {
      fill: "pod-0",
      stroke: "none",
      radius: Math.min(8, width / 4),
    }),
    fits(letter) && title(width / 2, -offset, first, { ...options, key: "letter" }),
    hasTwoLines && text(width / 2, offset, shown, { ...options, key: "label" }),
  ];
}

/**
 * The Pod as it would lie on a node, or as it is bound there.
 * @param {Row} node @param {number} used @param {number} share @param {number} limit @param {State} state @param {Layout} layout
 */
function trial(node, used, share, limit, state, { bar, font }) {
  const left = used * bar.width + 2;
  const full = share * bar.width - 4;
  const width = Math.min(full, bar.end - bar.x - left);
  if (width < font) return [];
  if (node.name === boundNode(state)) return newPod("bound", state.pod, left, 0, width, bar.height);
  const colour = node.verdict.isFeasible ? "accent" : "failed";
  // The letter stays clear of the limit, on the side that has more room.
  const inside = Math.min(width, Math.max(0, limit * bar.width + 2 - left));
  const middle = inside >= width - inside ? left + inside / 2 : left + (inside + width) / 2;
  return [
    box("trial", left, -bar.height / 2, width, bar.height, {
      fill: colour,
      alpha: 0.1,
      stroke: colour,
      weight: 2,
      radius: 8,
    }),
    width < full && cut("cut", left + width, 0, bar.height),
    title(middle, 0, `${state.pod.letter}?`, { size: font, colour, key: "trial letter", ...MIDDLE }),
  ];
}

/** @param {string} words @param {number} y @param {Layout} layout */
function action(words, y, { width, padding, font, isNarrow }) {
  if (isNarrow) return title(width - padding, y, words, { size: font, colour: "accent", key: "action", ...END });
  const area = { x: width - padding - 170, y: y - 18, width: 170, height: 36, font };
  return button("action", words, "open", area);
}

/** @param {Verdict} result @param {Status} status @param {number} y @param {Layout} layout */
function verdict({ heading, detail, isFeasible }, status, y, { width, padding, result: { x }, font, isNarrow }) {
  const isBeaten = isFeasible && status !== "right";
  const resultColour = status === "right" ? "running" : "failed";
  const colour = isBeaten ? "accent" : resultColour;
  const left = x + (isNarrow ? 24 : 34);
  const room = width - padding - left - (isNarrow ? widthOf(heading, font) + 8 : 0);
  const options = { size: font, fit: room, key: "detail", ...(isNarrow && END) };
  const offset = isNarrow || !detail ? 0 : 12;
  return [
    !isBeaten && badge("verdict", x + 11, y, status === "right" ? "tick" : "cross", isNarrow ? 0.8 : 1.1),
    title(left, y - offset, heading, { size: isNarrow ? font : 18, colour, key: "heading" }),
    detail && text(isNarrow ? width - padding : left, y + offset, detail, options),
  ];
}

/** @param {State} state @param {Layout} layout */
function noNode(state, layout) {
  const { lastRow, padding, heading, width, isNarrow } = layout;
  const status = statusOf(NO_NODE, state);
  const y = lastRow / 2;
  const result = { heading: status === "right" ? "Unschedulable" : "A node passes", detail: "" };
  const beside = isNarrow ? { ...layout, result: { x: width / 2, y } } : layout;
  return [
    rowBox(NO_NODE, lastRow, state, layout),
    title(padding, y, "No node", { size: heading }),
    status === "open" && action("Leave Pending", y, layout),
    (status === "right" || status === "wrong") && verdict(result, status, y, beside),
  ];
}
