// Gets Python running with kubesim imported. A first visit downloads and imports; it leaves the unpacked files and a
// snapshot of Python's memory in the browser, with which later visits begin.

import { startPython } from "./python.js";

export const SITE_CACHE = `kubesim ${new URL("../..", import.meta.url).pathname}`;
const fileOf = (name) => new URL(`../${name}`, import.meta.url).href;

async function fetched(name) {
  const response = await fetch(fileOf(name));
  if (!response.ok) throw new Error(`${name} cannot be loaded. The site may have been updated; reload the page.`);
  return response.json();
}

let description;
const describeSite = async () => (description ??= await fetched("site.json"));

// Adds the site's course to the start of one of its steps, and the step's files unless it is built in.
export async function withCourse(start) {
  const { course, offline } = await describeSite();
  if (!course || !start.step) return start;
  const files = `steps/${start.step}.json`;
  return { ...start, course, shared: offline.includes(files) ? await fetched(files) : "" };
}

// `progress(text, share)` hears what is being done. `remember` of the result stores all for the next visit.
export async function loadKubesim(store, progress, hasServiceWorker) {
  const { cdn, large, python: build } = await describeSite();
  const scripts = Promise.all(["pyodide", "pyodide.asm"].map((name) => import(cdn ? `${cdn}${name}.mjs` : fileOf(`others/${name}.js`))));
  const { bundle, wasm, memory } = await remembered(store, build).catch(() => undefined) ?? await downloaded(large, progress);
  const [{ loadPyodide }, { default: createModule }] = await scripts;
  const indexURL = cdn || fileOf("others/");
  if (wasm) await provideWasm(`${indexURL}pyodide.asm.wasm`, wasm, hasServiceWorker);
  progress("Starting Python …");
  const python = await startPython({ loadPyodide, createModule, bundle, memory, indexURL, stdLibURL: fileOf("others/empty.zip") });
  progress("Importing kubesim …");
  python.runPython("import gc; gc.disable(); from kubesim.cli.in_tab import open_file, open_tab, record_link");
  const snapshot = memory ?? python.makeMemorySnapshot();
  let record = !memory && { build, wasm, bundle: new Blob([bundle]), memory: new Blob([snapshot]) };
  snapshot.buffer.transfer?.(0); // Frees 50 MB now, and not at some later collection.
  let storing;
  async function remember() {
    if (record) storing = store.put("python", record);
    record = undefined;
    await storing;
  }
  return { openTab: python.globals.get("open_tab"), openFile: python.globals.get("open_file"), recordLink: python.globals.get("record_link"), remember };
}

export const isRemembered = async (store) => (await store.get("python"))?.build === (await describeSite()).python;

async function remembered(store, build) {
  const record = await store.get("python");
  if (record?.build !== build) return undefined;
  const [bundle, memory] = await Promise.all([record.bundle.arrayBuffer(), record.memory.arrayBuffer()]);
  return { bundle: new Uint8Array(bundle), memory: new Uint8Array(memory), wasm: record.wasm };
}

// Each file has a thread of its own, which unpacks it as it comes.
async function downloaded(files, progress) {
  const total = files.reduce((sum, file) => sum + file.bytes, 0), megabytes = (bytes) => (bytes / 1e6).toFixed(1);
  let arrived = 0;
  const [bundle, wasm] = await Promise.all(files.map(({ name, length }) => new Promise((resolve, reject) => {
    const worker = new Worker(fileOf("site/unpacking.js"));
    const fail = (why) => reject(new Error(`${name} could not be downloaded (${why}); reload the page to retry`));
    worker.onerror = () => fail("no network");
    worker.onmessage = ({ data: { bytes, content, error } }) => {
      if (content) return resolve(content);
      if (error) return fail(error);
      arrived += bytes;
      return progress(`Downloading Python and kubesim (first visit only): ${megabytes(arrived)} of ${megabytes(total)} MB`, arrived / total);
    };
    worker.postMessage({ address: fileOf(name), length });
  })));
  const unpacked = { bundle, wasm: wasm && new Blob([wasm]) };
  wasm?.buffer.transfer?.(0);
  return unpacked;
}

// Pyodide takes its WebAssembly only from an address. If the service worker answers it from its cache, Chromium stores
// the machine code there too, and later pages compile less.
async function provideWasm(address, wasm, hasServiceWorker) {
  const respond = () => new Response(wasm, { headers: { "Content-Type": "application/wasm" } });
  const cached = hasServiceWorker ? await throughServiceWorker(address, respond).catch(() => undefined) : undefined;
  answerOnce(address, cached ?? respond());
}

// It fails without room. The service worker may also be that of another site, in a parent directory.
async function throughServiceWorker(address, respond) {
  const cache = await caches.open(SITE_CACHE);
  if (!await cache.match(address)) await cache.put(address, respond());
  const response = await fetch(address);
  return response.headers.get("Content-Type") === "application/wasm" ? response : undefined;
}

function answerOnce(address, response) {
  const fetchOthers = fetch;
  self.fetch = async (asked, options) => {
    if (String(asked) !== address) return fetchOthers(asked, options);
    self.fetch = fetchOthers;
    return response;
  };
}
