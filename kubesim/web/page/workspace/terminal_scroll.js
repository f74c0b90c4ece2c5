// @ts-check
// `kubesim why` prints the cause first, and its answer is often taller than the terminal. This keeps its start in view.

import { make } from "../shared/dom.js";

const ASKS_WHY = /^\S+ \$ +kubesim +why\b/;
const EMPTY_PROMPT = /^\S+ \$ *$/;

/** Scrolls back to a typed `kubesim why` when it has finished. The next key scrolls down again. @param {any} terminal */
export function showExplanationsFromStart(terminal) {
  /** @type {{line: number, dispose: () => void} | undefined} Where Enter was last pressed. */
  let command;
  const textAt = (/** @type {number} */ row) => terminal.buffer.active.getLine(row)?.translateToString() ?? "";
  terminal.onData((/** @type {string} */ keys) => {
    command?.dispose();
    command = keys === "\r" ? terminal.registerMarker() : undefined;
  });
  terminal.onWriteParsed(() => {
    const { baseY, cursorY } = terminal.buffer.active;
    const row = baseY + cursorY;
    if (!command || row === command.line || !EMPTY_PROMPT.test(textAt(row))) return;
    if (command.line < baseY && ASKS_WHY.test(textAt(command.line))) terminal.scrollToLine(command.line);
    command.dispose();
    command = undefined;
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
