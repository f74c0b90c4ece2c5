// What a link opens with: a page of text, a recording, an experiment, the library, or a cluster. A recording, the library
// and the start of a course preload Python in the background.

import { $, make, unpackedText } from "../shared/dom.js";
import { passSpaceTo } from "../shared/keys.js";
import { KEY, LOCAL, OWN_COURSE, SITE, addressOf, chooseCluster, fetched, fileOf, link, listed } from "./link.js";
import { entitle, frame, offer, read, showOnePanel, tell } from "../workspace/panels.js";
import { LessonProgress } from "./lesson_progress.js";
import { allResults, lastPosition, savePosition } from "./progress.js";
import { ignoreSecondClicks } from "../shared/second_click.js";
import { applyTheme } from "../shared/theme.js";
import { watchSaving } from "./unsaved_notice.js";

const isEmbedded = link.embed !== null;
const isOneStop = link.embed === "stop";
const isExperiment = link.kind === "experiment" || Boolean(link.sharedResults);
let linkKey = KEY; // The keys of the clusters of a lesson, or of one run of an experiment, begin with it.
// An embed is a guest on another page: it loads nothing large unasked, and keeps nothing.
const keptClusters = () => (isEmbedded ? [] : listed("kept").filter((key) => `${key}/`.startsWith(`${linkKey}/`)));
const timeOr = (seconds) => (new URL(location).searchParams.has("t") ? link.seconds : seconds);
let worker, isLive, isInCourse;

// A new build deletes the files of the one that an open page has loaded. An import then fails with a TypeError.
const ADVICE = LOCAL ? "Check that kubesim course open is still running." : "The network may be down, or the site may have been updated. Reload the page.";
const describeFailure = (error) => (error instanceof TypeError ? `${error.message}\n${ADVICE}` : error.message);

// Starts the cluster's worker with a request: "load" starts Python, and "download" only stores it for the next page.
function startWorker(path) {
  const started = new Worker(fileOf("site/worker.js"), { type: "module", name: SITE });
  started.postMessage({ path, body: { hasServiceWorker: Boolean(navigator.serviceWorker?.controller) } });
  return started;
}

// Starts the worker once the page is painted. This imports no module into the page, because a browser never retries a
// failed import. For the same reason a worker that has failed is discarded, and `goLive` starts a new one.
function preload(path) {
  if (isEmbedded || LOCAL || navigator.connection?.saveData) return;
  const discard = () => {
    if (isLive) return;
    worker?.terminate();
    worker = undefined;
  };
  // The back/forward cache would freeze the worker, and its open IndexedDB transaction would block the next page.
  addEventListener("pagehide", discard);
  requestAnimationFrame(() => setTimeout(() => {
    if (worker) return; // The visitor has already started a cluster.
    worker = startWorker(path);
    worker.onerror = discard;
    worker.onmessage = ({ data: [message] }) => (message.error !== undefined || message.stored) && discard();
  }));
}

function connect(cluster) {
  isLive = true;
  cluster.prepare(worker ??= startWorker("load"));
  return cluster;
}

// `start` has the `seconds`, the `figure` and its `subject` of a lesson's stop, and an experiment's `settings`.
async function goLive(start, isNew = false) {
  for (const id of ["take", "earlier", "onward"]) $(id).hidden = true;
  $("bar").classList.remove("has-recording");
  if ((link.kind === "lesson" || link.sharedStops || (isExperiment && link.watch !== null)) && !isEmbedded) {
    Object.assign($("to-lesson"), { hidden: false, href: addressAt(new URL(location).searchParams.get("stop") ?? "1") });
  }
  tell("Loading the cluster …", NaN);
  try {
    if (LOCAL) return await (await import("./local_cluster.js")).showLocalCluster(start, isNew);
    const [{ open }, { furnish }] = await Promise.all([import("./cluster.js").then(connect), import("./workspace.js")]);
    await furnish(open({ step: link.step, shared: link.shared, endsLesson: isNew || link.cluster !== null, ...start }));
  } catch (error) {
    tell(`The cluster could not be started: ${describeFailure(error)}`);
  }
}

