// @ts-check
// `kubesim why` prints the cause first, and its answer is often taller than the terminal. This keeps its start in view.

import { make } from "../shared/dom.js";

const PROMPT = /^\S+ \$ /;
const ASKS_WHY = /^\S+ \$ (.*[;&])? *kubesim +why\b/;
const EMPTY_PROMPT = /^\S+ \$ *$/;

/** Whether the shell waits for a command in this line. @param {string} line */
export const isEmptyPrompt = (line) => EMPTY_PROMPT.test(line);

/**
 * The row of the last command before a prompt, if that is `kubesim why`, and otherwise -1.
 * @param {(row: number) => string} textAt @param {number} prompt
 */
export function rowOfQuestion(textAt, prompt) {
  let row = prompt - 1;
  while (row >= 0 && !PROMPT.test(textAt(row))) row -= 1;
  return row >= 0 && ASKS_WHY.test(textAt(row)) ? row : -1;
}

/** Scrolls back to `kubesim why` when it has finished. Further output scrolls down again. @param {any} terminal */
export function showExplanationsFromStart(terminal) {
  /** @type {{line: number, dispose: () => void} | undefined} The latest prompt. */
  let prompt;
  let isScrolledBack = false;
  const textAt = (/** @type {number} */ row) => terminal.buffer.active.getLine(row)?.translateToString() ?? "";
  terminal.onWriteParsed(() => {
    const { baseY, cursorY } = terminal.buffer.active;
    const row = baseY + cursorY;
    const isIdle = isEmptyPrompt(textAt(row));
    if (isIdle && row === prompt?.line) return;
    if (isScrolledBack) terminal.scrollToBottom();
    const question = isIdle ? rowOfQuestion(textAt, row) : -1;
    isScrolledBack = question >= 0 && question < baseY;
    if (isScrolledBack) terminal.scrollToLine(question);
    if (!isIdle) return;
    prompt?.dispose();
    prompt = terminal.registerMarker();
  });
}

/**
 * A terminal that loses rows drops them at the top, as when the figure grows after an eviction. While the prompt is out
 * of view, this keeps the top row instead.
 * @param {any} terminal @param {() => void} resize
 */
export function keepingTopRow(terminal, resize) {
  const { viewportY, baseY, cursorY } = terminal.buffer.active;
  const top = viewportY < baseY ? terminal.registerMarker(viewportY - baseY - cursorY) : undefined;
  resize();
  if (!top) return;
  requestAnimationFrame(() => {
    terminal.scrollToTop(); // xterm.js scrolls relative to its scroll bar, which a resize leaves out of step.
    terminal.scrollToLine(top.line);
    top.dispose();
  });
}

/** A button that shows the next page while the prompt is out of view. @param {any} terminal */
export function moreButton(terminal) {
  const showNextPage = () => {
    terminal.scrollPages(1);
    terminal.focus();
  };
  const button = make("button", { type: "button", id: "more-output", hidden: true, onclick: showNextPage }, "More ↓");
  terminal.onRender(() => {
    const { viewportY, baseY } = terminal.buffer.active;
    button.hidden = viewportY >= baseY;
  });
  return button;
}
