// @ts-check
// The inside of etcd. kubesim/presentation/picture/etcd.py builds its entries, and raft_steps.py its steps.

/** @import { Scene } from "./types.js" */

import { make } from "../shared/dom.js";
import { ruleLink } from "./rule.js";
import { card, chip, column, heading, note } from "./widgets.js";

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {string} role
 * @property {number} term
 * @property {[number, number][]} terms The first index and the term of each of the log's last terms.
 * @property {string} [leader]
 * @property {string} [vote]
 * @property {string[]} [votes]
 * @property {string[]} [cut]
 * @property {string} [alarm]
 * @property {number} [due] When its election timeout expires.
 * @typedef {[commit: number, last: number, newest: string]} Log
 * @typedef {{from: string, to: string, label: string, isLost?: boolean}} Message
 * @typedef {{n: number, key: string, verb: string, by: string, revision?: number, changes?: string[], isLost?: boolean}} Revision
 */

const KEYS = "Keys in /registry/";
const REVISIONS = "Revisions, newest first";
const COLUMNS = 6;
const ROW = 160; // The height of a member in the coordinates of the arrows.
const GUTTER = 44;

/** @param {Scene} scene @returns {Revision[]} The newest first. */
const revisionsOf = ({ entries }) =>
  [...entries].flatMap(([key, row]) => (/^\d$/.test(key) ? [row] : [])).sort((a, b) => b.n - a.n);

/** @param {Scene} scene @param {Revision} row */
const isWritten = ({ writes }, row) => !row.isLost && writes.some((write) => write.rev === row.revision);

/** @param {Scene} scene @param {Revision} row */
function revisionCard(scene, row) {
  const { revision, key, verb, by, changes, isLost } = row;
  const title = make("p", {}, make("b", {}, revision ? `${revision} ` : ""), make(isLost ? "s" : "code", {}, key));
  const what = changes?.length ? changes.join("; ") : `${verb}d`;
  return card(isWritten(scene, row), title, note(isLost ? "lost in the restore" : by ? `${by}: ${what}` : what));
}

/** @param {Scene} scene */
function keysOf(scene) {
  const written = revisionsOf(scene).filter((row) => isWritten(scene, row));
  const prefixes = [...scene.entries].filter(([key]) => key.startsWith("/")).sort(([a], [b]) => (a < b ? -1 : 1));
  const rows = prefixes.map(([prefix, count]) =>
    make(
      "li",
      { class: written.some((row) => row.key.startsWith(prefix)) && "is-written" },
      make("code", {}, prefix.replace("/registry/", ""), prefix === "/registry/minions/" ? " (Nodes)" : ""),
      String(count),
    ),
  );
  const omitted = note("Some kinds, such as Leases and Events, are not shown.");
  return [make("ul", { class: "etcd-keys" }, ...rows), omitted];
}

/** The indexes to draw: the end of every log, so that a member that is far behind stays visible. @param {Log[]} logs @param {number} [index] Also drawn. */
function columnsOf(logs, index = 0) {
  const ends = [...new Set([index, ...logs.map(([, last]) => last)])];
  const indexes = new Set();
  for (let back = 0; back < COLUMNS; back++) {
    for (const end of ends) if (end > back && indexes.size < COLUMNS) indexes.add(end - back);
  }
  return [...indexes].sort((a, b) => a - b);
}

/** @param {Member} member @param {Log} log @param {number[]} columns */
function logOf({ name, terms }, [commit, last], columns) {
  const cells = columns.map((index, place) => {
    const gap = place && columns[place - 1] !== index - 1 ? " after-gap" : "";
    if (index > last) return make("li", { class: `is-missing${gap}`, "aria-hidden": "true" });
    const term = terms.findLast(([first]) => first <= index)?.[1];
    const state = index <= commit ? "committed" : "uncommitted";
    const properties = {
      class: `is-${state} term-${term ? term % 3 : "unknown"}${gap}`,
      title: `entry ${index}: ${state}`,
    };
    return make("li", properties, String(index), make("small", {}, term ? `t${term}` : ""));
  });
  return make("ol", { class: "raft-log", "aria-label": `Log of ${name}, committed up to ${commit}` }, ...cells);
}

