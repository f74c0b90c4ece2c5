// @ts-check
// A message over the figure. It disappears after a click, or after a while.

import { $, make } from "./dom.js";
import { messageElements } from "./prose.js";

const SHOWN_MILLISECONDS = 20_000;

/** @param {string} text */
export function showMessage(text, isError = false) {
  const words = make("span", {}, ...messageElements(text));
  $("message").replaceChildren(words);
  $("message").classList.toggle("is-error", isError);
  $("message").onclick = () => words.remove();
  setTimeout(() => words.remove(), SHOWN_MILLISECONDS);
}

/** @param {string} text */
export const showError = (text) => showMessage(text, true);
