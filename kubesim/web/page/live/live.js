// A running cluster: what has happened is shown line by line, a few seconds behind at most, then the present moment.
// Whoever goes back in time looks at the past while the cluster goes on.

import { events, placement, printed, reasons, way } from "./answers.js";
import { showPath } from "../workspace/course.js";
import { $, isStill, make } from "../shared/dom.js";
import { showExercise } from "../workspace/exercise.js";
import { LiveFigure } from "./live_figure.js";
import { nameOf } from "../details/objects.js";
import { Run } from "../details/run.js";
import { ask, follow } from "./server.js";
import { addSplitter } from "../shared/splitter.js";
import { View, listen, playButton, showClock } from "../details/view.js";
import { beginDay } from "../shared/words.js";
import { liveEncoder } from "../shared/yaml.js";

const SPEEDS = [1, 10, 60, 600];
const FAST_FORWARD_SECONDS = 3600;
const BEHIND_SECONDS_MAX = 2.5; // What has happened is caught up with in about this time.
const JUMP_SECONDS = 60; // Who is so far behind (the page was in the background) sees where the cluster is now.
const QUIET_SECONDS = 4; // So long a line is news.
const REDRAW_SECONDS = 5; // In silence the timeline grows this often.
const RESET_SECONDS = 1; // A cluster may be faster than any page; then this one shows where it is now and then.
const CHANGES_MAX = 4000; // Then the page begins anew with what the cluster still remembers.
const RECEIVERS_MAX = 100;
const REMARK_SECONDS = 20;
const FAST = 5; // At such a speed the seconds of a countdown are no longer read.
const FIGURE_OF_KIND = { Node: ["node-failure", "Show heartbeats"], Service: ["service", "Show forwarding rules"], Deployment: ["rolling-update", "Show rollout"] };

// In the browser version, the page around this one has the task and the terminal.
const terminal = parent.kubesim;

let data, clock, run, view;
let wantsDetails = false, isOutdated = false; // The tables are not updated while the figure hides them.
const figure = new LiveFigure({ select, openDetails, closeDetails, onChoice() { subscribe(); writeAddress(); } });
const place = { playhead: 0, stop: undefined, isPast: false, before: 0, drawn: 0, cost: 0 }; // Which moment is shown.

const answered = { key: undefined, box: undefined }; // Why the object that is shown is as it is.

const secondsNow = () => clock.seconds + (clock.isPaused ? 0 : ((performance.now() - clock.read) / 1000) * clock.speed);
const read = (now) => { clock = { ...now, read: performance.now() }; };

// What a button does. It cannot be pressed again before the cluster has answered.
async function act(button, path, body = {}) {
  button.disabled = true;
  try {
    const answer = await ask(`do/${path}`, body);
    if ("mode" in answer) read({ isPaused: answer.mode === "paused", speed: answer.speed, seconds: answer.seconds });
    say("");
    return answer;
  } catch (error) {
    say(error.message);
    return undefined;
  } finally {
    button.disabled = false;
    buttons();
  }
}

const say = (text) => { $("trouble").textContent = text; };

// -- news --------------------------------------------------------------------------------------------------------

function begin(state) {
  data = state;
  read(data.clock);
  beginDay(data.unixSeconds);
  const heading = (text) => ({ seconds: data.began, text, style: "say" });
  const earlier = data.earlier.map((line) => ({ ...line, seconds: data.began, style: "before" }));
  if (earlier.length) earlier.unshift(heading("Before the last restart"));
  data.lines.unshift(...earlier, heading("Start of the recorded history."));
  if (view) view.life.key = undefined;
  rebuild();
  place.playhead = run.length;
  place.arrived = -Infinity; // What happened before the page opened is not news.
  place.isPast = false;
  place.stop = undefined;
  subscribe();
}

function subscribe() {
  if (!data?.place) return; // `begin` subscribes when it has the data.
  subscribe.end?.();
  const restart = (seconds) => () => { data.place = undefined; setTimeout(keepTrying, seconds * 1000); };
  subscribe.end = follow(data.place, figure.choice, { hear, lose: restart(0), reset: restart(RESET_SECONDS) });
}