/** The two most important facts about a member. @param {Member} member @param {Log} log @param {Message[]} messages */
function factsOf(member, [commit], messages) {
  const { name, role, alarm, cut, votes, vote, leader, due } = member;
  const sent = messages.find((message) => message.from === name);
  const facts = [
    sent && chip("current", sent.label),
    alarm && chip("failed", `${alarm} alarm`),
    votes && chip("waiting", `${role === "candidate" ? "votes" : "pre-votes"}: ${votes.length}`),
    due !== undefined && chip("waiting", "timeout in ", make("span", { "data-until": due, "data-tenths": true })),
    cut && chip("failed", cut.length > 1 ? `${cut.length} links cut` : `cannot reach ${cut[0]}`),
    role === "follower" && vote && !leader && chip("", `voted for ${vote}`),
    note(`commit index ${commit}`),
  ];
  return make("div", { class: "raft-facts" }, ...facts.flatMap((fact) => fact || []).slice(0, 2));
}

/** Draws the messages between members, or else the links that are cut. @param {Member[]} members @param {Message[]} messages */
function linksOf(members, messages) {
  const names = members.map((member) => member.name);
  const cut = members.flatMap(({ name, cut = [] }) => cut.map((to) => ({ from: name, to, isLost: true })));
  const shapes = (messages.length ? messages : cut).flatMap(({ from, to, isLost }) => {
    const [start, end] = [from, to].map((name) => (names.indexOf(name) + 0.5) * ROW);
    const reach = GUTTER - 14 - (18 * (Math.abs(end - start) / ROW - 1)) / Math.max(1, names.length - 2);
    const bend = GUTTER - ((GUTTER - reach) * 4) / 3 - 6;
    const arc = make("path", { d: `M${GUTTER} ${start}C${bend} ${start} ${bend} ${end} ${GUTTER - 4} ${end}` });
    const cross = `M${reach - 9} ${(start + end) / 2 - 4}l8 8m0 -8l-8 8`;
    const tip = make("path", { class: "tip", d: isLost ? cross : `M${GUTTER - 8} ${end - 4}l8 4l-8 4z` });
    return make("g", { class: isLost ? "is-lost" : "is-sent" }, arc, tip);
  });
  const box = { viewBox: `0 0 ${GUTTER} ${names.length * ROW}`, preserveAspectRatio: "none", "aria-hidden": "true" };
  return make("svg", { class: "raft-links", ...box }, ...shapes);
}

/** @param {Scene} scene @param {Member[]} members */
function raftColumn(scene, members) {
  const { entries, moment, step, run } = scene;
  /** @type {Log[]} */
  const logs = entries.get("logs");
  const now = step === moment.step ? step?.data : undefined;
  const messages = now?.messages ?? [];
  const columns = columnsOf(logs, now?.index);
  const rows = members.map((member, place) => {
    const { name, role, term } = member;
    const title = make("div", {}, make("b", {}, name), make("small", {}, make("em", {}, role), `, term ${term}`));
    const row = card(
      now?.member === name,
      title,
      logOf(member, logs[place], columns),
      factsOf(member, logs[place], messages),
    );
    row.dataset.member = name;
    row.dataset.role = role;
    return row;
  });
  const { state, text, quorum } = entries.get("status");
  const [, last, newest] = logs.reduce((longest, log) => (log[1] > longest[1] ? log : longest));
  const head = [quorum, `revision ${entries.get("revision")}`, entries.get("backup")].filter(Boolean).join(" · ");
  return make(
    "div",
    { class: "column raft", role: "group", "aria-label": "Members" },
    make("p", { class: "raft-status" }, chip(state, text), note(head), now?.rule && ruleLink(run, now.rule)),
    make("div", { class: "raft-members" }, linksOf(members, messages), ...rows),
    make(
      "p",
      { class: "raft-legend" },
      note(make("i", { class: "is-committed" }), "committed"),
      note(make("i", { class: "is-uncommitted" }), "not known to be committed"),
      note("t: term"),
      newest ? note(`${last}: `, make("code", {}, newest)) : "",
    ),
    heading(REVISIONS),
    ...revisionsOf(scene).map((row) => revisionCard({ ...scene, writes: [] }, row)),
    heading(KEYS),
    ...keysOf(scene),
  );
}

/** @param {Scene} scene */
export function etcdTables(scene) {
  const members = scene.entries.get("members");
  if (members) return [raftColumn(scene, members)];
  const rows = revisionsOf(scene).map((row) => revisionCard(scene, row));
  const hint = rows.length ? "" : note("Every write creates a new revision of the whole store.");
  return [column(REVISIONS, ...rows, hint), column(KEYS, ...keysOf(scene))];
}
