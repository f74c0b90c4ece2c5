// @ts-check
// The basic shapes of all figures. They are plain data, which render.js turns into SVG.
//
// A wide figure is 960 by 620 units, which is about its size in pixels on a laptop, and its texts have at least 16
// units. A narrow figure is 374 units wide, and its texts have at least 13. Colours are the variables of style.css.

/** @import { Point, Shape, Shapes } from "./types.js" */

export const WIDE = { width: 960, height: 620 };
export const NARROW_WIDTH = 374;
export const MIDDLE = { anchor: "middle" };
export const END = { anchor: "end" };
/** The options of a text such as `web → db:5432`, which keeps its arrows if it is shortened. */
export const ROUTE = { separator: " → " };
/** The options of a box for something that is switched off or missing. */
export const OFF = { fill: "ground", stroke: "wire", dash: "7 6" };

/** @param {string} colour */
export const paint = (colour) => (colour === "none" ? colour : `var(--${colour})`);

/** @typedef {Pick<Shape, "part" | "choice" | "object" | "name" | "legend" | "pod" | "podColour" | "app">} Meaning */
/** @typedef {{size?: number, colour?: string, bold?: boolean, anchor?: string, mono?: boolean, fit?: number, brief?: string, separator?: string, key?: string}} TextOptions */
/** @typedef {{fill?: string, stroke?: string, weight?: number, dash?: string, alpha?: number, radius?: number} & Meaning} ShapeOptions */

/**
 * Moves its children together. With `motion`, a change of its position is animated.
 * @param {string} key @param {number} x @param {number} y @param {Shapes} children
 * @param {{motion?: "glides" | "travels" | "", opacity?: number, scale?: number} & Meaning} [options]
 * @returns {Shape}
 */
export function group(key, x, y, children, { motion = "glides", opacity = 1, scale = 1, ...meaning } = {}) {
  const style = `transform:translate(${x}px,${y}px) scale(${scale});opacity:${opacity}`;
  return { tag: "g", key, attributes: { class: motion }, style, children, ...meaning };
}

/**
 * `y` is the middle of the line. Give a text that comes from a user, such as a name, a maximum width in `fit`.
 * @param {number} x @param {number} y @param {string | number} words @param {TextOptions} [options]
 * @returns {Shape}
 */
export function text(x, y, words, options = {}) {
  const { size = 17, colour = "text", bold = false, anchor = "start", mono = false, fit, brief } = options;
  const font = `font-size:${size}px;font-weight:${bold ? 700 : 400};font-family:var(--${mono ? "mono" : "sans"})`;
  return {
    tag: "text",
    key: options.key ?? `text ${x} ${y}`,
    attributes: { x, y, dy: ".35em", "text-anchor": anchor },
    style: `fill:${paint(colour)};${font}`,
    children: String(words),
    fit,
    brief,
    separator: options.separator,
  };
}

/** @type {typeof text} */
export const title = (x, y, words, options) => text(x, y, words, { size: 20, bold: true, ...options });
/** @type {typeof text} */
export const label = (x, y, words, options) => text(x, y, words, { colour: "quiet", ...options });

/** @param {string} tag @param {string} key @param {Shape["attributes"]} attributes @param {ShapeOptions} options @returns {Shape} */
function outline(tag, key, attributes, options) {
  const { fill = "none", stroke = "wire", weight = 2, dash = "none", alpha = 1, radius: _, ...meaning } = options;
  const style = `fill:${paint(fill)};fill-opacity:${alpha};stroke:${paint(stroke)}`;
  const all = { ...attributes, "stroke-width": weight, "stroke-dasharray": dash };
  return { tag, key, attributes: all, style, children: [], ...meaning };
}

/**
 * A panel.
 * @param {string} key @param {number} x @param {number} y @param {number} width @param {number} height
 * @param {ShapeOptions} [options]
 */
