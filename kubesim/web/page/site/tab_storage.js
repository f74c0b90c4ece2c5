// @ts-check
// What a browser tab keeps over a reload, and shares with no other tab: a drill's streak, and an experiment's runs.

import { SITE } from "./link.js";

/** @param {string} name */
export function loadFromTab(name) {
  try {
    return sessionStorage.getItem(`${SITE} ${name}`) ?? "";
  } catch {
    return "";
  }
}

/** @param {string} name @param {string} text */
export function saveInTab(name, text) {
  try {
    sessionStorage.setItem(`${SITE} ${name}`, text);
  } catch {
    // The browser refuses storage, so the text lasts until the page is closed.
  }
}
