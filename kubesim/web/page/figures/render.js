// @ts-check
// Updates an SVG element from shapes. An element with the same key is kept, so CSS transitions animate its changes.

/** @import { Drawing, Shape, Shapes } from "./types.js" */

import { flatten } from "./shapes.js";

const SVG_NAMESPACE = "http://www.w3.org/2000/svg";
const FADE_MILLISECONDS = 200;
// Similar names differ in their endings, so a shortened text keeps them: `db-0`, `nginx:1.27`, `my-shop-api`.
const ORDINAL_OR_TAG = /[a-z][\d-]*?(-\d+|:[\w.-]+)$/;
const LAST_OF_THREE_PARTS = /\w-[a-z\d]+(-[a-z\d]+)$/;
const SHARED_START_MIN = 2; // The names of a Helm release differ only in their last part.
const RESTORED_START_MIN = 8;

/** @typedef {{element: SVGElement, children: Map<string, Drawn>, names?: string[], style?: string, text?: string, fades: boolean}} Drawn */

export class FigureCanvas {
  /** @type {Map<string, Drawn>} */ #drawn = new Map();
  /** @type {string[]} */ #highlighted = [];
  #isAnimated = false;
  #selected = "";

  /** @param {SVGSVGElement} svg */
  constructor(svg) {
    this.svg = svg;
  }

  /** Removes everything, before another figure or another layout is drawn. */
  clear() {
    this.#drawn.clear();
    this.svg.replaceChildren();
  }

  /** @param {Drawing} drawing @param {string[]} highlighted @param {boolean} isAnimated */
  draw({ width, height, shapes }, highlighted, isAnimated, selected = "") {
    this.#selected = selected;
    this.#highlighted = highlighted;
    this.#isAnimated = isAnimated;
    this.svg.classList.toggle("is-animated", isAnimated);
    this.svg.setAttribute("viewBox", `-4 -4 ${width + 8} ${height + 8}`); // Outlines extend beyond their shapes.
    this.#drawn = this.#patch(this.svg, this.#drawn, shapes, isAnimated && this.#drawn.size > 0);
  }

  /** @param {SVGElement} parent @param {Map<string, Drawn>} before @param {Shapes} shapes @param {boolean} fades */
  #patch(parent, before, shapes, fades) {
    /** @type {Map<string, Drawn>} */
    const after = new Map();
    /** @type {SVGElement | undefined} */
    let previous;
    for (const shape of flatten(shapes)) {
      const key = `${shape.tag} ${shape.key}`;
      if (after.has(key)) throw new Error(`two shapes have the key "${shape.key}"`);
      const known = before.get(key);
      const drawn = known ?? { element: createElement(shape.tag), children: new Map(), fades };
      if (!known) parent.insertBefore(drawn.element, previous ? previous.nextSibling : parent.firstChild);
      else if (previous) keepAfter(previous, drawn.element);
      this.#update(drawn, shape, Boolean(known));
      before.delete(key);
      after.set(key, drawn);
      previous = drawn.element;
    }
    for (const { element } of before.values()) this.#remove(element);
    return after;
  }

  /** @param {Drawn} drawn @param {Shape} shape @param {boolean} isKnown */
  #update(drawn, shape, isKnown) {
    const { element } = drawn;
    drawn.fades &&= this.#isAnimated;
    const isSelected = this.#selected && shape.tag === "rect" && shape.object === this.#selected;
    const isHighlighted = isSelected || [shape.part].flat().some((part) => part && this.#highlighted.includes(part));
    const classes = [shape.attributes.class, drawn.fades && "enters", isHighlighted && "is-highlighted"];
    const attributes = {
      ...shape.attributes,
      class: classes.filter(Boolean).join(" "),
      ...(shape.object !== undefined && {
        "data-object": shape.object,
        role: "button",
        tabindex: shape.isCopy ? -1 : 0,
      }),
      ...(shape.pod && { "data-letter": shape.pod.letter }),
      ...(shape.name && { "aria-label": shape.name }),
      ...(shape.tag === "text" && { "aria-hidden": "true" }), // The figure's description covers it.
    };
    for (const name of drawn.names ?? []) if (!(name in attributes)) element.removeAttribute(name);
    drawn.names = Object.keys(attributes);
    for (const [name, value] of Object.entries(attributes)) {
      if (element.getAttribute(name) !== String(value)) element.setAttribute(name, String(value));
    }
    // The Content Security Policy forbids the attribute `style`, but not this property.
    if (drawn.style !== shape.style) element.style.cssText = shape.style ?? "";
    drawn.style = shape.style;
    if (typeof shape.children !== "string") {
      drawn.children = this.#patch(element, drawn.children, shape.children, isKnown && this.#isAnimated);
      return;
    }
    const text = [shape.children, shape.brief, shape.fit, shape.style].join("\n"); // A bold text is wider.
    if (drawn.text === text) return;
    const isFitted = setText(/** @type {SVGTextElement} */ (element), shape.children, shape);
    drawn.text = isFitted ? text : undefined;
  }

  /** @param {SVGElement} element */
  #remove(element) {
    if (!this.#isAnimated) return element.remove();
    element.classList.add("leaves");
    setTimeout(() => element.remove(), FADE_MILLISECONDS);
  }
}

