// @ts-check
// The goal of a drill's level: the order of its rounds, and the streak that completes it.
// kubesim/scenario/teaching/goal.py has the same rules for a terminal.

/** @typedef {{streak: number, isShuffled: boolean, refutes: string[][], first?: number}} Goal */
/** @typedef {{streak: number, length: number, isReached: boolean, index: number, plays: number[], planned: number[]}} GoalState */

/** The rounds of a shuffled streak are selected when it begins, so `length` is known, and changes only after a miss. */
export class GoalAttempt {
  streak = 0;
  isReached = false;
  hasMissed = false; // In this round, or in this turn of a level that is not shuffled.
  index = -1; // Of the round that has begun last.
  #goal;
  #random;
  #plays;
  #planned;

  /** @param {Goal} goal @param {() => number} random */
  constructor(goal, random = Math.random) {
    this.length = goal.streak;
    this.#goal = goal;
    this.#random = random;
    this.#plays = goal.refutes.map(() => 0);
    this.#planned = [goal.first ?? 0];
    if (goal.isShuffled) this.#plan(goal.first);
  }

  /** The index of the next round. */
  get upcoming() {
    return this.#planned[0];
  }

  /** What continues the attempt after a reload. Read it at the start of a round. @returns {GoalState} */
  get state() {
    const { streak, length, isReached, index } = this;
    return { streak, length, isReached, index, plays: [...this.#plays], planned: [...this.#planned] };
  }

  set state({ streak, length, isReached, index, plays, planned }) {
    Object.assign(this, { streak, length, isReached, index });
    this.#plays = [...plays];
    this.#planned = [...planned];
  }

  /** Begins a round, and returns its index. A student may continue after the goal. */
  nextRound() {
    if (!this.#planned.length) this.#plan();
    this.index = this.upcoming;
    this.#planned.shift();
    this.#plays[this.index] += 1;
    this.hasMissed = false;
    if (!this.#goal.isShuffled) this.#planned = [(this.index + 1) % this.#plays.length];
    return this.index;
  }

  /** Counts a try. @param {{isRight: boolean, isFirst: boolean}} result @param {boolean} endsRound */
  count({ isRight, isFirst }, endsRound) {
    if (!this.#goal.isShuffled) {
      if (!isFirst) return;
      this.hasMissed = !isRight;
      this.streak = isRight ? this.streak + 1 : 0;
    } else if (this.hasMissed) {
      return;
    } else if (!isRight) {
      this.hasMissed = true;
      this.streak = 0;
      this.#plan();
    } else if (endsRound) {
      this.streak += 1;
    }
    this.isReached ||= this.streak >= this.length;
  }

  /** Selects the rounds of a streak. It prefers those that the student has seen least often. @param {number} [first] */
  #plan(first) {
    const { streak, refutes } = this.#goal;
    const countRefuted = (/** @type {number[]} */ rounds) => new Set(rounds.flatMap((each) => refutes[each])).size;
    const keys = this.#plays.map((plays, each) => plays + this.#random() + (each === this.index ? Infinity : 0));
    if (first !== undefined) keys[first] = -1;
    const order = [...keys.keys()].sort((one, other) => keys[one] - keys[other]);
    const total = countRefuted(order);
    let planned = Array.from({ length: Math.ceil(streak / order.length) }, () => order).flat();
    for (let place = planned.length - 1; place > 0; place -= 1) {
      const others = planned.filter((_, each) => each !== place);
      if (others.length >= streak && countRefuted(others) === total) planned = others;
    }
    this.#planned = planned;
    if (!this.isReached) this.length = planned.length;
  }
}
