// @ts-check
// The YAML of an object's revision, which Python encodes, and its difference from the previous revision.

/** @typedef {{key: string, object?: object, old?: object, initial?: boolean}} Change */
/** @typedef {(change: Change) => Promise<string[]>} Encoder Returns the text of a change, then the previous one if it is known. */

const hasPrevious = (/** @type {Change} */ change) => Boolean(change.object && change.old && !change.initial);

/**
 * Returns a function from the index of a change to its YAML. A recording's `manifests` come from
 * web/manifests.py, or are the address of a file with them, which is then loaded once.
 * @param {{manifests: any}} data
 */
export async function recordedManifests(data) {
  if (typeof data.manifests === "string") data.manifests = await (await fetch(data.manifests)).json();
  /** @type {{pieces: string[], revisions: number[][]}} */
  const { pieces, revisions } = data.manifests;
  return (/** @type {number} */ index) => revisions[index].map((piece) => pieces[piece]).join("");
}

/**
 * @param {{changes: Change[], manifests: any}} data
 * @returns {Encoder}
 */
export function recordedEncoder(data) {
  const { changes } = data;
  return async (change) => {
    const textOf = await recordedManifests(data);
    const index = changes.indexOf(change);
    const previous = changes
      .slice(0, index)
      .map(({ key }) => key)
      .lastIndexOf(change.key);
    const indices = hasPrevious(change) ? [index, previous] : [index];
    return indices.map(textOf);
  };
}

/**
 * @param {(path: string, body: object) => Promise<any>} ask
 * @returns {Encoder}
 */
export function liveEncoder(ask) {
  return async (change) => {
    const objects = hasPrevious(change) ? [change.object, change.old] : [change.object ?? change.old];
    return (await ask("do/yaml", { objects })).texts;
  };
}

/**
 * The lines of `text`, each with its sign: "" is unchanged, "+" is added, and "-" was removed from `previous`.
 * @param {string} text
 * @param {string} previous
 */
export function difference(text, previous = text) {
  const now = text.trimEnd().split("\n");
  const old = previous.trimEnd().split("\n");
  const shortest = Math.min(old.length, now.length);
  let start = 0;
  let end = 0;
  while (start < shortest && old[start] === now[start]) start += 1;
  while (end < shortest - start && old.at(-1 - end) === now.at(-1 - end)) end += 1;
  const unchanged = (/** @type {string[]} */ lines) => lines.map((line) => ["", line]);
  const middle = alignLines(old.slice(start, old.length - end), now.slice(start, now.length - end));
  return [...unchanged(now.slice(0, start)), ...middle, ...unchanged(now.slice(now.length - end))];
}

/**
 * Keeps the longest common subsequence.
 * @param {string[]} old
 * @param {string[]} now
 */
function alignLines(old, now) {
  const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(now.length + 1));
  for (let i = old.length - 1; i >= 0; i -= 1) {
    for (let j = now.length - 1; j >= 0; j -= 1) {
      common[i][j] = old[i] === now[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = [];
  let i = 0;
  let j = 0;
  while (i < old.length || j < now.length) {
    if (old[i] === now[j]) {
      lines.push(["", old[i++]]);
      j += 1;
    } else if (i < old.length && (j === now.length || common[i + 1][j] >= common[i][j + 1]))
      lines.push(["-", old[i++]]);
    else lines.push(["+", now[j++]]);
  }
  return lines;
}
