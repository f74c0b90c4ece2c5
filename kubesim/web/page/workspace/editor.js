// The editor panel. It shows a file in the student's home directory, which is saved as it is typed, or the file that
// `kubectl edit` or `vi` is waiting for.

import { CodeEditor } from "./code_editor.js";
import { make } from "../shared/dom.js";
import { newFilePath, recoveryPath } from "./file_names.js";
import { startLine } from "./last_applied.js";
import { reveal, shownPanel, tell } from "./panels.js";

const FIRST_FILE = "manifest.yaml";
const QUIET_SECONDS = 0.5;

/** @type {(text: string, onclick: () => void, kind?: string) => HTMLElement} */
const button = (text, onclick, kind = "") => make("button", { type: "button", class: `act-on ${kind}`, onclick }, text);
const quoted = (/** @type {string} */ path) => (/^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`);

export class Editor {
  path = FIRST_FILE;
  isChosen = false; // Until the student chooses a file, the editor shows the first one that exists.
  saved = "";
  hasSaveFailed = false;
  awaitsCluster = false; // The last save has failed because the cluster was stopped.
  isClosing = false; // The user has closed the file that a command is waiting for.
  /** @type {string[]} The files of the home directory, at the last refresh. */
  paths = [];
  /** @type {string | undefined} The path of the file that a command is waiting for. */
  awaited;
  /** @type {string | undefined} The text of that file at the last `:w`. */
  written;

  /**
   * @param {HTMLElement} place
   * @param {import("./workspace.js").Connection} connection
   * @param {{run: (command: string, options: object) => void, focus: () => void}} terminal
   */
  constructor(place, connection, terminal) {
    this.ask = connection.ask;
    this.place = place;
    this.terminal = terminal;
    this.files = make("select", { class: "act-on", "aria-label": "File", onchange: () => this.open(this.files.value) });
    this.tools = make(
      "p",
      { class: "file-bar" },
      this.files,
      button("New file", () => this.create()),
      button("Apply", () => this.apply()),
    );
    const closers = [
      button("Cancel", () => this.close(false)),
      button("Save and close", () => this.close(true), "is-main"),
    ];
    this.waiting = make("p", { class: "file-bar", hidden: true }, make("code"), ...closers);
    this.code = new CodeEditor(connection, {
      change: () => this.changed(),
      save: () => this.write(),
      close: (isSaved) => this.close(isSaved),
      storedText: () => (this.awaited ? (this.written ?? this.saved) : undefined),
    });
    this.code.element.addEventListener("focusout", () => this.save());
    this.list = make("ul", { id: "problems", "aria-label": "Problems", "aria-live": "polite" });
    place.append(this.tools, this.waiting, this.code.element, this.list);
    new ResizeObserver(() => place.hidden || Promise.all([this.code.load(), this.refresh()])).observe(place);
    connection.hearers.edit = this.serve.bind(this);
    addEventListener("pagehide", () => this.save());
    addEventListener("beforeunload", (event) => {
      const losesText = (this.awaited || this.hasSaveFailed) && this.code.text !== this.saved;
      if (losesText) event.preventDefault(); // The browser then asks.
    });
  }

  // Commands write files too, so the editor polls while it is visible.
  begin() {
    if (this.awaited) reveal("editor"); // The command started before a reload.
    const isNeeded = () => this.awaitsCluster || !(this.place.hidden || document.hidden);
    setInterval(() => isNeeded() && this.refresh(), QUIET_SECONDS * 1000);
  }

  async refresh() {
    const { path, saved } = this;
    const [paths, text] = await Promise.all([this.ask("files"), this.ask("read", { path })]).catch(() => []);
    if (!paths) return; // The cluster is not running, which the figure reports.
    this.paths = paths;
    if (this.awaitsCluster) await this.save();
    if (this.awaited || path !== this.path || saved !== this.saved || this.code.text !== saved) return;
    if (!this.isChosen && text === null && paths.length) return this.open(paths[0]);
    const names = [...new Set([...paths, path])].sort();
    const listed = [...this.files.options].map((option) => option.value);
    if (String(names) !== String(listed))
      this.files.replaceChildren(...names.map((name) => make("option", { value: name }, name)));
    if (this.files.value !== path) this.files.value = path;
    if ((text ?? "").replace(/\r\n?/g, "\n") !== saved) this.show(text ?? "");
  }

  /** @param {string} text */
  show(text) {
    this.code.text = text;
    this.saved = this.code.text;
    this.check();
  }

  /** @param {string} path */
  async open(path) {
    const text = await this.ask("read", { path }).catch((error) => tell(`${path} could not be opened: ${error.message}`));
    await this.save();
    this.files.value = this.path;
    if (text === undefined || this.awaited) return;
    if (this.code.text !== this.saved && !confirm(`${this.path} is not saved. Discard your changes?`)) return;
    this.path = path;
    this.isChosen = true;
    this.files.value = path;
    this.show(text ?? "");
    await this.refresh();
  }

  async create() {
    let question = "Name of the new file", typed = "new.yaml";
    while ((typed = prompt(question, typed))) {
      const { path, problem } = newFilePath(typed);
      if (path) {
        await this.open(path);
        break;
      }
      question = problem;
    }
    this.code.focus();
  }

  async save() {
    const { path } = this;
    const { text } = this.code;
    this.awaitsCluster = false;
    if (this.awaited || text === this.saved) return;
    try {
      await this.ask("write", { path, text });
      if (path === this.path && !this.awaited) this.saved = text; // Another file may have been opened meanwhile.
      if (this.hasSaveFailed) tell("");
      this.hasSaveFailed = false;
    } catch (error) {
      this.hasSaveFailed = true;
      this.awaitsCluster = error.cause === "stopped";
      const next = this.awaitsCluster ? ". Keep this page open: it saves the file when the cluster starts." : "";
      tell(`${path} could not be saved: ${error.message}${next}`);
    }
  }

  write() {
    this.written = this.code.text;
    return this.save();
  }

  /** @param {boolean} isSaved */
  close(isSaved) {
    if (!this.awaited) return this.save();
    const text = isSaved ? this.code.text : (this.written ?? null);
    this.isClosing = true;
    return this.ask("edited", { text }).catch((error) => {
      this.isClosing = false;
      tell(`The editor could not be closed: ${error.message}`);
    });
  }

  async apply() {
    await this.save();
    if (this.code.text !== this.saved) return; // The notice says why it was not saved.
    this.terminal.run(`kubectl apply -f ${this.path.startsWith("/") ? "" : "~/"}${quoted(this.path)}`, { atOnce: true });
  }

  /** @param {{path: string, text: string} | null} file The file that a command now waits for; null when it has ended. */
  serve(file) {
    const isAbandoned = this.awaited && !this.isClosing && this.code.text !== this.saved;
    this.isClosing = false;
    if (isAbandoned) this.recover();
    else this.save();
    if (isAbandoned && !file) return;
    if (file && !this.awaited) this.panelBefore = shownPanel();
    this.awaited = file?.path;
    this.written = undefined;
    this.tools.hidden = Boolean(file);
    this.waiting.hidden = !file;
    this.waiting.firstChild.textContent = file?.path ?? "";
    this.show(file?.text ?? "");
    reveal(file ? "editor" : this.panelBefore);
    (file ? this.code : this.terminal).focus();
    if (file) this.code.startAt(startLine(file.text));
    else this.refresh();
  }

  // The command has ended without its text, by Ctrl-C or a restart of the cluster. The text becomes an ordinary file.
  async recover() {
    const path = recoveryPath(this.awaited, this.paths);
    Object.assign(this, { path, isChosen: true, saved: undefined, awaited: undefined, written: undefined });
    this.tools.hidden = false;
    this.waiting.hidden = true;
    await this.save();
    await this.refresh();
    if (!this.hasSaveFailed) tell(`The command that opened the editor has ended. Your text is in the file ${path}.`);
  }

  changed() {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => Promise.all([this.save(), this.check()]), QUIET_SECONDS * 1000);
  }

  async check() {
    const isManifest = /\.(ya?ml|json)$/.test(this.awaited ?? this.path);
    /** @type {{line: number, text: string}[]} */
    const problems = isManifest ? await this.ask("problems", { text: this.code.text }).catch(() => []) : [];
    const links = problems.map(({ line, text }) =>
      make("button", { type: "button", onclick: () => this.code.goTo(line) }, `Line ${line}: ${text}`),
    );
    this.list.replaceChildren(...links.map((link) => make("li", {}, link)));
    this.code.markProblems(problems.map(({ line }) => line));
  }
}