// Begins, or begins anew. While no cluster answers the page says so, and goes on when one does.
async function keepTrying() {
  for (;;) {
    const state = await ask("cluster").catch(explainFailedRequest);
    try {
      if (state) {
        begin(state);
        notice();
        return;
      }
    } catch (error) { // The cluster has responded, so this is a bug in the page.
      reportError(error);
      say(`The dashboard had an internal error, and loads the cluster again: ${error.message}`);
    }
    await new Promise((then) => { setTimeout(then, RESET_SECONDS * 1000); });
  }
}

function explainFailedRequest(error) {
  if (!(error instanceof TypeError)) notice("This page has expired.", `${error.message}`); // The cluster is another one.
  else if (document.querySelector(".next:disabled, #path[open]")) notice("Preparing the next step.", "It starts with a new cluster.");
  else notice("The cluster is not running.", "In a course, reload this page. Otherwise run `kubesim start` with the cluster's profile; this page then reconnects.");
}

// What stands in large instead of the news. The cluster's time stands still as long.
function notice(what, why) {
  document.body.classList.toggle("is-stale", Boolean(what));
  if (view) {
    if (what && !view.notice) read({ ...clock, seconds: secondsNow(), isPaused: true });
    if (what) updateTables();
    view.notice = what && { what, why };
    show();
    buttons();
  } else if (what) {
    $("headline").textContent = what;
    $("why").textContent = why;
  }
}

function hear({ lines, changes, details, clock: now, figure: frames, place: position }) {
  data.place = position;
  read(now);
  run.heartbeats = now.heartbeats;
  figure.receive(frames);
  data.lines.push(...lines);
  data.changes.push(...changes);
  data.details.push(...details);
  if (data.changes.length > CHANGES_MAX + data.first || data.details.length > CHANGES_MAX) { subscribe.end(); data.place = undefined; keepTrying(); return; }
  isOutdated ||= lines.length + changes.length + details.length > 0;
  if (hasFigure()) {
    if (lines.length) $("heard").textContent = lines.at(-1).text;
    show();
  } else if (isOutdated) later();
  buttons();
}

// Drawing takes at most a fifth of the browser's time, however much happens.
function later() {
  if (later.timer) return;
  later.timer = setTimeout(() => { later.timer = undefined; rebuild(); }, place.drawn + place.cost * 4 - performance.now());
}

function rebuild() {
  const began = performance.now(), wasEmpty = run?.isEmpty ?? true;
  isOutdated = false;
  data.first ??= data.changes.filter((change) => change.initial).length;
  run = new Run({ ...data, heartbeats: clock.heartbeats, end: secondsNow() });
  if (run.isEmpty) place.playhead = run.length;
  else if (wasEmpty) place.playhead = 0; // From the first line on the story is shown.
  if (view) view.open(run);
  else view = new View(run, { seek, encode: liveEncoder(ask), power, more });
  place.drawn = performance.now();
  place.cost = place.drawn - began;
}

// -- the moment --------------------------------------------------------------------------------------------------

// The newest line stays news for a moment; from then on the page says what the cluster waits for, or that it rests.
function present() {
  const beat = run.beats.at(-1), t = secondsNow();
  const isSilent = performance.now() - place.arrived > QUIET_SECONDS * 1000;
  return { playhead: run.length, t, beat, hasLanded: true, isSilent, isOver: false, picture: run.pictures.at(-1) };
}

const hasFigure = () => !(wantsDetails || view.notice || view.chosen || place.isPast);

function show(isMoving = false) {
  figure.show(secondsNow(), hasFigure());
  if (hasFigure()) return showClock(secondsNow());
  const end = run.beats.at(-1).to;
  const isPresent = !place.isPast && place.playhead >= end - 0.01;
  if (isPresent) place.arrived ??= performance.now();
  else place.arrived = undefined;
  const isFast = !place.isPast && !clock.isPaused && clock.speed > FAST;
  return view.show(isPresent ? present() : (place.stop ?? run.at(Math.min(place.playhead, end - 0.01))), { isMoving, isFast });
}

