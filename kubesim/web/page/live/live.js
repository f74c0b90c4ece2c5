// @ts-check
// The page of a running cluster. It connects the figure, the panel beside it and the time slider below it.

/** @import { PanelChoice } from "../details/panel_address.js" */
/** @import { Position } from "../time/time_types.js" */
/** @import { Update } from "./live_figure.js" */

import { addressOfPanel, panelOfAddress, panelOfComponent, panelOfShape } from "../details/panel_address.js";
import { textOfLine } from "../details/run.js";
import { FIGURES } from "../figures/catalog.js";
import { Stage } from "../lesson/lesson_stage.js";
import { Panel } from "../panel/panel.js";
import { $, enlarge, make, setText } from "../shared/dom.js";
import { listenToKeys } from "../shared/keys.js";
import { showError, showMessage } from "../shared/message.js";
import { applyTheme, toggleTheme } from "../shared/theme.js";
import { TimeSlider } from "../time/time_slider.js";
import { ClockControls } from "./live_clock.js";
import { LiveFeed } from "./live_feed.js";
import { LiveFigure } from "./live_figure.js";
import { Rewind } from "./live_rewind.js";
import { ask, preview } from "./server.js";

const TICK_MILLISECONDS = 250;

const feed = new LiveFeed({ choice: () => figure.choice, onUpdate, onConnection });
const clockControls = new ClockControls(feed);
const rewind = new Rewind(feed, loadPast, onRewind);
const slider = new TimeSlider({ seek: (position) => rewind.seek(position), step });
const stage = new Stage({ figures: FIGURES, select, onTime: (seconds) => slider.showTime(seconds), fitsRoom: true });
const figure = new LiveFigure(stage, onFigureChoice);
const panel = new Panel($("panel"), { ask, showFigure, seek: (moment) => rewind.go(moment), onChoice: onPanelChoice });
let openKey = ""; // It gets the focus back when the panel closes.

function show() {
  const now = feed.seconds;
  slider.showRange(figure.began, now, figure.marks, feed.lines);
  if (!rewind.past) figure.showPresent(now, feed.clock.speed, clockControls.sentence);
  clockControls.show();
  showTimeButtons();
  if (!panel.key) return;
  const { run, moment } = rewind.current();
  panel.show(run, moment, { isPresent: rewind.isPresent });
}

function showTimeButtons() {
  const { isPresent } = rewind;
  $("live").classList.toggle("is-rewound", !isPresent);
  $("time").inert = feed.isStarting;
  frameElement?.classList.toggle("is-rewound", !isPresent); // The terminal then says that it shows the present.
  frameElement?.classList.toggle("is-behind", isPresent && figure.isBehind(feed.seconds));
  setText($("now"), timeStatus());
  $("now").ariaDisabled = String(isPresent && !figure.isBehind(feed.seconds));
  $("next").ariaDisabled = String(isPresent && !feed.clock.isPaused);
}

function timeStatus() {
  if (feed.isStarting) return "Starting";
  if (!rewind.isPresent) return "Back to live";
  if (figure.isBehind(feed.seconds)) return "Skip to now";
  return feed.clock.isPaused ? "Paused" : "Live";
}

function tick() {
  setTimeout(() => requestAnimationFrame(tick), TICK_MILLISECONDS);
  show();
}

/** @param {Update | undefined} update @param {{text: string}[]} lines */
function onUpdate(update, lines) {
  if (update) figure.receive(update);
  if (lines.length && rewind.isPresent) setText($("heard"), textOfLine(lines.at(-1)));
  if (update) show();
}

/** @param {string} problem */
function onConnection(problem) {
  setText($("figure-notice"), problem);
  $("live").classList.toggle("is-disconnected", Boolean(problem));
  $("live").hidden = false;
  if (problem && !rewind.isPresent) rewind.returnToPresent(); // A restarted cluster has another history.
}

