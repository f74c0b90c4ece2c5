// The page's end of the worker in which the cluster runs.

import { $ } from "../shared/dom.js";
import { KEY, SITE, link, listed, note } from "./link.js";
import { UnsavedInputs, isInput } from "./inputs.js";
import { tell } from "../workspace/panels.js";
import { storage } from "./storage.js";

const LOCK_SECONDS = 5; // The page before a reload lets go within a moment.
const ANSWER_SECONDS = 0.3; // How long another tab has to report that it stores this cluster.
const REMOVE_SECONDS = 3; // An unfinished transaction of the worker blocks the removal until the page is unloaded.
const asked = new Map();
const inputs = new UnsavedInputs();
const opened = Promise.withResolvers();
const left = new Promise((resolve) => addEventListener("pagehide", resolve));
let worker, count = 0, keeps = false;
let progress = { text: "Loading the cluster …" }, hasEarlyCommand = false;

// What the worker says unasked, by its name: { out(text), edit(file), news(news), … }.
export const hearers = {
  progress: showProgress,
  kept({ serial }) {
    inputs.confirm(serial);
    note("kept", KEY);
    note("reset", KEY, false);
  },
  trouble(text) {
    inputs.stop(); // They may be its cause.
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
  keeps = Boolean(key) && await isOnlyTab();
  if (keeps) inputs.storeAs(`${SITE} unsaved ${KEY}`);
  const { notice, serial, isSaved } = await send("open", { start, key, keeps, isReset: listed("reset").includes(KEY) });
  if (!isSaved) inputs.stop();
  for (const input of inputs.takeEarlier(serial)) send(input.path, input.body, input.serial).catch(() => {});
  opened.resolve();
  tell(key && !keeps ? "This cluster is also open in another tab. Changes in this tab are not saved." : notice);
  return figure ? { figure, subject } : {};
}

function isOnlyTab() {
  if (!navigator.locks) return isFirstOnChannel(); // Only pages from HTTPS and localhost have locks.
  return new Promise((resolve) => {
    const hold = () => {
      resolve(true);
      return left;
    };
    navigator.locks.request(`${SITE} ${KEY}`, { signal: AbortSignal.timeout(LOCK_SECONDS * 1000) }, hold).catch((error) => resolve(error.name === "SecurityError"));
  });
}

async function isFirstOnChannel() {
  const channel = new BroadcastChannel(`${SITE} ${KEY}`);
  left.then(() => channel.close());
  const isFirst = await new Promise((resolve) => {
    channel.onmessage = ({ data }) => data === "taken" && resolve(false);
    channel.postMessage("request");
    setTimeout(resolve, ANSWER_SECONDS * 1000, true);
  });
  if (isFirst) channel.onmessage = ({ data }) => data === "request" && channel.postMessage("taken");
  return isFirst;
}

// It asks nothing of the worker, which may be stuck. A terminated worker can still finish saving the cluster after it
// was removed here, so the list "reset" makes the next page ignore what is stored.
async function startAgain() {
  if (!confirm("Delete this cluster and your files, and start over?")) return;
  worker.onmessage = null;
  worker.terminate();
  inputs.stop();
  if (keeps) {
    note("kept", KEY, false);
    note("reset", KEY);
    const timeout = new Promise((resolve) => setTimeout(resolve, REMOVE_SECONDS * 1000));
    await Promise.race([storage(SITE).remove(KEY).catch(() => {}), timeout]);
  }
  location.reload();
}
