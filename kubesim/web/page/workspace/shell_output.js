// @ts-check
// Reads from the shell's output which commands have finished, whether they were typed or entered by a Run button.

// biome-ignore lint/suspicious/noControlCharactersInRegex: It matches an escape sequence, or one character.
const PIECES = /\x1b\[[\d;?]*[@-~]|./gsu;
const CLEAR_SCREEN = "\x1b[J";
const PROMPT = /^.*?[$#] (?:[~/]\S* \$ )*/; // Each Enter during a command adds a prompt to the next line.
const CONTINUATION_PROMPT = "> ";
const LINE_LENGTH_MAX = 2000;

export class ShellOutput {
  /** @type {string[]} */ #line = [];
  #column = 0;
  /** @type {string[]} The lines of the command that is running. */ #entered = [];
  #isHistory = true; // The first output repeats what the shell has printed before the page was loaded.
  #target;

  /** @param {EventTarget} target Receives the events `finished`, with the command's line, and `interrupted`. */
  constructor(target) {
    this.#target = target;
  }

  /** @param {string} output */
  read(output) {
    for (const [piece] of output.matchAll(PIECES)) {
      if (piece === "\n") this.#endLine();
      else this.#edit(piece);
    }
    if (PROMPT.test(this.#line.join(""))) this.#finish();
    this.#isHistory = false;
  }

  /** The shell echoes corrections as backspaces. @param {string} piece */
  #edit(piece) {
    if (piece === "\r") this.#column = 0;
    else if (piece === "\b") this.#column = Math.max(0, this.#column - 1);
    else if (piece === CLEAR_SCREEN) this.#clear();
    else if (!piece.startsWith("\x1b") && this.#column < LINE_LENGTH_MAX) {
      this.#line[this.#column] = piece;
      this.#column += 1;
    }
  }

  #clear() {
    this.#line = [];
    this.#column = 0;
  }

  #endLine() {
    const line = this.#line.join("");
    this.#clear();
    if (line.startsWith(CONTINUATION_PROMPT)) {
      this.#entered.push(line.slice(CONTINUATION_PROMPT.length));
    } else if (PROMPT.test(line)) {
      this.#finish();
      this.#entered.push(line.replace(PROMPT, ""));
    }
    if (line.endsWith("^C")) {
      this.#finish(); // That is the usual end of a command such as `kubectl get --watch`.
      this.#report(new Event("interrupted"));
    }
  }

  #finish() {
    for (const line of this.#entered.splice(0)) this.#report(new CustomEvent("finished", { detail: line }));
  }

  /** @param {Event} event */
  #report(event) {
    if (!this.#isHistory) this.#target.dispatchEvent(event);
  }
}
