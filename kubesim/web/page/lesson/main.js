// @ts-check
// The page of a recorded run. It shows the stops of a lesson. The panel and the time between the stops load on demand.

/** @import { Inspector } from "../details/inspector.js" */
/** @import { Stop } from "../figures/types.js" */

import { $, enlarge, make, unpacked } from "../shared/dom.js";
import { FIGURES } from "../figures/catalog.js";
import { TURN_FIGURES } from "../turns/drawings.js";
import { moveWithArrows } from "../turns/turn_question.js";
import { Lesson } from "./lesson.js";
import { offerExport } from "./lesson_export.js";
import { Stage } from "./lesson_stage.js";
import { listenToKeys } from "../shared/keys.js";
import { showError } from "../shared/message.js";
import { ignoreSecondClicks } from "../shared/second_click.js";
import { applyTheme, toggleTheme } from "../shared/theme.js";
import { TimeSlider } from "../time/time_slider.js";
import { sharedLesson } from "./shared_lesson.js";

const KEPT_PARAMETERS = ["embed", "ask", "theme", "wall", "review"];
const INSPECTOR_PARAMETERS = ["details", "at", "open", "hide", "show", "step"];

ignoreSecondClicks();
applyTheme();
const root = document.documentElement;
/** @type {{recording: string, labels: string[]} | undefined} The run of an experiment, with its settings in words. */
const run = /** @type {any} */ (frameElement)?.run;
const data = await loadData();
/** @type {Stop[]} */
const stops = data.stops;
const slider = new TimeSlider({
  seek: (position) => inspect((each) => each.seek(position)),
  step: (direction) => inspect((each) => each.step(direction)),
});
const stage = new Stage({
  figures: { ...FIGURES, ...TURN_FIGURES },
  select: (key) => (lesson.isWaitingForAnswer ? lesson.choose(key) : inspect((each) => each.select(key))),
  onTime: (seconds) => slider.showTime(seconds),
});
const lesson = new Lesson(stops, stage, enterStop);
/** @type {Promise<Inspector> | undefined} */
let loading;
/** @type {Inspector | undefined} */
let inspector;

const parameters = () => new URLSearchParams(location.hash.slice(1));
const isOneStop = () => root.matches(".one-stop, .review");

// The browser version passes a run through the frame, or the stops of a shared link. Those have no details.
function loadData() {
  if ($("data").textContent) return unpacked($("data"));
  return run ? JSON.parse(run.recording) : sharedLesson(frameElement?.getAttribute("data-stops") ?? "");
}

// A report contains all of its data. In the browser version, all but the stops is in another file.
async function createInspector() {
  const fetching = data.detailsAddress ? fetch(data.detailsAddress).then((response) => response.json()) : data;
  const [module, details] = await Promise.all([import("../details/inspector.js"), fetching]);
  return new module.Inspector(details, lesson, setAddress);
}

/** Returns undefined after an error. */
async function loadInspector() {
  loading ??= createInspector();
  try {
    inspector = await loading;
  } catch (error) {
    loading = undefined;
    showError(`The details cannot be loaded. Check your connection, and reload the page. (${error})`);
  }
  return inspector;
}

/** @param {(inspector: Inspector) => void} action */
async function inspect(action) {
  if (isOneStop() || data.isShared || lesson.isWaitingForAnswer) return;
  const loaded = inspector ?? (await loadInspector());
  if (loaded) action(loaded);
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

function enterStop() {
  inspector?.leave();
  setAddress({ stop: String(lesson.index + 1) });
  root.dataset.seconds = String(lesson.stop.seconds); // The browser version starts its cluster at this time.
  root.toggleAttribute("data-is-last", lesson.isAtEnd);
  root.dataset.stop = String(lesson.index + 1);
}

// Applies the parameters of the URL (docs/reference/dashboard.md).
async function recall() {
  const wanted = parameters();
  applyTheme(wanted.get("theme"));
  const isEmbedded = root.classList.toggle("embed", wanted.has("embed"));
  root.classList.toggle("one-stop", wanted.get("embed") === "stop");
  root.classList.toggle("review", wanted.has("review"));
  if (wanted.has("wall")) enlarge($("wall"), true);
  lesson.asks = wanted.has("ask") ? wanted.get("ask") !== "0" : !isEmbedded;
  lesson.waits = !isEmbedded && !data.isShared;
  const wantsPanel = !data.isShared && (!stops.length || INSPECTOR_PARAMETERS.some((name) => wanted.has(name)));
  const loaded = wantsPanel && (await loadInspector());
  if (stops.length && (!loaded || wanted.has("stop"))) {
    const number = Math.floor(Number(wanted.get("stop"))) || 1;
    lesson.go(wanted.has("t") ? lesson.indexAt(Number(wanted.get("t"))) : number - 1);
  }
  if (loaded) loaded.recall(wanted);
}

const STOP_KEYS = {
  " ": () => lesson.next(),
  ArrowRight: () => lesson.next(),
  ArrowLeft: () => lesson.back(),
  Home: () => lesson.go(0),
  End: () => lesson.go(stops.length - 1),
};
const PANEL_KEYS = { ...slider.keys, " ": slider.keys.ArrowRight, Escape: () => inspector?.close() };
listenToKeys(() => {
  if (isOneStop()) return {};
  return $("panel").hidden ? STOP_KEYS : PANEL_KEYS;
});
moveWithArrows($("figure"));
addEventListener("hashchange", recall);
// The browser version sends these three events.
addEventListener("onward", (event) => {
  lesson.onward = /** @type {CustomEvent} */ (event).detail;
  lesson.labelButtons();
});
addEventListener("unseen", (event) => {
  lesson.unseenStop = /** @type {CustomEvent} */ (event).detail;
  if (lesson.isAtEnd && $("panel").hidden) lesson.go(lesson.index);
});
addEventListener("answered", (event) => lesson.restoreAnswers(/** @type {CustomEvent} */ (event).detail));
addEventListener("beforeprint", () => {
  if (!isOneStop()) inspector?.prepareForPrint();
});
offerExport(lesson, data.name);
$("details-button").hidden = Boolean(data.isShared);
$("details-button").onclick = () => inspect((each) => each.toggleDetails());
$("time").hidden = Boolean(data.isShared);
$("lesson-theme").onclick = toggleTheme;
$("lesson").classList.toggle("has-no-stops", !stops.length);
$("lesson").hidden = false;
slider.showRange(0, data.end ?? 0, data.marks ?? [], stops);
$("lesson-title").textContent = data.title || data.name;
$("lesson-settings").replaceChildren(...(run?.labels ?? []).map((text) => make("li", {}, text)));
$("lesson-failures").replaceChildren(...data.failures.map((/** @type {string} */ text) => make("li", {}, text)));
await recall();
if (!data.detailsAddress && !data.isShared) await loadInspector(); // Printing cannot wait for it.
