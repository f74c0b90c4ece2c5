// What every part of the page draws with. Text always goes in as text, never as markup.

/** @type {(id: string) => HTMLElement} */
export const $ = (id) => document.getElementById(id);
// Data stand in a page as text, compressed.
export const unpacked = (element) => unpackedText(element.textContent);
// A link uses the URL-safe alphabet of base64.
export async function unpackedText(text) {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json();
}

const SVG = new Set(["svg", "g", "path", "rect", "circle", "line", "text", "tspan", "title", "defs", "pattern", "marker"]);

/** @type {(tag: string, properties?: Record<string, any>, ...children: (Node | string | undefined)[]) => HTMLElement} */
export function make(tag, properties = {}, ...children) {
  const element = SVG.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.filter((child) => child !== undefined && child !== ""));
  return element;
}

// States have a shape besides a colour, so that they can be told apart without it.
const RING = { cx: 8, cy: 8, r: 4.75, fill: "none", stroke: "currentColor", "stroke-width": 1.5 };
const STROKE = { fill: "none", stroke: "currentColor", "stroke-width": 2, "stroke-linecap": "round" };
const SHAPES = {
  running: [["circle", { cx: 8, cy: 8, r: 5.5, fill: "currentColor" }]],
  believed: [["circle", RING]],
  waiting: [["circle", RING], ["path", { d: "M8 3a5 5 0 0 1 0 10z", fill: "currentColor" }]],
  ending: [["circle", { ...RING, "stroke-dasharray": "2.4 2.6" }]],
  failed: [["path", { ...STROKE, d: "M4 4l8 8M12 4l-8 8" }]],
  unknown: [["path", { ...STROKE, d: "M5.2 6.1a2.8 2.8 0 1 1 4.3 2.3c-1 .7-1.5 1.1-1.5 2" }], ["circle", { cx: 8, cy: 13.2, r: 1.3, fill: "currentColor" }]],
  ended: [["path", { ...STROKE, d: "M3.5 8.5l3 3 6-7" }]],
};
SHAPES.met = SHAPES.ended;
SHAPES.open = SHAPES.believed;

export function mark(state) {
  const shapes = (SHAPES[state] ?? []).map(([tag, properties]) => make(tag, properties));
  return make("svg", { viewBox: "0 0 16 16", class: `mark is-${state}`, "aria-hidden": "true" }, ...shapes);
}

// A text whose short names with hyphens stay on one line, and whose long ones break after a slash or a colon (special
// characters would be copied with them).
export const whole = (text) => text.split(/(\S+-\S+|\S{24,})/).flatMap((part, odd) => {
  if (odd % 2 === 0) return part;
  if (part.length < 24) return make("span", { class: "whole" }, part);
  return part.split(/(?<=[/:])/).flatMap((piece, number) => (number ? [make("wbr"), piece] : piece));
});

// What the button for the size of the text does.
export function enlarge(button, isLarge = !document.documentElement.classList.contains("wall")) {
  document.documentElement.classList.toggle("wall", isLarge);
  button.setAttribute("aria-pressed", isLarge);
}

export const isStill = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

// Replacing an equal text would end its selection, and a screen reader would announce it again.
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}
