// @ts-check
// Turns the stop that the page shows into a standalone picture: its title, sentence, figure and legend.
// An SVG has only attributes with plain values, because slide and drawing programs understand little CSS.

import { $, make } from "../shared/dom.js";

const MARGIN = 24;
const WIDTH_MIN = 720;
const TITLE_SIZE = 16;
const SENTENCE_SIZE = 22;
const LEGEND_SIZE = 14;
const LINE_HEIGHT = 1.4;
const PNG_WIDTH = 2400;
const PAGE_ATTRIBUTE = /^(class|style|pathLength|role|tabindex|aria-.*|data-.*)$/;
const TEXT_PROPERTIES = ["font-family", "font-size", "font-weight", "text-anchor"];
const STROKE_PROPERTIES = ["width", "dasharray", "dashoffset", "linecap", "linejoin"].map((name) => `stroke-${name}`);
// A line may end after a space, and within Chinese and Japanese text, which has none.
const LINE_BREAK = /(?<=[ \p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}])/u;
const NOT_IN_XML = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

/** @typedef {{words: string, style: CSSStyleDeclaration, width: number}} TextRun */

/** The stop as an SVG document. Call it when nothing moves. */
export function svgOfStop() {
  const pen = /** @type {CanvasRenderingContext2D} */ (
    document.createElement("canvas").getContext("2d", { willReadFrequently: true })
  );
  const box = /** @type {SVGSVGElement} */ (/** @type {Element} */ ($("figure"))).viewBox.baseVal;
  const width = Math.max(box.width, WIDTH_MIN);
  const title = /** @type {Element} */ (document.querySelector("#stops h2 span"));
  const sentence = /** @type {Element} */ (document.querySelector("#stops .say"));
  const heading = paragraph(pen, title, TITLE_SIZE, width, 0);
  const text = paragraph(pen, sentence, SENTENCE_SIZE, width, heading.bottom);
  const top = text.bottom + MARGIN / 2;
  const place = `translate(${(width - box.width) / 2 - box.x} ${top - box.y})`;
  const figure = make("g", { transform: place }, ...copyChildren(pen, $("figure")));
  const legend = legendRows(pen, width, top + box.height + MARGIN / 2);
  const size = { width: Math.ceil(width + 2 * MARGIN), height: Math.ceil(legend.bottom + 2 * MARGIN) };
  const parts = [...heading.elements, ...text.elements, figure, ...legend.elements];
  const svg = make(
    "svg",
    { ...size, viewBox: `0 0 ${size.width} ${size.height}`, role: "img" },
    make("title", {}, `${title.textContent}: ${sentence.textContent}`),
    make("rect", { ...size, ...paint(pen, "fill", getComputedStyle(document.body).backgroundColor) }),
    make("g", { transform: `translate(${MARGIN} ${MARGIN})` }, ...parts),
  );
  return new XMLSerializer().serializeToString(svg).replace(NOT_IN_XML, "");
}

/** @param {string} svg @returns {Promise<Blob>} */
export async function pngOf(svg) {
  const image = new Image();
  image.src = `data:image/svg+xml,${encodeURIComponent(svg)}`;
  await image.decode();
  const canvas = new OffscreenCanvas(PNG_WIDTH, Math.round((PNG_WIDTH * image.height) / image.width));
  canvas.getContext("2d")?.drawImage(image, 0, 0, canvas.width, canvas.height);
  return canvas.convertToBlob();
}

/** Copies shapes, with their computed styles as attributes. @param {CanvasRenderingContext2D} pen @param {Element} parent @returns {Element[]} */
function copyChildren(pen, parent) {
  return [...parent.querySelectorAll(":scope > :not(.leaves)")].map((shape) => {
    const style = getComputedStyle(shape);
    const copy = document.createElementNS(shape.namespaceURI, shape.localName);
    const isGroup = shape.localName === "g";
    const isText = shape.localName === "text";
    const inherited = isText ? TEXT_PROPERTIES : style.stroke === "none" ? [] : STROKE_PROPERTIES;
    const attributes = {
      ...Object.fromEntries(
        [...shape.attributes].flatMap(({ name, value }) => (PAGE_ATTRIBUTE.test(name) ? [] : [[name, value]])),
      ),
      ...Object.fromEntries(inherited.map((name) => [name, style.getPropertyValue(name).replace(/(?<=\d)px/g, "")])),
      ...(!isGroup && paint(pen, "fill", style.fill, Number(style.fillOpacity))),
      ...(!isGroup && paint(pen, "stroke", style.stroke, Number(style.strokeOpacity))),
      ...dashesInUnits(shape, style),
      ...(style.transform !== "none" && { transform: style.transform }),
      ...(style.opacity !== "1" && { opacity: style.opacity }),
    };
    for (const [name, value] of Object.entries(attributes)) copy.setAttribute(name, String(value));
    copy.append(...(isText ? [shape.textContent ?? ""] : copyChildren(pen, shape)));
    return copy;
  });
}

