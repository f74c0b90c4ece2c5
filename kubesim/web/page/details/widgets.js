// @ts-check
// The building blocks of the components' views. Their styles are in widgets.css.

import { make } from "../shared/dom.js";
import { span } from "../shared/words.js";

/** @typedef {Node | string | undefined} Child */

/** A section with a caption. @param {string} caption @param {Child[]} children */
export const column = (caption, ...children) =>
  make("div", { class: "column", role: "group", "aria-label": caption }, heading(caption), ...children);

/** @param {string} text */
export const heading = (text) => make("h3", { class: "caption" }, text);

/** A card. A current one is highlighted. @param {boolean} isCurrent @param {Child[]} children */
export const card = (isCurrent, ...children) =>
  make("div", { class: isCurrent ? "card is-current" : "card" }, ...children);

/** @param {"" | "running" | "waiting" | "failed" | "current"} state @param {Child[]} children */
export const chip = (state, ...children) => make("span", { class: state ? `chip is-${state}` : "chip" }, ...children);

/** Secondary text. @param {Child[]} children */
export const note = (...children) => make("small", {}, ...children);

/** Counts the items that a list leaves out. */
export const more = (count = 0) => (count > 0 ? note(`and ${count} more`) : "");

/** A list of names and values. Rows without a value are left out. @param {[string, ...Child[]][]} rows */
export function facts(rows) {
  const given = rows.filter(([, ...value]) => value.some(Boolean));
  return make(
    "dl",
    { class: "facts" },
    ...given.flatMap(([name, ...value]) => [make("dt", {}, name), make("dd", {}, ...value)]),
  );
}

/** The time until `due`, such as `3 min 32 s`. It runs with the clock. @param {number} due */
export const timeUntil = (due) => make("span", { "data-until": due });

/** The time since `begin`. It runs with the clock. @param {number} begin */
export const timeSince = (begin) => make("span", { "data-since": begin });

/** Updates the running times below `root`. @param {HTMLElement} root @param {number} t */
export function updateTimes(root, t) {
  for (const element of root.querySelectorAll("[data-until], [data-since]")) {
    const until = element.getAttribute("data-until");
    const seconds = until === null ? t - Number(element.getAttribute("data-since")) : Number(until) - t;
    let text =
      seconds > 0.0005 && seconds < 0.5 && until ? `${Math.round(seconds * 1000)} ms` : span(Math.max(0, seconds));
    if (element.hasAttribute("data-tenths")) text = `${Math.max(0, seconds).toFixed(1)} s`;
    if (element.textContent !== text) element.textContent = text;
  }
}

/**
 * Gives an element new children. Unchanged nodes stay, with their focus, selection and scroll position. An equal button
 * keeps its handler, so its markup must identify what it does.
 * @param {HTMLElement} element @param {Child[]} children
 */
export function redraw(element, children) {
  const controls = () => [...element.querySelectorAll("button, summary")];
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  const place = element.contains(focused) ? controls().indexOf(focused) : -1;
  updateChildren(element, make("div", {}, ...children));
  if (place < 0 || focused.isConnected) return;
  const now = controls();
  const same = now.find((control) => control.getAttribute("data-key") === focused.dataset.key);
  const successor = same ?? now[place] ?? element.closest("[tabindex]");
  if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
}

/** @param {Element} element @param {Element} fresh */
function updateChildren(element, fresh) {
  const old = [...element.childNodes];
  const wanted = [...fresh.childNodes];
  for (const node of old.slice(wanted.length)) node.remove();
  for (const [index, node] of wanted.entries()) {
    if (old[index]) updateNode(old[index], node);
    else element.append(node);
  }
}

/** @param {ChildNode} node @param {ChildNode} fresh */
function updateNode(node, fresh) {
  if (node.isEqualNode(fresh)) return;
  const isReusable = node.nodeName === fresh.nodeName && node.nodeName !== "BUTTON";
  if (!(isReusable && node instanceof Element && fresh instanceof Element)) return node.replaceWith(fresh);
  for (const name of node.getAttributeNames()) {
    if (name !== "open" && !fresh.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) node.setAttribute(name, value);
  updateChildren(node, fresh);
}
