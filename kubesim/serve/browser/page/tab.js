// What a link opens with: a lesson's recording, the library, or a cluster. The first two preload Python in the background.

import { $ } from "../dom.js";
import { KEY, SITE, fetched, fileOf, link, listed, note } from "./link.js";
import { entitle, frame, offer, read, tell } from "./panels.js";

const isEmbedded = link.embed !== null;
// An embed is a guest on another page: it loads nothing large unasked, and keeps nothing.
const isKept = !isEmbedded && listed("kept").includes(KEY);
let worker, isLive;

// Starts the cluster's worker with a request: "load" starts Python, and "download" only stores it for the next page.
function startWorker(path) {
  const started = new Worker(fileOf("tab/worker.js"), { type: "module", name: SITE });
  started.postMessage({ path });
  return started;
}

// Starts the worker once the page is painted. This imports no module into the page, because a browser never retries a
// failed import. For the same reason a worker that has failed is discarded, and `goLive` starts a new one.
function preload(path) {
  if (isEmbedded || navigator.connection?.saveData) return;
  const discard = () => {
    if (isLive) return;
    worker?.terminate();
    worker = undefined;
  };
  // The back/forward cache would freeze the worker, and its open IndexedDB transaction would block the next page.
  addEventListener("pagehide", discard);
  requestAnimationFrame(() => setTimeout(() => {
    if (worker) return; // The visitor has already taken over.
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

async function goLive(seconds) {
  $("take").hidden = true;
  $("bar").classList.remove("has-recording");
  if (link.kind === "lesson" && !isEmbedded) {
    // An address with a stop shows the lesson, and one without restores this cluster.
    Object.assign($("to-lesson"), { hidden: false, href: addressAt(new URL(location).searchParams.get("stop") ?? "1") });
    history.replaceState(null, "", addressAt());
  }
  tell("Loading the cluster …", NaN);
  try {
    const [{ open }, { furnish }] = await Promise.all([import("./cluster.js").then(connect), import("./workspace.js")]);
    await furnish(open({ step: link.step, shared: link.shared, seconds }));
  } catch (error) {
    tell(`The cluster could not be started: ${error.message}`);
  }
}

function addressAt(stop) {
  const address = new URL(location);
  address.searchParams.delete("t");
  if (stop) address.searchParams.set("stop", stop);
  else address.searchParams.delete("stop");
  return address;
}

// Returns a promise of the lesson's window, once it shows a stop.
function showRecording({ title, text }) {
  entitle(title);
  offer(isEmbedded || !text.length ? ["cluster"] : ["cluster", "text"], "cluster");
  const place = link.seconds && !link.stop ? `t=${link.seconds}` : `stop=${link.stop || 1}`;
  const player = frame(fileOf(`film-${link.name}.html#${place}${isEmbedded ? "&embed" : ""}`), "Recording of the lesson");
  $("take").hidden = false;
  if (isKept) Object.assign($("take"), { textContent: "Your cluster", title: "Continue with the cluster that you took over earlier" });
  $("bar").classList.add("has-recording");
  $("take").onclick = () => {
    goLive(Number(player.contentDocument.documentElement?.dataset.seconds ?? link.seconds) || 0);
  };
  if (!isEmbedded) read(text);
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
  addEventListener("keydown", (event) => {
    if (event.target !== document.body || !player.isConnected || !player.offsetWidth) return;
    const { key, ctrlKey, metaKey, altKey } = event;
    player.contentWindow.dispatchEvent(new KeyboardEvent("keydown", { key, ctrlKey, metaKey, altKey }));
  });
  new MutationObserver(() => {
    if ($("take").hidden) return; // The cluster is loading.
    history.replaceState(null, "", addressAt(dataset.stop));
    if ("isLast" in dataset) note("done", link.step);
  }).observe(player.contentDocument.documentElement, { attributeFilter: ["data-stop"] });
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

async function begin() {
  const goesOn = isKept && !link.stop;
  const isLesson = link.kind === "lesson" && /^[\w-]+$/.test(link.name);
  const lesson = isLesson && !goesOn && await fetched(`lesson-${link.name}.json`).catch(() => undefined);
  const shown = lesson && showRecording(lesson);
  if (lesson && isEmbedded) return;
  const library = await import("./library.js");
  if (link.step && !library.item) tell(`There is no ${link.kind} "${link.name}" on this site. Choose one from the library.`);
  if (link.step ? !library.item : link.course !== null && !link.shared) return library.showLibrary().then(() => preload("download"));
  if (lesson) return library.leadOn() && (await shown).dispatchEvent(new CustomEvent("onward", { detail: () => $("onward").click() }));
  entitle(library.item?.title ?? (link.shared ? "A shared cluster" : "Three nodes"));
  $("featured").hidden = Boolean(link.step || link.shared || isEmbedded);
  if (!isEmbedded) return goLive(link.seconds);
  offer(["text"]);
  read("A whole Kubernetes cluster runs here, in your browser. The first start downloads about 9 MB.");
  Object.assign($("take"), { hidden: false, title: "", textContent: "Start the cluster", onclick: () => goLive(link.seconds) });
}

if (isEmbedded) {
  const whole = new URL(location);
  whole.searchParams.delete("embed");
  Object.assign($("home"), { href: whole, target: "_blank", title: "Open in a new tab" });
  $("library").hidden = true;
}
addEventListener("hashchange", () => location.reload()); // Another shared link.
tell("");
await begin().catch((error) => tell(`This page cannot be loaded: ${error.message}`));
