// @ts-check
// The scale of the time slider. Waits are shortened, so that an idle hour does not squeeze a failure into one pixel.

const TO_SCALE_SECONDS = 30; // Much shorter waits are to scale, and longer ones grow logarithmically.
const WAIT_SECONDS_MAX = 600; // Longer waits all have the same length.

export class TimeScale {
  #times;
  #shares;

  /** @param {number} began @param {number} end @param {number[]} events The times at which something happened. */
  constructor(began, end, events) {
    const between = [...new Set(events)].filter((seconds) => began < seconds && seconds < end);
    this.#times = [began, ...between.sort((a, b) => a - b), Math.max(began, end)];
    const distances = [0];
    for (let index = 1; index < this.#times.length; index++) {
      const wait = Math.min(WAIT_SECONDS_MAX, this.#times[index] - this.#times[index - 1]);
      distances.push(distances[index - 1] + Math.log1p(wait / TO_SCALE_SECONDS));
    }
    const total = distances[distances.length - 1];
    this.#shares = total ? distances.map((distance) => distance / total) : [0, 1];
  }

  /** Where a time is on the slider, from 0 to 1. @param {number} seconds */
  shareOf(seconds) {
    return interpolate(seconds, this.#times, this.#shares);
  }

  /** @param {number} share */
  secondsAt(share) {
    return interpolate(share, this.#shares, this.#times);
  }
}

/** @param {number} value @param {number[]} from Ascending. @param {number[]} to */
function interpolate(value, from, to) {
  const next = from.findIndex((each) => each > value);
  if (next === 0) return to[0];
  if (next < 0) return to[to.length - 1];
  const progress = (value - from[next - 1]) / (from[next] - from[next - 1]);
  return to[next - 1] + progress * (to[next] - to[next - 1]);
}
