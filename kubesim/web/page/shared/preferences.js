// @ts-check
// Settings that the browser remembers. Storage can be disabled, for example in a third-party frame.

/** @param {string} name */
export function loadPreference(name) {
  try {
    return localStorage.getItem(`kubesim ${name}`) ?? "";
  } catch {
    return "";
  }
}

/**
 * @param {string} name
 * @param {string} value
 */
export function savePreference(name, value) {
  try {
    localStorage.setItem(`kubesim ${name}`, value);
  } catch {
    // The setting then lasts until the page is closed.
  }
}