/** Only browsers scale dashes by `pathLength`, with which a timer is drawn. @param {Element} shape @param {CSSStyleDeclaration} style */
function dashesInUnits(shape, style) {
  if (!(shape instanceof SVGGeometryElement && shape.hasAttribute("pathLength"))) return {};
  const unit = shape.getTotalLength() / shape.pathLength.baseVal;
  const scaled = (/** @type {string} */ lengths) =>
    lengths.replace(/([\d.e-]+)px/g, (_, length) => (length * unit).toFixed(2));
  return { "stroke-dasharray": scaled(style.strokeDasharray), "stroke-dashoffset": scaled(style.strokeDashoffset) };
}

/** The attributes for any CSS colour. @param {CanvasRenderingContext2D} pen @param {string} name @param {string} colour */
function paint(pen, name, colour, opacity = 1) {
  if (colour === "none") return { [name]: colour };
  pen.clearRect(0, 0, 1, 1);
  pen.fillStyle = colour;
  pen.fillRect(0, 0, 1, 1);
  const [red, green, blue, alpha] = pen.getImageData(0, 0, 1, 1).data;
  const total = (opacity * alpha) / 255;
  return { [name]: `rgb(${red},${green},${blue})`, ...(total < 1 && { [`${name}-opacity`]: total.toFixed(2) }) };
}

/** The words of an element, each with the spaces after it. @param {CanvasRenderingContext2D} pen @param {Element} element @param {number} size @returns {TextRun[]} */
function runsOf(pen, element, size) {
  return [...element.childNodes].flatMap((node) => {
    const isBreak = node instanceof HTMLBRElement;
    if (node instanceof Element && !isBreak) return node.localName === "svg" ? [] : runsOf(pen, node, size);
    const style = getComputedStyle(element);
    pen.font = `${style.fontStyle} ${style.fontWeight} ${size}px ${style.fontFamily}`;
    return (isBreak ? " " : (node.textContent ?? ""))
      .split(LINE_BREAK)
      .map((words) => ({ words, style, width: pen.measureText(words).width }));
  });
}

/** @param {CanvasRenderingContext2D} pen @param {TextRun[]} runs @param {number} size @param {number} x @param {number} top */
function textLine(pen, runs, size, x, top) {
  const line = make("text", { x, y: top + size, "font-size": size });
  line.setAttribute("xml:space", "preserve");
  for (const [index, { words, style }] of runs.entries()) {
    const font = { "font-family": style.fontFamily, "font-weight": style.fontWeight, "font-style": style.fontStyle };
    if (style === runs[index - 1]?.style) line.lastElementChild?.append(words);
    else line.append(make("tspan", { ...font, ...paint(pen, "fill", style.color) }, words));
  }
  return line;
}

/** Wraps an element's text. @param {CanvasRenderingContext2D} pen @param {Element} element @param {number} size @param {number} width @param {number} top */
function paragraph(pen, element, size, width, top) {
  /** @type {TextRun[][]} */
  const lines = [[]];
  for (const run of runsOf(pen, element, size)) {
    const line = lines[lines.length - 1];
    if (LINE_BREAK.test(line.at(-1)?.words ?? "") && widthOf([...line, run]) > width) lines.push([run]);
    else line.push(run);
  }
  const step = size * LINE_HEIGHT;
  const elements = lines.map((runs, index) => textLine(pen, runs, size, 0, top + index * step));
  return { elements, bottom: top + lines.length * step };
}

/** @param {CanvasRenderingContext2D} pen @param {number} width @param {number} top */
function legendRows(pen, width, top) {
  const height = LEGEND_SIZE * LINE_HEIGHT;
  let x = 0;
  let y = top;
  const elements = [...$("figure-legend").children].flatMap((entry) => {
    const symbol = entry.querySelector("svg");
    const scale = symbol ? height / symbol.viewBox.baseVal.height : 0;
    const indent = symbol ? symbol.viewBox.baseVal.width * scale + 4 : 0;
    const runs = runsOf(pen, entry, LEGEND_SIZE);
    if (!symbol) runs[0].words += " "; // Between a Pod's letter and its name.
    if (x + indent + widthOf(runs) > width) [x, y] = [0, y + height];
    const left = x;
    x += indent + widthOf(runs) + MARGIN;
    const words = textLine(pen, runs, LEGEND_SIZE, left + indent, y);
    if (!symbol) return [words];
    return [
      make("g", { transform: `translate(${left} ${y + 1}) scale(${scale})` }, ...copyChildren(pen, symbol)),
      words,
    ];
  });
  return { elements, bottom: y + height };
}

/** @param {TextRun[]} runs */
const widthOf = (runs) => runs.reduce((sum, run) => sum + run.width, 0);