function frame(now) {
  const passed = Math.min(250, now - place.before) / 1000;
  place.before = now;
  const left = hasFigure() ? 0 : run.beats.at(-1).to - place.playhead;
  if (hasFigure()) show();
  else if (!place.isPast && left > 0.01) {
    if (left > JUMP_SECONDS || isStill()) place.playhead = run.beats.at(-1).to;
    else place.playhead += passed * Math.max(1, left / BEHIND_SECONDS_MAX);
    show(true);
  } else if (!place.isPast) {
    if (!clock.isPaused && now - place.drawn > REDRAW_SECONDS * 1000) rebuild();
    show(true);
  }
  setTimeout(() => requestAnimationFrame(frame), left > 0.01 && !place.isPast ? 0 : 250);
}

// Back in time, by the slider, a line of the story or a key. At the right end is now.
function seek(playhead, stop) {
  place.stop = stop;
  place.isPast = Boolean(stop) || playhead < run.beats.at(-1).to - 0.02;
  place.playhead = playhead;
  $("now").hidden = !place.isPast;
  show();
  buttons();
}

// While a component is open, stepping also stops at each of its own steps.
function stepInside(direction) {
  const stop = run.stepFrom(place.isPast ? view.moment : run.at(run.length), view.layout.open, direction);
  if (stop) seek(stop.playhead, stop);
  else if (direction > 0) seek(run.length);
}

function step(direction) {
  if (run.steps.has(view.layout.open) && (place.isPast || direction < 0)) return stepInside(direction);
  const beat = place.isPast ? run.at(place.playhead).beat : run.beats.at(-1);
  const next = run.beats[beat.number + direction];
  if (next) seek(next.to - (direction < 0 ? 0.03 : 0.01));
  else if (direction > 0 && clock.isPaused) act($("next"), "step", { event: true });
}

// -- the figure and the tables -----------------------------------------------------------------------------------

// Brings the tables to the present, if the figure has hidden them.
function updateTables() {
  if (!hasFigure()) return;
  rebuild();
  Object.assign(place, { playhead: run.length, arrived: -Infinity });
}

function openDetails(component) {
  updateTables();
  wantsDetails = true;
  show();
  view.setLayout(component ? { open: component } : {});
}

function closeDetails() {
  wantsDetails = false;
  seek(run.length);
  view.choose();
}

function select(key) {
  updateTables();
  figure.show(secondsNow(), false);
  view.choose(key, true);
}

// `#figure=NAME` chooses the figure. `#details`, `#open=…`, `#hide=…` and `#at=…` open the tables.
const addressParameters = (url = location.href) => new URLSearchParams(new URL(url).hash.slice(1));

function readFigure(parameters) {
  figure.choose(parameters.get("figure") ?? "", parameters.get("subject") ?? "");
}

function readAddress(url) {
  const parameters = addressParameters(url);
  updateTables();
  wantsDetails = ["details", "open", "hide", "at"].some((name) => parameters.has(name));
  readFigure(parameters);
  show();
  view.again();
}

function writeAddress() {
  if (!view) return;
  const tables = hasFigure() ? {} : view.layoutParameters();
  const chosen = new URLSearchParams(Object.entries({ ...figure.choice, ...tables }).filter(([, value]) => value));
  const details = wantsDetails && !Object.keys(tables).length ? "details" : "";
  history.replaceState(null, "", `#${[details, `${chosen}`].filter(Boolean).join("&")}`);
}

// -- buttons -----------------------------------------------------------------------------------------------------

function buttons() {
  playButton(!clock.isPaused, "Resume the cluster (space)", "Pause the cluster (space)");
  $("speed").textContent = `${clock.speed}×`;
  $("speed").title = "Simulation speed";
  $("speed").setAttribute("aria-label", `Speed ${clock.speed}`);
  const what = place.isPast ? "Step to the next line" : "Step to the next write";
  for (const name of ["title", "aria-label"]) $("next").setAttribute(name, `${what} (→)`);
  $("next").disabled = !place.isPast && !clock.isPaused;
  $("pace").textContent = view?.notice ? "" : place.remark ? place.remark : place.isPast ? "Viewing the history; the cluster keeps running." : clock.isPaused ? "The cluster is paused." : "";
}

