// @ts-check
// Shows the command of an action, and its result once it has run. A preview never changes the height.

import { make, mark } from "../shared/dom.js";
import { messageElements, unbrokenWords } from "../shared/prose.js";

/** @typedef {{at: string, text: string, details: string[]}} Hop */
/** @typedef {{command: string, text: string, isFailed?: boolean, hops?: Hop[]}} Result */

const HINT = "Point at a button to see its command.";
const REWOUND = "This is an earlier state. To change the cluster, select Back to live.";

export class CommandView {
  #shown = "";
  #isRewound = false;
  /** @type {{command: string} | undefined} */
  #lastRun;
  #note = make("span");
  #code = make("code", { tabindex: 0 });
  #copy = make("button", {
    type: "button",
    title: "Copy the command (Ctrl+C on its button)",
    onclick: () => this.copy(),
  });
  #result = make("div", {
    class: "actions-result",
    role: "status",
    onpointerenter: () => this.showLastRun(),
    onfocusin: () => this.showLastRun(),
  });
  element = make(
    "div",
    {},
    make("div", { class: "actions-command" }, this.#note, this.#code, this.#copy),
    this.#result,
  );

  get hasRun() {
    return this.#lastRun !== undefined;
  }

  clear() {
    this.#lastRun = undefined;
    this.#result.replaceChildren();
    this.preview("");
  }

  /** @param {boolean} isRewound */
  setRewound(isRewound) {
    if (isRewound === this.#isRewound) return;
    this.#isRewound = isRewound;
    this.preview(this.#shown);
  }

  preview(command = "") {
    const hasCommand = command !== "" && !this.#isRewound;
    if (command !== this.#shown) this.#code.replaceChildren(...unbrokenWords(command));
    this.#shown = command;
    this.#note.textContent = this.#isRewound ? REWOUND : HINT;
    this.#note.hidden = hasCommand;
    this.#code.hidden = !hasCommand;
    this.#copy.hidden = !hasCommand;
    this.#copy.textContent = "Copy";
    this.#result.hidden = this.#isRewound;
    this.#result.classList.toggle("is-of-other-command", command !== this.#lastRun?.command);
  }

  showLastRun() {
    if (this.#lastRun) this.preview(this.#lastRun.command);
  }

  /**
   * Shows a command as running. The returned function shows its result, unless another command has begun since.
   * @param {string} command
   * @returns {(result: Result) => void}
   */
  begin(command) {
    const run = { command };
    this.#lastRun = run;
    this.#result.replaceChildren(make("p", {}, "Waiting for the cluster …"));
    this.showLastRun();
    return (result) => {
      if (run !== this.#lastRun) return;
      run.command = result.command;
      const text = make("span", {}, ...messageElements(result.text));
      this.#result.replaceChildren(make("p", {}, result.isFailed ? mark("failed") : "", text));
      if (result.hops?.length) this.#result.append(hopList(result.hops));
      this.showLastRun();
    };
  }

  focus() {
    this.#code.focus();
  }

  async copy() {
    try {
      await navigator.clipboard.writeText(this.#shown);
      this.#copy.textContent = "Copied";
    } catch {
      // The browser denies access to the clipboard, so the user copies the selection.
      getSelection()?.selectAllChildren(this.#code);
      this.#copy.textContent = "Ctrl+C";
    }
  }
}

/** @param {Hop[]} hops */
function hopList(hops) {
  const items = hops.map(({ at, text, details }) =>
    make(
      "li",
      {},
      make("b", {}, at),
      make("span", {}, ...messageElements(` ${text}`)),
      ...details.map((rule) => make("code", {}, rule)),
    ),
  );
  return make("details", {}, make("summary", {}, "Path of the request"), make("ol", {}, ...items));
}
