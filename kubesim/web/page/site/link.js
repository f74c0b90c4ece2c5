// What the address asks for, and the little that is known at once of earlier visits.

const query = new URLSearchParams(location.search), behind = new URLSearchParams(location.hash.slice(1));
const shared = behind.get("shared") ?? "";
const kind = shared ? undefined : ["lesson", "experiment", "drill", "exercise", "practice"].find((each) => query.has(each));

// The name of the teacher's course if the site has only that one; every step is then part of it.
export const OWN_COURSE = document.documentElement.dataset.course ?? "";
const isInOwnCourse = OWN_COURSE && (kind || query.has("course"));

export const link = {
  kind, shared, sharedStops: shared && (behind.get("stops") ?? ""), name: query.get(kind) ?? "", step: kind ? `${kind}/${query.get(kind)}` : "",
  course: isInOwnCourse ? OWN_COURSE : query.get("course"), embed: query.get("embed"), seconds: Number(query.get("t")) || 0, stop: Number(query.get("stop")) || 0, theme: query.get("theme"),
  cluster: query.get("cluster"), manual: query.get("manual"), page: ["sandbox", "exercises", "start", "end"].find((each) => query.has(each)),
  // Of an experiment: each `set.NAME=VALUE` as {NAME: VALUE}, which is not validated, and the case to watch or try, or null.
  settings: Object.fromEntries([...query].filter(([name]) => name.startsWith("set.")).map(([name, value]) => [name.slice(4), value])),
  sharedResults: shared && (behind.get("results") ?? ""), watch: query.get("watch"), try: query.get("try"),
};

// The panel of a live cluster that a narrow window shows first.
export const FIRST_PANEL = link.embed || (link.kind === "lesson" || link.watch !== null ? "cluster" : "text");

// The student's progress if `kubesim course open` serves this page; null on a static site.
export const LOCAL = JSON.parse(document.documentElement.dataset.local || "null");

// A link within the site, which keeps the theme.
export const addressOf = (search) => `./${[search, link.theme && `theme=${encodeURIComponent(link.theme)}`].filter(Boolean).join("&").replace(/^./, "?$&")}`;
export const searchAddress = (words) => addressOf(`manual&search=${encodeURIComponent(words)}`);
export const stepAddress = (step, course, stop) => addressOf(`${step.replace("/", "=")}${course ? `&course=${encodeURIComponent(course)}` : ""}${stop ? `&stop=${stop}` : ""}`);

// Several sites may share a host, as on GitHub Pages, and so its storage.
export const CACHE = `kubesim ${new URL(".", location).pathname}`;
// Progress and clusters are separate for each course, even if one replaces another at the same URL.
export const SITE = OWN_COURSE ? `${CACHE} course/${OWN_COURSE}` : CACHE;
// Each link has a cluster of its own. The end of a shared one is a checksum of its files.
export let KEY = shared ? `shared/${shared.length}-${shared.slice(-32)}` : link.step || "plain";
// A lesson has one for each press of "Try it yourself".
export function chooseCluster(key) {
  KEY = key;
}

export const fileOf = (name) => new URL(`../${name}`, import.meta.url).href;
export const loadStyle = (name) => new Promise((onload, reject) => {
  const onerror = () => reject(new Error(`${name} cannot be loaded`));
  document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href: fileOf(`site/${name}`), onload, onerror }));
});
export const fetched = (name) => fetch(fileOf(name)).then((response) => (response.ok ? response.json() : Promise.reject(new Error(`${name} cannot be loaded`))));

// A list in the browser's storage: "kept" and "reset" clusters, the last "position". A browser may refuse storage, in an iframe above all.
export function listed(list) {
  try { return [...JSON.parse(localStorage.getItem(`${SITE} ${list}`))]; } catch { return []; }
}

export function note(list, item, isIn = true, lengthMax = Infinity) {
  const others = listed(list).filter((each) => each !== item);
  try { localStorage.setItem(`${SITE} ${list}`, JSON.stringify(isIn ? [...others, item].slice(-lengthMax) : others)); } catch { /* As above. */ }
}
