// The student's shell under the cluster. Echo, history and Tab are the shell's; this end sends keys and shows lines.
// No program there draws a full screen, so of all escape sequences only those that edit one line are needed.

import { CodeEditor } from "./code_editor.js";
import { make } from "../shared/dom.js";
import { addSplitter } from "../shared/splitter.js";

const LINES_MAX = 2000, QUICK_MS = 60, SLOW_MS = 1000;
const KEYS = { Enter: "\r", Backspace: "\x7f", Tab: "\t", Delete: "\x1b[3~", ArrowUp: "\x1b[A", ArrowDown: "\x1b[B", ArrowRight: "\x1b[C", ArrowLeft: "\x1b[D", Home: "\x01", End: "\x05" };

export class Terminal {
  constructor(root, ask) {
    Object.assign(this, { root, ask, keys: "", commands: "", after: 0, line: "", column: 0, wait: QUICK_MS });
    [this.past, this.before, this.behind] = [make("div"), make("span"), make("span")];
    // The field is the cursor: a phone opens its keyboard for it, and what is pasted lands in it.
    const typed = (event) => { if (!event.isComposing) { this.type(this.field.value); this.field.value = ""; } };
    this.field = make("textarea", { rows: 1, "aria-label": "Terminal; press Escape to leave", autocapitalize: "off", autocomplete: "off", spellcheck: "false", oninput: typed, oncompositionend: typed, onkeydown: (event) => this.#key(event) });
    this.screen = make("div", { class: "screen", role: "log", onclick: () => getSelection().isCollapsed && this.field.focus() }, this.past, make("div", {}, this.before, this.field, this.behind));
    this.stop = make("button", { type: "button", class: "act-on stop", title: "Interrupt the running command", onclick: () => { this.type("\x03"); this.field.focus(); } }, "Ctrl-C");
    root.append(this.screen, this.stop);
    addSplitter(root, { edge: "top", name: "terminal-height", label: "Resize the terminal" });
    new ResizeObserver(() => { this.screen.scrollTop = this.screen.scrollHeight; }).observe(root);
  }

  show(isShown = this.root.hidden) {
    this.root.hidden = !isShown;
    if (isShown) this.type("");
  }

  // The shell enters the commands one at a time, each at its prompt.
  run(commands = "") {
    if (commands) this.commands += `${commands}\n`;
    this.show(true);
    this.field.focus();
  }

  type(keys) {
    this.keys += keys.replaceAll("\n", "\r");
    this.wait = QUICK_MS;
    this.screen.scrollTop = this.screen.scrollHeight;
    this.#exchange();
  }

  #key(event) {
    if (event.key === "Escape") this.stop.focus();
    const isLeaving = event.key === "Tab" && (event.shiftKey || /[$#] $/.test(this.line)); // There is nothing to complete.
    const keys = event.ctrlKey ? /^[acdeklu]$/.test(event.key) && String.fromCharCode(event.key.charCodeAt(0) & 31) : KEYS[event.key];
    if (!keys || isLeaving || event.isComposing) return;
    event.preventDefault();
    this.type(keys);
  }

  // One request at a time, so that keys keep their order; ever more seldom while nothing is printed.
  async #exchange() {
    if (this.isAsking || this.root.hidden) return;
    clearTimeout(this.timer);
    const { keys, commands, after, shell } = this;
    Object.assign(this, { keys: "", commands: "", isAsking: true });
    try {
      const answer = await this.ask("do/terminal", { keys, run: commands, after, shell });
      Object.assign(this, { after: answer.next, shell: answer.shell, wait: answer.text ? QUICK_MS : Math.min(SLOW_MS, this.wait * 1.5) });
      if (answer.text) this.#print(answer.text);
      this.#edit(answer.file);
    } catch (error) {
      this.wait = SLOW_MS;
      if (keys || commands) this.#print(`\r\nNot sent: ${error instanceof TypeError ? "the cluster is not running" : error.message}\r\n`);
    }
    this.isAsking = false;
    this.timer = setTimeout(() => this.#exchange(), this.keys || this.commands ? 0 : this.wait);
  }

  #print(text) {
    const isAtEnd = this.screen.scrollHeight - this.screen.scrollTop - this.screen.clientHeight < 24;
    for (const [piece, count, command] of text.matchAll(/\x1b\[([\d;?]*)([@-~])|[\0-\x08\n-\x1f]|[^\0-\x08\n-\x1f]+/g)) {
      if (piece === "\n") { this.past.append(make("div", {}, this.line || " ")); Object.assign(this, { line: "", column: 0 }); }
      else if (piece === "\r" || command === "H") this.column = 0;
      else if (piece === "\b" || command === "D") this.column = Math.max(0, this.column - (Number(count) || 1));
      else if (command === "C") this.column = Math.min(this.line.length, this.column + (Number(count) || 1));
      else if (command === "K" || command === "J") { this.line = this.line.slice(0, this.column); if (command === "J" && count) this.past.replaceChildren(); }
      else if (piece >= " " || piece[0] === "\t") { this.line = this.line.slice(0, this.column) + piece + this.line.slice(this.column + piece.length); this.column += piece.length; }
    }
    while (this.past.children.length > LINES_MAX) this.past.firstChild.remove();
    [this.before.textContent, this.behind.textContent] = [this.line.slice(0, this.column), this.line.slice(this.column)];
    if (isAtEnd) this.screen.scrollTop = this.screen.scrollHeight;
  }

  // `kubectl edit` and `vi` wait for this editor. It closes only when the shell has the text, so none is lost.
  #edit(file) {
    if (file?.number === this.edited) return;
    this.edited = file?.number;
    this.editor?.remove();
    if (!file) { this.field.focus(); return; }
    let written = null; // The text at the last `:w`.
    const title = make("h2", {}, file.path);
    const close = (isSaved) => this.ask("do/terminal/edited", { text: isSaved ? code.text : written })
      .then(() => this.type(""), (error) => { title.textContent = error.message; });
    const code = new CodeEditor({ save: () => { written = code.text; }, close });
    const buttons = make("p", { class: "acts" },
      make("button", { type: "button", class: "act-on is-main", onclick: () => close(true) }, "Save and close"),
      make("button", { type: "button", class: "act-on", onclick: () => close(false) }, "Cancel"));
    const onkeydown = (event) => { if (event.key === "Escape") event.preventDefault(); }; // It would close the dialog.
    const onclose = ({ target }) => target.isConnected && target.showModal();
    this.editor = make("dialog", { class: "editor", "aria-label": "Editor", onkeydown, onclose }, title, code.element, buttons);
    code.text = file.text;
    document.body.append(this.editor);
    this.editor.showModal();
    code.load();
  }
}
