// @ts-check
// The buttons that pause a running cluster, change its speed and fast-forward it.

/** @import { LiveFeed } from "./live_feed.js" */

import { $, setText } from "../shared/dom.js";
import { showError } from "../shared/message.js";
import { span } from "../shared/words.js";
import { ask } from "./server.js";

const SPEEDS = [1, 10, 60, 600];
const FAST_FORWARD_SECONDS = 3600;
const SAME_TIME_SECONDS = 0.01;
const PLAY = "M4 2.5v11l9.5-5.5z";
const PAUSE = "M3.5 2.5h3v11h-3zM9.5 2.5h3v11h-3z";

export class ClockControls {
  #feed;
  #lastStep = { sentence: "", seconds: 0 };

  /** @param {LiveFeed} feed */
  constructor(feed) {
    this.#feed = feed;
    const nextSpeed = () => SPEEDS.find((speed) => speed > feed.clock.speed) ?? SPEEDS[0];
    $("play").onclick = () => this.toggle();
    $("speed").onclick = () => this.#send($("speed"), "speed", { speed: nextSpeed() });
    $("skip").onclick = () => this.#send($("skip"), "skip", { seconds: FAST_FORWARD_SECONDS });
  }

  /** What the last step has written; "" once the clock has moved on. */
  get sentence() {
    const { isPaused, seconds } = this.#feed.clock;
    return isPaused && Math.abs(seconds - this.#lastStep.seconds) < SAME_TIME_SECONDS ? this.#lastStep.sentence : "";
  }

  toggle() {
    this.#send($("play"), this.#feed.clock.isPaused ? "resume" : "pause");
  }

  /** Lets one write through, if the cluster is paused. */
  stepToNextWrite() {
    if (this.#feed.clock.isPaused) this.#send($("next"), "step", { event: true });
  }

  show() {
    const { isPaused, speed } = this.#feed.clock;
    $("play-shape").setAttribute("d", isPaused ? PLAY : PAUSE);
    $("play").title = `${isPaused ? "Resume" : "Pause"} the cluster (space)`;
    $("play").ariaLabel = $("play").title;
    setText($("speed"), `${speed}×`);
    $("speed").ariaLabel = `Speed ${speed}×`;
  }

  /** Ignores a button until the cluster has answered. A disabled one would lose the focus. @param {HTMLElement} button @param {string} path */
  async #send(button, path, body = {}) {
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    const began = this.#feed.seconds;
    try {
      const { mode, speed, seconds, written } = await ask(`do/${path}`, body);
      if (mode) this.#feed.setClock({ isPaused: mode === "paused", speed, seconds });
      if (written) {
        this.#lastStep = { sentence: describeStep(written, seconds - began), seconds };
        setText($("heard"), this.#lastStep.sentence);
      }
    } catch (error) {
      showError(/** @type {Error} */ (error).message);
    }
    button.ariaBusy = null;
    this.show();
  }
}

/** @param {string} written See `describe_write` in serve/control/time.py. @param {number} seconds That have passed. */
function describeStep(written, seconds) {
  const passed = seconds >= 1 ? span(seconds) : "";
  if (written === "nothing") return passed && `In ${passed}, nothing was written except heartbeats and Events.`;
  return passed ? `${written} (after ${passed}).` : `${written}.`;
}