// The URL of a lesson's stop, or of the cluster with this number that was started from it.
function addressAt(stop, cluster) {
  const address = new URL(location);
  for (const name of ["t", "stop", "cluster"]) address.searchParams.delete(name);
  if (stop) address.searchParams.set("stop", stop);
  if (cluster !== undefined) address.searchParams.set("cluster", cluster);
  return address;
}

// The URL of the recording outside any course.
function addressOfRecording() {
  const address = addressAt();
  for (const name of ["course", "embed"]) address.searchParams.delete(name);
  return address;
}

// An earlier release stored one cluster for the whole lesson, which has the number 0. So has the cluster that
// the page of an experiment links to.
const clusterKey = (stop, number) => (Number(number) ? `${linkKey}/${stop}/${number}` : linkKey);

// Each press starts another cluster, so that it has the stop's state and the earlier ones are kept.
// In Details, the reader may have moved from the stop to another time.
function tryStop(stops, settings, shown = {}) {
  const stop = Number(shown.stop) || Math.min(link.stop || 1, stops.length);
  const { figure, subject, seconds } = { ...stops[stop - 1], ...(shown.seconds && { seconds: Number(shown.seconds) }) };
  const number = 1 + Math.max(0, ...listed("kept").filter((key) => key.startsWith(`${linkKey}/`)).map((key) => Number(key.split("/")[3])));
  chooseCluster(clusterKey(stop, number));
  const address = addressAt(stop, number);
  if (seconds !== stops[stop - 1]?.seconds) address.searchParams.set("t", seconds);
  if (!isEmbedded) history.replaceState(null, "", address);
  return goLive({ figure, subject, seconds, settings }, true);
}

function offerEarlierClusters() {
  const options = keptClusters().toReversed().map((key) => {
    const [, , stop, number = 0] = key.split("/");
    return make("option", { value: addressAt(stop, number) }, stop ? `Cluster ${number}, from stop ${stop}` : "Earlier cluster");
  });
  $("earlier").replaceChildren(make("option", { value: "", selected: true, disabled: true }, "Your clusters"), ...options);
  $("earlier").hidden = !options.length;
  $("earlier").onchange = () => {
    location.assign($("earlier").value);
    $("earlier").value = ""; // The Back button would restore the selection, which then could not be chosen again.
  };
}

// Returns a promise of the lesson's window, once it shows a stop. An experiment's `run` includes its `recording`.
function showRecording({ title, stops }, run) {
  entitle(title);
  offer(["cluster"], "cluster");
  const place = link.seconds && !link.stop ? `t=${link.seconds}` : `stop=${link.stop || 1}`;
  const embed = isEmbedded ? `&embed=${isOneStop ? "stop" : ""}` : "";
  const player = frame(fileOf(`${link.shared || run ? "shared" : `film-${link.name}`}.html#${place}${embed}`), `Recording of the ${run ? "run" : "lesson"}`);
  player.run = run;
  player.dataset.address = LOCAL ? "" : addressOfRecording();
  player.dataset.stops = link.sharedStops;
  $("take").hidden = Boolean(LOCAL && link.shared); // The files of a link run only in the browser's sandbox.
  $("take").onclick = () => tryStop(stops, run?.settings, player.contentDocument.documentElement?.dataset);
  offerEarlierClusters();
  $("bar").classList.add("has-recording");
  $("bar").hidden = isOneStop;
  return new Promise((resolve) => afterFirstPicture(player, () => {
    preload("load");
    if (!isEmbedded) followStops(player); // An embed must not take the focus from the page around it.
    resolve(player.contentWindow);
  }));
}

// The keys reach the lesson at once, and this page's URL names its stop.
function followStops(player) {
  const { dataset } = player.contentDocument.documentElement;
  player.contentWindow.focus();
  passSpaceTo(player);
  addEventListener("keydown", (event) => {
    if (event.key === " " || event.target !== document.body || !player.isConnected || !player.offsetWidth) return;
    const { key, ctrlKey, metaKey, altKey } = event;
    player.contentWindow.dispatchEvent(new KeyboardEvent("keydown", { key, ctrlKey, metaKey, altKey }));
  });
  new MutationObserver(() => {
    if (!$("bar").classList.contains("has-recording")) return; // The cluster is loading.
    history.replaceState(null, "", addressAt(dataset.stop));
    if (isInCourse) savePosition(dataset.stop);
  }).observe(player.contentDocument.documentElement, { attributeFilter: ["data-stop"] });
}

