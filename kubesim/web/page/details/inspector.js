// @ts-check
// The inspector of a recorded run, behind "Details": the tables of each component, the full log and the timeline.

/** @import { Moment } from "./types.js" */

import { $ } from "../shared/dom.js";
import { Run } from "./run.js";
import { listen, View } from "./view.js";
import { recordedEncoder } from "../shared/yaml.js";

const SAME_TIME_SECONDS = 0.0005;
const ADDRESS_DELAY_MILLISECONDS = 300; // Browsers limit how often a page may change its URL.

export class Inspector {
  #playhead = 0;
  /** @type {Moment | undefined} Set while the user steps inside a component. */ #stop;
  #addressTimer = 0;

  /**
   * Create it when its elements are visible.
   * @param {any} data See kubesim/web/run_data.py.
   * @param {(shown: Record<string, string>) => void} setAddress Called with the URL parameters that name what is shown.
   */
  constructor(data, setAddress) {
    this.setAddress = setAddress;
    this.run = new Run(data);
    this.view = new View(this.run, { seek: (playhead) => this.#seek(playhead), encode: recordedEncoder(data) });
    this.view.onChoice = () => this.#remember();
    listen({
      " ": () => this.#step(1),
      ArrowRight: () => this.#step(1),
      ArrowLeft: () => this.#step(-1),
      Home: () => this.#seek(0),
      End: () => this.#seek(this.run.length),
      Escape: () => this.view.choose(),
    });
    $("play").hidden = $("speed").hidden = true;
    $("back").onclick = () => this.#step(-1);
    $("next").onclick = () => this.#step(1);
    $("scrub").oninput = () => this.#seek(Number(/** @type {HTMLInputElement} */ ($("scrub")).value));
    $("title").textContent = this.run.title;
    $("seed").textContent = this.run.seed < 0 ? "" : `seed ${this.run.seed}`;
    this.view.timeline.draw();
  }

  /** Shows what the parameters of a URL name (docs/dashboard.md); by default, the end. @param {URLSearchParams} wanted */
  recall(wanted) {
    const { run, view } = this;
    const at = wanted.has("t") ? run.playheadAt(Number(wanted.get("t"))) : Number(wanted.get("at") ?? run.length);
    view.readLayout();
    const stop = wanted.has("step") ? run.atStop(wanted.get("open") ?? "", Number(wanted.get("step"))) : undefined;
    this.#show(stop?.playhead ?? (at || 0), stop);
    const shown = run.changes.find((change) => change.key === wanted.get("show"));
    if (shown) view.choose(shown.key, true);
  }

  /** Shows a time, without the changes of that instant that follow a revision. @param {number} seconds @param {number} revision */
  showTime(seconds, revision) {
    const { run } = this;
    const later = run.changes.find(
      ({ t, rev, initial }) => !initial && Math.abs(t - seconds) < SAME_TIME_SECONDS && (rev ?? 0) > revision,
    );
    if (!later) return this.#seek(run.playheadAt(seconds));
    const turn = later.turn - 1;
    const beat = run.beats.findLast(({ first }) => first <= turn) ?? run.beats[0];
    const moment = { ...run.at(beat.to - 0.01), t: seconds, picture: run.history.at(turn), stop: turn };
    this.#seek(moment.playhead, moment);
  }

  /** A printout shows the end of the run, with a timeline as wide as the paper. Returns a function that undoes this. */
  prepareForPrint() {
    const [playhead, stop] = [this.#playhead, this.#stop];
    const layOut = (/** @type {boolean} */ isPaper) => {
      document.documentElement.classList.toggle("paper", isPaper);
      this.view.timeline.draw();
      this.#show(isPaper ? this.run.length : playhead, isPaper ? undefined : stop);
    };
    layOut(true);
    return () => layOut(false);
  }

  /** @param {number} playhead @param {Moment} [stop] */
  #show(playhead, stop) {
    this.#playhead = Math.min(this.run.length, Math.max(0, playhead));
    this.#stop = stop;
    const moment = stop ?? this.run.at(this.#playhead);
    this.view.show(moment);
    document.documentElement.dataset.seconds = String(moment.t); // The browser version starts its cluster at this time.
  }

  /** @param {number} playhead @param {Moment} [stop] */
  #seek(playhead, stop) {
    this.#show(playhead, stop);
    this.#remember();
  }

  /** Goes to the next or the previous line. While a component is open, it also stops at that component's steps. @param {number} direction */
  #step(direction) {
    const { run } = this;
    const { open } = this.view.layout;
    const moment = this.#stop ?? run.at(this.#playhead);
    const end = direction > 0 ? run.length : 0;
    if (run.steps.has(open)) {
      const stop = run.stepFrom(moment, open, direction);
      return this.#seek(stop?.playhead ?? end, stop);
    }
    const isBetweenBeats = direction < 0 ? moment.isSilent : !moment.hasLanded;
    const next = run.beats[moment.beat.number + (isBetweenBeats ? 0 : direction)];
    this.#seek(next ? next.to - 0.01 : end);
  }

  #remember() {
    clearTimeout(this.#addressTimer);
    this.#addressTimer = setTimeout(() => {
      const { view } = this;
      this.setAddress({
        at: this.#playhead.toFixed(2),
        ...view.layoutParameters(),
        ...(this.#stop && { open: view.layout.open, step: String(this.#stop.stop) }),
        ...(view.chosen && { show: view.chosen }),
      });
    }, ADDRESS_DELAY_MILLISECONDS);
  }
}
