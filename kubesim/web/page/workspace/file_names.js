// @ts-check
// The names of the files in the editor's list, which has the visible files of the home directory.

const HOME = /^(~|\/home\/student)(\/|$)/;

/** @param {string} path An absolute path. */
export const isInHome = (path) => HOME.test(path);

/**
 * The path below the home directory for a name that the user has typed, or why the list could not show it.
 * @param {string} typed @returns {{path: string, problem?: undefined} | {path?: undefined, problem: string}}
 */
export function newFilePath(typed) {
  const name = typed.trim().replace(HOME, "");
  const parts = name.split("/").filter((part) => part && part !== ".");
  if (name.startsWith("/") || parts.includes("..")) {
    return { problem: `${name} is not a path below your home directory. Use a name such as app.yaml or web/app.yaml.` };
  }
  if (!parts.length || /(^|\/)\.?$/.test(name)) return { problem: "Enter the name of a file, such as app.yaml." };
  if (parts.some((part) => part.startsWith("."))) {
    return { problem: `The editor does not list hidden files. Use another name, or run "vi ${name}" in the terminal.` };
  }
  return { path: parts.join("/") };
}

/** A new file for the unsaved text of `path`. @param {string} path @param {string[]} existing */
export function recoveryPath(path, existing) {
  const name = path.split("/").at(-1);
  let free = `unsaved-${name}`;
  for (let number = 2; existing.includes(free); number += 1) free = `unsaved-${number}-${name}`;
  return free;
}
