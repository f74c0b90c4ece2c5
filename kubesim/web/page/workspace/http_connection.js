// @ts-check
// The workspace's connection to a cluster that runs on this machine (serve/dashboard/server.py).

/** @import { Connection } from "./workspace.js" */

import { ask as request } from "../live/server.js";

const POLL_MILLISECONDS_MIN = 60;
const POLL_MILLISECONDS_MAX = 1000;

/** @param {string} dashboard The URL of the cluster's dashboard. @returns {Connection} */
export function httpConnection(dashboard) {
  const addressOf = (/** @type {string} */ name) => new URL(dashboard + name, location.href).href;
  /** @type {Connection["ask"]} */
  const post = (path, body = {}) =>
    request(addressOf(path), body).catch((error) => {
      throw error instanceof TypeError ? new Error("the cluster is not running", { cause: "stopped" }) : error;
    });
  /** @type {Connection["hearers"]} */
  const hearers = {};
  const shell = new PolledShell(post, hearers);
  let saving = Promise.resolve(); // One request at a time, so that the last position is the one that is stored.
  /** @type {Record<string, (body: any) => unknown>} */
  const requests = {
    about: () => post("do/about"),
    "do/exercise/position"(body) {
      saving = saving.catch(() => undefined).then(() => post("do/exercise/position", body));
      return saving;
    },
    keys: ({ text }) => shell.send("keys", text),
    run: ({ text, atOnce }) => shell.send(atOnce ? "atOnce" : "run", `${text}\n`),
    resize() {}, // This shell's output does not depend on the width.
    edited: (body) => post("do/terminal/edited", body).then(() => shell.send()),
    files: async () => (await post("do/terminal/files")).paths,
    read: async (body) => (await post("do/terminal/read", body)).text,
    write: (body) => post("do/terminal/write", body),
    problems: async (body) => (await post("do/terminal/problems", body)).problems,
  };
  return {
    ask: async (path, body) => (path in requests ? requests[path](body) : post(path, body)),
    hearers,
    addressOf,
    attach: () => shell.send(),
    async hasPackages() {
      for (;;) {
        // The server delays the response "fetching".
        const { state } = await request(addressOf("others/state.json"), undefined).catch(() => ({}));
        if (state !== "fetching") return state === "ready";
      }
    },
  };
}

// Sends one request at a time, so that keys keep their order. It polls less often while nothing is printed.
class PolledShell {
  #post;
  #hearers;
  /** @type {{keys?: string, run?: string, atOnce?: string}} */
  #input = {};
  #reportedFailure = "";
  #position = {};
  #openFile = "";
  #isWaiting = false;
  #delay = POLL_MILLISECONDS_MIN;
  #timer = 0;

  /** @param {Connection["ask"]} post @param {Connection["hearers"]} hearers */
  constructor(post, hearers) {
    this.#post = post;
    this.#hearers = hearers;
  }

  /** @param {"keys" | "run" | "atOnce"} kind */
  send(kind = "keys", text = "") {
    if (text) this.#input[kind] = (this.#input[kind] ?? "") + text;
    this.#delay = POLL_MILLISECONDS_MIN;
    if (!this.#isWaiting) this.#exchange();
  }

  async #exchange() {
    clearTimeout(this.#timer);
    const input = this.#input;
    this.#input = {};
    this.#isWaiting = true;
    try {
      this.#receive(await this.#post("do/terminal", { ...input, ...this.#position }));
      this.#reportedFailure = "";
    } catch (error) {
      this.#delay = POLL_MILLISECONDS_MAX;
      if (Object.keys(input).length) this.#report(/** @type {Error} */ (error).message);
    }
    this.#isWaiting = false;
    const hasInput = Object.keys(this.#input).length > 0;
    this.#timer = window.setTimeout(() => this.#exchange(), hasInput ? 0 : this.#delay);
  }

  /** Prints a failure once, however many keys are pressed while it lasts. @param {string} failure */
  #report(failure) {
    if (failure !== this.#reportedFailure) this.#hearers.out(`\r\nThe terminal ignores input: ${failure}\r\n`);
    this.#reportedFailure = failure;
  }

  /** @param {{shell: string, next: number, text: string, file: {number: number} | null}} response */
  #receive({ shell, next, text, file }) {
    this.#position = { shell, after: next };
    this.#delay = text ? POLL_MILLISECONDS_MIN : Math.min(POLL_MILLISECONDS_MAX, this.#delay * 1.5);
    if (text) this.#hearers.out(text);
    const openFile = file ? `${shell} ${file.number}` : "";
    if (openFile !== this.#openFile) this.#hearers.edit(file);
    this.#openFile = openFile;
  }
}
