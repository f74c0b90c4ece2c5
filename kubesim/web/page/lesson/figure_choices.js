// @ts-check
// Lets the reader answer a question by selecting the part of the figure that a choice marks.

/** @import { Shape, Shapes } from "../figures/types.js" */

import { allShapes } from "../figures/shapes.js";

/**
 * Turns the shapes of each marked part into buttons. Other shapes stop being buttons, so that a click on a Pod
 * reaches the choice around it.
 * @param {Shapes} shapes @param {Record<string, string>} choices The text of each choice by its mark.
 */
export function makeSelectable(shapes, choices) {
  const all = allShapes(shapes);
  const parts = Object.keys(choices).map((mark) => ({
    mark,
    shapes: all.filter(({ part, choice }) => [choice ?? part].flat().includes(mark)),
  }));
  if (!parts.some((part) => part.shapes.length)) return;
  const reached = new Set();
  for (const shape of all) {
    const mark = markOf(shape, parts);
    Object.assign(shape, { object: mark, name: mark && choices[mark], isCopy: reached.has(mark) });
    if (mark) shape.attributes = { ...shape.attributes, class: "is-choice" };
    reached.add(mark);
  }
}

/**
 * A shape in several parts selects the smallest, such as `leader` among `members`. If they are equal, it selects none.
 * @param {Shape} shape @param {{mark: string, shapes: Shape[]}[]} parts
 */
function markOf(shape, parts) {
  const own = parts.filter(({ shapes }) => shapes.includes(shape));
  const [smallest, next] = own.sort((one, other) => one.shapes.length - other.shapes.length);
  return smallest?.shapes.length === next?.shapes.length ? undefined : smallest.mark;
}
