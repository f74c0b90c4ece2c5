// The service worker: after one visit with a cluster, the site opens without a network. workspace.js fills its cache.

const HOME = new URL(".", location).href, CACHE = `kubesim ${new URL(HOME).pathname}`;
const PATIENCE_SECONDS = 2; // A class's network is more often jammed than off.
const OUTDATED_PATIENCE_SECONDS = 30;
const OUTDATED = `${HOME}outdated`; // It is in the cache while the server has a newer page than the stored one.

// The page itself names the build, so the server is asked first.
async function page(event) {
  const cache = await caches.open(CACHE);
  const kept = await cache.match(HOME);
  const seconds = await cache.match(OUTDATED) ? OUTDATED_PATIENCE_SECONDS : PATIENCE_SECONDS;
  const fresh = fetch(HOME, { cache: "no-cache" });
  if (!kept) return fresh;
  event.waitUntil(noteUpdate(cache, kept.clone(), fresh).catch(() => {}));
  const late = new Promise((resolve) => { setTimeout(resolve, seconds * 1000, kept); });
  return Promise.race([fresh, late]).then((response) => (response.ok ? response : kept), () => kept);
}

// Without this, a slow network would never show the new page.
async function noteUpdate(cache, kept, fresh) {
  const response = (await fresh).clone();
  if (response.ok && await response.text() !== await kept.text()) await cache.put(OUTDATED, new Response());
}

// The files of a build never change.
async function file(request) {
  const cache = await caches.open(CACHE), kept = await cache.match(request, { ignoreVary: true });
  if (kept) return kept;
  const response = await fetch(request);
  if (response.ok) cache.put(request, response.clone()).catch(() => {});
  return response;
}

oninstall = () => skipWaiting();
onfetch = (event) => {
  const path = event.request.url.replace(HOME, "").replace(/[?#].*/, "");
  if (path === "" || path === "index.html") event.respondWith(page(event));
  else if (/^kubesim-[0-9a-f]{12}\//.test(path) && !path.endsWith(".xz")) event.respondWith(file(event.request));
};
