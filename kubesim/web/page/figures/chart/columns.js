// @ts-check
// The plots of the figure `chart` that stack Pods against a limit: a ResourceQuota, and a PodDisruptionBudget.

/** @import { Area, Axes, Block, Chart, Column, Plot } from "./types.js" */
/** @import { Point, Scene, SentMessage } from "../types.js" */

import { clock } from "../../shared/words.js";
import { axesIn, drawAxes, tag, tagWidth } from "./axes.js";
import { box, card, group, label, MIDDLE, path, region, text } from "../shapes.js";
import { badge, messages, NARROW_TOKEN_SCALE } from "../symbols.js";

const UNKNOWN_HEIGHT = 36; // Of a block without an amount.
const BUDGET_TOP_MIN = 3;
const CAPTIONS_HEIGHT = 48;
const ARROW_HEIGHT = 44;

/** @param {Chart} chart @param {Area} area @param {Scene} scene @param {Area[]} places Of the cards. */
export function drawQuota({ plots = [], cards = [], refusal }, area, scene, places) {
  const { isNarrow } = scene;
  const pitch = area.width / plots.length;
  const margin = isNarrow ? 44 : 56;
  const width = isNarrow ? 80 : 130;
  const headroom = isNarrow ? 52 : 66;
  const drawn = plots.map((plot, index) => {
    const height = area.height - headroom - CAPTIONS_HEIGHT;
    const inner = { x: area.x + index * pitch + margin, y: area.y + headroom, width: pitch - margin - 4, height };
    const axes = axesIn(inner, plot.top || 1, isNarrow);
    const { size, yOf } = axes;
    const [column] = plot.columns ?? [];
    const left = axes.x + size / 2;
    const limit = yOf(plot.limit ?? 0);
    const middle = axes.x + axes.width / 2;
    const words = plot.limitLabel ?? "";
    const labelLeft = axes.right + 5 - Math.min(axes.width, tagWidth(words, size));
    const isCovered = labelLeft + size < left + width && topOf(column, axes) < limit - 1;
    const colour = column.blocks.at(-1)?.verdict ? "failed" : "text";
    const shapes = [
      path("allowed", `M${axes.x} ${limit}H${axes.right}V${axes.bottom}H${axes.x}z`, { fill: "panel", stroke: "none" }),
      drawAxes(axes, plot.unit, false),
      drawLimit(plot, axes, colour),
      drawBlocks(column, left, width, axes, true),
      isCovered
        ? tag("limit", left + width + 2, limit + size, words.split(":")[0], { size, colour, part: "limit" })
        : tag("limit", labelLeft, limit - size, words, { size, colour, part: "limit", room: axes.width }),
      drawRoom(plot, column, left + width + size, axes.right, axes),
      text(middle, axes.bottom + 18, plot.title, { size: size + 1, bold: true, fit: axes.width, ...MIDDLE }),
      label(middle, axes.bottom + 39, column.caption, { size, fit: axes.width, ...MIDDLE }),
    ];
    return { shape: group(plot.title, 0, 0, shapes), x: left + width / 2, y: topOf(column, axes) };
  });
  const shapes = drawn.map(({ shape }) => shape);
  if (!refusal) return shapes;
  const sender = places[cards.findIndex(({ key }) => key === refusal.card)];
  const { x, y } = drawn[refusal.plot ?? 0];
  const edge = sender.x + sender.width;
  const level = sender.y + sender.height / 2;
  const lane = Math.min(level, y - ARROW_HEIGHT);
  /** @type {Point[]} */
  const detour =
    lane < level
      ? [
          [edge + 24, level],
          [edge + 24, lane],
        ]
      : [];
  const sent = travelling(scene) ?? errorOf(refusal.label);
  if (!sent.label) return shapes;
  return [shapes, drawMessage(sent, [[edge + 2, level], ...detour, [x, lane], [x, y - 4]], [x, lane], area, scene)];
}

/** @param {Chart} chart @param {Area} area @param {Scene} scene */
export function drawBudget({ plots = [], client, refusal }, area, scene) {
  const { isNarrow } = scene;
  const [plot] = plots;
  const count = isNarrow ? 3 : 5;
  const columns = (plot.columns ?? []).slice(-count);
  const x = isNarrow ? 34 : 50;
  const gutter = isNarrow ? 108 : 160;
  const inner = { x, y: area.y + 62, width: area.width - x - gutter, height: area.height - 62 - CAPTIONS_HEIGHT };
  const axes = axesIn(inner, Math.max(plot.top, BUDGET_TOP_MIN), isNarrow);
  const { size, right, bottom } = axes;
  const pitch = axes.width / count;
  const width = pitch * 0.7;
  const middleOf = (/** @type {number} */ index) => x + (index + 0.5) * pitch;
  const limit = axes.yOf(plot.limit ?? 0);
  const colour = refusal ? "failed" : "text";
  const last = columns.length - 1;
  const moving = travelling(scene);
  const granted = columns[last].blocks.at(-1)?.verdict === "granted" ? scene.messages.at(-1) : undefined;
  const sent = moving ?? (refusal ? errorOf(refusal.label) : granted);
  const lane = area.y + 26;
  const target = middleOf(last);
  /** @type {Point[]} */
  const route = [
    [right + 22, lane],
    [target, lane],
    [target, topOf(columns[last], axes) - 6],
  ];
  return [
    label(6, lane - 18, plot.title, { size, bold: true }),
    path("protected", `M${x} ${limit}H${right}V${bottom}H${x}z`, { fill: "panel", stroke: "none" }),
    drawAxes(axes, "", false),
    drawLimit(plot, axes, colour),
    columns.map((column, index) => [
      group(`column ${index}`, 0, 0, drawBlocks(column, middleOf(index) - width / 2, width, axes, index === last)),
      text(middleOf(index), bottom + 18, column.caption, { size, bold: index === last, fit: pitch - 2, ...MIDDLE }),
      label(middleOf(index), bottom + 39, clock(column.seconds ?? 0), { size, fit: pitch - 2, ...MIDDLE }),
    ]),
    tag("limit", right + 6, limit + 6, plot.limitLabel ?? "", {
      size,
      colour,
      part: "limit",
      room: gutter - 6,
    }),
    drawRoom(plot, columns[last], target + width / 2 + size, area.width, axes),
    client && [
      card("client", right + 24, lane - 20, gutter - 24, 40),
      text(right + 12 + gutter / 2, lane, client, {
        size,
        bold: true,
        fit: gutter - 32,
        ...MIDDLE,
      }),
    ],
    sent &&
      drawMessage(
        sent,
        route,
        [Math.min(right - (sent.kind === "error" && !isNarrow ? 7 : 3.5) * size, (target + right) / 2), lane],
        area,
        scene,
      ),
  ];
}