export function box(key, x, y, width, height, options = {}) {
  const attributes = { x, y, width: Math.max(0, width), height: Math.max(0, height), rx: options.radius ?? 12 };
  return outline("rect", key, attributes, { fill: "panel", stroke: "line", weight: 1.5, ...options });
}

/** A box on a panel. @type {typeof box} */
export const card = (key, x, y, width, height, options) =>
  box(key, x, y, width, height, { fill: "ground", radius: 10, ...options });

/** An invisible box that is outlined while its `part` is highlighted. @type {typeof box} */
export const region = (key, x, y, width, height, options) =>
  box(key, x, y, width, height, { fill: "none", stroke: "none", radius: 10, ...options });

/** @param {string} key @param {string} d @param {ShapeOptions} [options] */
export const path = (key, d, options = {}) =>
  outline("path", key, { d, "stroke-linecap": "round", "stroke-linejoin": "round" }, options);

/** @param {string} key @param {number} cx @param {number} cy @param {number} r @param {ShapeOptions} [options] */
export const circle = (key, cx, cy, r, options = {}) => outline("circle", key, { cx, cy, r }, options);

/** @param {Point} from @param {Point} to */
const distance = ([x1, y1], [x2, y2]) => Math.hypot(x2 - x1, y2 - y1);

/** @param {Point} from @param {Point} to @param {number} length @returns {Point} */
function towards(from, to, length) {
  const share = length / (distance(from, to) || 1);
  return [from[0] + (to[0] - from[0]) * share, from[1] + (to[1] - from[1]) * share];
}

/** The point at a share, from 0 to 1, of a line's length. @param {Point[]} points @param {number} share */
export function pointAlong(points, share) {
  const lengths = points.slice(1).map((point, index) => distance(points[index], point));
  let remaining = share * lengths.reduce((sum, length) => sum + length);
  let index = 0;
  while (index < lengths.length - 1 && remaining > lengths[index]) remaining -= lengths[index++];
  return towards(points[index], points[index + 1], remaining);
}

/**
 * A line through the points, with round corners and an arrowhead.
 * @param {string} key @param {Point[]} points @param {ShapeOptions} [options]
 */
export function arrow(key, points, options = {}) {
  const { stroke = "wire", radius = 14 } = options;
  const [before, tip] = points.slice(-2);
  const base = towards(tip, before, 11);
  const dx = (tip[1] - base[1]) / 2;
  const dy = (base[0] - tip[0]) / 2;
  const bends = points.slice(1, -1).map((point, index) => {
    const [previous, next] = [points[index], points[index + 2]];
    const bend = Math.min(radius, distance(point, previous) / 2, distance(point, next) / 2);
    return `L${towards(point, previous, bend)}Q${point} ${towards(point, next, bend)}`;
  });
  const head = `M${tip}L${base[0] + dx},${base[1] + dy}L${base[0] - dx},${base[1] - dy}z`;
  return [
    path(key, `M${points[0]}${bends.join("")}L${base}`, options),
    path(`${key} head`, head, { stroke, fill: stroke, weight: 1 }),
  ];
}

/** Estimates the width of a bold text, generously enough for the usual system fonts. @param {string} words */
export function widthOf(words, size = 16) {
  const narrow = words.match(/[ fijlrt.,:;'()/I]/g)?.length ?? 0;
  const wide = words.match(/[A-HJ-Zmw=]/g)?.length ?? 0;
  return size * (0.67 * words.length - 0.28 * narrow + 0.16 * wide);
}

/** Lists all shapes, with those inside groups. @param {Shapes} shapes @returns {Shape[]} */
export function allShapes(shapes) {
  return flatten(shapes).flatMap((shape) =>
    typeof shape.children === "string" ? [shape] : [shape, ...allShapes(shape.children)],
  );
}

/** @param {Shapes} shapes @returns {Shape[]} */
export function flatten(shapes) {
  if (!shapes) return [];
  return "tag" in shapes ? [shapes] : Array.from(shapes).flatMap(flatten);
}
