// @ts-check
// The keys of a page, which work wherever the focused element does not need them.
//
// A click leaves the focus on a control, and Space would press it again. So a control keeps Space only if the user has
// reached it with the keyboard.

const TYPED = "textarea, [contenteditable], input:not([type=range], [type=radio], [type=checkbox]), dialog";
const PRESSED = "button, summary, select, input:not(#scrub), [role=button]";
const NAVIGATED = "select, input, pre, dialog";

/** @typedef {Record<string, (() => unknown) | undefined>} Keys */

/** The elements that keep a key for themselves. @param {string} key @param {boolean} isClicked */
function usersOf(key, isClicked) {
  if (key === " ") return isClicked ? TYPED : `${TYPED}, ${PRESSED}`;
  return key === "Escape" ? "dialog" : NAVIGATED;
}

/** Whether the focus is where a click has put it. `:focus-visible` cannot tell, because any key turns it on. */
export class FocusOrigin {
  isClick = false;
  /** @type {unknown} */ #before;

  /** @param {{type: string, key?: string, target?: unknown, altKey?: boolean, metaKey?: boolean}} event */
  observe({ type, key = "", target, altKey, metaKey }) {
    if (type === "pointerdown") this.isClick = true;
    if (type === "keydown") this.#before = target;
    // A frame that Tab enters receives only the keyup. With Alt or Meta, Tab switches windows.
    const isTab = key === "Tab" && !altKey && !metaKey;
    if (isTab || (key.startsWith("Arrow") && target !== this.#before)) this.isClick = false;
  }
}

/** @param {() => Keys} currentKeys */
export function listenToKeys(currentKeys) {
  const origin = new FocusOrigin();
  for (const type of ["pointerdown", "keydown", "keyup"]) {
    addEventListener(type, (event) => origin.observe(event), { capture: true });
  }
  /** @param {KeyboardEvent} event */
  const act = (event) => {
    const { key, target } = event;
    const action = currentKeys()[key];
    if (!action || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    if (target instanceof Element && target.closest(usersOf(key, origin.isClick))) return;
    event.preventDefault();
    event.stopPropagation();
    action();
  };
  // The shapes of a figure handle Space themselves, so it must be taken before it reaches them.
  addEventListener("keydown", (event) => event.key === " " && origin.isClick && act(event), { capture: true });
  addEventListener("keydown", act);
}

/** Makes Space in the page around a frame do what it does in the frame, while that is visible. @param {HTMLIFrameElement} frame */
export function passSpaceTo(frame) {
  const press = () => frame.contentWindow?.dispatchEvent(new KeyboardEvent("keydown", { key: " ", cancelable: true }));
  listenToKeys(() => (frame.offsetWidth ? { " ": press } : {}));
}
