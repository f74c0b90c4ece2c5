// @ts-check
// The keys of a page, which work wherever the focused element does not need them.

/** @type {Record<string, string>} The elements that use a key. */
const USED_BY = { " ": "button, summary, select, input:not(#scrub), dialog", Escape: "dialog" };
const NAVIGATED = "select, input, pre, dialog";

/** @param {() => Record<string, (() => unknown) | undefined>} currentKeys */
export function listenToKeys(currentKeys) {
  addEventListener("keydown", (event) => {
    const { key, target } = event;
    const action = currentKeys()[key];
    if (!action || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    if (target instanceof Element && target.closest(USED_BY[key] ?? NAVIGATED)) return;
    event.preventDefault();
    action();
  });
}
