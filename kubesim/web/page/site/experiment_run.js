// @ts-check
// The run of an experiment that a link names with `watch` or `try`: its settings, and its recording.

import { unpackedText } from "../shared/dom.js";
import { LOCAL, SITE, fetched, fileOf, link } from "./link.js";
import { tell } from "../workspace/panels.js";

/**
 * @typedef {object} Run
 * @property {string} title
 * @property {number} from The time at which the measurements start.
 * @property {[string, string][]} values The name and value of each setting, and of the case.
 * @property {string[]} settings The same, as `--set` takes them.
 * @property {string[]} labels The same, for the reader.
 * @property {string} [file] Its recording, if the site publishes one.
 */

/** The URL of the experiment's page, with the same settings. */
export function experimentAddress() {
  const address = new URL(location.href);
  for (const name of ["watch", "try", "stop", "cluster", "t"]) address.searchParams.delete(name);
  return address.href;
}

async function loadExperiment() {
  const loading = link.shared
    ? unpackedText(link.sharedResults)
    : fetched(`experiment-${encodeURIComponent(link.name)}.json`);
  const data = await loading.catch(() => undefined);
  if (data) return data;
  if (link.shared) throw new Error("the link is truncated or corrupted. Ask for it again, and copy all of it.");
  throw new Error(`the experiment "${link.name}" is not on this site, or there is no network.`);
}

/** @param {string} what @param {string} wanted @param {{value: string, label: string}[]} choices */
function choose(what, wanted, choices) {
  const choice = choices.find(({ value }) => value === wanted);
  if (!choice) throw new Error(`the experiment has no ${what} "${wanted}". Select "Experiment" to choose another.`);
  return choice;
}

/** A setting that the link leaves out has its initial value. @returns {Promise<Run>} */
export async function linkedRun() {
  const { experiment, runs } = await loadExperiment();
  const { title, from, settings, cases } = experiment;
  /** @type {[string, string][]} */
  const values = [];
  const labels = [];
  for (const setting of settings) {
    const { value, label } = choose(setting.name, link.settings[setting.name] ?? setting.initial, setting.choices);
    values.push([setting.name, value]);
    labels.push(`${setting.title}: ${label}`);
  }
  if (cases[0].name) {
    const choices = cases.map((/** @type {any} */ each) => ({ value: each.name, label: each.title }));
    const { value, label } = choose("case", link.watch || link.try || cases[0].name, choices);
    values.push(["case", value]);
    labels.push(label);
  }
  const chosen = values.map((pair) => pair.join("="));
  const file = link.shared ? undefined : runs?.[chosen.join("&")];
  return { title, from, values, labels, settings: chosen, file };
}

/** Returns the data of the lesson player, as JSON. @param {Run} run @returns {Promise<string>} */
export async function recordRun(run) {
  const published = run.file && (await loadPublished(run.file));
  if (published) return published;
  tell("Recording this run …", Number.NaN);
  const recording = await (LOCAL ? recordOnServer(run) : recordInWorker(run));
  tell("");
  return recording;
}

/** Undefined without a network: the worker can still record the run. @param {string} file */
async function loadPublished(file) {
  tell("Loading this run …", Number.NaN);
  try {
    const { ok, body } = await fetch(fileOf(file));
    return ok ? await new Response(body?.pipeThrough(new DecompressionStream("gzip"))).text() : undefined;
  } catch {
    return undefined;
  } finally {
    tell("");
  }
}

/** @param {Run} run */
async function recordOnServer({ values }) {
  if (link.shared) throw new Error("a shared link needs the browser version, which `kubesim site --serve` builds.");
  const response = await fetch(fileOf(`runs/${link.name}/${new URLSearchParams(values)}.json`)).catch(() => undefined);
  if (!response) throw new Error("the server does not answer. Run `kubesim course open` again.");
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

/** The worker is not reused for a cluster, because WebAssembly's memory never shrinks. @param {Run} run */
function recordInWorker({ settings }) {
  const worker = new Worker(fileOf("site/worker.js"), { type: "module", name: SITE });
  const finished = new AbortController();
  // The back/forward cache would freeze the worker, and its open IndexedDB transaction would block the next page.
  addEventListener("pagehide", () => worker.terminate(), { signal: finished.signal });
  addEventListener("pageshow", ({ persisted }) => persisted && location.reload(), { signal: finished.signal });
  return new Promise((resolve, reject) => {
    worker.onerror = ({ message }) =>
      reject(new Error(message ?? "a file did not load, or this browser is older than 2025."));
    worker.onmessage = ({ data: [{ progress, error, answer }] }) => {
      if (progress) tell(progress.text, progress.share ?? Number.NaN);
      else if (error === undefined) resolve(answer);
      else reject(new Error(error));
    };
    worker.postMessage({ path: "record", body: { step: link.step, shared: link.shared, settings } });
  }).finally(() => {
    finished.abort();
    worker.terminate();
  });
}