// Stores the stops that the lesson's window shows, and the results of its questions.
async function trackProgress(lesson, shown) {
  const progress = new LessonProgress(link.step, lesson);
  if (lastPosition()?.step === link.step) progress.adoptPosition(Number(lastPosition().stop));
  const player = await shown;
  const root = player.document.documentElement;
  player.dispatchEvent(new CustomEvent("answered", { detail: progress.answeredStops }));
  const see = () => progress.see(Number(root.dataset.stop));
  see();
  new MutationObserver(see).observe(root, { attributeFilter: ["data-stop"] });
  player.addEventListener("result", ({ detail }) => progress.record(detail.stop, detail.result));
  $("onward").addEventListener("click", () => progress.skipBefore(Infinity));
  const unseenStop = () => progress.unseenStops.find((stop) => stop !== Number(root.dataset.stop));
  player.dispatchEvent(new CustomEvent("unseen", { detail: unseenStop }));
}

// A recording unpacks its data asynchronously, so its first picture may come after the load event.
function afterFirstPicture(player, action) {
  player.addEventListener("load", () => {
    const root = player.contentDocument?.documentElement;
    if (!root) return;
    if ("seconds" in root.dataset) return action();
    new MutationObserver((_, observer) => {
      observer.disconnect();
      action();
    }).observe(root, { attributeFilter: ["data-seconds"] });
  }, { once: true });
}

async function loadLesson() {
  if (link.kind !== "lesson" || !/^[\w-]+$/.test(link.name)) return undefined;
  if (LOCAL) tell("Recording the lesson …", NaN);
  const lesson = await fetched(`lesson-${link.name}.json`).catch(() => undefined);
  tell("");
  return lesson;
}

async function showCluster(title, start) {
  entitle(title);
  if (!isEmbedded) return goLive(start);
  askBeforeLoading("Start the cluster").then(() => goLive(start));
}

// Resolves when the reader of an embed has agreed to load Python.
async function askBeforeLoading(label) {
  const { title, textContent } = $("take");
  offer(["text"]);
  read("A whole Kubernetes cluster runs here, in your browser. The first start downloads about 10 MB.");
  await new Promise((onclick) => Object.assign($("take"), { hidden: false, title: "", textContent: label, onclick }));
  Object.assign($("take"), { hidden: true, title, textContent });
}

// Sets the label and the action of the main button at a recording's last stop.
const setOnward = (player, detail) => player.dispatchEvent(new CustomEvent("onward", { detail }));

async function showStep() {
  const lesson = await loadLesson();
  const wantsCluster = link.cluster !== null || (!link.stop && link.course === null && keptClusters().includes(link.step));
  const shown = lesson && !wantsCluster && showRecording(lesson);
  if (shown && isEmbedded) return;
  if (shown) trackProgress(lesson, shown);
  const library = await import("./library.js");
  if (!library.item) {
    tell(`There is no ${link.kind} "${link.name}" on this site. Choose one from the library.`);
    return showLibrary();
  }
  isInCourse = !isEmbedded && library.showPosition();
  if (isInCourse) savePosition(link.stop);
  if (shown) return setOnward(await shown, isInCourse ? library.leadOn() : library.leadOnInTopic());
  if (link.cluster !== null) chooseCluster(clusterKey(link.stop, link.cluster));
  const stop = lesson?.stops[link.stop - 1];
  return showCluster(library.item.title, { ...stop, seconds: timeOr(stop?.seconds ?? 0) });
}

async function showSharedRecording(lesson) {
  const player = await showRecording(lesson);
  const control = $("take").hidden ? $("library") : $("take");
  if (!isEmbedded) setOnward(player, { label: control.textContent, action: () => control.click() });
}

async function showShared() {
  if (!link.sharedStops) return showCluster("A shared cluster", { seconds: link.seconds });
  const lesson = await unpackedText(link.sharedStops).catch(() => undefined);
  if (!lesson) return tell("This link is truncated or corrupted. Ask for it again, and copy all of it.");
  if (link.cluster === null) return showSharedRecording(lesson);
  chooseCluster(clusterKey(link.stop, link.cluster));
  const { seconds = 0, figure, subject } = lesson.stops[link.stop - 1] ?? {};
  return showCluster(lesson.title, { seconds, figure, subject });
}

