// @ts-check
// The page of a drill, in which the student makes a component's decisions, level by level. It needs no Python.

/** @import { Drill, Level, SavedRound } from "./drill_level.js" */

import { Stage } from "../lesson/lesson_stage.js";
import { $, make, mark } from "../shared/dom.js";
import { proseElements, proseWithoutRunButtons } from "../shared/prose.js";
import { TURN_FIGURES } from "../turns/drawings.js";
import { RowQuestion } from "../turns/row_question.js";
import { moveWithArrows } from "../turns/turn_question.js";
import { tell } from "../workspace/panels.js";
import { LevelAttempt } from "./drill_level.js";
import { fetched, LOCAL, link, loadStyle } from "./link.js";
import { resultsOf, saveParts, savePosition, saveResult } from "./progress.js";
import { loadFromTab, saveInTab } from "./tab_storage.js";

const PASSED = "passed";
const isEmbedded = link.embed !== null; // An embed stores nothing, and does not take the focus.

/** @typedef {{label: string, action: () => void}} Action */

export async function showDrillPage() {
  if (LOCAL) tell("Recording the drill …", Number.NaN);
  const loading = loadDrill().catch(() => {
    throw new Error(`the drill "${link.name}" is not on this site, or there is no network. See the library.`);
  });
  const styles = ["drill.css", "drill_rows.css"].map(loadStyle);
  const [{ drill, level }, library] = await Promise.all([loading, import("./library.js"), ...styles]);
  tell("");
  const isInCourse = !isEmbedded && library.showPosition();
  if (isInCourse) savePosition(0);
  new DrillPage(drill, level, isInCourse ? library.leadOn() : library.leadOnInTopic());
}

const drillFile = (level = "") => `drill-${encodeURIComponent(link.name)}${level}.json`;

/** The drill, and the level of the URL or else the first one that is not complete. */
async function loadDrill() {
  /** @type {Drill} */ const drill = await fetched(drillFile());
  const linked = Number(new URLSearchParams(location.search).get("level")) - 1;
  const passed = passedLevels();
  const firstOpen = drill.levels.findIndex(({ title }) => !passed.includes(title));
  return { drill, level: await loadLevel(drill, drill.levels[linked] ? linked : Math.max(0, firstOpen)) };
}

/** A local server runs a level only when it is requested. @param {Drill} drill @param {number} index */
async function loadLevel({ levels }, index) {
  if (!("rounds" in levels[index])) Object.assign(levels[index], await fetched(drillFile(`.${index + 1}`)));
  return /** @type {Level} */ (levels[index]);
}

/** The titles of the levels that are stored as complete. */
function passedLevels() {
  const results = isEmbedded ? {} : resultsOf(link.step);
  return Object.keys(results).filter((each) => results[each] === PASSED);
}

const streakName = (/** @type {string} */ title) => `streak ${link.step} ${title}`;

/** @param {string} title @returns {SavedRound | undefined} */
function loadStreak(title) {
  const text = loadFromTab(streakName(title));
  return text ? JSON.parse(text) : undefined;
}

