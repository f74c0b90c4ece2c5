// @ts-check
// The figure of a running cluster. It plays what has happened, and then shows the present, unless it is rewound.

/** @import { Frame } from "../figures/types.js" */
/** @import { Stage } from "../lesson/lesson_stage.js" */
/** @import { Mark, Past } from "../time/time_types.js" */

import { $, isStill, make, setText } from "../shared/dom.js";
import { CAPTIONS, MENU, ONE_MEMBER } from "./live_captions.js";

const LABELS_SECONDS = 2; // For this long, a message keeps its label.
const LAG_SECONDS_MAX = 3; // A figure that is further behind the cluster is not called live.
const QUEUED_MAX = 40;
const CATCH_UP_PACE = 3; // While further changes wait to be played.

/**
 * See serve/dashboard/live_figures.py.
 * @typedef {{figure: string, default: string, isFirst: boolean, frames: Frame[], description: string, began: number, marks: Mark[]}} Update
 */
/** @typedef {{figure: string, subject: string}} Choice An empty figure is the cluster's default. */

export class LiveFigure {
  /** @type {Choice} */ choice = { figure: "", subject: "" };
  /** @type {Mark[]} */ marks = [];
  began = 0; // The earliest second to which it can be rewound.
  /** @type {Update | undefined} */ #update;
  /** @type {Frame[]} The frame that is shown, and those that have not been played yet. */ #frames = [];
  #isDrawn = false;
  #playsChanges = false; // Whether the latest movement is more than routine.
  #movedAt = 0;
  #menu = /** @type {HTMLSelectElement} */ ($("figure-menu"));
  #stage;
  #onChoice;

  /** @param {Stage} stage @param {() => void} onChoice Called when another figure has been chosen. */
  constructor(stage, onChoice) {
    this.#stage = stage;
    this.#onChoice = onChoice;
    this.#menu.append(...Object.entries(MENU).map(([value, name]) => make("option", { value }, name)));
    this.#menu.onchange = () => this.choose(this.#menu.value);
    $("figure-back").onclick = () => this.back();
  }

  get name() {
    return this.#update?.figure ?? "";
  }

  /** Whether it has yet to show changes that the cluster is past. @param {number} now */
  isBehind(now) {
    const lags = this.#stage.isMoving && now - this.#stage.seconds > LAG_SECONDS_MAX;
    return this.#hasQueuedChanges || (this.#playsChanges && lags);
  }

