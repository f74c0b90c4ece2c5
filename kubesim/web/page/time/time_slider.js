// @ts-check
// The slider below a figure, with its clock, its step buttons, and the marks of faults and commands.

/** @import { Mark, Position } from "./time_types.js" */

import { $, make } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { groupMarks } from "./mark_groups.js";
import { TimeScale } from "./time_scale.js";

const MARK_PIXELS = 24;
const LISTED_MAX = 6; // Of the marks that share a button.
const SAME_TIME_SECONDS = 0.001;

export class TimeSlider {
  #input = /** @type {HTMLInputElement} */ ($("scrub"));
  /** @type {Mark[]} */ #marks = [];
  /** @type {Map<Mark, HTMLElement>} By the first mark of each group. */ #buttons = new Map();
  /** @type {Mark | undefined} */ #pressed;
  #scale = new TimeScale(0, 0, []);
  #seconds = 0;
  #isDragged = false;
  #isPointedAt = false;
  #seek;

  /** `seek` gets Infinity for the right end. @param {{seek: (position: Position) => void, step: (direction: number) => void}} handlers */
  constructor({ seek, step }) {
    this.#seek = seek;
    /** @type {Record<string, () => void>} The slider's keys, which a page can also offer elsewhere. */
    this.keys = {
      ArrowLeft: () => step(-1),
      ArrowRight: () => step(1),
      Home: () => seek({ seconds: this.#scale.secondsAt(0) }),
      End: () => seek({ seconds: Infinity }),
    };
    $("back").onclick = this.keys.ArrowLeft;
    $("next").onclick = this.keys.ArrowRight;
    this.#input.onkeydown = (event) => {
      if (!this.keys[event.key] || event.altKey || event.metaKey) return;
      event.preventDefault();
      this.keys[event.key]();
    };
    this.#input.oninput = () => {
      const share = this.#input.valueAsNumber;
      seek({ seconds: share < 1 ? this.#scale.secondsAt(share) : Infinity });
    };
    this.#followPointer();
    new ResizeObserver(() => this.#drawMarks()).observe($("marks"));
  }

  /**
   * The scale does not change under the mouse, so a mark can be hit at any speed.
   * @param {number} began @param {number} end @param {Mark[]} marks
   * @param {{seconds: number}[]} events What else has happened.
   */
  showRange(began, end, marks, events) {
    const hasNewMarks = marks.length !== this.#marks.length;
    if (this.#isDragged || (this.#isPointedAt && !hasNewMarks)) return;
    const times = [...marks, ...events].map(({ seconds }) => seconds);
    this.#scale = new TimeScale(began, end, times);
    this.#marks = marks;
    $("clock").style.minInlineSize = `${clock(end).length}ch`; // The slider must not move during a drag.
    this.#input.valueAsNumber = this.#scale.shareOf(this.#seconds);
    this.#drawMarks();
  }

  /** Shows the time of what is drawn. @param {number} seconds */
  showTime(seconds) {
    this.#seconds = seconds;
    if (!this.#isDragged) this.#input.valueAsNumber = this.#scale.shareOf(seconds);
    const text = clock(seconds);
    if ($("clock").textContent === text) return;
    $("clock").textContent = text;
    this.#input.ariaValueText = text;
  }

  #followPointer() {
    for (const type of ["pointerenter", "pointerleave"]) {
      $("slider").addEventListener(type, () => {
        this.#isPointedAt = type === "pointerenter";
      });
    }
    for (const type of ["pointerdown", "pointerup", "pointercancel"]) {
      addEventListener(type, ({ target }) => {
        this.#isDragged = type === "pointerdown" && target === this.#input;
      });
    }
  }

  /** A button that stays keeps its element, and so its focus. */
  #drawMarks() {
    const groups = groupMarks(this.#marks, this.#scale, MARK_PIXELS / ($("marks").clientWidth || 1));
    const before = this.#buttons;
    this.#buttons = new Map(groups.map(([first]) => [first, before.get(first) ?? make("button", { type: "button" })]));
    for (const [mark, button] of before) {
      if (this.#buttons.has(mark)) continue;
      if (button === document.activeElement) this.#input.focus();
      button.remove();
    }
    [...this.#buttons].forEach(([first, button], index) => {
      if (!button.isConnected) $("marks").insertBefore(button, $("marks").children[index] ?? null);
      button.dataset.kind = first.kind;
      button.title = describe(groups[index]);
      button.ariaLabel = `Go to: ${first.text}, at ${clock(first.seconds)}`;
      button.style.insetInlineStart = `${100 * this.#scale.shareOf(first.seconds)}%`;
      button.onclick = () => this.#press(groups[index]);
    });
  }

  /** Pressing again goes to the group's next mark. @param {Mark[]} group */
  #press(group) {
    const isShown = (/** @type {Mark} */ mark) => Math.abs(mark.seconds - this.#seconds) < SAME_TIME_SECONDS;
    const shown = group.findIndex((mark) => mark === this.#pressed && isShown(mark));
    this.#pressed = group[(shown + 1) % group.length];
    this.#seek({ seconds: this.#pressed.seconds, revision: this.#pressed.revision });
  }
}

/** @param {Mark[]} group */
function describe(group) {
  const lines = group.slice(0, LISTED_MAX).map(({ seconds, text }) => `${clock(seconds)} ${text}`);
  if (group.length > LISTED_MAX) lines.push(`and ${group.length - LISTED_MAX} more`);
  return lines.join("\n");
}
