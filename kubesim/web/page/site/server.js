// The dashboard's server.js in a tab. It runs in the dashboard's frame; the page around it has the worker (workspace.js).

const { ask: askWorker, hearers } = parent.kubesim;

export const { preview } = parent.kubesim;

export async function ask(path, body) {
  const answer = await askWorker(path, body);
  return path.endsWith(".zip") ? new Blob([Uint8Array.from(atob(answer), (letter) => letter.charCodeAt(0))]) : answer;
}

export function follow(place, choice, { hear, reset }) {
  hearers.news = (news) => (news ? hear(news) : reset());
  askWorker("follow", { place, ...choice });
  return () => { hearers.news = undefined; };
}
