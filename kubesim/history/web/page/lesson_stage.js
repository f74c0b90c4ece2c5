// @ts-check
// Shows the figure of a stop, and animates its frames.

/** @import { Stop } from "./figure_types.js" */

import { $, isStill } from "./dom.js";
import { FIGURES } from "./figure_catalog.js";
import { FigureCanvas } from "./figure_render.js";
import { allShapes } from "./figure_shapes.js";
import { phasesOf, sceneAt } from "./figure_timing.js";
import { legendOf, podNamesOf } from "./lesson_legend.js";

const NARROW = matchMedia("(max-width: 40rem)");

export class Stage {
  #canvas = new FigureCanvas(/** @type {any} */ ($("figure")));
  /** @type {Stop | undefined} */ #stop;
  #layout = "";
  #animation = 0;

  /** @param {(key: string) => void} select Called with the key of the object that the user selects. */
  constructor(select) {
    const selectTarget = (/** @type {Event} */ event) => {
      const shape = /** @type {Element} */ (event.target).closest("[data-object]");
      if (!shape) return;
      event.stopPropagation();
      select(shape.getAttribute("data-object") ?? "");
    };
    $("figure").addEventListener("click", selectTarget);
    $("figure").addEventListener("keydown", (event) => ["Enter", " "].includes(event.key) && selectTarget(event));
    NARROW.addEventListener("change", () => this.finish());
  }

  /** Whether a movement is running. */
  get isMoving() {
    return this.#animation !== 0;
  }

  /** Shows a stop: its movements if `isAnimated`, and otherwise only its end. @param {Stop} stop @param {boolean} isAnimated */
  show(stop, isAnimated) {
    cancelAnimationFrame(this.#animation);
    this.#stop = stop;
    const { draw, hasClock = false } = FIGURES[stop.figure];
    const isNarrow = NARROW.matches;
    if (this.#layout !== `${stop.figure} ${isNarrow}`) this.#canvas.clear();
    this.#layout = `${stop.figure} ${isNarrow}`;
    const phases = phasesOf(stop.frames, hasClock);
    const end = sceneAt(phases, Infinity);
    const shapes = allShapes(draw(end.state, { ...end, isNarrow }).shapes);
    $("figure").setAttribute("aria-label", stop.description);
    $("figure-legend").replaceChildren(...(stop.output.length ? podNamesOf(shapes) : legendOf(shapes)));

    const moves = isAnimated && !isStill();
    const began = performance.now();
    const paint = (/** @type {number} */ milliseconds) => {
      const scene = sceneAt(phases, milliseconds);
      this.#canvas.draw(draw(scene.state, { ...scene, isNarrow }), stop.highlighted, moves);
      this.#animation = scene.isOver ? 0 : requestAnimationFrame(() => paint(performance.now() - began));
      $("figure").classList.toggle("is-moving", this.isMoving);
    };
    paint(moves ? 0 : Infinity);
  }

  /** Skips to the end of the movement. */
  finish() {
    if (this.#stop) this.show(this.#stop, false);
  }
}
