// The live page's only way to its cluster: here over HTTP. A cluster in a browser tab brings its own server.js, with
// the same exports, which reach its worker.

// What to show until a starting cluster answers: { cluster, figure }. A served cluster is already running.
export const preview = undefined;

// The cluster's answer: an object, or a Blob for a file. TypeError: no cluster answers; any other error: it refuses.
export async function ask(path, body) {
  const response = await fetch(path, body && { method: "POST", body: JSON.stringify(body) }).catch(() => {
    throw new TypeError("The cluster is not running.");
  });
  const isJson = response.headers.get("Content-Type")?.startsWith("application/json");
  if (!response.ok && !isJson) throw new Error(await response.text());
  if (!response.ok) throw new Error((await response.json()).message ?? response.statusText);
  return response.headers.has("Content-Disposition") ? response.blob() : response.json();
}

// Calls `hear` with all news after `place`, and then once `lose` (the cluster is gone) or `reset` (it no longer knows
// that place). `choice` is the figure whose frames the updates include. The result is a function that ends this.
export function follow(place, choice, { hear, lose, reset }) {
  const events = new EventSource(`events?${new URLSearchParams({ after: place, ...choice })}`);
  events.onmessage = ({ data, lastEventId }) => hear({ ...JSON.parse(data), place: lastEventId });
  events.onerror = () => { events.close(); lose(); };
  events.addEventListener("reset", () => { events.close(); reset(); });
  return () => events.close();
}