class DrillPage {
  #drill;
  #onward;
  #stage;
  #attempt;
  /** @type {object | undefined} The selected level, until it is loaded. */ #awaited;
  /** @type {Set<string>} The titles of the completed levels. */ #passed = new Set();
  #parts = {
    levels: make("ol", { class: "levels", "aria-label": "Levels" }),
    task: make("div", { class: "task", tabindex: -1 }),
    rows: make("div", { class: "rows" }),
    reply: make("div", { class: "reply" }),
    streak: make("p", { class: "streak" }),
    buttons: make("p", { class: "buttons" }),
  };

  /** @param {Drill} drill @param {Level} level @param {Action} onward Leads to the next step. */
  constructor(drill, level, onward) {
    this.#drill = drill;
    this.#onward = onward;
    if (!isEmbedded)
      saveParts(
        link.step,
        drill.levels.map(({ title }) => title),
      );
    this.#readPassed();
    this.#attempt = this.#newAttempt(level);
    const { levels, task, rows, reply, streak, buttons } = this.#parts;
    const brief = make("section", { class: "brief" }, make("h1", {}, drill.title), levels, task);
    const figure = make("svg", { id: "figure", role: "group" });
    const stage = make(
      "section",
      { class: "stage", "aria-label": "Figure" },
      figure,
      make("ul", { id: "figure-legend" }),
      rows,
    );
    document.title = `${drill.title} · kubesim`;
    $("name").replaceWith(make("p", { id: "name" }));
    $("panels").hidden = true;
    $("page").replaceChildren(
      make("article", { class: "drill" }, brief, stage, make("footer", {}, reply, streak, buttons)),
    );
    $("page").hidden = false;
    this.#stage = new Stage({ figures: TURN_FIGURES, select: (key) => this.#select(key), onTime: () => {} });
    moveWithArrows(figure);
    this.#openLinkedRound(level);
  }

  /** Opens the level, and the round of the URL if it has one. @param {Level} level */
  #openLinkedRound(level) {
    const round = Math.floor(Number(new URLSearchParams(location.search).get("round")));
    const first = round >= 1 && Number.isFinite(round) ? round - 1 : undefined;
    this.#openLevel(level, first);
    if (first !== undefined) this.#openRound();
  }

  get #levelIndex() {
    return this.#drill.levels.indexOf(this.#attempt.level);
  }

  get #firstOpenLevel() {
    return this.#drill.levels.findIndex(({ title }) => !this.#passed.has(title));
  }

  /** @param {Level} level @param {number} [firstRound] */
  #newAttempt(level, firstRound) {
    const attempt = new LevelAttempt(level, () => this.#update(), firstRound);
    attempt.isComplete = this.#passed.has(level.title);
    const saved = isEmbedded || attempt.isComplete ? undefined : loadStreak(level.title);
    if (firstRound === undefined || firstRound === saved?.start.index) attempt.restore(saved);
    return attempt;
  }

  /** @param {Level} level @param {number} [firstRound] */
  #openLevel(level, firstRound) {
    this.#attempt = this.#newAttempt(level, firstRound);
    this.#update();
    this.#showTask();
  }

  /** Opens a level as soon as it is loaded, unless the student has selected another one by then. */
  async #selectLevel(/** @type {number} */ index) {
    const level = this.#drill.levels[index];
    if (this.#awaited) tell("");
    this.#awaited = undefined;
    if ("rounds" in level) return this.#openLevel(level);
    this.#awaited = level;
    tell("Recording the level …", Number.NaN);
    const isLoaded = await loadLevel(this.#drill, index).catch(() => false);
    if (this.#awaited !== level) return;
    if (isLoaded) await this.#selectLevel(index);
    else tell("This level cannot be loaded. Run kubesim course open, open its URL in this browser, and try again.");
  }

  /** Loads the other levels while the student plays, beginning with the next one. A failure matters only later. */
  async #loadOtherLevels() {
    const { length } = this.#drill.levels;
    const first = this.#levelIndex;
    for (let step = 1; step < length; step++) await loadLevel(this.#drill, (first + step) % length).catch(() => {});
  }

  #openRound() {
    if (this.#attempt.isIntroduction) this.#loadOtherLevels();
    this.#attempt.openRound();
    this.#showTask();
  }

  #showTask() {
    const { level, round, isIntroduction } = this.#attempt;
    const texts = isIntroduction
      ? [make("div", { class: "prose" }, ...proseWithoutRunButtons(level.about))]
      : [
          make("p", { class: "say" }, ...proseElements(round.question)),
          make("p", { class: "rule" }, ...proseElements(level.rule)),
        ];
    this.#parts.task.replaceChildren(...texts);
    this.#parts.reply.replaceChildren(this.#attempt.question.reply);
    if (isEmbedded) return;
    this.#parts.task.focus({ preventScroll: true });
    $("page").scrollTo(0, 0);
  }

  /** A level without an example shows its first round during the introduction. @param {string} key */
  #select(key) {
    const { isIntroduction, level, saved } = this.#attempt;
    if (isIntroduction && !level.example) this.#openRound();
    if (isIntroduction && saved) return; // The click was not meant for the round that continues.
    this.#attempt.question.choose(key);
  }

  #update() {
    const { question, isIntroduction, round, index } = this.#attempt;
    this.#save();
    const hadFocus = this.#parts.buttons.contains(document.activeElement);
    const isOver = question.isSolved && !isIntroduction;
    this.#drawFigure();
    this.#drawLevels();
    this.#drawStreak();
    const buttons = this.#buttons();
    this.#parts.buttons.replaceChildren(...buttons);
    if (isOver) question.reply.append(make("p", { class: "answer" }, ...proseElements(round.answer)));
    if (isOver || hadFocus) buttons.at(-1)?.focus({ preventScroll: true });
    if (question instanceof RowQuestion) this.#uncoverRows(question.figure);
    const address = new URL(location.href);
    address.searchParams.set("level", String(this.#levelIndex + 1));
    address.searchParams.set("round", String(index + 1));
    if (isIntroduction) address.searchParams.delete("round");
    if (address.href !== location.href) history.replaceState(null, "", address);
  }

  /** A figure with rows draws its own answers. */
  #drawFigure() {
    const { question, isIntroduction, level } = this.#attempt;
    if (question instanceof RowQuestion) {
      question.figure.inert = isIntroduction && !level.example;
      if (!question.figure.isConnected) this.#parts.rows.replaceChildren(question.figure);
    } else {
      this.#parts.rows.replaceChildren();
      this.#stage.show(question.sequence, Boolean(question.reply.textContent) && !isIntroduction);
    }
  }

  /** On a phone, a reply covers the last rows. This scrolls them into view, as far as the answered row stays visible. */
  #uncoverRows(/** @type {Element} */ figure) {
    const footer = this.#parts.reply.parentElement;
    const answered = figure.querySelector('[data-reply^="is-"]:not(.is-head), .is-head[data-reply^="is-"] + *');
    if (!answered || !footer || getComputedStyle(footer).position !== "sticky") return;
    const last = [...figure.querySelectorAll(".turn-row")].at(-1) ?? answered;
    const covered = last.getBoundingClientRect().bottom - footer.getBoundingClientRect().top;
    const headHeight = figure.querySelector(".is-head")?.getBoundingClientRect().height ?? 0;
    const room = answered.getBoundingClientRect().top - $("page").getBoundingClientRect().top - headHeight;
    $("page").scrollBy(0, Math.max(0, Math.ceil(Math.min(covered, room))));
  }

  #save() {
    const { level, isComplete, saved } = this.#attempt;
    if (isComplete) this.#passed.add(level.title);
    if (isEmbedded) return;
    if (isComplete) saveResult(link.step, level.title, PASSED);
    saveInTab(streakName(level.title), saved && !isComplete ? JSON.stringify(saved) : "");
    this.#readPassed();
  }

  /** Another tab may have completed a level. */
  #readPassed() {
    for (const title of passedLevels()) this.#passed.add(title);
  }

  #drawLevels() {
    const items = this.#drill.levels.map(({ title }, index) => {
      const isPassed = this.#passed.has(title);
      const attributes = {
        type: "button",
        "aria-current": index === this.#levelIndex && "step",
        "aria-label": `Level ${index + 1}: ${title}${isPassed ? " (complete)" : ""}`,
        onclick: () => this.#selectLevel(index),
      };
      const words = [`${index + 1}.`, make("span", {}, title)];
      return make("li", {}, make("button", attributes, mark(isPassed ? "met" : "open"), ...words));
    });
    this.#parts.levels.replaceChildren(...items);
  }

  #drawStreak() {
    const { goal, isComplete } = this.#attempt;
    const dots = Array.from({ length: goal.length }, (_, index) =>
      isComplete || goal.isReached || index < goal.streak ? make("i", { class: "is-reached" }, mark("met")) : make("i"),
    );
    this.#parts.streak.replaceChildren(...dots, make(isComplete ? "b" : "span", {}, this.#describeStreak()));
  }

  #describeStreak() {
    const { streak, length, isReached, hasMissed } = this.#attempt.goal;
    if (this.#attempt.isComplete) return "Level complete";
    if (isReached) return "Now finish this round";
    if (hasMissed) return `0 of ${length}: only a first try counts`;
    const unit = this.#attempt.question instanceof RowQuestion ? " rounds" : ""; // A single row does not count.
    return streak ? `${streak} of ${length}${unit} in a row` : `Goal: ${length} correct${unit} in a row`;
  }

  /** The last one is the main button, unless the question is open. drill.css keeps "Show answer" out of its place. */
  #buttons() {
    const { question, isIntroduction, isComplete, saved } = this.#attempt;
    const button = (/** @type {Action} */ { label, action }, kind = "") =>
      make("button", { type: "button", class: kind, onclick: action }, label);
    const nextRound = (/** @type {string} */ label) => ({ label, action: () => this.#openRound() });
    if (isIntroduction) return [button(nextRound(saved ? "Continue" : "Start"), "is-main")];
    if (!question.isSolved) return [button({ label: "Show answer", action: () => question.showAnswer() })];
    if (!isComplete) return [button(nextRound("Next round"), "is-main")];
    return [button(nextRound("More rounds")), button(this.#afterLevel(), "is-main")];
  }

  /** @returns {Action} */
  #afterLevel() {
    const isLast = this.#levelIndex === this.#drill.levels.length - 1;
    const next = isLast ? this.#firstOpenLevel : this.#levelIndex + 1;
    return next < 0
      ? this.#onward
      : { label: isLast ? `Level ${next + 1}` : "Next level", action: () => this.#selectLevel(next) };
  }
}