  get #hasQueuedChanges() {
    return this.#frames.slice(1).some((frame) => !isRoutine(frame));
  }

  /** @param {string} figure @param {string} subject The key of an object that the figure must show. */
  choose(figure, subject = "") {
    if (figure === this.choice.figure && subject === this.choice.subject) return;
    this.choice = { figure, subject };
    this.#onChoice();
  }

  /** Returns to the figure that the cluster opens with. */
  back() {
    if (this.choice.figure) this.#menu.focus({ preventScroll: true });
    this.choose("");
  }

  /** @param {Update} update */
  receive(update) {
    const earlier = update.isFirst ? [] : this.marks;
    this.#update = update;
    this.began = update.began;
    this.marks = [...earlier, ...update.marks].filter(({ seconds }) => seconds >= update.began);
    if (update.isFirst) {
      this.#menu.value = update.figure;
      setText($("figure-back"), `← ${MENU[update.default]}`);
      $("figure-back").hidden = update.figure === update.default && !this.choice.subject;
      this.#frames = update.frames;
      this.#isDrawn = false;
    } else {
      const queued = [...this.#frames, ...update.frames];
      // Under a steady load, the figure must not fall further and further behind.
      this.#frames = queued.length > QUEUED_MAX ? withoutRoutine(queued).slice(-QUEUED_MAX) : queued;
    }
  }

  /**
   * Plays new frames, or lets the timers run.
   * @param {number} now @param {number} speed @param {string} sentence What a step of the paused cluster has written.
   */
  showPresent(now, speed, sentence = "") {
    const stage = this.#stage;
    if (!this.#update) return;
    showTitle(sentence || (CAPTIONS[this.#update.figure]?.title ?? ""), Boolean(sentence));
    if (stage.isMoving) this.#movedAt = performance.now();
    if (!this.#isDrawn || (this.#frames.length > 1 && !stage.isMoving)) this.#play(this.#update, speed);
    if (!stage.isMoving) stage.showTime(now);
    stage.pace = this.#hasQueuedChanges || (speed > 1 && this.#frames.length > 1) ? CATCH_UP_PACE : 1;
  }

  /** @param {Past} past @param {string} sentence What happens at that moment. */
  showPast(past, sentence) {
    const chosen = this.choice.figure || this.#update?.default;
    const isSubstitute = past.figure === "cluster" && chosen !== "cluster";
    const note = isSubstitute ? "The chosen figure has no drawing of this time." : "";
    const mark = this.marks.findLast(({ seconds, revision }) => seconds === past.seconds && revision === past.revision);
    $("live").dataset.figure = past.figure;
    this.#stage.showPast({ ...past, frame: withLiveNotice(past.frame) }, true);
    showTitle(note || sentence || mark?.text || "An earlier state. Rewinding does not undo anything.", true);
    $("figure-advice").hidden = true;
  }

  /** Makes `showPresent` draw the latest state without playing the changes before it. */
  skip() {
    this.#isDrawn = false;
  }

  /** @param {Update} update @param {number} speed */
  #play(update, speed) {
    const isAnimated = this.#isDrawn && !isStill();
    const [shown, ...added] = this.#frames;
    // The wait until the first change has already passed on the screen.
    const now = added[0]?.now ?? shown.now;
    const isSequel = Math.max(now - shown.now, (performance.now() - this.#movedAt) / 1000) < LABELS_SECONDS;
    const frames = [{ ...shown, now, messages: isSequel ? shown.messages : [] }, ...added].map(withLiveNotice);
    const last = frames[frames.length - 1];
    const { figure, description } = update;
    showAdvice(update, last.state);
    this.#stage.show({ figure, description, frames, highlighted: [], namesPods: true }, isAnimated, 1 / speed);
    const byRoute = new Map(added.flatMap(({ messages = [] }) => messages.map((each) => [each.route, each])));
    this.#frames = [{ ...last, messages: [...byRoute.values()] }];
    this.#movedAt = performance.now();
    this.#isDrawn = true;
    this.#playsChanges = !added.every(isRoutine);
  }
}

/** @param {string} text @param {boolean} isOfMoment Whether it describes the moment rather than the figure. */
function showTitle(text, isOfMoment) {
  // A taint is wider than the caption, so the line may break before its effect.
  setText($("figure-title"), text.replace(/:(?=NoSchedule|NoExecute|PreferNoSchedule)/g, ":\u200b"));
  $("figure-title").classList.toggle("is-of-moment", isOfMoment);
}

/** @param {Update} update @param {any} state */
function showAdvice(update, state) {
  const { isEmpty, advice = ["", ""] } = CAPTIONS[update.figure] ?? {};
  $("live").dataset.figure = update.figure;
  // The text of a lesson or a practice says what to do with its own figure.
  $("figure-advice").hidden = update.figure === update.default || !isEmpty?.(state);
  if ($("figure-advice").textContent !== advice.join(""))
    $("figure-advice").replaceChildren(advice[0], make("code", {}, advice[1]));
}

/** The Raft figure's own notice is for the author of a scenario. @param {Frame} frame @returns {Frame} */
const withLiveNotice = (frame) =>
  frame.state.members?.length === 0 ? { ...frame, state: { ...frame.state, notice: ONE_MEMBER } } : frame;

/** @param {Frame} frame */
const isRoutine = ({ isRoutine = false, messages = [] }) =>
  isRoutine || (messages.length > 0 && messages.every(({ kind }) => kind === "routine"));

/** The clock jumps over what is left out; otherwise a Lease would age without its renewals. @param {Frame[]} frames */
function withoutRoutine(frames) {
  const isKept = frames.map((frame, index) => !isRoutine(frame) || index === 0 || index === frames.length - 1);
  const marked = frames.map((frame, index) => (isKept[index - 1] === false ? { ...frame, isJump: true } : frame));
  return marked.filter((_, index) => isKept[index]);
}
