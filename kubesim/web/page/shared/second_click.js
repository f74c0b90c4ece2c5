// @ts-check
// The second click of a double click never hits a control that the first click has put under the pointer, such as
// an answer, "Show answer" or the next hint.

const CONTROLS = "button, a, .option";
// These keep their labels when a figure shows the next decision, or when the next row scrolls into their place.
const ANSWERS = ".option, .turn-options button";
const TAP_MILLISECONDS = 400;
const TAP_PIXELS = 24;

/** @typedef {{label: string, isAnswer: boolean, count: number, milliseconds: number, x: number, y: number}} Click */

/**
 * @param {Click} click `count` is 0 for a key, and 2 or more within a double click.
 * @param {Click | undefined} previous The last click that took effect.
 * @param {boolean} isTouch Safari on a phone does not count taps.
 */
export function isAccidental(click, previous, isTouch) {
  if (!click.count || !previous) return click.count > 1;
  const isNear = Math.hypot(click.x - previous.x, click.y - previous.y) < TAP_PIXELS;
  const isSecondTap = isTouch && isNear && click.milliseconds - previous.milliseconds < TAP_MILLISECONDS;
  return (click.count > 1 || isSecondTap) && (click.isAnswer || click.label !== previous.label);
}

export function ignoreSecondClicks() {
  /** @type {Click | undefined} */
  let previous;
  const inspect = (/** @type {MouseEvent} */ event) => {
    if (!event.isTrusted) return;
    const control = /** @type {Element} */ (event.target).closest(CONTROLS);
    const click = {
      label: control?.getAttribute("aria-label") ?? control?.textContent ?? "",
      isAnswer: Boolean(control?.matches(ANSWERS)),
      count: event.detail,
      milliseconds: event.timeStamp,
      x: event.clientX,
      y: event.clientY,
    };
    if (control && isAccidental(click, previous, matchMedia("(hover: none)").matches)) {
      event.preventDefault();
      event.stopImmediatePropagation();
    } else {
      previous = click;
    }
  };
  addEventListener("click", inspect, { capture: true });
}
