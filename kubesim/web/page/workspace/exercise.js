// @ts-check
// The task pane. For an exercise: its instructions, hints and goals. For a live lesson: its current sentences and
// question, or what to try. Only the text scrolls; the title, the settings, the goals and the buttons stay in view.

import { chapterIntroduction, experimentNote, nextButton } from "./course.js";
import { $, make, mark } from "../shared/dom.js";
import { showSolved } from "./panels.js";
import { Practice } from "./practice.js";
import { proseElements } from "../shared/prose.js";
import { questionCard } from "../shared/question.js";

const POLL_SECONDS = 1;
const SEEN_SHARE = 0.75;
const TOGETHER_SECONDS = 3; // Sentences that follow each other so closely are shown together.

/** @typedef {(path: string, body: object) => Promise<any>} Ask */
/** @typedef {(action?: string, body?: object) => Promise<void>} Refresh Sends an action to the cluster, if given, and redraws the pane. */

/**
 * Shows the pane at the beginning of `place`, and returns its first state; undefined for a plain cluster.
 * @param {HTMLElement} place
 * @param {Ask} ask
 */
export async function showExercise(place, ask) {
  const request = (/** @type {string} */ path, body = {}) => ask(path, body).catch(() => undefined); // The cluster may be restarting.
  for (const [path, draw] of Object.entries({ "do/exercise": drawExercise, "do/lesson": drawLesson })) {
    const first = await request(path);
    if (!first?.title) continue;
    const note = await (draw === drawLesson ? experimentNote(ask) : chapterIntroduction(ask));
    const pane = new TaskPane(place, await nextButton(ask, () => pane.mayLeave()));
    pane.room.prepend(...note);
    let showsPreview = Boolean(first.isPreview);
    /** @type {Refresh} */
    const refresh = async (action, body) => {
      if (action) await request(action, body);
      const now = await request(path);
      if (!now) return;
      if (showsPreview && now.position) pane.practice?.restore(now.position);
      showsPreview = false;
      const isOtherCluster = !first.isPreview && (now.began !== first.began || now.title !== first.title);
      if (isOtherCluster) location.reload();
      else show(now);
    };
    const show = (/** @type {any} */ sheet) => {
      pane.redraw = () => draw(pane, sheet, refresh);
      pane.redraw();
    };
    if (first.prose.parts) pane.showParts(first.prose.parts, first.position, ask);
    show(first);
    poll(refresh);
    return first;
  }
  return undefined;
}

/** One request at a time, so that slow ones leave a connection for the terminal. @param {Refresh} refresh */
function poll(refresh) {
  let isWaiting = false;
  setInterval(() => {
    if (document.hidden || isWaiting) return;
    isWaiting = true;
    refresh().finally(() => {
      isWaiting = false;
    });
  }, POLL_SECONDS * 1000);
}

/** @param {Practice} practice */
function followShell(practice) {
  const terminal = $("terminal-panel");
  terminal.addEventListener("finished", (event) =>
    practice.finished(/** @type {CustomEvent<string>} */ (event).detail),
  );
  terminal.addEventListener("interrupted", () => practice.interrupted());
}

// A part is redrawn only when its data changes, so that focus, selection and a half-typed answer are kept.
class TaskPane {
  /** @type {Map<string, string>} */
  #drawn = new Map();
  /** @type {Record<string, HTMLElement>} */
  parts = {};
  isUnsolved = false;
  hasSeenEnding = false;
  /** @type {Practice | undefined} */
  practice;
  redraw = () => {};

