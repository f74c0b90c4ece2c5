// @ts-check
// The inspector of a recorded run, behind "Details". Everything is drawn from the playhead: the position in the playback.

/** @import { Moment } from "./types.js" */

import { $, isStill, make } from "./dom.js";
import { proseElements } from "./prose.js";
import { questionCard } from "./question.js";
import { Run } from "./run.js";
import { View, listen, playButton } from "./view.js";
import { recordedEncoder } from "./yaml.js";

const SPEEDS = [0.5, 1, 2, 4];

/** @type {Run} */ let run;
/** @type {View} */ let view;
/** @type {{line: any, playhead: number}[]} The questions that have not been asked yet. */ let questions;
/** @type {(shown: Record<string, string>) => void} */ let setAddress;
const player = {
  playhead: 0,
  stop: /** @type {Moment | undefined} Set while the user steps inside a component. */ (undefined),
  stopAt: /** @type {number | undefined} */ (undefined),
  isPlaying: false,
  speed: 1,
  asks: true,
  before: 0, // The time of the last frame.
  beforePrint: 0,
  urlTimer: 0,
};

/** Places a question at its time, before the next beat. @param {any} line */
function placeQuestion(line) {
  const next = run.beats.find((beat) => beat.line.number > line.number);
  return { line, playhead: Math.max(0, Math.min(run.playheadAt(line.seconds), (next?.from ?? run.length) - 0.03)) };
}

/** @param {{line: any, playhead: number}} question */
function putQuestion(question) {
  const { line } = question;
  const before = run.lines[line.number - 1];
  const { stopAt } = player;
  questions.splice(questions.indexOf(question), 1);
  Object.assign(player, { playhead: question.playhead, stop: undefined });
  const card = questionCard(line.ask, () => {
    play(stopAt);
    $("play").focus({ preventScroll: true });
  });
  if (before?.style === "say") card.prepend(make("p", {}, ...proseElements(before.prose)));
  $("question").replaceChildren(card);
  pause();
  card.focus();
}

function show(isMoving = false) {
  const moment = player.stop ?? run.at(player.playhead);
  view.show(moment, { isMoving, isFast: player.isPlaying });
  const hasQuestionsAhead = player.asks && questions.some(({ playhead }) => playhead >= player.playhead);
  document.documentElement.classList.toggle("has-questions-ahead", hasQuestionsAhead);
  document.documentElement.dataset.seconds = String(moment.t); // The browser version starts its cluster at this time.
  $("pace").textContent = player.isPlaying && moment.isSilent ? "idle time runs at 30× speed" : "";
}

/** @param {number} now */
function frame(now) {
  if (!player.isPlaying) return;
  const passed = Math.min(100, now - player.before) / 1000;
  player.before = now;
  const until = Math.min(player.stopAt ?? run.length, player.playhead + Math.max(0, passed) * player.speed);
  const due = player.asks && questions.find(({ playhead }) => player.playhead <= playhead && playhead <= until);
  if (due) {
    putQuestion(due);
    return;
  }
  player.playhead = until;
  const isDone = player.playhead >= (player.stopAt ?? run.length);
  if (isDone) pause();
  show(true);
  if (!isDone) requestAnimationFrame(frame);
}

/** @param {number} [stopAt] */
function play(stopAt) {
  $("question").replaceChildren();
  if (player.playhead >= run.length - 0.01) player.playhead = 0;
  Object.assign(player, { isPlaying: true, stop: undefined, stopAt, before: performance.now() });
  buttons();
  requestAnimationFrame(frame);
}

function pause() {
  Object.assign(player, { isPlaying: false, stopAt: undefined });
  buttons();
  show(true);
  remember();
}

/** @param {number} playhead @param {Moment} [stop] */
function seek(playhead, stop) {
  player.stop = stop;
  $("question").replaceChildren();
  player.playhead = Math.min(run.length, Math.max(0, playhead));
  if (player.isPlaying) player.stopAt = undefined;
  show();
  if (!player.isPlaying) remember();
}

/** Plays the next beat, or jumps to the previous one. @param {number} direction */
function step(direction) {
  if (run.steps.has(view.layout.open)) return stepInside(direction);
  const { beat, isSilent } = run.at(player.playhead);
  const isStepping = player.stopAt !== undefined;
  const next = run.beats[beat.number + (direction < 0 && isSilent ? 0 : direction)];
  if (player.isPlaying) pause();
  const due =
    direction > 0 &&
    player.asks &&
    questions.find(({ playhead }) => player.playhead <= playhead && playhead <= (next?.from ?? run.length));
  if (due) return putQuestion(due);
  if (!next) return seek(direction > 0 ? run.length : 0);
  if (direction < 0 || isStill() || isStepping) return seek(next.to - 0.01);
  player.playhead = next.from;
  play(next.to - 0.01);
}

