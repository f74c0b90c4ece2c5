// @ts-check
// Shows the figure of a stop, and animates its frames.

/** @import { Sequence } from "../figures/figure_types.js" */

import { $, isStill } from "../shared/dom.js";
import { FIGURES } from "../figures/figure_catalog.js";
import { FigureCanvas } from "../figures/figure_render.js";
import { allShapes } from "../figures/figure_shapes.js";
import { phasesOf, sceneAt } from "../figures/figure_timing.js";
import { legendOf, podNamesOf } from "./lesson_legend.js";

const NARROW = matchMedia("(max-width: 40rem), (max-width: 56rem) and (max-height: 32rem)");

export class Stage {
  #canvas = new FigureCanvas(/** @type {any} */ ($("figure")));
  /** @type {Sequence | undefined} */ #stop;
  #layout = "";
  #animation = 0;

  /** @param {(key: string, letter: string) => void} select Called with the object that the user selects. */
  constructor(select) {
    const selectTarget = (/** @type {Event} */ event) => {
      const shape = /** @type {Element} */ (event.target).closest("[data-object]");
      if (!shape) return;
      event.stopPropagation();
      event.preventDefault();
      select(shape.getAttribute("data-object") ?? "", shape.getAttribute("data-letter") ?? "");
    };
    $("figure").addEventListener("click", selectTarget);
    $("figure").addEventListener("keydown", (event) => ["Enter", " "].includes(event.key) && selectTarget(event));
    NARROW.addEventListener("change", () => this.finish());
  }

  /** Whether a movement is running. */
  get isMoving() {
    return this.#animation !== 0;
  }

  /** Shows a stop: its movements if `isAnimated`, and otherwise only its end. @param {Sequence} stop @param {boolean} isAnimated */
  show(stop, isAnimated) {
    cancelAnimationFrame(this.#animation);
    this.#stop = stop;
    const { draw, hasClock = false, slowdown } = FIGURES[stop.figure];
    const isNarrow = NARROW.matches;
    if (this.#layout !== `${stop.figure} ${isNarrow}`) this.#canvas.clear();
    this.#layout = `${stop.figure} ${isNarrow}`;
    const phases = phasesOf(stop.frames, hasClock, slowdown);
    const end = sceneAt(phases, Infinity);
    const shapes = allShapes(draw(end.state, { ...end, isNarrow }).shapes);
    $("figure").setAttribute("aria-label", stop.description);
    $("figure-legend").replaceChildren(...(stop.namesPods ? podNamesOf(shapes) : legendOf(shapes)));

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

  /** Draws the end of the stop at a later time, for a cluster that keeps running. @param {number} now */
  showTime(now) {
    const figure = FIGURES[this.#stop?.figure ?? ""];
    if (!this.#stop || !figure.hasClock) return;
    const end = sceneAt(phasesOf(this.#stop.frames, true), Infinity);
    const scene = { ...end, now: Math.max(now, end.now), isNarrow: NARROW.matches };
    this.#canvas.draw(figure.draw(end.state, scene), this.#stop.highlighted, !isStill());
  }

  /** Skips to the end of the movement. */
  finish() {
    if (this.#stop) this.show(this.#stop, false);
  }
}