const toggle = () => act($("play"), clock.isPaused ? "resume" : "pause");

function faster() {
  const speed = SPEEDS.find((candidate) => candidate > clock.speed) ?? SPEEDS[0];
  act($("speed"), "speed", { speed });
}

// Stops or starts a machine or a part of the control plane.
function power(key, button = document.createElement("button")) {
  const { off } = run.pictures.at(-1), [kind, name] = key.split(" ");
  if (kind === "Node") return act(button, `nodes/${name}/${off.has(key) ? "start" : "stop"}`);
  return act(button, "fault", { [off.has(key) ? "restart" : "crash"]: key });
}

// Cuts the link between a machine and the control plane, or restores it.
function link(key, button) {
  const { isCut } = run.pictures.at(-1).nodes.get(key);
  return act(button, "fault", { [isCut ? "repair" : "partition"]: [key.split(" ")[1], "control-plane"] });
}

const runtimeOf = (node) => `runtime/${node.split(" ")[1]}`;

// The buttons of an object: what can be asked about it, and for a node the way to break it.
function more(key) {
  const [kind] = key.split(" "), node = run.pictures.at(-1).nodes.get(key);
  const button = (does, text) => make("button", { type: "button", class: "act-on", onclick: (event) => does(key, event.currentTarget) }, text);
  const acts = make("p", { class: "acts" }, button(explain, "Explain"), button(report, "Events"));
  if (kind === "Pod") acts.append(button(decide, "Explain scheduling"), button(logs, "Logs"), terminal ? button(enter, "Shell") : "");
  const workload = workloadOf(key), of = workload === key ? "" : ` ${nameOf(workload)}`;
  if (workload) acts.append(button((_, self) => scale(workload, -1, self), `Scale down${of}`), button((_, self) => scale(workload, 1, self), "Scale up"));
  if (node) acts.append(button(power, node.hasPower ? "Stop node" : "Start node"), button(link, node.isCut ? "Reconnect network" : "Disconnect network"),
    button((_, self) => power(runtimeOf(key), self), run.pictures.at(-1).off.has(runtimeOf(key)) ? "Start container runtime" : "Crash container runtime"));
  const [name, label] = FIGURE_OF_KIND[kind] ?? [];
  if (name) acts.prepend(button(() => { figure.choose(name, key); closeDetails(); $("figure-button").focus(); }, label));
  if (node || kind === "Pod") acts.append(receivers(key));
  if (answered.key !== key) Object.assign(answered, { key, box: make("div", { class: "answer", role: "status" }) });
  return { acts, answer: answered.box };
}

// Asks the cluster about an object, and shows what it says as long as that object is shown.
async function answer(key, button, path, body, draw) {
  const found = await act(button, path, body);
  if (!found || answered.key !== key) return;
  answered.box.replaceChildren(...draw(found));
  view.life.scroll(answered.box);
}

const named = (key) => {
  const [kind, path] = key.split(" "), [name, namespace = ""] = path.split("/").reverse();
  return { kind, name, namespace };
};

function explain(key, button) {
  const { kind, name, namespace } = named(key);
  return answer(key, button, "why", { object: `${kind.toLowerCase()}/${name}`, namespace }, reasons);
}

const report = (key, button) => answer(key, button, "events", named(key), events);

const logs = (key, button) => answer(key, button, "logs", named(key), printed);
const scale = (key, by, button) => act(button, "scale", { ...named(key), by });
const enter = (key) => terminal.run(`kubectl exec -it -n ${named(key).namespace} ${nameOf(key)} -- sh`);

// The object whose replicas decide about this one: itself, or its topmost owner; "" if there is none.
function workloadOf(key) {
  const { objects } = run.pictures.at(-1), line = [];
  for (let next = key; objects.has(next) && !line.includes(next);) {
    line.push(next);
    const owner = objects.get(next).object.metadata.ownerReferences?.find((each) => each.controller);
    next = owner && `${owner.kind} ${named(key).namespace}/${owner.name}`;
  }
  return line.findLast((each) => /^(Deployment|StatefulSet|ReplicaSet) /.test(each)) ?? "";
}

