// @ts-check
// Inspects a recorded run: opens the panel, and moves the figure to any time. Closing the panel returns to the stop.

/** @import { Lesson } from "../lesson/lesson.js" */
/** @import { Position } from "../time/time_types.js" */
/** @import { PanelChoice } from "./panel_address.js" */
/** @import { Moment } from "./types.js" */

import { Panel } from "../panel/panel.js";
import { $ } from "../shared/dom.js";
import { clock } from "../shared/words.js";
import { recordedPast } from "../time/recorded_past.js";
import { addressOfPanel, LOG, panelOfAddress, panelOfComponent, panelOfShape } from "./panel_address.js";
import { Run, textOfMoment } from "./run.js";

const ADDRESS_DELAY_MILLISECONDS = 300; // Browsers limit how often a page may change its URL.

export class Inspector {
  /** @type {Moment | undefined} Undefined while the figure shows the lesson's stop. */ #moment;
  #openKey = ""; // What the panel shows.
  #addressTimer = 0;
  #run;
  #pastAt;
  #panel;
  #lesson;
  #setAddress;

  /**
   * @param {any} details See kubesim/web/run_data.py.
   * @param {Lesson} lesson
   * @param {(shown: Record<string, string>) => void} setAddress Called with the URL parameters that name what is shown.
   */
  constructor(details, lesson, setAddress) {
    this.#run = new Run(details);
    this.#pastAt = recordedPast(details);
    this.#lesson = lesson;
    this.#setAddress = setAddress;
    this.#panel = new Panel($("panel"), {
      details,
      seek: (moment) => this.#go(moment),
      onChoice: () => (this.#panel.key ? this.#showPanel() : this.#returnToStop()),
    });
  }

  /** Shows what the parameters of a URL name (docs/reference/dashboard.md). @param {URLSearchParams} wanted */
  recall(wanted) {
    if (!wanted.has("stop") || !this.#lesson.stop) {
      const moment = this.#momentOf(wanted);
      this.#lesson.continueFrom(moment.t);
      this.#go(moment);
    }
    this.#open(panelOfAddress(wanted) ?? LOG);
  }

  /** @param {string} key What the reader has selected in the figure. */
  select(key) {
    this.#open(panelOfShape(key));
    this.#panel.focus();
  }

  /** Closes the panel, or opens it at the tables that the scenario has chosen, by default at the log. */
  toggleDetails() {
    if (this.#panel.key) return this.close();
    const chosen = this.#shownMoment().picture.views.get("layout")?.get("open");
    this.#open(panelOfComponent(chosen));
    this.#panel.focus();
  }

  close() {
    this.#panel.close();
  }

  /** Closes the panel, because the lesson is about to show a stop. */
  leave() {
    clearTimeout(this.#addressTimer);
    this.#moment = undefined;
    this.#openKey = "";
    this.#lesson.stage.outline("");
    if (this.#panel.key) this.#panel.close();
  }

  /** @param {Position} position */
  seek({ seconds, revision }) {
    const past = this.#pastAt({ seconds: Math.min(seconds, this.#run.end), revision });
    this.#go(this.#run.momentAt(past), past);
  }

  /** Goes to the next or the previous line of the log, or step of the open component. @param {number} direction */
  step(direction) {
    const next = this.#run.stepFrom(this.#shownMoment(), this.#panel.component, direction);
    if (next) this.#go(next);
    else if (direction > 0) this.seek({ seconds: Infinity });
  }

  /** Shows the end of the run and the full log, until the page has been printed. */
  prepareForPrint() {
    const moment = this.#moment;
    const { key, tab } = this.#panel;
    const restore = () => {
      this.close();
      if (moment) this.#go(moment);
      if (key) this.#open({ key, tab });
    };
    this.seek({ seconds: Infinity });
    this.#open(LOG);
    addEventListener("afterprint", restore, { once: true });
  }

  /** By default, it is the end of the run. @param {URLSearchParams} wanted */
  #momentOf(wanted) {
    const run = this.#run;
    const number = (/** @type {string} */ name) => Math.max(0, Number(wanted.get(name)) || 0);
    const step = wanted.has("step") && run.atStop(wanted.get("open") ?? "", number("step"));
    if (step) return step;
    if (!wanted.has("t")) return run.at(wanted.has("at") ? number("at") : run.length);
    const revision = wanted.has("revision") ? number("revision") : undefined;
    return run.momentAt(this.#pastAt({ seconds: Math.min(run.end, number("t")), revision }));
  }

  #shownMoment() {
    return this.#moment ?? this.#run.momentAt(this.#lesson.stop);
  }

  /** @param {PanelChoice} choice */
  #open({ key, tab }) {
    this.#lesson.stage.finish();
    this.#panel.open(key, tab);
  }

  /** The stop's sentence is not true at another time, so the panel replaces it. @param {Moment} moment */
  #go(moment, past = this.#pastAt(this.#run.figurePosition(moment))) {
    this.#moment = moment;
    this.#lesson.stage.showPast(past, false);
    document.documentElement.dataset.seconds = String(moment.t); // The browser version starts its cluster at this time.
    $("heard").textContent = `${clock(moment.t)}: ${textOfMoment(moment)}`;
    if (this.#panel.key) this.#showPanel();
    else this.#open(LOG);
  }

  #showPanel() {
    const { stage, index } = this.#lesson;
    this.#openKey = this.#panel.key;
    stage.outline(this.#openKey);
    this.#panel.show(this.#run, this.#shownMoment(), { isPresent: false, stop: this.#moment ? undefined : index });
    clearTimeout(this.#addressTimer);
    const writeAddress = () => this.#setAddress({ ...this.#addressOfTime(), ...addressOfPanel(this.#panel) });
    this.#addressTimer = setTimeout(writeAddress, ADDRESS_DELAY_MILLISECONDS);
  }

  /** @returns {Record<string, string>} */
  #addressOfTime() {
    const moment = this.#moment;
    if (!moment) return { stop: String(this.#lesson.index + 1) };
    if (moment.step?.component === this.#panel.component) return { step: String(moment.stop) };
    const { seconds, revision } = this.#run.figurePosition(moment);
    return { t: String(Number(seconds.toFixed(6))), ...(revision && { revision: String(revision) }) };
  }

  #returnToStop() {
    const lesson = this.#lesson;
    const closed = this.#openKey;
    if (!closed) return;
    if (!lesson.stops.length) return this.#open(LOG);
    lesson.go(lesson.index);
    if (!lesson.stage.focus(closed)) $("stop-next").focus();
  }
}
