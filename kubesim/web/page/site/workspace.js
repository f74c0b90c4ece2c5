// The page of a live cluster: dashboard, text, editor and terminal, all on one worker.

import { $, make } from "../shared/dom.js";
import { showExercise } from "../workspace/exercise.js";
import { ask as askCluster, hearers } from "./cluster.js";
import { Editor } from "./editor.js";
import { go, look } from "./library.js";
import { SITE, fetched, fileOf, link, note } from "./link.js";
import { entitle, frame, offer, read, reveal, tell } from "./panels.js";
import { showTerminal } from "./terminal.js";

// As a served dashboard's `ask`.
async function ask(path, body) {
  if (path === "do/course") return look();
  if (path === "do/course/go") return askCluster("keep").then(() => go(body));
  const answer = await askCluster(path, body);
  if (link.step && path === "do/exercise" && answer.solved) note("done", link.step);
  if (path === "do/exercise" && answer.solved && !answer.guided) announce("solved"); // A practice's text may go on.
  if (path === "do/lesson" && answer.question) announce(answer.question.question);
  return answer;
}

// Shows the task pane once, when the cluster waits for an answer or the exercise is solved.
function announce(what) {
  if (announce.last === what) return;
  announce.last = what;
  if (!$("editor-panel").contains(document.activeElement)) reveal("text");
}

// `opening` ends when the cluster runs; until then the recording stays in sight.
export async function furnish(opening) {
  const terminal = showTerminal($("terminal-panel")), editor = new Editor($("editor-panel"), terminal);
  hearers.remembered = () => keepOffline().catch(() => {}); // The next visit tries again.
  const figure = await opening;
  window.kubesim = { ask, hearers }; // For server.js in the frame.
  offer(["cluster", "text", "editor", "terminal"], link.embed || (link.kind === "lesson" || link.watch !== null ? "cluster" : "text"));
  const dashboard = frame(fileOf(`dashboard.html#${new URLSearchParams(figure)}`), "Dashboard of the cluster");
  const shareQuestion = () => dashboard.contentDocument.documentElement?.classList.toggle("is-asking", Boolean($("sheet").querySelector(".is-blocking")));
  new MutationObserver(shareQuestion).observe($("sheet"), { childList: true, subtree: true });
  dashboard.addEventListener("load", shareQuestion);
  $("onward").hidden = true;
  const about = await ask("about");
  if (about.title) entitle(about.title);
  Object.assign($("download"), { hidden: false, onclick: () => download(about.name ?? "cluster") });
  $("text-panel").addEventListener("click", ({ target }) => {
    const command = target.closest("[data-command]")?.dataset.command;
    if (command && getSelection().isCollapsed) terminal.run(command); // A selection is for copying.
  });
  await Promise.all([terminal.begin(), editor.begin(), read(about.text, !about.title), showExercise($("sheet"), ask)]);
  if (about.title && about.text.length) foldNotes();
  if (about.needs?.length) tell(`This needs ${about.needs.join(" and ")}, which the browser version does not have. With kubesim installed, run: kubesim exercise start ${about.name}`);
  document.documentElement.classList.add("is-ready");
}

// A lesson's notes describe its outcome, so they stay closed while it asks the student to predict that.
function foldNotes() {
  $("sheet").querySelector(".room > .prose")?.after(make("details", { class: "notes" }, make("summary", {}, "Lesson notes"), $("reading")));
}

async function download(name) {
  const file = `${name}.tab.json`, address = URL.createObjectURL(new Blob([await ask("journal")]));
  make("a", { href: address, download: file }).click();
  URL.revokeObjectURL(address);
  tell(`Saved as ${file}, which has everything that you did. To be graded, hand in this file.`);
}

// Gives the service worker this build's small files, then the page, and only then takes an older build's away.
async function keepOffline() {
  const cache = await caches.open(SITE), have = (await cache.keys()).map((request) => request.url);
  const home = new URL(".", location).href, lessonFiles = link.kind === "lesson" ? [`film-${link.name}.html`, `lesson-${link.name}.json`, `details-${link.name}.json`] : [];
  const missing = [...(await fetched("site.json")).offline, ...lessonFiles].map(fileOf).filter((address) => !have.includes(address));
  const old = have.filter((address) => address !== home && !address.startsWith(fileOf("")));
  if (missing.length || old.length) await cache.addAll([...missing, home]);
  await Promise.all(old.map((address) => cache.delete(address)));
  await navigator.serviceWorker.register("offline.js");
}
