// @ts-check
// The light or dark theme of a page: that of its URL, or else the one that the user has chosen, or else the system's.

import { loadPreference, savePreference } from "./preferences.js";

const NAME = "theme";

/** @param {string | null} [ofAddress] */
export function applyTheme(ofAddress) {
  const root = document.documentElement;
  const theme = [ofAddress, root.dataset.theme, loadPreference(NAME)].find(
    (each) => each === "light" || each === "dark",
  );
  if (theme) root.dataset.theme = theme;
}

/** After a return to the system's theme, later pages follow the system again. */
export function toggleTheme() {
  const root = document.documentElement;
  const ofSystem = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const theme = (root.dataset.theme ?? ofSystem) === "dark" ? "light" : "dark";
  root.dataset.theme = theme;
  savePreference(NAME, theme === ofSystem ? "" : theme);
  removeFromAddress(window);
  const isInWorkspace = frameElement?.matches("#cluster-panel > iframe");
  if (isInWorkspace) removeFromAddress(parent);
}

/** Otherwise a reload would apply the URL's theme again. @param {Window} page */
function removeFromAddress({ location, history }) {
  const address = new URL(location.href);
  const fragment = new URLSearchParams(address.hash.slice(1));
  if (address.searchParams.has(NAME)) address.searchParams.delete(NAME);
  if (fragment.has(NAME)) {
    fragment.delete(NAME);
    address.hash = String(fragment);
  }
  try {
    history.replaceState(null, "", address);
  } catch {
    // Some browsers keep no history for a file.
  }
}
