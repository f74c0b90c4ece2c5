// The service worker: after one visit with a cluster, the site opens without a network. workspace.js fills its cache.

const HOME = new URL(".", location).href, CACHE = `kubesim ${new URL(HOME).pathname}`;
const PATIENCE_SECONDS = 2; // A class's network is more often jammed than off.

// The page itself names the build, so the server is asked first.
async function page() {
  const kept = await (await caches.open(CACHE)).match(HOME);
  const fresh = fetch(HOME, { cache: "no-cache" });
  const late = new Promise((resolve) => { setTimeout(resolve, PATIENCE_SECONDS * 1000, kept); });
  return kept ? Promise.race([fresh, late]).then((response) => (response.ok ? response : kept), () => kept) : fresh;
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
  if (path === "" || path === "index.html") event.respondWith(page());
  else if (/^kubesim-[0-9a-f]{12}\//.test(path) && !path.endsWith(".xz")) event.respondWith(file(event.request));
};
