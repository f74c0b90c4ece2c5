// @ts-check
// The inside of the API server: the stages of one request, and the watchers. See kubesim/presentation/picture/apiserver.py.

/** @import { Scene, Step } from "./types.js" */

import { make } from "../shared/dom.js";
import { ruleLink } from "./rule.js";
import { chip, column, heading, note, timeSince } from "./widgets.js";

/** @typedef {{state?: "changed" | "refused", brief?: string, text?: string, plugins?: string[][]}} Stage */
/** @typedef {{client: string, count: number, selector?: string}} Watcher */
/**
 * @typedef {object} Request
 * @property {string} client
 * @property {string} method
 * @property {string} path
 * @property {string} status
 * @property {string} resource
 * @property {Record<string, Stage>} stages Only those that ran.
 * @property {boolean} [refused]
 * @property {boolean} [minor]
 * @property {string} [rule]
 * @property {string[]} [warnings]
 * @property {string} [event]
 * @property {Record<string, string>} [receivers]
 */

const TITLES = {
  authentication: "authentication",
  authorization: "authorization",
  decoding: "decoding",
  mutating: "mutating admission",
  validation: "validation",
  validating: "validating admission",
  storage: "storage",
};
const SIGNS = { passed: "✓", changed: "✎", refused: "✕", skipped: "–" };
const LINE_LENGTH_MAX = 70;
const WATCH = "watch/";
const SIMPLIFIED = "Simplified: a real kubelet also watches Services and RuntimeClasses, and kube-proxy its Node.";

/**
 * The step whose request is shown: the one stepped to, the one behind the current writes, or else the latest one.
 * @param {Scene} scene
 */
export function requestStep({ run, moment, picture, writes }) {
  if (moment.step?.component === "apiserver") return moment.step;
  const steps = run.steps.get("apiserver") ?? [];
  const write = writes.findLast((each) => each.turn <= picture.turn);
  const own = write && steps.find((step) => step.revisions?.includes(write.rev));
  const latest = steps.findLast((step) => step.turn <= picture.turn && !step.data.minor);
  // A request that writes nothing has no narration line, so an earlier line can still be the current one.
  return own && (!latest || latest.t <= own.t) ? own : latest;
}

/** @param {Stage | undefined} stage */
const stateOf = (stage) => (stage ? (stage.state ?? "passed") : "skipped");

/** @param {Request} request */
const statusChip = ({ status, refused }) => chip(refused ? "failed" : "current", status);

/** One line for what a plugin did. It can be unfolded if it may be too long. @param {string[]} plugin */
function pluginLine([name, ...done]) {
  const line = [make("b", {}, name), " ", make("code", {}, done.join("; "))];
  if (name.length + done.join("; ").length < LINE_LENGTH_MAX) return make("p", {}, ...line);
  const items = done.map((text) => make("li", {}, make("code", {}, text)));
  return make("details", {}, make("summary", {}, ...line), make("ul", {}, ...items));
}

/** @param {Scene} scene @param {Request} request @param {string} name @param {string} title */
function stageRow(scene, request, name, title) {
  const stage = request.stages[name];
  const state = stateOf(stage);
  const lines = (stage?.plugins ?? []).map(pluginLine);
  const isRefused = state === "refused";
  const refuser = isRefused && stage.brief ? make("b", {}, `${stage.brief} `) : "";
  const rule = isRefused && request.rule ? [" ", ruleLink(scene.run, request.rule)] : [];
  const text = stage?.text ? make("p", {}, refuser, stage.text, ...rule) : "";
  return make(
    "li",
    { class: `api-stage is-${state}${isRefused ? " card is-current" : ""}`, "data-stage": name },
    make("span", { class: "api-sign", role: "img", "aria-label": state }, SIGNS[state]),
    make("span", { class: "api-title" }, title),
    make("div", {}, ...lines, text, stage ? "" : "did not run"),
  );
}

/** @param {Scene} scene @param {Step} step */
function requestColumn(scene, { data }) {
  /** @type {Request} */
  const request = data;
  const names = Object.entries(TITLES).filter(([name]) => name !== "decoding" || request.stages.decoding);
  return column(
    `Request from ${request.client}`,
    make(
      "p",
      { class: "api-line" },
      make("code", {}, make("b", {}, request.method), ` ${request.path}`),
      statusChip(request),
    ),
    make("ol", { class: "api-stages" }, ...names.map(([name, title]) => stageRow(scene, request, name, title))),
    ...(request.warnings ?? []).map((warning) => make("p", { class: "api-warning" }, `Warning: ${warning}`)),
  );
}

