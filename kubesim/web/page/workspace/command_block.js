// @ts-check
// A block of commands in a practice, and how far the shell has got in it.

/** @import { ProseNode } from "../shared/prose.js" */

const OPTIONAL_LINE = /^(sleep [\d.]+|#.*|)$/; // A student who types the commands needs none of these.

const normalized = (/** @type {string} */ line) => line.trim().replace(/\s+/g, " ");

export class CommandBlock {
  hasRun = false;
  isRunning = false;
  #lines;
  #finishedCount = 0;

  /** @param {string} text */
  constructor(text) {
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

  finish() {
    this.hasRun = true;
    this.isRunning = false;
    this.#finishedCount = 0;
  }
}

/** The blocks of a text, in the order of their Run buttons. @param {ProseNode[]} prose @returns {CommandBlock[]} */
export function blocksIn(prose) {
  return prose.flatMap((node) => {
    if (typeof node === "string") return [];
    const [, attributes, ...children] = node;
    return attributes.isCommand ? [new CommandBlock(children.join(""))] : blocksIn(children);
  });
}
