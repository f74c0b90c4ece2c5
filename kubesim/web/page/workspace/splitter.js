// @ts-check
// A handle on the edge of a pane that resizes it, by dragging or with the arrow keys. The browser remembers the size.

import { make } from "../shared/dom.js";
import { loadPreference, savePreference } from "../shared/preferences.js";

const STEP_PIXELS = 24;
const PIXELS_MIN = 96;
const SHARE_MAX = 0.8; // Of the window.
// For each edge: whether the pane's width changes, and whether it grows towards larger coordinates.
const EDGES = {
  right: { isWidth: true, sign: 1 },
  top: { isWidth: false, sign: -1 },
};

/**
 * The size is the custom property `--NAME` of the root element. Enter or a double click restores its default.
 * @param {HTMLElement} pane
 * @param {{edge: keyof typeof EDGES, name: string, label: string}} options
 */
export function addSplitter(pane, { edge, name, label }) {
  const { isWidth, sign } = EDGES[edge];
  const [decreaseKey, increaseKey] = isWidth ? ["ArrowLeft", "ArrowRight"] : ["ArrowUp", "ArrowDown"];
  const size = () => (isWidth ? pane.offsetWidth : pane.offsetHeight);
  const available = () => (isWidth ? innerWidth : innerHeight);
  const position = (/** @type {PointerEvent} */ event) => (isWidth ? event.clientX : event.clientY);

  /** @param {number} pixels 0 for the default. */
  function resize(pixels) {
    const value = pixels ? `clamp(${PIXELS_MIN}px, ${pixels}px, ${SHARE_MAX * 100}${isWidth ? "vw" : "vh"})` : "";
    document.documentElement.style.setProperty(`--${name}`, value);
    savePreference(name, String(pixels));
  }

  /** @type {HTMLElement} */
  const handle = make("div", {
    class: `splitter at-${edge}`,
    role: "separator",
    tabindex: 0,
    title: `${label}: drag, or use the arrow keys`,
    "aria-label": label,
    "aria-orientation": isWidth ? "vertical" : "horizontal",
    "aria-valuenow": 0,
  });
  handle.ondblclick = () => resize(0);
  handle.onkeydown = (event) => {
    const direction = { [decreaseKey]: -1, [increaseKey]: 1 }[event.key];
    if (!direction && event.key !== "Enter") return;
    event.preventDefault();
    resize(direction ? size() + sign * direction * STEP_PIXELS : 0);
  };
  handle.onpointerdown = (down) => {
    const before = size();
    down.preventDefault();
    handle.setPointerCapture(down.pointerId);
    handle.onpointermove = (move) => resize(Math.max(PIXELS_MIN, before + sign * (position(move) - position(down))));
  };
  handle.onlostpointercapture = () => {
    handle.onpointermove = null;
  };
  new ResizeObserver(() =>
    handle.setAttribute("aria-valuenow", String(Math.round((100 * size()) / available()))),
  ).observe(pane);
  pane.append(handle);
  resize(Number(loadPreference(name)));
}
