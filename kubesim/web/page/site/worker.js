// The cluster's thread: gives Python (browser/tab.py) a turn when the page asks or a timer is due, and keeps its state.

import { SITE_CACHE, isRemembered, loadKubesim, withCourse } from "./loading.js";
import { storage } from "./storage.js";

const KEEP_SECONDS = 5, KEEP_AFTER_INPUT_SECONDS = 0.15;
const REST_SECONDS_MIN = 0.02; // Timers that are nearer to each other share a turn.
const UNREADABLE = 'This browser cannot read its storage, so this is a new cluster, and it is not saved. Reload to try again, or use "Download" to save your work.';

const say = (...messages) => postMessage(messages);
const clusters = storage(self.name);
const pythons = storage(`${SITE_CACHE} python`); // Courses at one URL share it.
const waiting = [], timers = {};
let loading, tab, key, readableKey, hasSaved, before, serial; // `serial` is that of the latest input that the tab has got; see inputs.js.

const sayProgress = (text, share) => say({ progress: { text, share } });
const loadOnce = (hasServiceWorker = false) => (loading ??= loadKubesim(pythons, sayProgress, hasServiceWorker));

// Starts Python and stores it, so that the next page need not download it even if this one opens no cluster.
async function load({ hasServiceWorker } = {}) {
  const { remember } = await loadOnce(hasServiceWorker);
  await remember().catch(() => {}); // Without room it still runs on this page.
}

async function download() {
  if (!await isRemembered(pythons)) await load();
  say({ stored: true });
}

async function open(wanted) {
  const { openTab, remember } = await loadOnce();
  let isReadable = true; // A cluster that could not be read must not be overwritten.
  const read = (name) => clusters.get(name).catch(() => { isReadable = false; });
  // "Open" uses a separate key, because the worker of the page before may still have saved its cluster afterwards.
  const file = wanted.key && !wanted.isReset ? await read(`${wanted.key} opened`) : undefined;
  const kept = file?.kept ?? (wanted.key && !wanted.isReset ? await read(wanted.key) : undefined);
  serial = file?.serial ?? (kept && await read(`${wanted.key} serial`));
  readableKey = isReadable && wanted.key;
  say({ progress: { text: kept ? "Restoring your cluster …" : "Booting the cluster …" } });
  const opened = openTab(JSON.stringify(await withCourse(wanted.start)), kept ?? new Uint8Array());
  remember().then(() => say({ remembered: true }), () => {}); // Without room it is loaded again next time.
  if (typeof opened === "string") throw new Error(opened);
  [tab, key, before] = [opened, wanted.keeps && readableKey, performance.now()];
  turn();
  keepIn(KEEP_AFTER_INPUT_SECONDS);
  return { notice: isReadable ? opened.notice : UNREADABLE, isSaved: Boolean(key), serial };
}

// Begins to save the cluster, once no other tab does.
async function takeOver() {
  key = readableKey;
  await keep();
  return Boolean(key);
}

// Replays a download, in a worker that has no cluster.
async function replay({ start, name, text }) {
  const [state, note, error] = (await loadOnce()).openFile(JSON.stringify(await withCourse(start)), name, text.toWellFormed());
  if (error) throw new Error(error);
  return { kept: state.toJs(), note };
}

// Records a run of an experiment. The latest recording is stored, for a reload and for the return from its cluster.
async function record(wanted) {
  const start = JSON.stringify(await withCourse(wanted)), latest = await pythons.get("recording").catch(() => undefined);
  if (latest?.start === start && latest.build === import.meta.url) return latest.recording;
  await load();
  const report = (share) => say({ progress: share < 1 ? { text: "Recording this run …", share } : { text: "Drawing its stops …" } });
  report(0);
  const [recording, error] = (await loadOnce()).recordLink(start, report);
  if (error) throw new Error(error);
  await pythons.put("recording", { start, build: import.meta.url, recording }).catch(() => {}); // Without room it is recorded again.
  return recording;
}

function turn() {
  clearTimeout(timers.turn);
  const now = performance.now();
  try {
    const { messages, wait } = JSON.parse(tab.turn(JSON.stringify(waiting.splice(0)), (now - before) / 1000));
    if (messages.length) say(...messages);
    timers.turn = setTimeout(turn, wait && Math.max(wait, REST_SECONDS_MIN) * 1000);
  } catch (error) {
    tab = undefined; // What was kept before stays.
    say({ trouble: `The cluster has stopped because of a bug in kubesim (${lastWords(error)}). Reload the page to restore its last saved state.` });
  }
  before = now;
}

function keepIn(seconds) {
  clearTimeout(timers.keep);
  timers.keep = setTimeout(keep, seconds * 1000);
}

async function keep() {
  if (!tab || !key) return;
  keepIn(KEEP_SECONDS);
  const kept = tab.kept(), bytes = kept.toJs(), saved = { serial };
  kept.destroy();
  try {
    await clusters.putAll({ [key]: bytes, [`${key} serial`]: saved.serial, ...(!hasSaved && { [`${key} opened`]: undefined }) });
    hasSaved = true;
    say({ kept: saved });
  } catch (error) {
    if (!keep.hasFailed) say({ trouble: `This browser cannot store your cluster (${error?.name}), so a reload would lose it. Use "Download" to save your work.` });
    keep.hasFailed = true;
  }
}

function lastWords(error) {
  if (error.type) console.error(error.message); // Python's traceback.
  return error.type ? error.message.trim().split("\n").at(-1) : error.message;
}

onmessage = ({ data: request }) => {
  const { number, path, body } = request, own = { load, download, open, keep, takeOver, replay, record }[path];
  if (own) return own(body).then((answer) => say({ number, answer }), (error) => say({ number, error: lastWords(error) }));
  waiting.push(request);
  if (request.serial) {
    serial = request.serial;
    keepIn(KEEP_AFTER_INPUT_SECONDS);
  }
  return tab && turn();
};
