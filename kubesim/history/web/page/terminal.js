// The student's shell under the cluster. Echo, history and Tab are the shell's; this end sends keys and shows lines.
// No program there draws a full screen, so of all escape sequences only those that edit one line are needed.

import { make } from "./dom.js";

const LINES_MAX = 2000, QUICK_MS = 60, SLOW_MS = 1000;
const KEYS = { Enter: "\r", Backspace: "\x7f", Tab: "\t", Delete: "\x1b[3~", ArrowUp: "\x1b[A", ArrowDown: "\x1b[B", ArrowRight: "\x1b[C", ArrowLeft: "\x1b[D", Home: "\x01", End: "\x05" };

export class Terminal {
  constructor(root, ask) {
    Object.assign(this, { root, ask, keys: "", waiting: [], after: 0, line: "", column: 0, wait: QUICK_MS });
    [this.past, this.before, this.behind] = [make("div"), make("span"), make("span")];
    // The field is the cursor: a phone opens its keyboard for it, and what is pasted lands in it.
    const typed = (event) => { if (!event.isComposing) { this.type(this.field.value); this.field.value = ""; } };
    this.field = make("textarea", { rows: 1, "aria-label": "Terminal; press Escape to leave", autocapitalize: "off", autocomplete: "off", spellcheck: "false", oninput: typed, oncompositionend: typed, onkeydown: (event) => this.#key(event) });
    this.screen = make("div", { class: "screen", role: "log", onclick: () => getSelection().isCollapsed && this.field.focus() }, this.past, make("div", {}, this.before, this.field, this.behind));
    this.stop = make("button", { type: "button", class: "act-on stop", title: "Interrupt the running command", onclick: () => { this.type("\x03"); this.field.focus(); } }, "Ctrl-C");
    root.append(this.screen, this.stop);
    new ResizeObserver(() => { this.screen.scrollTop = this.screen.scrollHeight; }).observe(root);
  }

  show(isShown = this.root.hidden) {
    this.root.hidden = !isShown;
    if (isShown) this.type("");
  }

  // Each line of the commands waits for its prompt, so that it stands above what it prints.
  run(commands = "") {
    if (commands) { this.waiting.push(...commands.split("\n")); this.keys += /[$#>] $|^$/.test(this.line) ? "" : "\x05\x15"; }
    this.show(true);
    this.field.focus();
  }

  type(keys) {
    if (keys === "\x03") this.waiting = [];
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
    const { keys, after, shell } = this;
    Object.assign(this, { keys: "", isAsking: true });
    try {
      const answer = await this.ask("do/terminal", { keys, after, shell });
      Object.assign(this, { after: answer.next, shell: answer.shell, wait: answer.text ? QUICK_MS : Math.min(SLOW_MS, this.wait * 1.5) });
      if (answer.text) this.#print(answer.text);
      this.#edit(answer.file);
      if (this.waiting.length && /[$#>] $/.test(this.line)) this.keys += `${this.waiting.shift()}\r`;
    } catch (error) {
      this.wait = SLOW_MS;
      if (keys) this.#print(`\r\nNot sent: ${error instanceof TypeError ? "the cluster is not running" : error.message}\r\n`);
    }
    this.isAsking = false;
    this.timer = setTimeout(() => this.#exchange(), this.keys ? 0 : this.wait);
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

  // `kubectl edit` and `vi` wait for this editor. It closes when the shell has the text, so none is lost.
  #edit(file) {
    if (file?.number === this.edited) return;
    this.edited = file?.number;
    this.editor?.remove();
    if (!file) { this.field.focus(); return; }
    const area = make("textarea", { "aria-label": file.path, spellcheck: "false", wrap: "off" }, file.text), title = make("h2", {}, file.path);
    const end = (text) => this.ask("do/terminal/edited", { text }).then(() => this.type(""), (error) => { title.textContent = error.message; });
    this.editor = make("dialog", { class: "editor", onclose: ({ target }) => target.isConnected && target.showModal() }, title, area, make("p", { class: "acts" },
      make("button", { type: "button", class: "act-on is-main", onclick: () => end(area.value) }, "Save"), make("button", { type: "button", class: "act-on", onclick: () => end(null) }, "Discard")));
    this.root.append(this.editor);
    this.editor.showModal();
  }
}
