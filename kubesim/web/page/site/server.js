// The dashboard's server.js in a tab. It runs in the dashboard's frame; the page around it has the worker (workspace.js).

import { isStill, make } from "../shared/dom.js";

const { ask: askWorker, hearers } = parent.kubesim;
const TRAVEL_MILLISECONDS = 600, TRAVELLERS_MAX = 12;

export async function ask(path, body) {
  const answer = await askWorker(path, body);
  return path.endsWith(".zip") ? new Blob([Uint8Array.from(atob(answer), (letter) => letter.charCodeAt(0))]) : answer;
}

export function follow(place, choice, { hear, reset }) {
  hearers.news = (news) => (news ? hear(news) : reset());
  askWorker("follow", { place, ...choice });
  return () => { hearers.news = undefined; };
}

// A request travels from its sender to the Pod that got it: a dot, or a cross if it failed. What comes from outside
// begins at "you".
function travel({ from, to, isGood }, number) {
  const hasFigure = document.querySelector('.has-figure [data-figure="cluster"]') !== null; // Other figures draw their own packets.
  const shown = (key) => document.querySelector(`${hasFigure ? "#figure [data-object" : "#cluster [data-show"}="${CSS.escape(key)}"]`);
  const outside = hasFigure ? shown("component clients") : document.querySelector('[data-part="clients"]');
  const ends = [shown(from) ?? outside, shown(to)].map((end) => end?.getBoundingClientRect());
  if (!ends.every((end) => end?.width) || document.querySelectorAll(".request").length >= TRAVELLERS_MAX) return;
  const dot = make("i", { class: `request ${isGood ? "" : "is-failed"}`, "aria-hidden": "true", "data-to": to });
  const [first, last] = ends.map(({ x, y, width, height }) => ({ translate: `${x + width / 2}px ${y + height / 2}px`, opacity: 1 }));
  document.body.append(dot);
  const way = [{ ...first, easing: "ease-in-out" }, { ...last, scale: 1, offset: 0.8 }, { ...last, scale: 2, opacity: 0 }];
  dot.animate(way, { duration: TRAVEL_MILLISECONDS, delay: number * 80 }).onfinish = () => dot.remove();
}

hearers.requests = (requests) => {
  const isPast = document.getElementById("now")?.hidden === false;
  if (!isStill() && !isPast && !document.hidden) requests.forEach(travel);
};
document.head.append(make("link", { rel: "stylesheet", href: "site/framed.css" }));