/** @param {Scene} scene */
const travelling = (scene) => scene.messages.find(({ progress }) => progress < 1);
/** @param {string} words @returns {SentMessage} */
const errorOf = (words) => ({ route: "refusal", kind: "error", label: words, progress: 1 });

/** @param {SentMessage} sent @param {Point[]} route From the client. @param {Point} rest @param {Area} area @param {Scene} scene */
function drawMessage(sent, route, rest, area, { isNarrow }) {
  const points = sent.kind === "error" ? route.toReversed() : route;
  const words = isNarrow && sent.kind === "error" ? sent.label.split(" ")[0] : sent.label;
  const scale = isNarrow ? NARROW_TOKEN_SCALE : 1;
  return messages([{ ...sent, route: "client", label: words }], () => ({ points, rest }), area.x + area.width, scale);
}

/** @param {Block} block @param {Axes} axes */
const heightOf = ({ amount }, axes) => (amount ? axes.bottom - axes.yOf(amount) : UNKNOWN_HEIGHT);
/** @param {Column} column @param {Axes} axes */
const topOf = ({ blocks }, axes) => blocks.reduce((y, block) => y - heightOf(block, axes), axes.bottom);

/** Earlier columns and unready Pods are pale. @param {Column} column @param {number} x @param {number} width @param {Axes} axes @param {boolean} isPresent */
function drawBlocks({ blocks }, x, width, axes, isPresent) {
  let y = axes.bottom;
  return blocks.map((block) => {
    const { key, verdict } = block;
    const height = heightOf(block, axes);
    y -= height;
    const gap = Math.min(3, height / 8);
    const isRefused = verdict === "refused";
    const colour = isRefused && !key ? "failed" : `pod-${block.colour ?? 0}`;
    const isAbsent = verdict === "granted" || (isRefused && !key);
    const isStrong = isPresent && !block.isUnready;
    const solid = { fill: colour, stroke: "none", alpha: isStrong ? 1 : 0.25 };
    const look = isAbsent ? { fill: "ground", stroke: colour, dash: "6 5", weight: 2.5 } : solid;
    const ink = isStrong ? "ground" : "text";
    const size = key && height > 34 ? axes.size + 5 : axes.size;
    const part = isPresent ? [key ?? "", verdict ?? ""] : [];
    const shapes = [
      region("halo", -4, 0, width + 8, height, { part }),
      box("body", 0, gap, width, height - 2 * gap, { radius: Math.min(8, height / 4), ...look }),
      height > size + 3 &&
        text(width / 2, height / 2, block.label, {
          key: "label",
          size,
          bold: true,
          colour: isAbsent ? colour : ink,
          fit: width,
          ...MIDDLE,
        }),
      verdict && badge("verdict", width + 2, gap, isRefused ? "cross" : "tick", axes.size / 15),
    ];
    const meaning = key && isPresent ? { object: key, name: `Pod ${block.label}` } : {};
    return group(`block ${key ?? verdict}`, x, y, shapes, meaning);
  });
}

/** @param {Plot} plot @param {Axes} axes @param {string} stroke */
function drawLimit({ limit = 0 }, { x, width, yOf }, stroke) {
  return group("limit", x, yOf(limit), path("line", `M0 0h${width}`, { stroke, weight: 3 }));
}

/** A bracket between a column and the limit. @param {Plot} plot @param {Column} column @param {number} x @param {number} end @param {Axes} axes */
function drawRoom({ limit = 0, roomLabel }, { blocks }, x, end, { yOf, size }) {
  const used = blocks.reduce((sum, { amount, verdict }) => sum + (verdict ? 0 : amount), 0);
  const [top, bottom] = [yOf(used), yOf(limit)].sort((a, b) => a - b);
  if (!roomLabel || bottom - top < size + 6) return [];
  const words = end - x < tagWidth(roomLabel, size) ? roomLabel.replace(/ .* /, " ") : roomLabel;
  return [
    path("room", `M${x - 6} ${top + 5}h6V${bottom - 5}h-6`, { stroke: "running", weight: 2.5 }),
    tag("room", x + 3, (top + bottom) / 2, words, { size, colour: "running", room: end - x }),
  ];
}
