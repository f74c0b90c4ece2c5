// @ts-check
// Groups the marks that would overlap on the time slider.

/** @import { Mark } from "./time_types.js" */

/**
 * Returns the groups in the order of time. Each is drawn at its first mark, which is a fault if it has one.
 * @param {Mark[]} marks Oldest first.
 * @param {number} distance The seconds that one mark covers.
 */
export function groupMarks(marks, distance) {
  /** @type {Mark[][]} */
  const groups = [];
  const faults = marks.filter(({ kind }) => kind === "fault");
  const commands = marks.filter(({ kind }) => kind !== "fault");
  for (const mark of [...faults, ...commands]) {
    const near = groups.find(([first]) => Math.abs(first.seconds - mark.seconds) <= distance);
    if (near) near.push(mark);
    else groups.push([mark]);
  }
  return groups.sort(([a], [b]) => a.seconds - b.seconds);
}