/** Later shapes are painted over earlier ones. Unlike `after`, `moveBefore` keeps transitions and the focus. @param {Element} previous @param {Element} element */
function keepAfter(previous, element) {
  if (previous.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING) return;
  const parent = /** @type {Element & {moveBefore?: Element["insertBefore"]}} */ (previous.parentElement);
  if (parent.moveBefore) parent.moveBefore(element, previous.nextSibling);
  else previous.after(element);
}

/** @param {string} tag */
const createElement = (tag) => /** @type {SVGElement} */ (document.createElementNS(SVG_NAMESPACE, tag));

/** A brief text, after as much of the start that it leaves out as fits. @param {SVGTextElement} element @param {string} words @param {string} brief @param {number} width */
function widened(element, words, brief, width) {
  const omitted = brief.startsWith("…") && words.endsWith(brief.slice(1)) ? words.length - brief.length : 0;
  for (let length = omitted; length >= RESTORED_START_MIN; length--) {
    element.textContent = words.slice(0, length) + brief;
    if (element.getComputedTextLength() <= width) return element.textContent;
  }
  return brief;
}

/**
 * Sets a text, and shortens it to a width. Returns false if it cannot be measured, because the figure is hidden.
 * @param {SVGTextElement} element @param {string} words @param {Pick<Shape, "fit" | "brief" | "separator">} shape
 */
function setText(element, words, { fit: width, brief, separator }) {
  element.textContent = words;
  if (width === undefined || !words) return true;
  if (!element.getComputedTextLength()) return false;
  if (brief && element.getComputedTextLength() > width) {
    return setText(element, widened(element, words, brief, width), { fit: width });
  }
  if (separator && element.getComputedTextLength() > width) {
    return setText(element, withShorterNames(element, words.split(separator), separator, width), { fit: width });
  }
  let length = [...words].length;
  while (length > 1 && element.getComputedTextLength() > width) {
    length = Math.min(length - 1, Math.floor((length * width) / element.getComputedTextLength()));
    element.textContent = shortened(words, length);
  }
  return true;
}

/** Shortens the longest names until all fit. Each keeps its ordinal or port. @param {SVGTextElement} element @param {string[]} names @param {string} separator @param {number} width */
function withShorterNames(element, names, separator, width) {
  let length = Math.max(...names.map((name) => name.length));
  while (--length > 0 && element.getComputedTextLength() > width) {
    const shorter = names.map((name) => {
      const ending = ORDINAL_OR_TAG.exec(name)?.[1] ?? "";
      const start = name.slice(0, name.length - ending.length);
      return start.length > length + 1 ? shortened(start, length) + ending : name;
    });
    element.textContent = shorter.join(separator);
  }
  return element.textContent;
}

/** `length` characters of a text, and an ellipsis. @param {string} words @param {number} length */
function shortened(words, length) {
  const ordinal = ORDINAL_OR_TAG.exec(words)?.[1];
  const ending = ordinal ?? LAST_OF_THREE_PARTS.exec(words)?.[1] ?? "";
  const startMin = ordinal ? ordinal.length : SHARED_START_MIN;
  const kept = length >= startMin + ending.length ? ending : "";
  const start = [...words].slice(0, length - kept.length).join("");
  return `${start.trimEnd()}…${kept}`;
}
