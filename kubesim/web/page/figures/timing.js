// @ts-check
// Turns the frames of a stop into a sequence of timed phases: the clock runs, messages travel, and the state changes.

/** @import { Frame, Message, SentMessage } from "./types.js" */

const MESSAGE_MILLISECONDS = 1000;
const CHANGE_MILLISECONDS = 450;
const CHANGES_MILLISECONDS_MAX = 6500; // A stop with many changes shows each more quickly.
const CLOCK_MILLISECONDS_PER_SECOND = 250;
const CLOCK_MILLISECONDS_MAX = 4000;

/**
 * @typedef {object} Phase
 * @property {number} milliseconds
 * @property {any} state
 * @property {number} from The time of the run at which it begins.
 * @property {number} to
 * @property {Message[]} arrived
 * @property {Message} [travelling]
 */

/**
 * `hasClock` says whether the figure shows time passing, and `slowdown` how many times longer that takes in a state.
 * @param {Frame[]} frames @param {boolean} hasClock @param {(state: any) => number} slowdown @returns {Phase[]}
 */
export function phasesOf(frames, hasClock, slowdown = () => 1) {
  const later = frames.slice(1);
  const waits = later.map((frame, index) =>
    hasClock && !frame.isJump ? (frame.now - frames[index].now) * slowdown(frames[index].state) : 0,
  );
  const changes = later.map((frame) => (frame.messages?.length ?? 0) * MESSAGE_MILLISECONDS + pauseAfter(frame));
  const perSecond = Math.min(CLOCK_MILLISECONDS_PER_SECOND, CLOCK_MILLISECONDS_MAX / sum(waits));
  const pace = Math.min(1, CHANGES_MILLISECONDS_MAX / sum(changes));
  /** @type {Message[]} */
  let arrived = frames[0].messages ?? [];
  /** @type {Phase[]} */
  const phases = [{ milliseconds: 0, state: frames[0].state, from: frames[0].now, to: frames[0].now, arrived }];
  later.forEach((frame, index) => {
    const { state, now } = frames[index];
    const instant = { from: frame.now, to: frame.now };
    if (waits[index] > 0)
      phases.push({ milliseconds: waits[index] * perSecond, state, from: now, to: frame.now, arrived });
    for (const travelling of frame.messages ?? []) {
      arrived = arrived.filter(({ route }) => route !== travelling.route);
      phases.push({ milliseconds: MESSAGE_MILLISECONDS * pace, state, ...instant, arrived, travelling });
      arrived = [...arrived, travelling];
    }
    phases.push({ milliseconds: pauseAfter(frame) * pace, state: frame.state, ...instant, arrived });
  });
  return phases;
}

/**
 * What is shown at a time since the start of the phases. After their end, that is the last state.
 * @param {Phase[]} phases @param {number} milliseconds
 * @returns {{state: any, now: number, messages: SentMessage[], isOver: boolean}}
 */
export function sceneAt(phases, milliseconds) {
  let remaining = Math.max(0, milliseconds);
  let index = 0;
  while (index < phases.length - 1 && remaining >= phases[index].milliseconds)
    remaining -= phases[index++].milliseconds;
  const { state, from, to, arrived, travelling, milliseconds: length } = phases[index];
  const progress = remaining < length ? remaining / length : 1;
  const messages = arrived.map((message) => ({ ...message, progress: 1 }));
  if (travelling) messages.push({ ...travelling, progress });
  return { state, now: from + (to - from) * progress, messages, isOver: index === phases.length - 1 && progress === 1 };
}

/** @param {Frame} frame */
const pauseAfter = (frame) => (frame.isRoutine ? 0 : CHANGE_MILLISECONDS);
/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);
