// @ts-check
// The buttons that act on the selected object, the command that does the same, and its result.
// The cluster provides the labels and the commands (serve/control/actions.py).

import { make } from "../shared/dom.js";
import { CommandView } from "./actions_command.js";

/** @typedef {{name: string, label: string, command: string, isRare: boolean}} Action */
/** @typedef {{actions: Action[], requests: Action[]}} Offer */

/** @type {Offer} */
const NOTHING = { actions: [], requests: [] };
const SHELL = "shell";
const HOVER_MILLISECONDS = 120; // A pointer that only crosses a button, on its way to "Copy", changes nothing.

/** @returns {((command: string) => void) | undefined} */
function workspaceTerminal() {
  return "kubesim" in parent ? /** @type {any} */ (parent).kubesim.run : undefined;
}

export class Actions {
  #ask;
  #key = "";
  /** @type {unknown} */
  #turn;
  #isPresent = true;
  #isLoading = false;
  #isOutdated = false;
  #isUnfolded = false;
  #offer = NOTHING;
  /** @type {Set<string>} The commands that have not returned yet. */
  #running = new Set();
  /** @type {HTMLElement[]} A button keeps its place when its label changes, and so keeps the focus. */
  #buttons = [];
  #command = new CommandView();
  #more = make("button", { type: "button", class: "actions-more", onclick: () => this.#toggle() }, "More");
  #direction = make("span");
  #peers = /** @type {HTMLSelectElement} */ (
    make("select", { onchange: () => this.#command.preview(this.#chosenRequest()?.command) })
  );
  #send = this.#makeButton(() => this.#chosenRequest());
  #request = make("div", { class: "actions-request" }, make("label", {}, this.#direction, this.#peers), this.#send);
  #row = make("div", { class: "actions-row" }, this.#more, this.#request);

  /** @param {(path: string, body: object) => Promise<any>} ask */
  constructor(ask) {
    this.#ask = ask;
    this.#send.textContent = "Send";
    this.element = make(
      "div",
      { class: "actions-group", role: "group", "aria-label": "Actions", hidden: true },
      this.#row,
      this.#command.element,
    );
    this.element.addEventListener("pointerleave", () => this.#command.showLastRun());
  }

  /**
   * @param {string} key
   * @param {{isPresent: boolean, turn: unknown}} moment
   */
  show(key, { isPresent, turn }) {
    const isOtherObject = key !== this.#key;
    const hasNews = isPresent && turn !== this.#turn;
    if (!isOtherObject && !hasNews && isPresent === this.#isPresent) return;
    this.#key = key;
    this.#turn = turn;
    this.#isPresent = isPresent;
    if (isOtherObject) {
      this.#offer = NOTHING;
      this.#isUnfolded = false;
      this.#command.clear();
    }
    this.#draw();
    this.#load();
  }

  // Only one request is in flight, however fast the cluster changes.
  async #load() {
    this.#isOutdated = true;
    if (this.#isLoading) return;
    this.#isLoading = true;
    while (this.#isOutdated) {
      this.#isOutdated = false;
      const key = this.#key;
      // The page itself reports a cluster that does not respond.
      const offer = await this.#ask("do/actions", { key }).catch(() => this.#offer);
      if (key === this.#key) this.#offer = offer;
      this.#draw();
    }
    this.#isLoading = false;
  }

  #toggle() {
    this.#isUnfolded = !this.#isUnfolded;
    this.#draw();
  }

  #chosenRequest() {
    return this.#offer.requests.find(({ name }) => name === this.#peers.value);
  }

  #draw() {
    const { actions, requests } = this.#offer;
    const hadFocus = this.#row.contains(document.activeElement);
    const canFold = actions.some(({ isRare }) => isRare);
    this.#more.hidden = !canFold;
    this.#more.ariaExpanded = String(this.#isUnfolded);
    this.#request.hidden = !requests.length || (canFold && !this.#isUnfolded);
    this.#drawButtons();
    this.#drawPeers();
    this.#command.setRewound(!this.#isPresent);
    this.element.hidden = !actions.length && !requests.length && !this.#command.hasRun;
    if (hadFocus && !this.#row.contains(document.activeElement)) this.#command.focus(); // The object was deleted.
  }

  #drawButtons() {
    const { actions } = this.#offer;
    for (const button of this.#buttons.splice(actions.length)) button.remove();
    actions.forEach(({ name, label, command, isRare }, index) => {
      this.#buttons[index] ??= this.#makeButton(() => this.#offer.actions[index]);
      const button = this.#buttons[index];
      if (!button.parentNode) (isRare ? this.#request : this.#more).before(button);
      if (button.textContent !== label) button.textContent = label;
      button.hidden = (isRare && !this.#isUnfolded) || (name === SHELL && !workspaceTerminal());
      button.ariaDisabled = String(!this.#isPresent);
      button.ariaDescription = command;
    });
  }

  #drawPeers() {
    const { requests } = this.#offer;
    this.#direction.textContent = this.#key.startsWith("Service ") ? "Request from" : "Request to";
    this.#send.ariaDisabled = String(!this.#isPresent);
    const shown = [...this.#peers.options].map(({ value }) => value);
    if (shown.join() === requests.map(({ name }) => name).join()) return;
    const chosen = this.#peers.value;
    this.#peers.replaceChildren(
      ...requests.map(({ name, label }) => make("option", { value: name, selected: name === chosen }, label)),
    );
  }

  /** @param {() => Action | undefined} currentAction */
  #makeButton(currentAction) {
    const preview = () => this.#command.preview(currentAction()?.command);
    const button = make("button", {
      type: "button",
      onfocus: preview,
      onclick: () => this.#run(currentAction()),
    });
    button.addEventListener("pointerenter", () => {
      const timer = setTimeout(preview, HOVER_MILLISECONDS);
      button.onpointerleave = () => clearTimeout(timer);
      button.onpointerdown = () => clearTimeout(timer);
    });
    // Tab passes other buttons on the way to "Copy", and each shows its own command.
    button.addEventListener("keydown", ({ key, ctrlKey, metaKey }) => {
      if (key === "c" && (ctrlKey || metaKey) && getSelection()?.isCollapsed) this.#command.copy();
    });
    return button;
  }

  /** @param {Action | undefined} action */
  async #run(action) {
    if (!action || !this.#isPresent || this.#running.has(action.command)) return;
    const { name, command } = action;
    const finish = this.#command.begin(command);
    if (name === SHELL) {
      workspaceTerminal()?.(command);
      finish({ command, text: "The command runs in the terminal. Type exit to leave the shell." });
      return;
    }
    this.#running.add(command);
    try {
      finish(await this.#ask("do/act", { key: this.#key, name }));
    } catch (error) {
      const text = error instanceof TypeError ? "The cluster is not running." : /** @type {Error} */ (error).message;
      finish({ command, text, isFailed: true });
    }
    this.#running.delete(command);
    this.#load();
  }
}
