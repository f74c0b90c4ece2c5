// @ts-check
// The terminal panel. It sends keys and shows output; the cluster's shell handles echo, history, Tab and Ctrl-C.
// xterm.js draws it. While that is being fetched, or if it is not available, a plain screen does.

/** @import { Connection } from "./workspace.js" */

import { make } from "../shared/dom.js";
import { reveal } from "./panels.js";
import { PlainScreen } from "./terminal_plain.js";
import { ShellOutput } from "./shell_output.js";
import { loadXterm } from "./terminal_xterm.js";

/**
 * @typedef {object} Screen
 * @property {HTMLElement} element
 * @property {(text: string) => void} write
 * @property {() => void} fit Adapts it to the size of its element, which is visible.
 * @property {() => void} focus
 * @property {() => void} scrollToBottom
 */

// The keys that an on-screen keyboard lacks or hides.
const SOFT_KEYS = {
  Tab: "\t",
  "Ctrl-C": "\x03",
  "Ctrl-D": "\x04",
  "↑": "\x1b[A",
  "↓": "\x1b[B",
  "←": "\x1b[D",
  "→": "\x1b[C",
  "-": "-",
  "/": "/",
  "|": "|",
};
const SHOWS_PRESENT = "The figure shows an earlier state. This terminal always shows the present.";
const IS_AHEAD = "The figure is replaying recent changes. The terminal and the panel show the present.";
const REPLAYED_CHARACTERS_MAX = 200_000;

export class Terminal {
  #place;
  #connection;
  #commands;
  /** @type {Screen} */ #screen;
  #output = ""; // What the plain screen has shown, for xterm.js to show again.
  #isLoading = false;

  /** @param {HTMLElement} place @param {Connection} connection */
  constructor(place, connection) {
    this.#place = place;
    this.#connection = connection;
    this.#commands = new ShellOutput(place);
    this.#screen = new PlainScreen((keys) => this.#send(keys));
    const keepFocus = (/** @type {Event} */ event) => event.preventDefault();
    const buttons = Object.entries(SOFT_KEYS).map(([name, keys]) =>
      make("button", { type: "button", onpointerdown: keepFocus, onclick: () => this.#send(keys) }, name),
    );
    const hint = make("span", { id: "leave-hint" }, "Shift-Tab leaves the terminal");
    const present = make("p", { id: "present-note" }, SHOWS_PRESENT);
    const ahead = make("p", { id: "ahead-note" }, IS_AHEAD);
    place.append(present, ahead, this.#screen.element, hint, make("div", { id: "soft-keys" }, ...buttons));
    connection.hearers.out = (text) => this.#write(text);
  }

  begin() {
    new ResizeObserver(() => this.#fit()).observe(this.#place);
    this.#place.addEventListener("opened", () => this.focus());
    if (!this.#place.hidden) this.focus();
  }

  // Connects to the shell, and changes to xterm.js as soon as that has loaded.
  async load() {
    if (this.#isLoading) return;
    this.#isLoading = true;
    this.#connection.attach?.();
    if (!(await this.#connection.hasPackages())) return;
    const screen = await loadXterm(this.#connection, (keys) => this.#send(keys)).catch(() => undefined);
    if (!screen) return;
    const hadFocus = this.#screen.element.contains(document.activeElement);
    this.#screen.element.replaceWith(screen.element);
    this.#screen = screen;
    this.#fit();
    screen.write(this.#output);
    if (hadFocus) screen.focus();
  }

  focus() {
    reveal("terminal");
    this.#fit();
    if (matchMedia("(pointer: coarse)").matches) return; // An on-screen keyboard would cover the output.
    this.#screen.focus();
  }

  /**
   * The shell enters the lines one at a time, each at its prompt.
   * @param {string} commands @param {{atOnce?: boolean, keepsLine?: boolean}} options
   *   With `atOnce`, a second shell runs them if it is busy, and `keepsLine` keeps a half-typed command.
   */
  run(commands, options = {}) {
    this.focus();
    this.#screen.scrollToBottom();
    this.#connection.ask("run", { text: commands.toWellFormed(), ...options });
  }

  #fit() {
    if (!this.#place.offsetHeight) return;
    this.load();
    this.#screen.fit();
  }

  /** @param {string} keys */
  #send(keys) {
    this.#screen.scrollToBottom();
    this.#connection.ask("keys", { text: keys.toWellFormed() });
  }

  /** @param {string} text */
  #write(text) {
    if (this.#screen instanceof PlainScreen) this.#output = (this.#output + text).slice(-REPLAYED_CHARACTERS_MAX);
    this.#screen.write(text);
    this.#commands.read(text);
  }
}
