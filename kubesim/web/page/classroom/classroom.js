// All clusters of a classroom: a sentence for who needs help, and a card for each, the neediest first.

import { $, enlarge, make, mark } from "../shared/dom.js";
import { applyTheme, toggleTheme } from "../shared/theme.js";

const NODES_DRAWN_MAX = 20, NAMED_MAX = 3;
const cards = new Map(); // By the cluster's name.

const many = (number, word) => `${number} ${word}${number === 1 ? "" : "s"}`;
const idle = (row) => `idle ${Math.floor(row.idleSeconds / 60)} min`;
const troubles = (row) => [...row.troubles, ...(row.stuck ? [idle(row)] : [])];
const isInTrouble = (row) => row.online && !row.solved && troubles(row).length > 0;

function some(names) {
  const shown = names.slice(0, NAMED_MAX), more = names.length - shown.length;
  if (more) return `${shown.join(", ")} and ${more} more`;
  return shown.length > 1 ? `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}` : shown[0];
}

// What a teacher wants to know first.
function news(rows, url) {
  const present = rows.filter((row) => row.online), struck = rows.filter(isInTrouble), away = rows.length - present.length;
  const working = present.filter((row) => row.goals.length), solved = working.filter((row) => row.solved);
  const gone = [working.length && `${solved.length} of ${working.length} have solved their exercise.`, away && `${many(away, "cluster")} ${away === 1 ? "is" : "are"} offline.`].filter(Boolean).join(" ");
  if (!present.length) return [away ? "No cluster is online." : "No cluster has joined yet.", `Students join with: kubesim exercise start EXERCISE --classroom ${url} --student NAME`];
  if (!struck.length && solved.length < working.length) return [`${working.length - solved.length} working, none stuck.`, gone];
  if (!struck.length && solved.some((row) => row.troubles.length)) return ["No student needs help.", gone];
  if (!struck.length) return [present.length === 1 ? `${present[0].cluster} is healthy.` : `All ${present.length} clusters are healthy.`, gone || "All nodes are Ready, all components are running, and no Pod is failing."];
  if (struck.length > 1) return [`${struck.length} of ${many(present.length, "cluster")} have problems: ${some(struck.map((row) => row.cluster))}.`, gone];
  const [{ cluster, lastFault }] = struck;
  return [`${cluster}: ${some(troubles(struck[0]))}.`, [lastFault && `Its last fault was “${lastFault}”.`, gone].filter(Boolean).join(" ")];
}

function machines({ nodes, nodesReady, nodesDown }) {
  const text = `${nodesReady} of ${many(nodes, "node")} ready`;
  if (nodes > NODES_DRAWN_MAX) return make("small", { class: "machines" }, text);
  const each = (state, count) => Array.from({ length: count }, () => make("i", { class: state }));
  return make("span", { class: "machines", role: "img", "aria-label": text, title: text }, ...each("is-up", nodes - nodesDown.length), ...each("is-down", nodesDown.length));
}

function goalsOf({ goals }) {
  const text = goals.map(({ say, holds, undecided }) => `${holds ? "Reached" : undecided ? "Undecided" : "Not yet"}: ${say}`).join("\n");
  return make("span", { class: "machines", role: "img", "aria-label": text, title: text }, ...goals.slice(0, NODES_DRAWN_MAX).map(({ holds, undecided }) => mark(holds ? "met" : undecided ? "unknown" : "open")));
}

function card(row) {
  const missing = row.goals.find((goal) => !goal.holds && !goal.undecided)?.say, undecided = row.goals.find((goal) => goal.undecided)?.say;
  const state = !row.online ? "ending" : row.solved ? "met" : isInTrouble(row) ? "failed" : undecided && !missing ? "unknown" : missing || row.podsWaiting ? "waiting" : "running";
  const aside = [row.otherSchema && "another version of kubesim", row.dropped && `${many(row.dropped, "message")} dropped`];
  const pods = row.pods ? `${row.podsReady} of ${many(row.pods, "Pod")} ready` : "no Pods";
  const pace = row.mode === "paused" ? "paused" : row.speed && row.speed !== 1 && `speed ${row.speed}`;
  const told = !row.online ? "offline" : row.solved ? "solved" : some(row.troubles) ?? (missing ? `Not yet: ${missing}` : undecided ? `Undecided: ${undecided}` : pods);
  const small = [row.online && row.idleSeconds >= 60 && idle(row), row.hints && many(row.hints, "hint"), pace, row.exercise || (told !== pods && pods), ...aside].filter(Boolean).join(" · ");
  return make("li", { class: `student ${row.online ? "" : "is-off"} ${isInTrouble(row) ? "is-in-trouble" : ""} ${row.stuck ? "is-stuck" : ""}` },
    make("h3", {}, mark(state), make("span", {}, row.cluster), row.goals.length ? goalsOf(row) : machines(row)),
    make("p", { class: "told", title: told }, told), make("small", { title: small }, small));
}

// A card that says the same stays as it is, with what is marked in it.
function show({ failure, url, clusters }) {
  $("trouble").textContent = failure;
  const [headline, why] = news(clusters, url), away = clusters.filter((row) => !row.online).length;
  for (const [id, text] of [["headline", headline], ["why", why], ["tidy", `Remove ${away} offline`]]) if ($(id).textContent !== text) $(id).textContent = text;
  $("tidy").hidden = !away;
  const names = new Set(clusters.map((row) => row.cluster));
  for (const [name, element] of cards) if (!names.has(name)) { element.remove(); cards.delete(name); }
  clusters.forEach((row, place) => {
    const known = cards.get(row.cluster), drawn = card(row), element = known?.isEqualNode(drawn) ? known : drawn;
    if (element !== known) known?.remove();
    if ($("clusters").children[place] !== element) $("clusters").insertBefore(element, $("clusters").children[place] ?? null);
    cards.set(row.cluster, element);
  });
}

$("tidy").onclick = async () => { $("trouble").textContent = await fetch("gone", { method: "DELETE" }).then((answer) => answer.text(), String); };
$("wall").onclick = () => enlarge($("wall"));
applyTheme();
$("theme").onclick = toggleTheme;
const events = new EventSource("events");
events.onmessage = ({ data }) => show(JSON.parse(data));
events.onerror = () => { $("trouble").textContent = "kubesim classroom is not responding. This page reconnects automatically."; };