  /**
   * @param {HTMLElement} place
   * @param {HTMLElement} next
   */
  constructor(place, next) {
    /** @type {(tag: string, name: string, attributes?: object) => HTMLElement} */
    const part = (tag, name, attributes = {}) => {
      this.parts[name] = make(tag, { class: name, ...attributes });
      return this.parts[name];
    };
    this.next = next;
    this.room = make("div", { class: "room", tabindex: 0, role: "group", "aria-label": "Instructions" });
    this.room.append(
      part("div", "repairs"),
      part("div", "prose"),
      part("div", "sentences", { role: "status" }),
      part("div", "skipped"),
      part("ol", "hints"),
      part("div", "ending"),
    );
    const goals = part("ul", "goals", { tabindex: 0, "aria-label": "Goals" });
    const actions = make("p", { class: "acts" }, part("span", "help"), next);
    place.prepend(
      make(
        "section",
        { class: "exercise", "aria-label": "Task" },
        part("h3", "title"),
        part("div", "chosen-settings"),
        this.room,
        goals,
        actions,
      ),
    );
  }

  /**
   * @param {import("./practice.js").Part[]} parts
   * @param {import("./practice.js").Position} saved
   * @param {Ask} ask
   */
  showParts(parts, saved, ask) {
    this.practice = new Practice(parts, saved, (position) => {
      ask("do/exercise/position", position).catch(() => undefined);
      this.redraw();
    });
    followShell(this.practice);
    this.parts.prose.replaceWith(this.practice.list);
    this.parts.help.before(this.practice.back);
    this.parts.help.after(this.practice.forward);
  }

