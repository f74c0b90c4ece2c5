// @ts-check
// Shows a figure, and animates its frames.

/** @import { FIGURES } from "../figures/catalog.js" */
/** @import { Room, Sequence } from "../figures/types.js" */
/** @import { Past } from "../time/time_types.js" */

import { $, isStill } from "../shared/dom.js";
import { FigureCanvas } from "../figures/render.js";
import { allShapes } from "../figures/shapes.js";
import { phasesOf, sceneAt } from "../figures/timing.js";
import { makeSelectable } from "./figure_choices.js";
import { legendOf, podNamesOf, workloadLegendOf } from "./lesson_legend.js";

const NARROW = matchMedia("(max-width: 40rem), (max-width: 56rem) and (max-height: 32rem)");
const PHONE_WIDTH_MAX = 640; // As in live.css: there the figure is as high as its drawing.
const ROOM_STEP = 8; // Pixels. A smaller change of the room does not move anything.

/**
 * @typedef {object} Handlers
 * @property {typeof FIGURES} figures The drawings by their names.
 * @property {(key: string) => void} select Called with the object that the user selects.
 * @property {(seconds: number) => void} onTime Called with the time of each drawing.
 * @property {boolean} [fitsRoom] The figure may adapt its layout to the size of its element.
 */

export class Stage {
  pace = 1; // How many times faster than normal a movement runs.
  #canvas = new FigureCanvas(/** @type {any} */ ($("figure")));
  /** @type {Sequence | undefined} */ #sequence;
  /** @type {ReturnType<typeof sceneAt> | undefined} */ #scene;
  /** @type {Room | undefined} */ #room;
  #selected = "";
  #layout = "";
  #animation = 0;
  #figures;
  #onTime;

  /** @param {Handlers} handlers */
  constructor({ figures, select, onTime, fitsRoom }) {
    this.#figures = figures;
    this.#onTime = onTime;
    const selectTarget = (/** @type {Event} */ event) => {
      const shape = /** @type {Element} */ (event.target).closest("[data-object]");
      if (!shape) return;
      event.stopPropagation();
      event.preventDefault();
      select(shape.getAttribute("data-object") ?? "");
    };
    $("figure").addEventListener("click", selectTarget);
    $("figure").addEventListener("keydown", (event) => ["Enter", " "].includes(event.key) && selectTarget(event));
    NARROW.addEventListener("change", () => this.finish());
    if (fitsRoom) new ResizeObserver(() => requestAnimationFrame(() => this.#fitRoom())).observe($("figure"));
  }

  /** The time of what is drawn. */
  get seconds() {
    return this.#scene?.now ?? 0;
  }

  /** Whether a movement is running. */
  get isMoving() {
    return this.#animation !== 0;
  }

  /**
   * Shows the movements of a sequence if `isAnimated`, and otherwise only its end.
   * @param {Sequence} sequence @param {boolean} isAnimated
   * @param {number} waitShare Shortens the waits between its frames.
   */
  show(sequence, isAnimated, waitShare = 1) {
    cancelAnimationFrame(this.#animation);
    this.#sequence = sequence;
    const { draw, hasClock = false, slowdown = () => 1 } = this.#figures[sequence.figure];
    const isNarrow = NARROW.matches;
    if (this.#layout !== `${sequence.figure} ${isNarrow}`) this.#canvas.clear();
    this.#layout = `${sequence.figure} ${isNarrow}`;
    const phases = phasesOf(sequence.frames, hasClock, (state) => slowdown(state) * waitShare);
    const end = sceneAt(phases, Infinity);
    const drawing = draw(end.state, { ...end, isNarrow, room: this.#room });
    const shapes = allShapes(drawing.shapes);
    const namesPods = sequence.namesPods && !drawing.isGrid;
    $("figure").setAttribute("aria-label", sequence.description);
    const entries = namesPods ? podNamesOf(shapes) : legendOf(shapes);
    $("figure-legend").replaceChildren(...workloadLegendOf(shapes), ...entries);

    const moves = isAnimated && !isStill();
    const paint = (/** @type {number} */ milliseconds) => {
      const painted = performance.now();
      const scene = sceneAt(phases, milliseconds);
      const paintNext = () => paint(milliseconds + (performance.now() - painted) * this.pace);
      this.#draw(scene, moves);
      this.#animation = scene.isOver ? 0 : requestAnimationFrame(paintNext);
      $("figure").classList.toggle("is-moving", this.isMoving);
    };
    paint(moves ? 0 : Infinity);
  }

  /** Shows a moment to which the user has rewound. @param {Past} past @param {boolean} namesPods */
  showPast({ figure, description, frame }, namesPods) {
    this.show({ figure, description, frames: [frame], highlighted: [], namesPods }, false);
  }

  /** Draws the same state at a later time, for a cluster that keeps running. @param {number} now */
  showTime(now) {
    if (!this.#sequence || !this.#scene) return;
    const { figure, frames } = this.#sequence;
    this.#scene = { ...this.#scene, now: Math.max(now, frames[frames.length - 1].now) };
    if (this.#figures[figure].hasClock) this.#draw(this.#scene, !isStill());
    else this.#reportTime(this.#scene.now);
  }

  /** Outlines the object whose panel is open; "" for none. @param {string} key */
  outline(key) {
    if (key === this.#selected) return;
    this.#selected = key;
    if (this.#scene) this.#draw(this.#scene, false);
  }

  /** Moves the focus to an object. Returns false if it is not drawn. @param {string} key */
  focus(key) {
    /** @type {SVGElement | null} */
    const shape = $("figure").querySelector(`[data-object="${CSS.escape(key)}"]`);
    shape?.focus({ preventScroll: true });
    return Boolean(shape);
  }

  /** Skips to the end of the movement. */
  finish() {
    if (this.#sequence) this.show(this.#sequence, false);
  }

  /** @param {ReturnType<typeof sceneAt>} scene @param {boolean} moves */
  #draw(scene, moves) {
    if (!this.#sequence) return;
    this.#scene = scene;
    const { figure, highlighted, choices } = this.#sequence;
    const drawing = this.#figures[figure].draw(scene.state, { ...scene, isNarrow: NARROW.matches, room: this.#room });
    if (choices) makeSelectable(drawing.shapes, choices);
    const outlined = this.#selected ? [this.#selected.replace(/^component /, "")] : highlighted;
    $("figure").classList.toggle("is-grid", Boolean(drawing.isGrid));
    this.#canvas.draw(drawing, outlined, moves, this.#selected);
    this.#reportTime(scene.now);
  }

  /** @param {number} seconds */
  #reportTime(seconds) {
    $("figure").dataset.seconds = String(seconds);
    this.#onTime(seconds);
  }

  #fitRoom() {
    const { width, height } = $("figure").getBoundingClientRect();
    if (!width || !height) return; // Another tab of the workspace is shown.
    const zoom = Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
    const rounded = (/** @type {number} */ pixels) => Math.floor(pixels / zoom / ROOM_STEP) * ROOM_STEP;
    const corner = Number(getComputedStyle($("figure")).getPropertyValue("--corner-rem")) * 16;
    this.#room = { width: rounded(width), height: innerWidth / zoom <= PHONE_WIDTH_MAX ? 0 : rounded(height), corner };
    if (this.#scene) this.#draw(this.#scene, false);
  }
}