/** @param {Watcher} watcher */
const nameOf = ({ client, count }) => (count > 1 ? `${client} ×${count}` : client);

/** The watchers of the request's resource, and which of them received its event. @param {Scene} scene @param {Request} request */
function eventWatchers({ entries }, { resource, event, receivers = {} }) {
  /** @type {Watcher[]} */
  const watching = entries.get(WATCH + resource) ?? [];
  const others = Object.keys(receivers).filter((client) => !watching.some((each) => each.client === client));
  const rows = [...watching, ...others.map((client) => ({ client, count: 1, selector: "" }))].map((watcher) => {
    const hasReceived = watcher.client in receivers;
    const state = hasReceived ? "received" : "not sent";
    return make(
      "li",
      { class: hasReceived && "has-received" },
      make("span", { role: "img", "aria-label": state }, hasReceived ? "● " : "○ "),
      hasReceived && receivers[watcher.client] ? `${watcher.client}: ${receivers[watcher.client]}` : nameOf(watcher),
      " ",
      note(watcher.selector?.replace(/,(?=\S)/g, ", ")),
    );
  });
  const empty = rows.length ? "" : note(`No client watches ${resource}.`);
  return [
    make("ul", { class: "api-receivers" }, ...rows),
    empty,
    event ? "" : note("This request caused no watch event."),
  ];
}

/** Each client with the resources that it watches. @param {Scene} scene */
function watchTable({ entries }) {
  const watches = [...entries]
    .filter(([key]) => key.startsWith(WATCH))
    .flatMap(([key, watchers]) =>
      watchers.map((/** @type {Watcher} */ { client }) => ({
        client,
        resource: key.slice(WATCH.length).split(".")[0],
      })),
    );
  const clients = [...Map.groupBy(watches, (watch) => watch.client)].sort(([a], [b]) => a.localeCompare(b));
  const rows = clients.map(([client, own]) => {
    const resources = own.map((watch) => watch.resource).sort();
    const summary = make(
      "summary",
      {},
      client,
      " ",
      note(resources.length > 2 ? `${resources.length} resources` : resources.join(", ")),
    );
    return make("details", { class: "api-watches" }, summary, note(resources.join(", ")));
  });
  return [...rows, make("p", {}, note(SIMPLIFIED))];
}

/** The last refused request, unless it is the one that is shown. @param {Scene} scene @param {Request} request */
function lastRefusal({ entries }, request) {
  const refusal = entries.get("refusal");
  if (!refusal || request.refused) return "";
  const when = note("Last refusal, ", timeSince(refusal.t), " ago");
  return make("div", { class: "card api-refusal", title: refusal.why }, when, make("p", {}, refusal.what));
}

/** @param {Scene} scene @param {Request | undefined} request */
function watchColumn(scene, request) {
  if (!request) return column("Who watches what", ...watchTable(scene));
  const caption = request.event ? `Watch event: ${request.event}` : `Watchers of ${request.resource}`;
  return column(
    caption,
    ...eventWatchers(scene, request),
    lastRefusal(scene, request),
    heading("Who watches what"),
    ...watchTable(scene),
  );
}

/** Without traced requests, as in a recording of a real cluster, only the writes are known. @param {Scene} scene */
function writesColumn({ run, picture }) {
  const writes = run.changes.filter((change) => change.request && change.turn <= picture.turn).slice(-8);
  const rows = writes.map(({ request, name, by }) =>
    make("p", {}, make("code", {}, `${request} ${name}`), " ", note(by)),
  );
  const missing = writes.length
    ? "The stages of these requests were not recorded."
    : "No request has been recorded yet.";
  return column("Requests", note(missing), ...rows.reverse());
}

/** @param {Scene} scene */
export function apiServerTables(scene) {
  const step = requestStep(scene);
  const first = step ? requestColumn(scene, step) : writesColumn(scene);
  return scene.entries.size ? [first, watchColumn(scene, step?.data)] : [first];
}
