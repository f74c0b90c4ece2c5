// @ts-check
// The terminal's screen, drawn by xterm.js.

/** @import { Screen } from "./terminal.js" */
/** @import { Connection } from "./workspace.js" */

import { make } from "../shared/dom.js";
import { keepingTopRow, moreButton, showExplanationsFromStart } from "./terminal_scroll.js";

const OPTIONS = {
  scrollback: 3000,
  theme: { background: "#14171c", foreground: "#e8eaed" },
  minimumContrastRatio: 4.5,
};
const REVERSE_WRAPAROUND = "\x1b[?45h"; // The shell moves left with backspaces, also across the rows of a long command.
const END_OF_LINE = "\x05";
const READER_LABEL = "Enable screen reader mode for the terminal. Press Shift-Tab to leave it.";

/** @param {Connection} connection @param {(keys: string) => void} send @returns {Promise<Screen>} */
export async function loadXterm({ addressOf, ask }, send) {
  const [{ Terminal }, { FitAddon }] = await Promise.all([
    import(addressOf("others/xterm.js")),
    import(addressOf("others/fit.js")),
    new Promise((onload, onerror) => {
      document.head.append(make("link", { rel: "stylesheet", href: addressOf("others/xterm.css"), onload, onerror }));
    }),
  ]);
  const terminal = new Terminal(OPTIONS);
  const fitAddon = new FitAddon();
  terminal.loadAddon(fitAddon);
  terminal.attachCustomKeyEventHandler(
    (/** @type {KeyboardEvent} */ event) => !isForBrowser(event, terminal.hasSelection()),
  );
  terminal.write(REVERSE_WRAPAROUND);
  terminal.onData((/** @type {string} */ keys) =>
    send(wouldOverwriteCommand(keys, terminal.buffer.active) ? END_OF_LINE + keys : keys),
  );
  terminal.onResize(() => ask("resize", { columns: terminal.cols }));
  ignoreControlSequences(terminal.parser);
  showExplanationsFromStart(terminal);

  const enableReader = () => {
    terminal.options.screenReaderMode = true;
    terminal.focus();
  };
  const element = make(
    "div",
    { id: "screen" },
    make("button", { type: "button", id: "reader", onclick: enableReader }, READER_LABEL),
    moreButton(terminal),
  );
  return {
    element,
    write: (text) => terminal.write(text),
    focus: () => terminal.focus(),
    scrollToBottom: () => terminal.scrollToBottom(),
    fit() {
      terminal.options = fontOf(element);
      if (!terminal.element) terminal.open(element);
      keepingTopRow(terminal, () => fitAddon.fit());
    },
  };
}

/** After Enter or Ctrl-C, the output begins in the row below the cursor. @param {string} keys @param {any} buffer */
function wouldOverwriteCommand(keys, buffer) {
  const nextRow = buffer.getLine(buffer.baseY + buffer.cursorY + 1);
  return ["\r", "\x03"].includes(keys) && Boolean(nextRow?.translateToString().trim());
}

/** The options for the element's font. xterm.js multiplies `lineHeight` by the font's height. @param {HTMLElement} element */
function fontOf(element) {
  const { fontFamily, fontSize, lineHeight } = getComputedStyle(element);
  const sample = element.appendChild(make("span", {}, "W"));
  const ratio = (Number.parseFloat(lineHeight) + 0.1) / sample.offsetHeight; // It rounds the product down.
  sample.remove();
  return { fontFamily, fontSize: Number.parseFloat(fontSize), lineHeight: Math.max(1, ratio) };
}

/** Leaving by keyboard, reloading, pasting and copying. @param {KeyboardEvent} event @param {boolean} hasSelection */
function isForBrowser({ key, shiftKey, ctrlKey }, hasSelection) {
  if (key === "Tab") return shiftKey;
  if (key === "v") return ctrlKey;
  if (key === "c") return ctrlKey && hasSelection;
  return /^F\d/.test(key);
}

/** A log can contain any bytes. They must not create a link, change the palette, or type a reply. @param {any} parser */
function ignoreControlSequences(parser) {
  const ignore = () => true;
  for (const number of [4, 8, 10, 11, 12]) parser.registerOscHandler(number, ignore);
  for (const prefix of [undefined, "?", ">"]) {
    for (const query of [{ final: "c" }, { final: "n" }, { intermediates: "$", final: "p" }]) {
      parser.registerCsiHandler({ prefix, ...query }, ignore);
    }
  }
  parser.registerDcsHandler({ intermediates: "$", final: "q" }, ignore);
}
