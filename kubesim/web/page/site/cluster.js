// The page's end of the worker in which the cluster runs.

import { $, make } from "../shared/dom.js";
import { KEY, SITE, link, listed, note } from "./link.js";
import { UnsavedInputs, isInput } from "./inputs.js";
import { tell } from "../workspace/panels.js";
import { offerOpening, showRefusal } from "./open_download.js";
import { forgetTask } from "./preview.js";
import { storage } from "./storage.js";
import { takeLock, takeOverAction } from "./tab_lock.js";

const LOCK_SECONDS = 5; // The page before a reload lets go within a moment.
const TAKE_OVER_SECONDS = 0.5;
const REMOVE_SECONDS = 3; // An unfinished transaction of the worker blocks the removal until the page is unloaded.
const IN_OTHER_TAB = "This cluster is also open in another tab. Changes in this tab are not saved until you close that one.";
const CONFLICT = 'Another tab has saved different work, so changes in this tab are not saved. To get that work, reload the page. To keep a copy of this tab\'s work, press "Download" first.';
const asked = new Map();
const inputs = new UnsavedInputs();
const opened = Promise.withResolvers(), lockTried = Promise.withResolvers();
let worker, count = 0, keeps = false, hasLock = false, hasInput = false, hasConflict = false, isUnsaved = false;
let progress = { text: "Loading the cluster …" }, hasEarlyCommand = false;

// What the worker says unasked, by its name: { out(text), edit(file), news(news), … }.
export const hearers = {
  progress: showProgress,
  kept({ serial }) {
    inputs.confirm(serial);
    isUnsaved = false;
    note("kept", KEY);
    note("reset", KEY, false);
  },
  trouble(text) {
    inputs.stop(); // They may be its cause.
    isUnsaved = true;
    tell(text);
  },
};

function showProgress(latest = progress) {
  progress = latest;
  tell(`${progress.text}${hasEarlyCommand ? "\nYour command will run when the cluster has started." : ""}`, progress.share ?? NaN);
}

// Connects the page to a worker, which is loading Python or has preloaded it.
export function prepare(started) {
  worker = started;
  worker.onerror = (event) => tell(`The cluster cannot run: ${event.message ?? "a file did not load, or this browser is older than 2025"}.`);
  worker.onmessage = ({ data: messages }) => messages.forEach(hear);
  Object.assign($("again"), { hidden: false, onclick: startAgain });
  document.addEventListener("visibilitychange", () => document.hidden && keep()); // It may be discarded now.
  // The back/forward cache would keep the worker's memory. Back loads the page again, which restores the cluster.
  addEventListener("pagehide", () => worker.terminate());
  addEventListener("pageshow", ({ persisted }) => persisted && location.reload());
}

function hear(message) {
  if (!message.number) return Object.entries(message).forEach(([name, value]) => hearers[name]?.(value));
  const { resolve, reject } = asked.get(message.number);
  asked.delete(message.number);
  return "error" in message ? reject(new Error(message.error)) : resolve(message.answer);
}

function send(path, body = {}, serial = undefined) {
  return new Promise((resolve, reject) => {
    asked.set(++count, { resolve, reject });
    worker.postMessage({ number: count, path, body, serial });
  });
}

// A request waits until the cluster is open.
export async function ask(path, body = {}) {
  const serial = isInput(path) ? inputs.add(path, body) : undefined;
  hasInput ||= Boolean(serial);
  if (path === "run" && !$("progress").hidden) {
    hasEarlyCommand = true;
    showProgress();
  }
  await opened.promise;
  return send(path, body, serial);
}

export const keep = () => send("keep");
export const isKeeping = () => keeps;

