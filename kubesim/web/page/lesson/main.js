// @ts-check
// The page of a recorded run. It shows the stops of a lesson, or behind "Details" the inspector with all that happened.

/** @import { Inspector } from "../details/inspector.js" */
/** @import { Stop } from "../figures/figure_types.js" */

import { $, enlarge, make, theme, unpacked } from "../shared/dom.js";
import { Lesson } from "./lesson.js";
import { offerExport } from "./lesson_export.js";
import { showLoadError, showSelection } from "./lesson_selection.js";
import { sharedLesson } from "./shared_lesson.js";

const KEPT_PARAMETERS = ["embed", "ask", "theme", "wall"];
const INSPECTOR_PARAMETERS = ["details", "at", "open", "hide", "show", "step"];
const SAME_TIME_SECONDS = 0.0005;

const root = document.documentElement;
/** @type {{recording: string, labels: string[]} | undefined} The run of an experiment, with its settings in words. */
const run = /** @type {any} */ (frameElement)?.run;
const data = await loadData();
/** @type {Stop[]} */
const stops = data.stops;
const lesson = new Lesson(stops, { select, onChange: remember });
// A report contains all of its data. In the browser version, all but the stops is loaded when it is needed.
let details = data.detailsAddress || data.isShared ? undefined : data;
/** @type {Inspector | undefined} */
let inspector;
/** @type {typeof Inspector} */
let InspectorClass;

const parameters = () => new URLSearchParams(location.hash.slice(1));
const isLessonShown = () => !$("lesson").hidden;
const isOneStop = () => root.classList.contains("one-stop");

// The browser version passes a run through the frame, or the stops of a shared link. Those have no details.
function loadData() {
  if ($("data").textContent) return unpacked($("data"));
  return run ? JSON.parse(run.recording) : sharedLesson(frameElement?.getAttribute("data-stops") ?? "");
}

async function loadDetails() {
  details ??= await (await fetch(data.detailsAddress)).json();
  return details;
}

async function loadInspector() {
  const [module] = await Promise.all([import("../details/inspector.js"), loadDetails()]);
  InspectorClass = module.Inspector;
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
  root.toggleAttribute("data-is-last", lesson.isAtEnd);
  root.dataset.stop = String(lesson.index + 1);
}

/** @param {string} key "" for the summary of the objects that a figure has no room for. @param {string} letter */
function select(key, letter) {
  if (isOneStop() || data.isShared) return;
  lesson.stage.finish();
  return key ? showSelection(key, letter, loadDetails(), lesson.index) : showDetails();
}

/** @param {number} index */
function showLesson(index) {
  $("rooms").hidden = true;
  $("lesson").hidden = false;
  lesson.go(index);
}

/** Call it after `loadInspector`. */
function showInspector() {
  $("lesson").hidden = true;
  $("rooms").hidden = false;
  inspector ??= new InspectorClass(details, (shown) => !isLessonShown() && setAddress(shown));
  return inspector;
}

async function showDetails() {
  lesson.stage.finish();
  try {
    await loadInspector();
  } catch (error) {
    return showLoadError(error);
  }
  showInspector().showTime(lesson.stop.seconds, lesson.stop.revision);
  $("lesson-button").focus();
}

/** @param {number} seconds */
const stopAt = (seconds) => stops.findLastIndex((stop) => stop.seconds <= seconds + SAME_TIME_SECONDS);

// Applies the parameters of the URL (docs/dashboard.md).
async function recall() {
  const wanted = parameters();
  const wantedTheme = wanted.get("theme");
  if (wantedTheme === "light" || wantedTheme === "dark") root.dataset.theme = wantedTheme;
  const isEmbedded = root.classList.toggle("embed", wanted.has("embed"));
  root.classList.toggle("one-stop", wanted.get("embed") === "stop");
  if (wanted.has("wall")) enlarge($("wall"), true);
  lesson.asks = wanted.has("ask") ? wanted.get("ask") !== "0" : !isEmbedded;
  if (stops.length && !INSPECTOR_PARAMETERS.some((name) => wanted.has(name))) {
    const number = Math.floor(Number(wanted.get("stop"))) || 1;
    return showLesson(wanted.has("t") ? stopAt(Number(wanted.get("t"))) : number - 1);
  }
  await loadInspector();
  showInspector().recall(wanted);
}

/** A printout is the inspector's, which has the whole run. */
function print() {
  if (!InspectorClass) return;
  const wasLessonShown = isLessonShown();
  const restore = showInspector().prepareForPrint();
  const afterwards = () => {
    restore();
    if (wasLessonShown) showLesson(lesson.index);
  };
  addEventListener("afterprint", afterwards, { once: true });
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
  const isForTarget = target.closest?.(event.key === " " ? "button, input, dialog" : "input, dialog");
  if (!isLessonShown() || isOneStop()) return;
  if (!KEYS[event.key] || isForTarget || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  KEYS[event.key]();
});
addEventListener("hashchange", recall);
// The browser version sends this event in a course.
addEventListener("onward", (event) => {
  lesson.onward = /** @type {CustomEvent} */ (event).detail;
  lesson.labelNext();
});
addEventListener("beforeprint", print);
offerExport(lesson, data.name);
$("details-button").hidden = Boolean(data.isShared);
$("details-button").onclick = showDetails;
$("lesson-theme").onclick = theme;
$("selection-close").onclick = () => /** @type {HTMLDialogElement} */ ($("selection")).close();
if (run) $("lesson-button").textContent = "Stops";
$("lesson-button").hidden = !stops.length;
$("lesson-button").onclick = () => {
  showLesson(lesson.index < 0 ? stopAt(Number(root.dataset.seconds)) : lesson.index);
  $("stop-next").focus();
};
$("lesson-title").textContent = data.title || data.name;
$("lesson-settings").replaceChildren(...(run?.labels ?? []).map((text) => make("li", {}, text)));
$("lesson-failures").replaceChildren(...data.failures.map((/** @type {string} */ text) => make("li", {}, text)));
await recall();
if (details) await loadInspector().catch(showLoadError); // Printing cannot wait for it.
