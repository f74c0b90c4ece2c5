// @ts-check
// A practice by keyboard: Enter presses its main button, and typing goes to the terminal.

import { $ } from "../shared/dom.js";

const KEYS_THAT_DO_NOT_TYPE = ["Enter", "Control", "Shift", "Alt", "Meta"];

/** The button that leads on. There is none while commands run, or while a prediction is open. */
function mainPracticeButton() {
  const buttons = /** @type {NodeListOf<HTMLElement>} */ ($("sheet").querySelectorAll(".is-main:enabled"));
  return [...buttons].find((button) => button.checkVisibility());
}

const hasTerminalFocus = () => $("terminal-panel").contains(document.activeElement);

/** Call it once the terminal is shown. */
export function leadByKeyboard() {
  if (!$("sheet").querySelector(".parts")) return;
  if (hasTerminalFocus()) (mainPracticeButton() ?? $("sheet").querySelector("h4"))?.focus({ preventScroll: true });
  $("sheet").addEventListener("keydown", typeInTerminal);
  $("terminal-panel").addEventListener("keydown", leaveTerminal, { capture: true });
  returnAfterCommands();
}

/** The browser delivers the character to the element that has the focus by then. @param {KeyboardEvent} event */
function typeInTerminal({ key, ctrlKey, metaKey, altKey, target }) {
  const isCharacter = /^\S$/u.test(key) && !ctrlKey && !metaKey && !altKey;
  if (isCharacter && !(target instanceof HTMLInputElement)) $("terminal-panel").dispatchEvent(new Event("opened"));
}

/** Shift-Tab would first go through all of the figure. @param {KeyboardEvent} event */
function leaveTerminal(event) {
  const room = /** @type {HTMLElement} */ ($("sheet").querySelector(".room"));
  if (event.key !== "Tab" || !event.shiftKey || !room.checkVisibility()) return;
  event.preventDefault();
  event.stopPropagation();
  (mainPracticeButton() ?? room).focus();
}

/** The terminal has the focus while the commands run, for Ctrl-C. It keeps it if the student types there. */
function returnAfterCommands() {
  let isAwaited = false;
  $("sheet").addEventListener("click", ({ target, detail }) => {
    const isByKeyboard = detail === 0;
    isAwaited = isByKeyboard && Boolean(/** @type {Element} */ (target).closest("[data-command]"));
  });
  const noticeInput = (/** @type {Event} */ event) => {
    isAwaited &&= event instanceof KeyboardEvent && leavesLineEmpty(event);
  };
  for (const type of ["keydown", "pointerdown", "paste"]) {
    $("terminal-panel").addEventListener(type, noticeInput, { capture: true });
  }
  const handBack = () => {
    const button = isAwaited && hasTerminalFocus() && !$("sheet").querySelector(".is-running") && mainPracticeButton();
    if (!button) return;
    isAwaited = false;
    button.focus();
  };
  new MutationObserver(handBack).observe($("sheet"), { subtree: true, attributeFilter: ["class", "hidden"] });
}

/** @param {KeyboardEvent} event */
function leavesLineEmpty({ key, ctrlKey }) {
  return KEYS_THAT_DO_NOT_TYPE.includes(key) || (ctrlKey && key === "c");
}