/** While a component is open, stepping also stops at each of its own steps. @param {number} direction */
function stepInside(direction) {
  if (player.isPlaying) pause();
  const stop = run.stepFrom(player.stop ?? run.at(player.playhead), view.layout.open, direction);
  const playhead = stop?.playhead ?? (direction > 0 ? run.length : 0);
  const due =
    direction > 0 &&
    player.asks &&
    questions.find((each) => player.playhead <= each.playhead && each.playhead < playhead);
  return due ? putQuestion(due) : seek(playhead, stop);
}

function buttons() {
  playButton(player.isPlaying, "Play (space)", "Pause (space)");
  $("speed").textContent = `${player.speed}×`.replace("0.5", "½");
  $("speed").setAttribute("aria-label", `Speed ${player.speed}`);
}

function faster() {
  player.speed = SPEEDS[(SPEEDS.indexOf(player.speed) + 1) % SPEEDS.length];
  buttons();
}

// The URL names what is shown, so that a teacher can send it.
function remember() {
  clearTimeout(player.urlTimer);
  player.urlTimer = setTimeout(() => {
    setAddress({
      at: player.playhead.toFixed(2),
      ...view.layoutParameters(),
      ...(player.stop && { open: view.layout.open, step: String(player.stop.stop) }),
      ...(view.chosen && { show: view.chosen }),
    });
  }, 300);
}

// Applies the parameters of the URL (docs/dashboard.md). By default, the page shows the end of the run.
function recall() {
  const wanted = new URLSearchParams(location.hash.slice(1));
  const isEmbedded = wanted.has("embed");
  player.asks = wanted.has("ask") ? wanted.get("ask") !== "0" : !isEmbedded;
  const start = isEmbedded || wanted.has("play") ? 0 : run.length;
  const playhead = wanted.has("t") ? run.playheadAt(Number(wanted.get("t"))) : Number(wanted.get("at") ?? start);
  player.playhead = Math.min(run.length, Math.max(0, playhead || 0));
  view.readLayout();
  if (wanted.has("step")) player.stop = run.atStop(wanted.get("open") ?? "", Number(wanted.get("step")));
  player.playhead = player.stop?.playhead ?? player.playhead;
  const shown = run.changes.find((change) => change.key === wanted.get("show"));
  if (shown) view.choose(shown.key);
}

const KEYS = {
  " ": () => (player.isPlaying ? pause() : play()),
  ArrowRight: () => step(1),
  ArrowLeft: () => step(-1),
  Home: () => seek(0),
  End: () => seek(run.length),
  Escape: () => view.choose(),
};

/** A printout shows the end of the run, with a timeline as wide as the paper. @param {boolean} isOn */
function paper(isOn) {
  document.documentElement.classList.toggle("paper", isOn);
  view.timeline.draw();
}

function connectControls() {
  listen(KEYS);
  $("play").onclick = KEYS[" "];
  $("back").onclick = () => step(-1);
  $("next").onclick = () => step(1);
  $("speed").onclick = faster;
  $("scrub").oninput = () => seek(Number(/** @type {HTMLInputElement} */ ($("scrub")).value));
  addEventListener("beforeprint", () => {
    pause();
    player.beforePrint = player.playhead;
    paper(true);
    seek(run.length);
  });
  addEventListener("pause", pause); // Sent by the browser version.
  addEventListener("afterprint", () => {
    paper(false);
    seek(player.beforePrint);
  });
}

/** Shows a time, and an object if `key` names one. @param {number} seconds @param {string} key */
function showMoment(seconds, key) {
  player.asks = false; // The lesson asks the questions.
  seek(run.playheadAt(seconds));
  view.choose(key || undefined, true);
}

/**
 * Draws the inspector as the URL describes it. Call it once, when its elements are visible.
 * @param {any} data See kubesim/history/web/run_data.py.
 * @param {typeof setAddress} onChange Called with the URL parameters that name what is shown.
 */
export function startInspector(data, onChange) {
  setAddress = onChange;
  run = new Run(data);
  view = new View(run, { seek, encode: recordedEncoder(data) });
  view.onChoice = remember;
  questions = run.lines.filter((line) => line.ask).map(placeQuestion);
  connectControls();
  $("title").textContent = run.title;
  $("seed").textContent = run.seed < 0 ? "" : `seed ${run.seed}`;
  buttons();
  recall();
  view.timeline.draw();
  show();
  if (new URLSearchParams(location.hash.slice(1)).has("play") && !isStill()) play();
  return { showMoment, pause };
}