// "Watch this run" and "Try it yourself" of an experiment.
async function showRun() {
  const { experimentAddress, linkedRun, recordRun } = await import("./experiment_run.js");
  Object.assign($("to-experiment"), { hidden: false, href: experimentAddress() });
  Object.assign($("to-lesson"), { textContent: "Recording", title: "Back to the stops of this run; this cluster is kept" });
  const run = await linkedRun(), { title, settings } = run;
  entitle(title);
  if (link.course && !isEmbedded) (await import("./library.js")).showPosition();
  linkKey = `${KEY} ${encodeURIComponent(settings)}`;
  chooseCluster(clusterKey(link.stop, link.cluster));
  if (link.watch === null || link.cluster === "0") return showCluster(title, { seconds: timeOr(run.from), settings });
  if (isEmbedded && !run.file) await askBeforeLoading("Watch this run");
  const recording = await recordRun(run);
  const stops = JSON.parse(recording).stops.map(({ seconds, figure, subject }) => ({ seconds, figure, subject }));
  const stop = stops[link.stop - 1];
  // A stored cluster may be from a stop that only an earlier release had.
  if (link.cluster !== null) return showCluster(title, { ...stop, seconds: timeOr(stop?.seconds ?? run.from), settings });
  const player = await showRecording({ title, stops }, { ...run, recording });
  setOnward(player, { label: "Settings", action: () => location.assign(experimentAddress()) });
}

async function showExperiment() {
  if (link.watch === null && link.try === null) return (await import("./experiment_page.js")).showExperimentPage();
  return showRun().catch((error) => tell(`This run cannot be opened: ${describeFailure(error)}`));
}

async function showLibrary() {
  await (await import("./library.js")).showLibrary();
  preload("download");
}

async function showOwnCourse() {
  (await import("./course_pages.js")).showOwnCourse();
  preload("download");
}

async function begin() {
  if (link.manual !== null) return (await import("./manual.js")).showManual();
  addEventListener("hashchange", () => location.reload()); // Another shared link.
  if (LOCAL?.isEditable && !(await (await import("./problems.js")).checkFiles())) return;
  if (OWN_COURSE && link.step && !(await import("./library.js")).item) {
    tell(`This course has no ${link.kind} "${link.name}". It may have been renamed or removed. Choose a step below.`);
    return showOwnCourse();
  }
  if (isExperiment) return showExperiment();
  if (link.kind === "drill") return (await import("./drill_page.js")).showDrillPage();
  if (link.step) return showStep();
  if (link.shared) return showShared();
  if (OWN_COURSE && ["start", "end"].includes(link.page)) return showOwnCourse();
  if (link.course && ["start", "end"].includes(link.page) && await (await import("./course_pages.js")).showCoursePage()) {
    return link.page === "start" && preload("download");
  }
  if (link.course !== null || link.page === "exercises") return showLibrary();
  if (link.page === "sandbox" || isEmbedded) return showCluster("Sandbox", { seconds: 0 });
  return OWN_COURSE ? showOwnCourse() : (await import("./home.js")).showHome();
}

applyTheme(link.theme);
$("home").href = addressOf("");
$("library").href = addressOf("course");
if (isEmbedded) {
  showOnePanel();
  const whole = new URL(location);
  whole.searchParams.delete("embed");
  if (!link.step && !link.shared && link.course === null) whole.searchParams.set("sandbox", "");
  Object.assign($("home"), { href: whole, target: "_blank", title: "Open in a new tab" });
  $("library").hidden = true;
}
// The back/forward cache restores a list of steps with its old check marks and main button.
const storedProgress = () => JSON.stringify([lastPosition(), allResults()]);
const shownProgress = storedProgress();
addEventListener("pageshow", ({ persisted }) => persisted && !link.step && !link.shared && !isLive && storedProgress() !== shownProgress && location.reload());
tell("");
ignoreSecondClicks();
if (!isEmbedded) watchSaving();
await begin().catch((error) => tell(`This page cannot be loaded: ${describeFailure(error)}`));
