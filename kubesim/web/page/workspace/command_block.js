// @ts-check
// A block of commands in a practice, and how far the shell has got in it.

/** @import { ProseNode } from "../shared/prose.js" */

const OPTIONAL_LINE = /^(sleep [\d.]+|#.*|)$/; // A student who types the commands needs none of these.
const WAITS_FOR_STUDENT = [
  /^\s*(vim?|nano|watch|while true)\b/m,
  /\b(kubectl|k) (-\S+ (\w\S* )?)*(edit|port-forward|proxy)(\s|$)/,
  /\b(kubectl|k) [^|\n]* (-w|--watch\S*|--follow|-it|-ti)(\s|$)/,
  /\b(logs|tail)\b.* -f\b/,
];

const normalized = (/** @type {string} */ line) => line.trim().replace(/\s+/g, " ");
const verbOf = (/** @type {string} */ line) => normalized(line).replace(/^k /, "kubectl ").split(" ", 2).join(" ");

export class CommandBlock {
  hasRun = false;
  isBegun = false; // Also by a command that the student has worded differently.
  isRunning = false;
  #lines;
  #finishedCount = 0;

  /** @param {string} text */
  constructor(text) {
    this.text = text;
    const lines = text.trim().split("\n").map(normalized);
    this.#lines = lines.filter((line, index) => index === lines.length - 1 || !OPTIONAL_LINE.test(line));
  }

  /** Returns whether the finished line is the one that this block waits for. @param {string} line */
  accept(line) {
    const isWaiting = this.isRunning || !this.hasRun;
    if (!isWaiting || normalized(line) !== this.#lines[this.#finishedCount]) return false;
    this.#finishedCount += 1;
    if (this.#finishedCount === this.#lines.length) this.finish();
    return true;
  }

  /** @param {string} line A line that the shell has finished while this block was shown. */
  notice(line) {
    this.isBegun ||= verbOf(line) === verbOf(this.#lines[0]);
  }

  start() {
    this.isRunning = true;
    this.isBegun = true;
  }

  /** A block that was still waiting for the shell has not begun. */
  interrupt() {
    if (this.isRunning) this.isBegun = this.#finishedCount > 0;
    this.isRunning = false;
  }

  get isSkipped() {
    return !this.hasRun && !this.isBegun;
  }

  reset() {
    this.hasRun = false;
    this.isBegun = false;
  }

  finish() {
    this.hasRun = true;
    this.isRunning = false;
    this.#finishedCount = 0;
  }
}

/**
 * The skipped blocks that can run before a later one: in their order, and without the student's help.
 * @param {CommandBlock[]} earlier The blocks of the parts before it.
 */
export function blocksToCatchUp(earlier) {
  const skipped = earlier.slice(earlier.findLastIndex((block) => !block.isSkipped) + 1);
  return skipped.filter((block) => !WAITS_FOR_STUDENT.some((pattern) => pattern.test(block.text)));
}

/** The blocks of a text, in the order of their Run buttons. @param {ProseNode[]} prose @returns {CommandBlock[]} */
export function blocksIn(prose) {
  return prose.flatMap((node) => {
    if (typeof node === "string") return [];
    const [, attributes, ...children] = node;
    return attributes.isCommand ? [new CommandBlock(children.join(""))] : blocksIn(children);
  });
}
