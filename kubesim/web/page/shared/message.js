// @ts-check
// A message over the figure. It disappears after a click, or after a while.

import { $ } from "./dom.js";

const SHOWN_MILLISECONDS = 20_000;

/** @param {string} text */
export function showMessage(text, isError = false) {
  const words = new Text(text);
  $("message").replaceChildren(words);
  $("message").classList.toggle("is-error", isError);
  $("message").onclick = () => words.remove();
  setTimeout(() => words.remove(), SHOWN_MILLISECONDS);
}

/** @param {string} text */
export const showError = (text) => showMessage(text, true);
