// The terminal: xterm.js draws, and the shell in the worker does all else (echo, history, Tab, Ctrl-C).

import { make } from "../shared/dom.js";
import { FitAddon } from "../others/fit.js";
import { Terminal } from "../others/xterm.js";
import { ask, hearers } from "./cluster.js";
import { fileOf } from "./link.js";
import { reveal } from "./panels.js";

// What a keyboard on screen lacks or hides.
const KEYS = { Tab: "\t", "Ctrl-C": "\x03", "Ctrl-D": "\x04", "↑": "\x1b[A", "↓": "\x1b[B", "←": "\x1b[D", "→": "\x1b[C", "-": "-", "/": "/", "|": "|" };

export function showTerminal(place) {
  const terminal = new Terminal({
    fontFamily: getComputedStyle(place).getPropertyValue("--mono"), fontSize: 13, lineHeight: 1.15, scrollback: 3000,
    theme: { background: "#14171c", foreground: "#e8eaed" }, minimumContrastRatio: 4.5,
  });
  const fit = new FitAddon(), screen = make("div", { id: "screen" });
  const send = (text) => ask("keys", { text: text.toWellFormed() });
  const key = ([name, text]) => make("button", { type: "button", onpointerdown: (event) => event.preventDefault(), onclick: () => terminal.input(text) }, name);
  const reader = make("button", { type: "button", id: "reader", onclick() { terminal.options.screenReaderMode = true; terminal.focus(); } }, "Enable screen reader mode for the terminal. Press Shift-Tab to leave it.");
  const styled = new Promise((onload) => { document.head.append(make("link", { rel: "stylesheet", href: fileOf("others/xterm.css"), onload, onerror: onload })); });
  place.append(reader, screen, make("div", { id: "soft-keys" }, ...Object.entries(KEYS).map(key)));
  terminal.loadAddon(fit);
  terminal.attachCustomKeyEventHandler((event) => !isForBrowser(event, terminal));
  terminal.onData(send);
  terminal.onResize(({ cols }) => ask("resize", { columns: cols }));
  keepToText(terminal.parser);
  hearers.out = (text) => terminal.write(text);

  // It can measure its letters only while it is seen.
  function layOut() {
    if (!screen.offsetHeight) return;
    if (!terminal.element) terminal.open(screen);
    fit.fit();
  }
  function focus() {
    reveal("terminal");
    layOut();
    if (matchMedia("(pointer: coarse)").matches) return; // A keyboard on screen would cover what there is to read.
    terminal.focus();
  }
  return {
    focus,
    async begin() {
      await styled;
      new ResizeObserver(layOut).observe(screen);
      if (!place.hidden) focus();
    },
    run(command) {
      focus();
      terminal.scrollToBottom();
      ask("run", { text: command.toWellFormed() });
    },
  };
}

// Leaving by keyboard, reloading, pasting, and copying what is selected.
function isForBrowser({ key, shiftKey, ctrlKey }, terminal) {
  return (key === "Tab" && shiftKey) || /^F\d/.test(key) || (ctrlKey && (key === "v" || (key === "c" && terminal.hasSelection())));
}

// A log may hold any bytes. None of them makes a link, changes the palette, or has the terminal type an answer.
function keepToText(parser) {
  const swallow = () => true;
  for (const number of [4, 8, 10, 11, 12]) parser.registerOscHandler(number, swallow);
  for (const prefix of [undefined, "?", ">"]) {
    for (const question of [{ final: "c" }, { final: "n" }, { intermediates: "$", final: "p" }]) parser.registerCsiHandler({ prefix, ...question }, swallow);
  }
  parser.registerDcsHandler({ intermediates: "$", final: "q" }, swallow);
}
