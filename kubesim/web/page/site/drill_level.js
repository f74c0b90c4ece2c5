// @ts-check
// The student's way through one level of a drill: its example, and then its rounds.

/** @import { Prose } from "../shared/prose.js" */
/** @import { Try } from "../turns/turn_question.js" */
/** @import { Turn } from "../turns/turn_types.js" */
/** @import { Goal, GoalState } from "./drill_goal.js" */

import { RowQuestion } from "../turns/row_question.js";
import { TurnQuestion } from "../turns/turn_question.js";
import { GoalAttempt } from "./drill_goal.js";

/** @typedef {{question: Prose, answer: Prose, turns: Turn[]}} Round */
/** @typedef {{title: string, about: Prose, rule: Prose, goal: Goal, example: Round | null, rounds: Round[]}} Level */
/** @typedef {{title: string, levels: (Level | {title: string})[]}} Drill See kubesim/site/builder/drills.py. */
/**
 * @typedef {object} SavedRound What continues a streak. The tries are repeated, so a reload undoes no mistake.
 * @property {Goal} goal Another one means that the level was edited.
 * @property {GoalState} start
 * @property {string[]} tries
 */

/** @param {Round} round @param {(result: Try) => void} onTry */
const questionOf = ({ turns }, onTry) =>
  turns[0].figure === "rows" ? new RowQuestion(turns[0], onTry) : new TurnQuestion(turns, onTry);

export class LevelAttempt {
  isComplete = false; // The round in which the goal was reached has ended.
  /** @type {SavedRound | undefined} */ saved;
  #onChange;

  /** @param {Level} level @param {() => void} onChange @param {number} [first] The index of a linked round. */
  constructor(level, onChange, first) {
    this.level = level;
    this.goal = new GoalAttempt(
      first === undefined ? level.goal : { ...level.goal, first: first % level.rounds.length },
    );
    this.#onChange = onChange;
    this.question = questionOf(this.round, () => {});
    if (level.example) this.question.showAnswer("Example");
  }

  /** Of the round; -1 during the introduction. */
  get index() {
    return this.goal.index;
  }

  get isIntroduction() {
    return this.index < 0;
  }

  get round() {
    const { example, rounds } = this.level;
    return this.isIntroduction ? (example ?? rounds[this.goal.upcoming]) : rounds[this.index];
  }

  /** Makes the next `openRound` continue an earlier attempt. @param {SavedRound | undefined} saved */
  restore(saved) {
    if (JSON.stringify(saved?.goal) === JSON.stringify(this.level.goal)) this.saved = saved;
  }

  openRound() {
    const earlier = this.isIntroduction ? this.saved : undefined;
    if (earlier) this.goal.state = earlier.start;
    else this.goal.nextRound();
    this.saved = { goal: this.level.goal, start: this.goal.state, tries: [] };
    this.question = questionOf(this.round, (result) => this.#count(result));
    this.#onChange();
    for (const key of earlier?.tries ?? []) {
      if (key) this.question.choose(key);
      else this.question.showAnswer();
    }
  }

  /** @param {Try} result */
  #count(result) {
    this.saved?.tries.push(result.key);
    this.goal.count(result, this.question.isSolved);
    this.isComplete ||= this.goal.isReached && this.question.isSolved;
    this.#onChange();
  }
}
