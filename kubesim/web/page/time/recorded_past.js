// @ts-check
// The figure of a recorded run at any position. web/past_data.py describes the format of the rows.

/** @import { Frame } from "../figures/types.js" */

/** @typedef {{seconds: number, revision?: number}} Position Without a revision, it is the end of that instant. */
/** @typedef {Position & {figure: string, description: string, frame: Frame}} Past */
/** @typedef {[seconds: number, revision: number]} StoredPosition */
/** @typedef {{figure: string, at: StoredPosition, outdated?: StoredPosition, patch: object}} PastRow */

const POSITION_TOLERANCE_SECONDS = 5e-7; // Recordings round to microseconds.

/**
 * Returns a function that gives the drawing for a position, and the position at which that drawing is true.
 * @param {{past: PastRow[]}} details
 * @returns {(position: Position) => Past}
 */
export function recordedPast(details) {
  const latest = new Map();
  const rows = details.past.map((row) => {
    latest.set(row.figure, withFramePatch(latest.get(row.figure), row.patch));
    return { ...row, ...latest.get(row.figure) };
  });
  return (position) => {
    const row = rows.findLast(({ at }) => hasReachedPosition(position, at)) ?? rows[0];
    const isOutdated = row.outdated && hasReachedPosition(position, row.outdated);
    const isTrue = hasReachedPosition(position, row.at) && !isOutdated;
    const [seconds, revision] = isTrue ? [position.seconds, position.revision] : row.at;
    const frame = { now: seconds, revision: row.at[1], state: row.state };
    return { figure: row.figure, description: row.sentences.join(". "), frame, seconds, revision };
  };
}

/** @param {Position} position @param {StoredPosition} stored */
function hasReachedPosition(position, [seconds, revision]) {
  if (Math.abs(position.seconds - seconds) > POSITION_TOLERANCE_SECONDS) return position.seconds > seconds;
  return (position.revision ?? Infinity) >= revision;
}

/**
 * Returns a patched copy, which shares the unchanged parts; undefined if the patch deletes the value.
 * @param {any} value @param {object} patch @returns {any}
 */
function withFramePatch(value, patch) {
  if (Array.isArray(patch)) return patch[0];
  const fields = new Map(Object.entries(value));
  for (const [name, change] of Object.entries(patch)) {
    const patched = withFramePatch(fields.get(name), change);
    if (patched === undefined) fields.delete(name);
    else fields.set(name, patched);
  }
  return Array.isArray(value) ? [...fields.values()] : Object.fromEntries(fields);
}