function decide(key, button) {
  const { name, namespace } = named(key);
  return answer(key, button, "explain-schedule", { pod: name, namespace }, placement);
}

// To whom a request can be sent: Services by their names, Pods by their addresses.
function receivers(key) {
  const { objects, pods, services } = run.pictures.at(-1);
  const spec = (each) => objects.get(each)?.object;
  const option = (each, to) => make("option", { value: to }, `${named(each).kind} ${nameOf(each)}`);
  const toServices = [...services.keys()].map((each) => option(each, `${named(each).name}.${named(each).namespace}:${spec(each)?.spec.ports?.[0]?.port ?? 80}`));
  const toPods = [...pods.keys()].filter((each) => each !== key && spec(each)?.status?.podIP)
    .slice(0, RECEIVERS_MAX).map((each) => option(each, `${spec(each).status.podIP}:${spec(each).spec.containers[0].ports?.[0]?.containerPort ?? 80}`));
  const send = ({ target }) => target.value && answer(key, target, "trace-packet", { from: key.split(" ")[1], to: target.value }, way);
  return make("select", { class: "act-on", "aria-label": "Send a request to", onchange: send }, make("option", { value: "" }, "Send a request to …"), ...toServices, ...toPods);
}

// What was done since the cluster began, to be done again.
async function save() {
  const button = $("save");
  button.disabled = true;
  try {
    const address = URL.createObjectURL(await ask("scenario.zip"));
    make("a", { href: address, download: `${data.title}.zip` }).click();
    URL.revokeObjectURL(address);
    remark(`Saved. Unzip it, then run: kubesim run ${data.title}`);
  } catch (error) {
    say(error.message);
  } finally {
    button.disabled = false;
  }
}

// A remark stands for a while where the page says what the clock does.
function remark(text) {
  place.remark = $("heard").textContent = text;
  clearTimeout(remark.timer);
  remark.timer = setTimeout(() => { place.remark = ""; buttons(); }, REMARK_SECONDS * 1000);
  buttons();
}

const inTables = (action) => () => hasFigure() || action();
const KEYS = {
  " ": toggle, ArrowRight: inTables(() => step(1)), ArrowLeft: inTables(() => step(-1)), Home: inTables(() => seek(0)), End: inTables(() => seek(run.length)),
  Escape: () => (hasFigure() ? figure.back() : view.choose()),
};

document.documentElement.classList.add("live");
document.body.append(make("p", { id: "trouble", role: "alert", onclick: () => say("") }));
$("pace").before(make("button", { type: "button", id: "now", hidden: true, onclick: () => seek(run.length) }, "Back to live"));
const arrow = make("svg", { viewBox: "0 0 16 16", "aria-hidden": "true" }, make("path", { d: "M8 2v8M4.500 7L8 10.500 11.500 7M3 13.500h10", fill: "none", stroke: "currentColor", "stroke-width": 1.75 }));
$("wall").before(make("button", { type: "button", id: "save", title: "Save as scenario", "aria-label": "Save as scenario", onclick: save }, arrow));
$("why").textContent = "Loading the cluster's history.";
readFigure(addressParameters());
await keepTrying();
$("title").textContent = `Cluster ${data.title}`;
$("seed").textContent = "";
view.readLayout();
readAddress();
addEventListener("hashchange", (event) => readAddress(event.newURL));
view.onChoice = () => {
  writeAddress();
  show();
};
listen(KEYS);
$("play").onclick = toggle;
$("back").onclick = () => step(-1);
$("next").onclick = () => step(1);
$("skip").hidden = false;
$("skip").onclick = () => act($("skip"), "skip", { seconds: FAST_FORWARD_SECONDS });
$("speed").onclick = faster;
$("scrub").oninput = () => seek(Number($("scrub").value));
buttons();
show();
requestAnimationFrame(frame);
