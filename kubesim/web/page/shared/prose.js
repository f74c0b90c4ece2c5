// @ts-check
// Creates the elements of Markdown that Python has rendered (web/markdown.py), and of a plain message.

import { make, whole } from "./dom.js";

/** @typedef {string | any[]} ProseNode A text, or `[tag, attributes, ...children]`. */
/** @typedef {string | ProseNode[]} Prose Rendered Markdown, or a plain text. */

export const SAFE_LINK = /^(https?:\/\/|mailto:)/i;

/**
 * @param {Prose} prose
 * @returns {(string | Element)[]}
 */
export function proseElements(prose) {
  return typeof prose === "string" ? [prose] : prose.map(proseElement);
}

/** The same, but commands are ordinary code blocks. @param {Prose} prose */
export function proseWithoutRunButtons(prose) {
  const holder = make("div", {}, ...proseElements(prose));
  for (const button of holder.querySelectorAll("[data-command]")) button.replaceWith(...button.childNodes);
  return [...holder.childNodes];
}

/**
 * A message of the cluster, in which backticks enclose a command. Nothing else is markup.
 * @param {string} text @param {(words: string) => (string | Element)[]} plain Renders the text between the commands.
 */
export const messageElements = (text, plain = (words) => [words]) =>
  text
    .split(/`([^`]+)`/)
    .flatMap((part, index) => (index % 2 ? make("code", {}, ...unbrokenWords(part)) : plain(part)));

/** @param {ProseNode} node */
function proseElement(node) {
  if (typeof node === "string") return node;
  const [tag, attributes, ...children] = node;
  if (tag === "pre") return codeBlock(children.join(""), attributes.isCommand);
  const element = make(tag, attributes, ...proseElements(children));
  return tag === "table"
    ? make("div", { class: "wide", tabindex: 0, role: "group", "aria-label": "Table" }, element)
    : element;
}

/** A line break inside a word of a command would look like a space. @param {string} command */
export const unbrokenWords = (command) =>
  command.split(/(\S+)/).map((part) => (part.trim() ? make("span", { class: "word" }, ...whole(part)) : part));

/**
 * A page with a terminal listens for clicks on `data-command`.
 * @param {string} text
 * @param {boolean} isCommand
 */
function codeBlock(text, isCommand) {
  const code = make("code", {}, ...unbrokenWords(text));
  if (!isCommand) return make("pre", {}, code);
  const unfoldObservation = () => {
    const next = block.nextElementSibling;
    // A practice in parts unfolds it when the commands have finished.
    if (!next?.matches(".observation") || block.closest(".parts")) return;
    next.setAttribute("open", "");
    next.scrollIntoView({ block: "nearest" });
  };
  const properties = {
    type: "button",
    "data-command": text,
    title: "Run this in the terminal",
    onclick: unfoldObservation,
  };
  const block = make("pre", {}, make("button", properties, code));
  return block;
}
