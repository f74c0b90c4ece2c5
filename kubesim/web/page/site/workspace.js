// The workspace of the browser version, whose cluster runs in a worker.

import { $, make } from "../shared/dom.js";
import { tell } from "../workspace/panels.js";
import { Workspace } from "../workspace/workspace.js";
import { ask as askCluster, hearers, isKeeping, keep } from "./cluster.js";
import { go, look, unlinkAbsentLessons } from "./library.js";
import { CACHE, FIRST_PANEL, OWN_COURSE, fetched, fileOf, link } from "./link.js";
import { loadPreview, rememberTask } from "./preview.js";
import { saveFinished } from "./progress.js";

// The page answers the requests about courses, and the worker all others.
async function ask(path, body) {
  if (path === "do/course") return look();
  if (path === "do/course/go") return keep().then(() => go(body));
  if (isKeeping() && path === "do/exercise/position") rememberTask({ position: body });
  const answer = await askCluster(path, body);
  if (link.step && path === "do/exercise" && answer.done) saveFinished(link.step);
  if (isKeeping() && path === "do/exercise") rememberTask(answer);
  return answer;
}

// `opening` ends when the cluster runs. Until then the step's preview is shown, or else the recording stays in sight.
export async function furnish(opening) {
  const answers = new Map();
  const askOrPreview = async (path, body) => {
    const answer = answers.get(path);
    return answers.delete(path) ? answer : ask(path, body);
  };
  const workspace = new Workspace({ ask: askOrPreview, hearers, addressOf: fileOf, hasPackages: async () => true });
  hearers.remembered = () => keepOffline().catch(() => {}); // The next visit tries again.
  const started = Promise.all([opening, workspace.terminal.load()]);
  const preview = await Promise.race([loadPreview(), started.then(() => undefined)]);
  const [figure] = preview ? [{}] : await started;
  for (const [path, answer] of Object.entries(preview?.answers ?? {})) answers.set(path, answer);
  $("onward").hidden = true;
  Object.assign($("download"), { hidden: false, onclick: download });
  const { about } = await workspace.show(`${new URLSearchParams(figure)}`, FIRST_PANEL, { started, preview: preview?.live });
  unlinkAbsentLessons();
  if (about.needs?.length) tell(`This needs ${about.needs.join(" and ")}, which the browser version does not have. With kubesim installed, run: kubesim exercise start ${about.name}`);
}

async function download() {
  const about = await ask("about");
  // Copies of a step may have the same metadata.name.
  const name = OWN_COURSE && link.step ? link.name : about.name ?? "cluster";
  const file = `${name}.tab.json`, address = URL.createObjectURL(new Blob([await ask("journal")]));
  make("a", { href: address, download: file }).click();
  URL.revokeObjectURL(address);
  const isExercise = "needs" in about;
  const handIn = isExercise ? " To be graded, hand in this file." : "";
  const restore = $("open-download").hidden ? "" : ' "Open" on this page restores it, also on another computer.';
  tell(`Saved as ${file}, which has everything that you did.${restore}${handIn}`);
}

// Gives the service worker this build's small files, then the page, and only then takes an older build's away.
async function keepOffline() {
  const cache = await caches.open(CACHE), have = (await cache.keys()).map((request) => request.url);
  const home = new URL(".", location).href, lessonFiles = link.kind === "lesson" ? [`film-${link.name}.html`, `lesson-${link.name}.json`, `details-${link.name}.json`] : [];
  const missing = [...(await fetched("site.json")).offline, ...lessonFiles].map(fileOf).filter((address) => !have.includes(address));
  const old = have.filter((address) => address !== home && !address.startsWith(fileOf("")));
  if (missing.length || old.length) {
    const page = await fetch(home, { cache: "no-cache" });
    if (!(await page.clone().text()).includes(fileOf("").slice(home.length))) return; // The server has another build.
    await cache.addAll(missing);
    await cache.put(home, page);
  }
  await Promise.all(old.map((address) => cache.delete(address)));
  await navigator.serviceWorker.register("offline.js");
}
