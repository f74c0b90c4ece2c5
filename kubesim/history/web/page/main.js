// @ts-check
// The page of a recorded run. It shows the stops of a lesson, or behind "Details" the inspector with all that happened.

/** @import { Stop } from "./figure_types.js" */

import { $, enlarge, theme, unpacked } from "./dom.js";
import { startInspector } from "./inspector.js";
import { Lesson } from "./lesson.js";

const KEPT_PARAMETERS = ["embed", "ask", "theme", "wall"];
const INSPECTOR_PARAMETERS = ["details", "at", "open", "hide", "show", "step"];
const SAME_TIME_SECONDS = 0.0005;

const root = document.documentElement;
const data = await unpacked($("data"));
/** @type {Stop[]} */
const stops = data.stops;
const lesson = new Lesson(stops, { select: showDetails, onChange: remember });
/** @type {ReturnType<typeof startInspector> | undefined} */
let inspector;

const parameters = () => new URLSearchParams(location.hash.slice(1));
const isLessonShown = () => !$("lesson").hidden;

/** @param {boolean} isLesson */
function showView(isLesson) {
  $("lesson").hidden = !isLesson;
  $("rooms").hidden = isLesson;
}

/** The URL names what is shown, so that a teacher can send it. @param {Record<string, string>} shown */
function setAddress(shown) {
  const kept = [...parameters()].filter(([name]) => KEPT_PARAMETERS.includes(name));
  try {
    history.replaceState(null, "", `#${new URLSearchParams({ ...Object.fromEntries(kept), ...shown })}`);
  } catch {
    // Some browsers keep no history for a file.
  }
}

function remember() {
  setAddress({ stop: String(lesson.index + 1) });
  root.dataset.seconds = String(lesson.stop.seconds); // The browser version starts its cluster at this time.
  root.dataset.stop = String(lesson.index + 1);
}

function openInspector() {
  showView(false);
  inspector ??= startInspector(data, (shown) => !isLessonShown() && setAddress(shown));
  return inspector;
}

/** Opens the inspector at the time of the stop. @param {string} key The object to show, or "". */
function showDetails(key) {
  lesson.stage.finish();
  openInspector().showMoment(lesson.stop.seconds, key);
  if (!key) $("lesson-button").focus();
}

/** @param {number} index */
function showLesson(index) {
  inspector?.pause();
  showView(true);
  lesson.go(index);
}

/** @param {number} seconds */
const stopAt = (seconds) => stops.findLastIndex((stop) => stop.seconds <= seconds + SAME_TIME_SECONDS);

// Applies the parameters of the URL (docs/dashboard.md).
function recall() {
  const wanted = parameters();
  const wantedTheme = wanted.get("theme");
  if (wantedTheme === "light" || wantedTheme === "dark") root.dataset.theme = wantedTheme;
  const isEmbedded = root.classList.toggle("embed", wanted.has("embed"));
  if (wanted.has("wall")) enlarge($("wall"), true);
  lesson.asks = wanted.has("ask") ? wanted.get("ask") !== "0" : !isEmbedded;
  if (!stops.length || INSPECTOR_PARAMETERS.some((name) => wanted.has(name))) openInspector();
  else showLesson(wanted.has("t") ? stopAt(Number(wanted.get("t"))) : (Number(wanted.get("stop")) || 1) - 1);
}

/** @type {Record<string, () => void>} */
const KEYS = {
  " ": () => lesson.next(),
  ArrowRight: () => lesson.next(),
  ArrowLeft: () => lesson.back(),
  Home: () => lesson.go(0),
  End: () => lesson.go(stops.length - 1),
};
addEventListener("keydown", (event) => {
  const target = /** @type {Element} */ (event.target);
  const isForTarget = target.closest?.(event.key === " " ? "button, input" : "input");
  if (!isLessonShown() || !KEYS[event.key] || isForTarget || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  KEYS[event.key]();
});
addEventListener("hashchange", recall);
$("details-button").onclick = () => showDetails("");
$("lesson-theme").onclick = theme;
$("lesson-button").hidden = !stops.length;
$("lesson-button").onclick = () => {
  showLesson(lesson.index < 0 ? stopAt(Number(root.dataset.seconds)) : lesson.index);
  $("stop-next").focus();
};
$("lesson-title").textContent = data.title || data.name;
recall();
