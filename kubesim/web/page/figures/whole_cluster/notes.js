// @ts-check
// The notes of the whole-cluster figure: one line with a small symbol, such as a timer.

/** @import { PodDetail, Timer } from "./types.js" */
/** @import { Shapes } from "../types.js" */

import { circle, flatten, group, path, text, widthOf } from "../shapes.js";
import { asCountdown, badge, countdown, ring } from "../symbols.js";

/** @typedef {{words: string, colour: string, brief?: string, symbol?: Shapes, isTimer?: boolean}} Note `brief` is for little room. */

const SYMBOL_SIZE = 20;

/** @param {Timer | undefined} timer @param {number} now */
export const running = (timer, now) => (timer && timer.due > now ? timer : undefined);
/** @param {Timer} timer @param {number} now */
export const shareLeft = ({ began, due }, now) => (due - now) / (due - began);

/** The timer of some Pods that expires next. @param {PodDetail[]} details @param {number} now */
export function firstDue(details, now) {
  const timers = details.flatMap(({ timer }) => running(timer, now) ?? []);
  return timers.sort((a, b) => a.due - b.due).at(0);
}

/** @param {Timer | undefined} timer @param {number} now @returns {Note | undefined} */
export function timerNote(timer, now) {
  if (!timer || !running(timer, now)) return undefined;
  const brief = countdown(timer.due - now);
  const symbol = ring("ring", 9, shareLeft(timer, now), "waiting", 5);
  return { words: `${timer.label}: ${brief}`, brief, colour: "waiting", symbol, isTimer: true };
}

/** @param {string} words @returns {Note} */
export const failureNote = (words) => ({ words, colour: "failed", symbol: badge("cross", 0, 0, "cross") });

/** @param {string} words @returns {Note} */
export function restartNote(words) {
  const symbol = [
    circle("disc", 0, 0, 12, { fill: "running", stroke: "none" }),
    path("turn", "M6 2a6.3 6.3 0 1 1-1-6m1-3v4h-4", { stroke: "ground" }),
  ];
  return { words, brief: "restarted", colour: "running", symbol };
}

/** @param {string} words @param {number} size */
const lengthOf = (words, size) => widthOf(words, size) * 0.9;
/** @param {string} words @param {number} size @param {number} fit */
export const fitsWithSymbol = (words, size, fit) => lengthOf(words, size) + size * 1.5 <= fit;

/** @param {string} key @param {Note} note @param {number} x @param {number} y @param {{size: number, fit: number, isCentred?: boolean}} options */
export function noteLine(key, { words, brief = words, colour, symbol, isTimer }, x, y, { size, fit, isCentred }) {
  const shown = fitsWithSymbol(words, size, fit) ? words : brief;
  const indent = symbol && fitsWithSymbol(shown, size, fit) ? size * 1.5 : 0;
  const left = isCentred ? x - Math.min(fit, lengthOf(shown, size) + indent) / 2 : x;
  const shapes = [
    indent && group(`symbol ${key}`, left + size * 0.55, y, symbol, { scale: size / SYMBOL_SIZE, motion: "" }),
    text(left + indent, y, shown, { size, colour, fit: fit - indent, key: `note ${key}` }),
  ];
  return isTimer ? flatten(shapes).map(asCountdown) : shapes;
}