// Boots the cluster of this link, or goes on with the kept one. Returns the figure that the dashboard opens with.
export async function open({ figure = "", subject = "", ...start }) {
  const key = link.embed === null ? KEY : undefined;
  keeps = hasLock = Boolean(key) && await takeLock(`${SITE} ${KEY}`, LOCK_SECONDS);
  lockTried.resolve();
  if (key) addEventListener("beforeunload", (event) => isUnsaved && hasInput && event.preventDefault()); // The browser then asks.
  if (keeps) inputs.storeAs(`${SITE} unsaved ${KEY}`);
  if (key) offerOpening($("open-download"), { start, obstacle, replace });
  const { notice, serial, isSaved } = await send("open", { start, key, keeps, isReset: listed("reset").includes(KEY) });
  isUnsaved = !isSaved;
  if (!isSaved) inputs.stop();
  for (const input of inputs.takeEarlier(serial)) send(input.path, input.body, input.serial).catch(() => {});
  opened.resolve();
  tell(key && !keeps ? IN_OTHER_TAB : notice);
  if (key && !keeps) succeedOtherTab(serial);
  return figure ? { figure, subject } : {};
}

// Only the tab that is in use takes over. A forgotten one would get the lock whenever the first tab is reloaded.
async function succeedOtherTab(loadedSerial) {
  while (!hasLock) {
    await new Promise((resolve) => setTimeout(resolve, TAKE_OVER_SECONDS * 1000));
    hasLock = document.hasFocus() && await takeLock(`${SITE} ${KEY}`, 0);
  }
  const action = takeOverAction({ hasOtherChanged: await hasChangedSince(loadedSerial).catch(() => true), hasThisChanged: hasInput });
  if (action === "reload") return location.reload();
  if (action === "save") return takeOver();
  hasConflict = true;
  tell(CONFLICT);
  $("notice-text").append(make("button", { type: "button", class: "act-on", onclick: takeOver }, "Save this tab's work instead"));
}

async function hasChangedSince(serial) {
  const stored = storage(SITE), unsaved = new UnsavedInputs();
  unsaved.storeAs(`${SITE} unsaved ${KEY}`);
  const latest = (await stored.get(`${KEY} opened`))?.serial ?? await stored.get(`${KEY} serial`);
  return (listed("reset").includes(KEY) ? undefined : latest) !== serial || unsaved.hasEarlier(serial);
}

async function takeOver() {
  hasConflict = false;
  inputs.storeAs(`${SITE} unsaved ${KEY}`);
  inputs.takeEarlier(); // They belong to the other tab's cluster.
  tell("");
  keeps = await send("takeOver");
  if (keeps) return;
  inputs.stop();
  tell('This browser cannot read its storage, so this cluster is not saved. Use "Download" to save your work.');
}

// Why the stored cluster must not be replaced or deleted.
function obstacle() {
  if (hasConflict) return "Another tab has saved different work. Reload the page to see it, and try again.";
  return hasLock || link.embed !== null ? "" : "This cluster is also open in another tab. Close that tab, and try again.";
}

// Continues with the state of a download. The running cluster is stopped only once that is stored.
async function replace(kept) {
  await storage(SITE).put(`${KEY} opened`, { kept, serial: Date.now() }).catch((error) => {
    throw new Error(`This browser cannot store its cluster (${error?.name}). Allow this site to store data, or free some space.`);
  });
  stopCluster();
  note("kept", KEY);
  note("reset", KEY, false);
  await forgetTask();
  location.reload();
}

// The user has agreed to discard this cluster, so the browser need not ask again.
function stopCluster() {
  worker.onmessage = null;
  worker.terminate();
  inputs.stop();
  addEventListener("beforeunload", (event) => event.stopImmediatePropagation(), { capture: true });
}

// It asks nothing of the worker, which may be stuck. A terminated worker can still finish saving the cluster after it
// was removed here, so the list "reset" makes the next page ignore what is stored.
async function startAgain() {
  await lockTried.promise;
  if (obstacle()) return showRefusal("This cluster cannot be reset", obstacle());
  if (!confirm("Delete this cluster and your files, and start over?")) return;
  stopCluster();
  if (keeps) {
    note("kept", KEY, false);
    note("reset", KEY);
    const timeout = new Promise((resolve) => setTimeout(resolve, REMOVE_SECONDS * 1000));
    await Promise.race([storage(SITE).remove(KEY).catch(() => {}), timeout]);
  }
  location.reload();
}