  /**
   * Returns whether the part was redrawn.
   * @param {string} name
   * @param {unknown} data
   * @param {() => (string | Node)[]} draw
   */
  put(name, data, draw) {
    const signature = JSON.stringify([data]);
    if (this.#drawn.get(name) === signature) return false;
    this.#drawn.set(name, signature);
    const part = this.parts[name];
    const hadFocus = part.contains(document.activeElement);
    part.replaceChildren(...draw());
    if (hadFocus) (part.querySelector("button") ?? this.room).focus();
    return true;
  }

  /** @param {Element | null} element */
  scrollTo(element) {
    if (!(element instanceof HTMLElement)) return;
    requestAnimationFrame(() => this.room.scrollTo({ top: element.offsetTop }));
  }

  /** Notes when the last element of the ending comes into view. */
  watchEnding() {
    const last = this.parts.ending.lastElementChild;
    const notice = (/** @type {IntersectionObserverEntry[]} */ entries) => {
      if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
      observer.disconnect();
      this.hasSeenEnding = true;
      this.redraw();
    };
    const observer = new IntersectionObserver(notice, { threshold: SEEN_SHARE });
    if (last) observer.observe(last);
  }

  mayLeave() {
    return !this.isUnsolved || confirm("This step is not solved yet. Skip it?");
  }
}

/**
 * @param {{holds: boolean, seen: string, lost: boolean, undecided?: boolean, reason: string, remedy: string}} goal
 * @param {import("../shared/prose.js").Prose} text
 */
function goalItem({ holds, seen, lost, undecided, reason, remedy }, text) {
  if (undecided) return undecidedItem(`Undecided: ${reason}; ${remedy}.`, text);
  const unmet = lost ? "failed" : "open";
  const words = make(
    "span",
    {},
    make("span", { class: "heard" }, holds ? "Reached: " : "Not yet: "),
    ...proseElements(text),
  );
  if (seen) words.append(make("small", {}, seen));
  if (lost) words.append(make("small", {}, "This cannot be undone. Reset the exercise to start over."));
  return make("li", { "data-holds": String(holds) }, mark(holds ? "met" : unmet), words);
}

/** @param {string} why @param {import("../shared/prose.js").Prose} text */
function undecidedItem(why, text) {
  const words = make("span", {}, ...proseElements(text), make("small", {}, why));
  return make("li", { "data-holds": "undecided" }, mark("unknown"), words);
}

/**
 * It ignores clicks until the cluster has answered, which may still be starting.
 * @param {number} shownCount @param {number} hintsLeft @param {Refresh} refresh
 */
function hintButton(shownCount, hintsLeft, refresh) {
  const label = hintsLeft ? `Hint ${shownCount + 1} of ${shownCount + hintsLeft}` : "No more hints";
  const onclick = async () => {
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    await refresh("do/exercise/hint");
    button.ariaBusy = null;
  };
  const button = make("button", { type: "button", class: "act-on", disabled: !hintsLeft, onclick }, label);
  return button;
}

/**
 * @typedef {object} Sheet The state of an exercise or a practice.
 * @property {string} title
 * @property {any[]} goals
 * @property {number} hintsLeft
 * @property {boolean} guided
 * @property {boolean} solved
 * @property {boolean} done No goal is missed, but some may be undecided.
 * @property {any[]} ask
 * @property {Record<string, any[]>} prose
 */

/**
 * The goals, hints and summary of a practice are about its last part, and would reveal the results of predictions.
 * @param {TaskPane} pane @param {Sheet} sheet @param {Refresh} refresh
 */
function drawExercise(pane, sheet, refresh) {
  const { practice } = pane;
  const { title, goals, guided, solved, done, prose } = sheet;
  const isAtEnd = practice?.isAtEnd ?? true;
  const isFinished = practice?.isFinished(done) ?? done;
  const isSolved = isFinished && solved;

  const metCount = goals.filter((goal) => goal.holds).length;
  const undecidedCount = goals.filter((goal) => goal.undecided).length;
  const undecided = undecidedCount ? `, ${undecidedCount} undecided` : "";
  const progress = practice ? "" : `goals met: ${metCount} of ${goals.length}${undecided}`;
  const status = isSolved ? "solved" : progress;
  const drawTitle = () => [title, " ", make("small", { class: isSolved && "is-solved" }, status)];
  if (pane.put("title", status, drawTitle)) showSolved(isSolved);
  if (!practice) pane.put("prose", prose.question, () => proseElements(prose.question));

  const shownGoals = !practice || (isAtEnd && !isSolved) ? goals : [];
  pane.put("goals", shownGoals, () => shownGoals.map((goal, index) => goalItem(goal, prose.goals[index])));
  drawActions(pane, sheet, isFinished, refresh);
  if (practice) drawSkipped(pane, practice, isAtEnd && !done);

  const hints = isAtEnd && !done ? prose.hints : [];
  if (pane.put("hints", hints, () => hints.map((hint) => make("li", { class: "prose" }, ...proseElements(hint))))) {
    pane.scrollTo(pane.parts.hints.lastElementChild);
  }
  const drawEnding = () => (isFinished ? ending(prose.because, sheet.ask, isSolved) : []);
  if (!pane.put("ending", [isFinished, isSolved], drawEnding)) return;
  pane.watchEnding();
  if (!(guided && practice?.hasObservation)) pane.scrollTo(pane.parts.ending.firstElementChild);
}

/** @param {TaskPane} pane @param {Practice} practice @param {boolean} isStuck */
function drawSkipped(pane, practice, isStuck) {
  const title = isStuck ? practice.skippedTitle : undefined;
  const onclick = () => practice.goToSkipped();
  const draw = () => [
    make("p", {}, `The commands of “${title}” have not run in this page's terminal.`),
    make(
      "p",
      { class: "acts" },
      make("button", { type: "button", class: "act-on is-main", onclick }, "Go to that part"),
    ),
  ];
  if (pane.put("skipped", title, () => (title ? draw() : []))) pane.scrollTo(pane.parts.skipped.firstElementChild);
}

/**
 * When the student is done, the main button leads to an ending that is out of view, and then to the next step.
 * @param {TaskPane} pane @param {Sheet} sheet @param {boolean} isFinished @param {Refresh} refresh
 */
function drawActions(pane, { done, hintsLeft, ask: questions, prose }, isFinished, refresh) {
  const { practice, next, parts } = pane;
  const isAtEnd = practice?.isAtEnd ?? true;
  const isDone = isFinished && (practice?.hasRun ?? true);

  pane.isUnsolved = !done;
  next.hidden = !isAtEnd;
  parts.help.hidden = done ? !isFinished || pane.hasSeenEnding : !isAtEnd;
  pane.put("help", [done, prose.hints.length, hintsLeft], () => [
    done ? endingButton(pane, questions) : hintButton(prose.hints.length, hintsLeft, refresh),
  ]);
  parts.help.firstElementChild?.classList.toggle("is-main", isDone && !pane.hasSeenEnding);
  next.classList.toggle("is-main", isDone && pane.hasSeenEnding);
}

/** @param {import("../shared/prose.js").Prose} summary @param {any[]} questions @param {boolean} isSolved */
function ending(summary, questions, isSolved) {
  const heading = make("h4", {}, isSolved ? "Solved." : "A goal is undecided. You can continue.");
  const classes = isSolved ? "solved prose" : "solved is-undecided prose";
  return [
    make("div", { class: classes, role: "status" }, heading, ...proseElements(summary)),
    ...questions.map((question) => questionCard(question)),
  ];
}

/** The ending of a practice is below the text that the student is reading. @param {TaskPane} pane @param {any[]} questions */
function endingButton(pane, questions) {
  const onclick = () => {
    pane.hasSeenEnding = true;
    pane.room.focus(); // This button is hidden now.
    pane.redraw();
    pane.scrollTo(pane.parts.ending.firstElementChild);
  };
  return make("button", { type: "button", class: "act-on", onclick }, questions.length ? "Quiz" : "Summary");
}

/** @typedef {{style: string, text: string, seconds: number, prose?: import("../shared/prose.js").Prose}} Line */
/** @typedef {{label: string, fault: object}} Repair */

/** The latest sentences of a running lesson, with their commands. @param {Line[]} lines */
function currentLines(lines) {
  const since = (lines.findLast(({ style }) => ["say", "fault"].includes(style))?.seconds ?? 0) - TOGETHER_SECONDS;
  return lines.filter(({ style, seconds }) => ["say", "fault", "step", "output"].includes(style) && seconds >= since);
}

/** @param {Line} line */
function lessonLine({ style, text, prose }) {
  return make(["step", "output"].includes(style) ? "code" : "p", {}, ...proseElements(prose ?? text));
}

/** @param {Repair[]} repairs @param {Refresh} refresh */
function repairButtons(repairs, refresh) {
  if (!repairs.length) return [];
  const buttons = repairs.map(({ label, fault }) =>
    make("button", { type: "button", class: "act-on", onclick: () => refresh("do/fault", fault) }, label),
  );
  return [make("p", {}, "You can repair this cluster:"), make("p", { class: "acts" }, ...buttons)];
}

/**
 * @param {TaskPane} pane
 * @param {{title: string, lines: Line[], repairs?: Repair[], question: any, end: string, prose: Record<string, any[]>}} sheet
 * @param {Refresh} refresh
 */
function drawLesson(pane, { title, lines, repairs = [], question, end, prose }, refresh) {
  const drawEnding = () => {
    if (question) return [questionCard(question, () => refresh("do/resume"))];
    return end ? [make("p", { class: "solved" }, end)] : [];
  };
  // The summary is closed, because it usually answers the lesson's questions.
  const drawSummary = () => make("details", {}, make("summary", {}, "Summary"), ...proseElements(prose.about));
  pane.next.classList.toggle("is-main", Boolean(end));
  pane.put("title", title, () => [title]);
  pane.put("prose", prose, () => [
    ...proseElements(prose.invitation ?? []),
    ...(prose.about.length ? [drawSummary()] : []),
  ]);
  pane.put("chosen-settings", prose.settings, () => proseElements(prose.settings ?? []));
  pane.put("repairs", repairs, () => repairButtons(repairs, refresh));
  const current = currentLines(lines);
  pane.put("sentences", current, () => current.map(lessonLine));
  if (pane.put("ending", [question, end], drawEnding)) pane.scrollTo(pane.parts.ending.firstElementChild);
}
