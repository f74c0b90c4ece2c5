// The workspace of the browser version, whose cluster runs in a worker.

import { $, make } from "../shared/dom.js";
import { tell } from "../workspace/panels.js";
import { Workspace } from "../workspace/workspace.js";
import { ask as askCluster, hearers } from "./cluster.js";
import { go, look, unlinkAbsentLessons } from "./library.js";
import { CACHE, FIRST_PANEL, OWN_COURSE, fetched, fileOf, link, note } from "./link.js";

// The page answers the requests about courses, and the worker all others.
async function ask(path, body) {
  if (path === "do/course") return look();
  if (path === "do/course/go") return askCluster("keep").then(() => go(body));
  const answer = await askCluster(path, body);
  if (link.step && path === "do/exercise" && answer.solved) note("done", link.step);
  return answer;
}

// `opening` ends when the cluster runs; until then the recording stays in sight.
export async function furnish(opening) {
  const workspace = new Workspace({ ask, hearers, addressOf: fileOf, hasPackages: async () => true });
  hearers.remembered = () => keepOffline().catch(() => {}); // The next visit tries again.
  const [figure] = await Promise.all([opening, workspace.terminal.load()]);
  $("onward").hidden = true;
  const { about } = await workspace.show(`${new URLSearchParams(figure)}`, FIRST_PANEL);
  unlinkAbsentLessons();
  const name = OWN_COURSE && link.step ? link.name : about.name; // Copies of a step may have the same metadata.name.
  Object.assign($("download"), { hidden: false, onclick: () => download(name ?? "cluster") });
  if (about.needs?.length) tell(`This needs ${about.needs.join(" and ")}, which the browser version does not have. With kubesim installed, run: kubesim exercise start ${about.name}`);
}

async function download(name) {
  const file = `${name}.tab.json`, address = URL.createObjectURL(new Blob([await ask("journal")]));
  make("a", { href: address, download: file }).click();
  URL.revokeObjectURL(address);
  tell(`Saved as ${file}, which has everything that you did. To be graded, hand in this file.`);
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