/** @param {Position} position */
function loadPast(position) {
  $("figure").ariaBusy = "true";
  return ask("do/past", { ...figure.choice, ...position }).finally(() => $("figure").removeAttribute("aria-busy"));
}

function onRewind() {
  if (rewind.past) {
    figure.showPast(rewind.past, rewind.sentence);
    setText($("heard"), $("figure-title").textContent);
  } else figure.skip();
  show();
}

/** @param {number} direction */
function step(direction) {
  if (rewind.isPresent && direction > 0) clockControls.stepToNextWrite();
  else rewind.step(panel.component, direction, stage.seconds);
}

/** @param {string} key An object, `subject KEY` for the same figure about another object, or `figure NAME SUBJECT`. */
function select(key) {
  const [kind, ...words] = key.split(" ");
  if (kind === "subject") figure.choose(figure.name, words.join(" "));
  else if (kind === "figure") showFigure(words[0], words.slice(1).join(" "));
  else openPanel(panelOfShape(key));
}

/** @param {PanelChoice} choice */
async function openPanel({ key, tab }) {
  await connected;
  panel.open(key, tab);
  panel.focus();
}

async function openDetails() {
  await connected;
  openPanel(panelOfComponent(rewind.current().moment.picture.views.get("layout")?.get("open")));
}

/** @param {string} name @param {string} [subject] */
function showFigure(name, subject) {
  if (panel.key) panel.close();
  figure.choose(name, subject);
  $("figure-menu").focus();
}

function onFigureChoice() {
  feed.subscribe();
  rewind.reload();
  writeAddress();
}

function onPanelChoice() {
  if (!panel.key && openKey && !stage.focus(openKey)) $("details-button").focus();
  openKey = panel.key;
  stage.outline(openKey);
  writeAddress();
  show();
}

function writeAddress() {
  const chosen = Object.entries({ ...figure.choice, ...addressOfPanel(panel) }).filter(([, value]) => value);
  history.replaceState(null, "", `#${new URLSearchParams(chosen)}`);
}

/** Applies the parameters of a URL (docs/reference/dashboard.md). @param {string} url */
function readAddress(url) {
  const parameters = new URLSearchParams(new URL(url).hash.slice(1));
  const wanted = panelOfAddress(parameters);
  figure.choose(parameters.get("figure") ?? "", parameters.get("subject") ?? "");
  if (wanted) panel.open(wanted.key, wanted.tab);
  else if (panel.key) panel.close();
}

async function saveScenario() {
  const href = URL.createObjectURL(await ask("scenario.zip"));
  make("a", { href, download: `${feed.title}.zip` }).click();
  URL.revokeObjectURL(href);
  showMessage(`Saved. Unzip it, then run: kubesim run ${feed.title}`);
}

applyTheme();
// These parts are shared with the page of a recording.
$("live-figure").prepend($("figure"));
$("live-figure").after($("panel"));
$("now").before($("time"));
$("figure-title").after($("figure-legend"), $("details-button"));
$("details-button").className = "act-on";

document.querySelector(".unread")?.remove(); // A cluster in a tab may take long to start.
if (preview) feed.showPreview(preview);
const connected = feed.connect();
$("details-button").onclick = openDetails;
$("now").onclick = () => rewind.returnToPresent();
$("save").onclick = () => saveScenario().catch((error) => showError(error.message));
$("wall").onclick = () => enlarge($("wall"));
$("theme").onclick = toggleTheme;
await connected;
$("title").textContent = `Cluster ${feed.title}`;
const TIME_KEYS = { ...slider.keys, " ": () => clockControls.toggle() };
listenToKeys(() => ({
  ...($("live").matches(".is-disconnected") ? {} : TIME_KEYS),
  Escape: () => (panel.key ? panel.close() : figure.back()),
}));
addEventListener("hashchange", (event) => readAddress(event.newURL));
readAddress(location.href);
tick();
