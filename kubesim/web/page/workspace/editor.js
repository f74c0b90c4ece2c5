// The editor panel. It shows a file in the student's home directory, which is saved as it is typed, or the file that
// `kubectl edit` or `vi` is waiting for.

import { applyCommand, isYamlOrJson } from "./apply_command.js";
import { CodeEditor } from "./code_editor.js";
import { make } from "../shared/dom.js";
import { isInHome, newFilePath, recoveryPath } from "./file_names.js";
import { startLine } from "./last_applied.js";
import { reveal, shownPanel, tell } from "./panels.js";

const FIRST_FILE = "manifest.yaml";
const QUIET_SECONDS = 0.5;

/** @type {(text: string, onclick: () => void, kind?: string) => HTMLElement} */
const button = (text, onclick, kind = "") => make("button", { type: "button", class: `act-on ${kind}`, onclick }, text);

export class Editor {
  path = FIRST_FILE;
  isChosen = false; // Until the student chooses a file or types, the editor shows the first one that exists.
  isLoaded = false; // The text began as that of the file, so saving it replaces nothing that the student has not seen.
  openings = 0; // Only the latest call of `open` has an effect.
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
  /** @type {Promise<string> | undefined} The pending call of `freePath`, which concurrent saves share. */
  freeing;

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
    this.applier = button("Apply", () => this.apply());
    this.tools = make(
      "p",
      { class: "file-bar" },
      this.files,
      button("New file", () => this.create()),
      this.applier,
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
    if (!this.isChosen && text === null && paths.length) {
      Object.assign(this, { path: paths[0], isLoaded: false });
      return this.refresh();
    }
    this.isLoaded = true;
    this.isChosen ||= text !== null;
    this.listFiles();
    if ((text ?? "").replace(/\r\n?/g, "\n") !== saved) this.show(text ?? "");
  }

  listFiles() {
    const { path, paths } = this;
    const names = [...new Set([...paths, path])].sort();
    const listed = [...this.files.options].map((option) => option.value);
    if (String(names) !== String(listed))
      this.files.replaceChildren(...names.map((name) => make("option", { value: name }, name)));
    if (this.files.value !== path) this.files.value = path;
    this.applier.hidden = !applyCommand(path);
  }

  /** @param {string} text */
  show(text) {
    this.code.text = text;
    this.saved = this.code.text;
    this.check();
  }

  /** @param {string} path */
  async open(path) {
    const opening = ++this.openings;
    const text = await this.ask("read", { path }).catch((error) => tell(`${path} could not be opened: ${error.message}`));
    await this.save();
    if (opening !== this.openings) return;
    this.files.value = this.path;
    if (text === undefined || this.awaited) return;
    if (this.code.text !== this.saved && !confirm(`${this.path} is not saved. Discard your changes?`)) return;
    Object.assign(this, { path, isChosen: true, isLoaded: true });
    this.listFiles();
    this.show(text ?? "");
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
    let { path } = this;
    const { text } = this.code;
    this.awaitsCluster = false;
    if (this.awaited || text === this.saved) return;
    try {
      if (!this.isLoaded) path = await (this.freeing ??= this.freePath(path));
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

  /** Where to save text that was typed before the file had loaded. @param {string} path */
  async freePath(path) {
    const paths = await this.ask("files").finally(() => (this.freeing = undefined));
    const free = paths.includes(path) ? recoveryPath(path, paths) : path;
    this.paths = paths;
    if (path === this.path && !this.awaited) Object.assign(this, { path: free, isLoaded: true });
    if (free !== path) tell(`${path} had not loaded yet, and is unchanged. Your text is in the file ${free}.`);
    this.listFiles();
    return free;
  }

  async write() {
    const { awaited: path } = this;
    const { text } = this.code;
    if (!path) return this.save();
    this.written = text;
    try {
      await this.ask("write", { path, text });
      if (path === this.awaited && isInHome(path)) this.saved = text; // Other files are temporary.
    } catch (error) {
      tell(`${path} could not be saved: ${error.message}`);
    }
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
    this.terminal.run(applyCommand(this.path), { atOnce: true, keepsLine: true });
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
    this.isLoaded = false;
    this.tools.hidden = Boolean(file);
    this.waiting.hidden = !file;
    this.waiting.firstChild.textContent = file?.path ?? "";
    this.show(file?.text ?? "");
    reveal(file ? "editor" : this.panelBefore);
    (file ? this.code : this.terminal).focus();
    if (!file) return void this.refresh();
    this.code.startAt(startLine(file.text));
    this.showWritten(file.path);
  }

  /** After a reload, the command still has the text from before `:w`. @param {string} path */
  async showWritten(path) {
    const { saved } = this;
    const text = await this.ask("read", { path }).catch(() => null);
    const isUntouched = path === this.awaited && this.code.text === saved;
    if (isUntouched && text !== null && text.replace(/\r\n?/g, "\n") !== saved) this.show(text);
  }

  // The command has ended without its text, by Ctrl-C or a restart of the cluster. The text becomes an ordinary file.
  async recover() {
    const path = recoveryPath(this.awaited, this.paths);
    Object.assign(this, { path, isChosen: true, isLoaded: true, saved: undefined, awaited: undefined, written: undefined });
    this.tools.hidden = false;
    this.waiting.hidden = true;
    await this.save();
    await this.refresh();
    if (!this.hasSaveFailed) tell(`The command that opened the editor has ended. Your text is in the file ${path}.`);
  }

  changed() {
    this.isChosen ||= !this.awaited;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => Promise.all([this.save(), this.check()]), QUIET_SECONDS * 1000);
  }

  async check() {
    const isManifest = isYamlOrJson(this.awaited ?? this.path);
    /** @type {{line: number, text: string}[]} */
    const problems = isManifest ? await this.ask("problems", { text: this.code.text }).catch(() => []) : [];
    const links = problems.map(({ line, text }) =>
      make("button", { type: "button", onclick: () => this.code.goTo(line) }, `Line ${line}: ${text}`),
    );
    this.list.replaceChildren(...links.map((link) => make("li", {}, link)));
    this.code.markProblems(problems.map(({ line }) => line));
  }
}
