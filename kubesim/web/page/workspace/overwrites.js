// @ts-check
// A Run button asks before its commands redirect output to a file that the student already has.

const REDIRECTION = /(?:^|\s)> *(?:~\/)?([\w./-]+)(?: <<'(\w+)'\n([\s\S]*?\n)\2$)?/gm;

/**
 * The files that the commands replace with another text, or with one that is not known yet.
 * @param {string} commands @param {(path: string) => Promise<string | null>} read Returns null for a missing file.
 */
export async function overwrittenFiles(commands, read) {
  const paths = new Set();
  for (const [, path, , newText] of commands.matchAll(REDIRECTION)) {
    const text = await read(path);
    if (text && text !== newText) paths.add(path);
  }
  return [...paths];
}

/**
 * Returns `run` with that question. Blocks keep their order, and a refusal also discards those that wait behind it.
 * @param {(commands: string) => void} run @param {(path: string) => Promise<string | null>} read
 * @param {() => void} onRefusal
 */
export function askingBeforeOverwriting(run, read, onRefusal) {
  /** @type {string[]} */
  const waiting = [];
  return async (/** @type {string} */ commands) => {
    if (waiting.push(commands) > 1) return;
    while (waiting.length) {
      const paths = waiting[0].search(REDIRECTION) < 0 ? [] : await overwrittenFiles(waiting[0], read);
      if (paths.length && !confirm(`These commands overwrite your ${paths.join(" and ")}. Run them?`)) {
        waiting.length = 0;
        return onRefusal();
      }
      run(waiting.shift() ?? "");
    }
  };
}
