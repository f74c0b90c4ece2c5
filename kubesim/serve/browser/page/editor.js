// The editor: a file of the student's home, which is saved as it is typed; or the one that `kubectl edit` or `vi` waits
// for. It is a plain textarea, so that keyboards on screen, screen readers and undo work as everywhere.

import { make } from "../dom.js";
import { ask, hearers } from "./cluster.js";
import { reveal, tell } from "./panels.js";

const FIRST_FILE = "manifest.yaml";
const QUIET_SECONDS = 0.5;

const button = (text, onclick) => make("button", { type: "button", class: "act-on", onclick }, text);
const quoted = (path) => (/^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`);

export class Editor {
  path = FIRST_FILE;
  saved = "";
  problems = [];
  awaited; // The path of the file that a command waits for.

  constructor(place, terminal) {
    this.place = place;
    this.terminal = terminal;
    this.files = make("select", { class: "act-on", "aria-label": "File", onchange: () => this.open(this.files.value) });
    this.tools = make("p", { class: "file-bar" }, this.files, button("New file", () => this.create()), button("Apply", () => this.apply()));
    this.waiting = make("p", { class: "file-bar", hidden: true }, make("code"), button("Cancel", () => ask("edited", { text: null })), button("Save and close", () => this.finish()));
    this.numbers = make("div", { id: "numbers", "aria-hidden": "true" });
    this.area = make("textarea", {
      id: "source", "aria-label": "File contents. Press Escape, then Tab, to leave.", wrap: "off", spellcheck: "false", autocapitalize: "off", autocorrect: "off",
      placeholder: "Write or paste a manifest.", oninput: () => this.changed(), onkeydown: (event) => this.press(event), onblur: () => this.save(),
      onscroll: () => { this.numbers.scrollTop = this.area.scrollTop; },
    });
    this.list = make("ul", { id: "problems", "aria-label": "Problems", "aria-live": "polite" });
    place.append(this.tools, this.waiting, this.numbers, this.area, this.list);
    hearers.edit = (file) => this.serve(file);
  }

  get text() { return this.area.value.toWellFormed(); }

  // Commands write files too, so it looks again and again while it is seen.
  async begin() {
    this.path = (await ask("files"))[0] ?? FIRST_FILE;
    if (this.awaited) reveal("editor"); // Since before a reload.
    await this.refresh();
    setInterval(() => this.place.hidden || document.hidden || this.refresh(), QUIET_SECONDS * 1000);
  }

  async refresh() {
    const { path, saved } = this, [paths, text] = await Promise.all([ask("files"), ask("read", { path })]);
    if (this.awaited || path !== this.path || saved !== this.saved || this.text !== saved) return;
    const names = [...new Set([...paths, path])].sort();
    if (String(names) !== String([...this.files.options].map((option) => option.value))) this.files.replaceChildren(...names.map((name) => make("option", { value: name }, name)));
    if (this.files.value !== path) this.files.value = path;
    if ((text ?? "").replace(/\r\n?/g, "\n") !== saved) this.show(text ?? "");
  }

  show(text) {
    this.area.value = text;
    this.area.setSelectionRange(0, 0);
    this.saved = this.text;
    this.check();
  }

  async open(path) {
    await this.save();
    this.path = path;
    this.show("");
    await this.refresh();
  }

  async create() {
    const path = prompt("Name of the new file", "new.yaml")?.trim();
    if (path) await this.open(path);
    this.area.focus();
  }

  async save() {
    if (this.awaited || this.text === this.saved) return;
    const { path, text } = this;
    await ask("write", { path, text }).then(() => { this.saved = text; }, (error) => tell(`${path} could not be saved: ${error.message}`));
  }

  async apply() {
    await this.save();
    this.terminal.run(`kubectl apply -f ${this.path.startsWith("/") ? "" : "~/"}${quoted(this.path)}`);
  }

  // A command begins to wait for a file, or (null) has ended.
  serve(file) {
    this.save();
    if (file) this.wasHidden = this.place.hidden;
    this.awaited = file?.path;
    this.tools.hidden = Boolean(file);
    this.waiting.hidden = !file;
    this.waiting.firstChild.textContent = file?.path ?? "";
    this.show(file?.text ?? "");
    reveal(file || !this.wasHidden ? "editor" : "text");
    (file ? this.area : this.terminal).focus();
    if (!file) this.refresh();
  }

  finish() { return this.awaited ? ask("edited", { text: this.text }) : this.save(); }

  changed() {
    this.draw();
    clearTimeout(this.timer);
    this.timer = setTimeout(() => { this.save(); this.check(); }, QUIET_SECONDS * 1000);
  }

  async check() {
    this.problems = /\.(ya?ml|json)$/.test(this.awaited ?? this.path) ? await ask("problems", { text: this.text }) : [];
    this.list.replaceChildren(...this.problems.map(({ line, text }) => make("li", {}, make("button", { type: "button", onclick: () => this.goTo(line) }, `Line ${line}: ${text}`))));
    this.draw();
  }

  draw() {
    const isWrong = (line) => this.problems.some((problem) => problem.line === line);
    this.numbers.replaceChildren(...this.text.split("\n").map((_, at) => make("div", { class: isWrong(at + 1) && "is-failed" }, `${isWrong(at + 1) ? "✕ " : ""}${at + 1}`)));
    this.numbers.scrollTop = this.area.scrollTop;
  }

  goTo(line) {
    const end = this.text.split("\n").slice(0, line).join("\n").length;
    this.area.setSelectionRange(end, end);
    this.area.focus();
    this.area.scrollTop = (line - 3) * this.numbers.firstChild.offsetHeight;
  }

  // YAML wants blanks for Tab, and a new line as deep as the one before. `insertText` is what undo knows of.
  press(event) {
    const { value, selectionStart, selectionEnd } = this.area, begins = value.slice(0, selectionStart).lastIndexOf("\n") + 1;
    const line = value.slice(begins, selectionStart), leaves = this.lastKey === "Escape";
    const insert = (text) => document.execCommand("insertText", false, text);
    if (event.key !== "Shift") this.lastKey = event.key;
    if (event.key === "s" && (event.ctrlKey || event.metaKey)) this.finish();
    else if (event.key === "Enter" && !event.isComposing) insert(`\n${" ".repeat(line.match(/^ *(- )?/)[0].length + (line.endsWith(":") ? 2 : 0))}`);
    else if (event.key !== "Tab" || leaves) return;
    else if (selectionStart === selectionEnd && !event.shiftKey) insert("  ");
    else {
      const lines = value.slice(begins, selectionEnd), moved = event.shiftKey ? lines.replace(/^ {1,2}/gm, "") : lines.replace(/^(?=.)/gm, "  ");
      this.area.setSelectionRange(begins, selectionEnd);
      insert(moved);
      if (selectionStart !== selectionEnd) this.area.setSelectionRange(begins, begins + moved.length);
    }
    event.preventDefault();
  }
}
