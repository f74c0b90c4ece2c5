// @ts-check
// The page of a live cluster: instructions, editor and terminal around the figure, which is in a frame.
// The browser version, `kubesim course open` and `kubesim dashboard` differ only in their Connection.

import { $, make } from "../shared/dom.js";
import { passSpaceTo } from "../shared/keys.js";
import { Editor } from "./editor.js";
import { showExercise } from "./exercise.js";
import { askingBeforeOverwriting } from "./overwrites.js";
import { entitle, frame, hideTerminal, offer, read, reveal, shownPanel } from "./panels.js";
import { leadByKeyboard } from "./practice_keys.js";
import { Terminal } from "./terminal.js";

/**
 * @typedef {object} Connection
 * @property {(path: string, body?: any) => Promise<any>} ask Sends "do/…" to the control API, or a request of the
 *   workspace: about, keys, run, resize, edited, files, read, write or problems.
 * @property {Record<string, (value: any) => void>} hearers `out` receives the shell's output, and `edit` the file that
 *   a command waits for, or null.
 * @property {(name: string) => string} addressOf The URL of a file, such as dashboard.html.
 * @property {() => Promise<boolean>} hasPackages Whether xterm.js and CodeMirror can be loaded. It may take long.
 * @property {() => void} [attach] Starts to receive the shell's output.
 */

export class Workspace {
  #connection;
  #editor;
  #announced = "";

  /** @param {Connection} connection Its shell may already print before `show` is called. */
  constructor(connection) {
    this.#connection = connection;
    this.terminal = new Terminal($("terminal-panel"), connection);
    this.#editor = new Editor($("editor-panel"), connection, this.terminal);
  }

  /**
   * Shows the cluster, and returns once it runs.
   * @param {string} fragment For the URL of the figure.
   * @param {string} firstPanel The panel that a narrow window shows first.
   * @param {{started?: Promise<unknown>, preview?: object}} start For a cluster that is still starting: when it runs,
   *   and what the figure shows until then.
   */
  async show(fragment, firstPanel, { started, preview } = {}) {
    const { ask, hearers, addressOf } = this.#connection;
    const run = (/** @type {string} */ command) => this.terminal.run(command);
    Object.assign(window, { kubesim: { ask, hearers, run, preview } }); // For the page in the frame.
    const runBlock = askingBeforeOverwriting(
      run,
      (path) => ask("read", { path }).catch(() => null), // The terminal reports a stopped cluster.
      () => $("terminal-panel").dispatchEvent(new Event("interrupted")),
    );
    onRunButton((command) => {
      this.#leaveEditor();
      runBlock(command);
    });
    const [about, task] = await Promise.all([ask("about"), showExercise($("sheet"), this.#askForTask.bind(this))]);
    if (about.title) entitle(about.title);
    read(about.text, !about.title);
    if (about.title && about.text.length) foldNotes();

    const hasInstructions = Boolean(task) || about.text.length > 0;
    $("panels").dataset.task = kindOf(task);
    if (!hasInstructions) hideTerminal();
    offer(
      ["cluster", ...(hasInstructions ? ["text"] : []), "editor", "terminal"],
      task?.question?.choices ? "text" : firstPanel,
    );
    const figure = /** @type {HTMLIFrameElement} */ (
      frame(addressOf(`dashboard.html#${fragment}`), "Figure of the cluster")
    );
    shareQuestions(figure);
    passSpaceTo(figure);
    this.terminal.begin();
    leadByKeyboard();
    if (started) await whileStarting(started);
    this.#editor.begin();
    document.documentElement.classList.add("is-ready");
    return { about, figure };
  }

  /** The text of a practice describes what its commands do to the figure, which the editor covers. */
  #leaveEditor() {
    const isGuided = $("panels").dataset.task === "guided";
    if (isGuided && shownPanel() === "editor" && !this.#editor.awaited) reveal("cluster");
  }

  /** @param {string} path @param {object} body */
  async #askForTask(path, body) {
    const answer = await this.#connection.ask(path, body);
    // A practice's text may continue after its goals are reached.
    if (path === "do/exercise" && answer.done && !answer.guided) this.#announce("solved");
    if (path === "do/lesson" && answer.question) this.#announce(answer.question.question);
    return answer;
  }

  /** Shows the instructions once for each event. @param {string} event */
  #announce(event) {
    if (this.#announced === event) return;
    this.#announced = event;
    if (!$("editor-panel").contains(document.activeElement)) reveal("text");
  }
}

/**
 * The notice shows its progress over the terminal, so that nothing moves when it ends. The editor has no files yet.
 * @param {Promise<unknown>} started
 */
async function whileStarting(started) {
  document.documentElement.classList.add("is-starting");
  $("editor-panel").inert = true;
  await started.finally(() => document.documentElement.classList.remove("is-starting"));
  $("editor-panel").inert = false;
}

/** panels.css divides the height between figure and terminal by it. @param {{goals?: object[], guided?: boolean}} [task] */
function kindOf(task) {
  if (!task) return "none";
  return task.goals && !task.guided ? "exercise" : "guided";
}

/** @param {(command: string) => void} run */
function onRunButton(run) {
  $("text-panel").addEventListener("catch-up", (event) => run(/** @type {CustomEvent<string>} */ (event).detail));
  $("text-panel").addEventListener("click", ({ target }) => {
    const button = /** @type {Element} */ (target).closest("[data-command]");
    if (!button) return;
    const selection = getSelection();
    const isCopying = !selection?.isCollapsed && selection?.containsNode(button, true);
    if (isCopying) return;
    button.dispatchEvent(new Event("run"));
    run(button.getAttribute("data-command") ?? "");
  });
}

/** While a question is open, the figure's page hides its countdowns. @param {HTMLIFrameElement} figure */
function shareQuestions(figure) {
  const share = () => {
    const isAsking = Boolean($("sheet").querySelector(".is-blocking"));
    figure.contentDocument?.documentElement?.classList.toggle("is-asking", isAsking);
  };
  new MutationObserver(share).observe($("sheet"), { childList: true, subtree: true });
  figure.addEventListener("load", share);
}

// A lesson's notes describe its outcome, so they stay closed while it asks the student to predict that.
function foldNotes() {
  const prose = $("sheet").querySelector(".room > .prose");
  prose?.after(make("details", { class: "notes" }, make("summary", {}, "Lesson notes"), $("reading")));
}
