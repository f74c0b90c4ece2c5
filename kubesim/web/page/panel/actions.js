// @ts-check
// The buttons that act on the selected object, the command that does the same, and its result.
// The cluster provides the labels and the commands (serve/control/actions.py).

import { make, setText } from "../shared/dom.js";
import { CommandView } from "./actions_command.js";

/** @typedef {{name: string, label: string, command: string, isRare: boolean}} Action */
/** @typedef {{actions: Action[], requests: Action[]}} Offer */

/** @type {Offer} */
const NOTHING = { actions: [], requests: [] };
const SHELL = "shell";
// The other actions ignore the second click of a double click, which would undo the first one or open a second shell.
const REPEATABLE = /^(scale|request) /;
const HOVER_MILLISECONDS = 120; // The pointer must rest this long, because it crosses buttons on its way to "Copy".

/** @returns {((command: string) => void) | undefined} */
function workspaceTerminal() {
  return "kubesim" in parent ? /** @type {any} */ (parent).kubesim.run : undefined;
}

/**
 * Calls `callback` when the pointer rests on a button, unless it has pressed the button since it entered.
 * @param {HTMLElement} button
 * @param {() => void} callback
 */
function onPointerRest(button, callback) {
  let timer = 0;
  const wait = () => {
    clearTimeout(timer);
    timer = setTimeout(callback, HOVER_MILLISECONDS);
  };
  const cancel = () => {
    clearTimeout(timer);
    button.removeEventListener("pointermove", wait);
  };
  button.addEventListener("pointerenter", () => button.addEventListener("pointermove", wait));
  button.addEventListener("pointerleave", cancel);
  button.addEventListener("pointerdown", cancel);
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
  #more = make("button", { type: "button", class: "actions-more", onclick: () => this.#toggle() });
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
    this.element.addEventListener("focusout", ({ relatedTarget }) => {
      if (relatedTarget instanceof Node && !this.element.contains(relatedTarget)) this.#command.showLastRun();
    });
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
    const hasRare = actions.some(({ isRare }) => isRare);
    const canFold = hasRare || (actions.length > 0 && requests.length > 0);
    setText(this.#more, hasRare ? "More" : "Request");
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
      setText(button, label);
      button.hidden = (isRare && !this.#isUnfolded) || (name === SHELL && !workspaceTerminal());
      button.ariaDisabled = String(!this.#isPresent);
      button.ariaDescription = command;
    });
  }

  #drawPeers() {
    const { requests } = this.#offer;
    setText(this.#direction, this.#key.startsWith("Service ") ? "Request from" : "Request to");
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
    const button = make("button", { type: "button", onfocus: preview });
    onPointerRest(button, preview);
    button.addEventListener("click", ({ detail: clicks }) => {
      const action = currentAction();
      if (action && (clicks !== 2 || REPEATABLE.test(action.name))) this.#run(action);
    });
    // Tab passes other buttons on the way to "Copy", and each shows its own command.
    button.addEventListener("keydown", ({ key, ctrlKey, metaKey }) => {
      if (key === "c" && (ctrlKey || metaKey) && getSelection()?.isCollapsed) this.#command.copy();
    });
    return button;
  }

  /** @param {Action} action */
  async #run(action) {
    if (!this.#isPresent || this.#running.has(action.command)) return;
    const { name, command } = action;
    const finish = this.#command.begin(command);
    if (name === SHELL) {
      workspaceTerminal()?.(command);
      finish({ command, text: "It was typed into the terminal. Leave a shell with exit before you open another." });
      return;
    }
    this.#running.add(command);
    try {
      finish(await this.#ask("do/act", { key: this.#key, name }));
    } catch (error) {
      finish({ command, text: /** @type {Error} */ (error).message, isFailed: true });
    }
    this.#running.delete(command);
    this.#load();
  }
}
