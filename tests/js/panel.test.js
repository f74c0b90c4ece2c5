// @ts-check
// The text of the panel's header, tabs and tables.

import "./fake_page.js";
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { writtenFields } from "../../kubesim/web/page/details/objects.js";
import { addressOfPanel, panelOfAddress } from "../../kubesim/web/page/details/panel_address.js";
import { Run } from "../../kubesim/web/page/details/run.js";
import { ask } from "../../kubesim/web/page/live/server.js";
import { TablesTab } from "../../kubesim/web/page/panel/components.js";
import { EventsTab } from "../../kubesim/web/page/panel/events_tab.js";
import { headerOf } from "../../kubesim/web/page/panel/header.js";
import { HistoryTab } from "../../kubesim/web/page/panel/history_tab.js";
import { partsOf } from "../../kubesim/web/page/panel/links.js";
import { Loader } from "../../kubesim/web/page/panel/loader.js";
import { LogsTab } from "../../kubesim/web/page/panel/logs_tab.js";
import { ObjectsTab } from "../../kubesim/web/page/panel/objects_tab.js";
import { relatedObjects } from "../../kubesim/web/page/panel/related.js";
import { Scheduling } from "../../kubesim/web/page/panel/scheduling.js";
import { subjectState } from "../../kubesim/web/page/panel/subject_state.js";
import { make } from "../../kubesim/web/page/shared/dom.js";
import { questionCard } from "../../kubesim/web/page/shared/question.js";
import { span } from "../../kubesim/web/page/shared/words.js";

const POD = "Pod default/web-0";
const SERVICE = "Service default/web";
const MANAGER = "component controller-manager";
const REPLICATED = { apiserver: { replicas: ["apiserver/apiserver-0"] } };

/** The creation of an object, at the second and revision `turn`. @param {string} key @param {any} fields */
function created(key, fields = {}, turn = 1) {
  const patch = { ...fields, metadata: { namespace: partsOf(key).namespace, ...fields.metadata } };
  return { ...partsOf(key), verb: "ADDED", turn, t: turn, rev: turn, patch };
}

/** The panel of `key` at second 50. @param {string} key @param {any} data @returns {any} */
function contextOf(key, { off = [], shown = {}, ...data }) {
  const run = new Run({ lines: [{ text: "" }], changes: [], end: 100, shown: { Cluster: { off }, ...shown }, ...data });
  const moment = run.momentAt({ seconds: 50, revision: data.revision });
  return { key, run, moment, picture: moment.picture, host: { details: data } };
}

/** @param {any} view @param {any} context */
async function textOf(view, context) {
  view.show(context);
  await wait(0);
  return view.element.textContent;
}

const header = (key = "", data = {}) => make("p", {}, ...headerOf(contextOf(key, data), true)).textContent;
const related = (key = "", data = {}) => make("p", {}, ...relatedObjects(contextOf(key, data))).textContent;
const tables = (key = "", data = {}) => textOf(new TablesTab(), contextOf(key, data));

/** @param {object} spec @param {string[][]} slices */
function serviceWith(spec, ...slices) {
  const entries = slices.map((pods) => ({ type: "Slice", service: SERVICE, pods }));
  return { changes: [created(SERVICE, { spec })], shown: { [SERVICE]: { type: "Service" }, ...entries } };
}

const taint = (effect = "") => ({ key: "k", effect });
/** @type {Record<string, [any, any, string[]]>} */
const FIELD_CHANGES = {
  "a changed item": [[{ name: "a", value: 1 }], [{ name: "a", value: 2 }], ["x[a].value: 2"]],
  "a replaced item": [[{ name: "a" }], [{ name: "b" }], ["x[b].name: b", "x[a] is removed"]],
  "a field that an item loses": [[{ name: "a", args: ["v"] }], [{ name: "a" }], ["x[a].args is removed"]],
  "a taint that shares its key": [[taint("A"), taint("B")], [taint("B")], ["x[k:A] is removed"]],
  "items that share a type": [[{ type: "R" }], [{ type: "R" }, { type: "R" }], ['x: [{"type":"R"},{"type":"R"}]']],
  "a list that contained null": [[null], [{ name: "a" }], ['x: [{"name":"a"}]']],
  "a change at the end of a long list": [["a".repeat(60), "--v=1"], ["a".repeat(60), "--v=2"], ["x[1]: --v=2"]],
  "a shortened value": ["", "a".repeat(61), [`x: ${"a".repeat(60)}…`]],
};
for (const [name, [before, x, expected]] of Object.entries(FIELD_CHANGES)) {
  test(`the field changes show ${name}`, () => {
    const change = { old: { x: before }, object: { x } };
    assert.deepEqual(writtenFields(change), expected);
  });
}

test("a Pod in two EndpointSlices counts once", () => {
  assert.match(header(SERVICE, serviceWith({}, [POD], [POD])), /1 ready/);
});

/** A Deployment and a Service with a Pod on each node, of which those in `off` are powered off. @param {string[]} nodes @param {string[]} off */
function workloadOn(nodes, off) {
  const pods = nodes.map((node) => `Pod default/web-${node}`);
  const ownerReferences = [{ kind: "Deployment", name: "web", uid: "1" }];
  const counts = { spec: { replicas: nodes.length }, status: { readyReplicas: nodes.length } };
  const { changes, shown } = serviceWith({}, pods);
  changes.push(created("Deployment default/web", { metadata: { uid: "1" }, ...counts }));
  changes.push(created("Deployment default/other", { metadata: { uid: "2" }, ...counts }));
  nodes.forEach((node, index) => {
    changes.push(created(pods[index], { metadata: { ownerReferences } }));
    const sign = off.includes(node) ? "believed" : "running";
    Object.assign(shown, { [pods[index]]: { type: "Pod", node: `Node ${node}`, sign } });
  });
  return { changes, shown };
}

test("a count that includes Pods on a node that is powered off says so", () => {
  const web = "Deployment default/web";
  assert.match(header(web, workloadOn(["a"], ["a"])), /1 of 1 Pod still shows as ready, but a is powered off$/);
  const data = () => workloadOn(["a", "b", "c"], ["a", "b"]);
  assert.match(header(web, data()), /3 of 3 Pods still show as ready, but a and b are powered off$/);
  assert.match(header(SERVICE, data()), /3 endpoints still show as ready, but a and b are powered off$/);
  assert.match(header("Deployment default/other", data()), /3 of 3 Pods ready$/);
});

test("a tab says that the cluster is stopped, and loads its answer when it runs again", async ({ mock }) => {
  const fetch = mock.method(globalThis, "fetch", () => Promise.reject(new TypeError("Failed to fetch")));
  const loader = new Loader();
  const shown = async () => {
    loader.element.replaceChildren();
    while (!loader.element.textContent) await wait(10);
    return loader.element.textContent;
  };
  loader.request({ subject: "present" }, async () => [await ask("do/why", {})]);
  assert.equal(await shown(), "The cluster is not running.");
  fetch.mock.mockImplementation(async () => Response.json("answer"));
  assert.equal(await shown(), "answer");
});

test("an endpoint that is only an address is not a Pod", () => {
  assert.match(related(SERVICE, serviceWith({}, [POD])), /web-0/);
  assert.equal(related(SERVICE, serviceWith({}, ["10.0.0.1"])), "");
  assert.match(header(SERVICE, serviceWith({}, ["10.0.0.1"])), /1 ready endpoint/);
});

test("a Service without an EndpointSlice may have ready Pods, as when the controller manager is stopped", () => {
  assert.match(header(SERVICE, serviceWith({ selector: { app: "web" } })), /no ready endpoints/);
});

test("an ExternalName Service needs no endpoints", () => {
  assert.match(header(SERVICE, serviceWith({ selector: {} })), /no ready/);
  assert.doesNotMatch(header(SERVICE, serviceWith({ selector: {}, type: "ExternalName" })), /no ready/);
});

test("a ReplicationController shows its ready Pods", () => {
  const key = "ReplicationController default/web";
  assert.match(header(key, { changes: [created(key)] }), /0 of 1 Pod ready/);
});

test("a replica whose host is off is not running", () => {
  for (const off of [["etcd/etcd-2"], ["etcd-2"], ["etcd-2", "etcd/etcd-2"]]) {
    assert.equal(header("component etcd", { off }), "etcdetcd-2 not running");
  }
});

test("replicas do not run on the control plane host", () => {
  const off = ["control-plane"];
  assert.match(header("component apiserver", { off }), /is off/);
  assert.equal(header("component apiserver", { off, views: REPLICATED }), "API server");
  assert.equal(header("component etcd", { off, views: { etcd: { members: [] } } }), "etcd");
});

test("logs can be read through an API server on another host", async () => {
  const changes = [created(POD, { spec: { containers: [] } })];
  const data = { off: ["control-plane"], changes, shown: { [POD]: { type: "Pod" } } };
  const logs = (views = {}) => textOf(new LogsTab(), { ...contextOf(POD, { ...data, views }), isPresent: true });
  assert.match(await logs(), /cannot answer/);
  assert.match(await logs(REPLICATED), /Read at/);
});

test("the kubelet runs while its node shuts down", async () => {
  const node = (hasPower = false) => ({
    off: ["Node a"],
    changes: [created("Node a")],
    shown: { "Node a": { type: "Node", ready: "False", hasPower } },
  });
  assert.match(await tables("Node a", node(false)), /not running/);
  assert.doesNotMatch(await tables("Node a", node(true)), /not running/);
  assert.match(header("Node a", node(true)), /shutting down/);
});

test("only a hash is left out of a Pod's name", async () => {
  const waiting = (name = "") => ({ views: { nodes: { "wait/1": { node: "a", object: `Pod x/${name}`, text: [] } } } });
  assert.match(await tables("Node a", waiting("web-f5cd4cc65-krrfl")), /web-…-krrfl/);
  assert.match(await tables("Node a", waiting("node-exporter-krrfl")), /node-exporter-krrfl/);
});

test("a scheduler whose host is off has no queue", async () => {
  const views = { scheduler: { active: { pods: [], count: 1 } } };
  assert.match(await tables("component scheduler", { views }), /Active/);
  assert.match(await tables("component scheduler", { views, off: ["control-plane"] }), /not queued/);
});

test("a stopped controller manager has no timers", async () => {
  const views = { "controller-manager": { a: { type: "Timer", object: POD, until: 90, text: "evicted" } } };
  assert.match(await tables(MANAGER, { views }), /evicted/);
  assert.doesNotMatch(await tables(MANAGER, { views, off: ["controller-manager"] }), /evicted/);
});

test("the tables distinguish equal names in two namespaces", async () => {
  const owners = { "Job default/web": { type: "Owner" }, "Job shop/web": { type: "Owner" } };
  const views = { "controller-manager": owners, nodes: { "rules/a": { key: "Service shop/web", endpoints: [] } } };
  assert.match(await tables(MANAGER, { views }), /Job webJob shop\/web/);
  assert.match(await tables("Node a", { views }), /shop\/web/);
});

test("a reconcile whose described decisions were dropped is not shown", async () => {
  const steps = [{ component: "controller-manager", what: "", group: "a", rank: -1 }];
  assert.match(await tables(MANAGER, { details: [{ turn: 1, t: 1, steps }] }), /no decisions/);
});

test("a change without a request is not listed as one", async () => {
  assert.doesNotMatch(await tables("component apiserver", { changes: [created(POD)] }), /undefined/);
});

test("a user's object is not built in because of its name", async () => {
  const list = (key = "") => textOf(new ObjectsTab(), contextOf("cluster", { changes: [created(key)] }));
  for (const key of ["Pod kube-system/a", "PriorityClass system-node-critical", "ClusterRole system:node"]) {
    assert.match(await list(key), /Built-in/);
  }
  for (const key of ["Pod system-test/a", "Node kube-worker", "ClusterRole kube-state-metrics"])
    assert.doesNotMatch(await list(key), /Built-in/);
});

/** @param {object[]} ownerReferences */
function ownedPod(...ownerReferences) {
  const owners = ["a", "b"].map((uid) => created(`App ${uid}`, { metadata: { uid } }));
  return { changes: [...owners, created(POD, { metadata: { ownerReferences } })], shown: { [POD]: { type: "Pod" } } };
}

test("every owner lists its Pod, which names its controller", () => {
  const data = ownedPod({ kind: "App", name: "a", uid: "a" }, { kind: "App", name: "b", uid: "b", controller: true });
  assert.deepEqual(
    ["App a", "App b", POD].map((key) => related(key, data)),
    ["Podsweb-0", "Podsweb-0", "Owned byApp b"],
  );
});

test("a new object with the name of a deleted owner is not the owner", () => {
  assert.equal(related(POD, ownedPod({ kind: "App", name: "a", uid: "earlier" })), "");
});

test("a Pod does not show the scheduling of an earlier Pod with its name", async () => {
  const steps = [{ component: "scheduler", data: { pod: POD, chosen: "node-1", passed: [], rejected: [] } }];
  const explain = (turn = 0) => {
    const view = new Scheduling();
    view.element.setAttribute("open", "");
    const data = { changes: [created(POD, { metadata: { uid: "a" } }, turn)], details: [{ turn: 2, t: 2, steps }] };
    return textOf(view, contextOf(POD, { ...data, shown: { [POD]: { type: "Pod" } } }));
  };
  assert.match(await explain(1), /chose node-1/);
  assert.match(await explain(3), /no scheduling attempt/);
});

test("an earlier Event is shown although an etcd restore has lowered the revision", async () => {
  const events = { [POD]: [{ t: 10, rev: 70, reason: "Started" }] };
  for (const revision of [undefined, 49]) {
    const context = contextOf(POD, { events, changes: [created(POD, {}, 50)], revision });
    assert.match(await textOf(new EventsTab(), context), /Started/);
  }
});

test("the URL of each component's panel opens it again", () => {
  for (const component of ["etcd", "clients"]) {
    const panel = { key: `component ${component}`, tab: "tables" };
    assert.deepEqual(panelOfAddress(new URLSearchParams(addressOfPanel({ ...panel, component }))), panel);
  }
});

test("the server's error is shown whether it is JSON or text", async ({ mock }) => {
  for (const response of [Response.json({ message: "no" }, { status: 400 }), new Response("no", { status: 500 })]) {
    mock.method(globalThis, "fetch", async () => response);
    await assert.rejects(ask("do/why", {}), { message: "no" });
  }
});

test("the Enter that ends an input method's composition does not submit the answer", () => {
  const [, field] = questionCard({ question: "", choices: [], prose: { question: [], answer: [] } }).childNodes;
  const enter = Object.assign(new Event("keydown", { cancelable: true }), { key: "Enter", isComposing: true });
  field.dispatchEvent(enter);
  assert.equal(enter.defaultPrevented, false);
});

test("an empty answer is not submitted", ({ mock }) => {
  const onResult = mock.fn();
  const question = { question: "", choices: [], accept: ["10"], prose: { question: [], answer: ["Ten."] } };
  const [, field, reply] = questionCard(question, undefined, onResult).childNodes;
  field.dispatchEvent(Object.assign(new Event("keydown"), { key: "Enter" }));
  assert.equal(reply.textContent, "Type an answer first.");
  assert.equal(onResult.mock.callCount(), 0);
});

const crash = (node = "a") => ({ text: `crash ${node}`, style: "fault", nodes: [`Node ${node}`] });

test("each object of a merged line has separate causes, up to a line that was dropped", () => {
  const objects = ["Pod default/a", "Pod default/b"];
  const lines = [
    { turn: 2, text: "a", objects: ["ReplicaSet default/a"] },
    { turn: 3, text: "b", objects: ["ReplicaSet default/b"], causedBy: [[1, 0]] },
    { turn: 4, text: "created", objects, causedBy: [2, 3].map((turn) => [turn, 0]) },
    { turn: 5, text: "bound", objects: objects.toReversed(), causedBy: [1, 0].map((place) => [4, place]) },
  ];
  const { run } = contextOf(POD, { lines, changes: [] });
  const texts = objects.map((key) => run.causesOf(run.lines[3], key).map((/** @type {any} */ line) => line.text));
  assert.deepEqual(texts.map(String), ["created,a", "created,b"]);
});

test("a cause among several similar faults is named, and the others are counted", async () => {
  const restart = { text: "restarted", turn: 3, objects: [POD], causedBy: [[2, 0]] };
  const lines = [{ ...crash("b"), turn: 1 }, { ...crash(), turn: 2, isLike: true }, restart];
  const context = contextOf(POD, { lines, changes: [{ ...created(POD), initial: true }] });
  assert.match(await textOf(new HistoryTab(), context), /crash a, and 1 more/);
});

const WEB = "Deployment default/web";

/** The history of `WEB`, from one line and its marked change for each second. @param {any[]} events */
async function markedHistory(events) {
  const changes = events.map(({ mark }, place) => {
    const disruptions = mark && [{ workload: WEB, type: "pod_unready", number: place + 1, replaces: 0, ...mark }];
    return { ...created(POD, {}, place + 1), disruptions };
  });
  const lines = events.map(({ type = "pod_unready", second }, place) => {
    const turn = place + 1;
    changes[place].t = second ?? turn;
    return { type, text: `[${turn}]`, turn, seconds: second ?? turn, objects: [POD], revisions: [turn] };
  });
  const text = await textOf(new HistoryTab(), contextOf(WEB, { changes, lines }));
  return [...text.matchAll(/\[(\d+)\]/g)].map((found) => Number(found[1]));
}

test("a workload's history has the lines that are marked for it", async () => {
  const other = { mark: { workload: "Deployment default/other" } };
  const events = [{}, { mark: {} }, other, { mark: {}, type: "condition_changed" }, { mark: {}, type: "" }];
  assert.deepEqual(await markedHistory(events), [2, 5]);
});

test("a marked line is shown until a later one replaces it", async () => {
  const events = [{ mark: {} }, { mark: {} }, { mark: { replaces: 1 } }, { mark: { replaces: 2 }, second: 60 }];
  assert.deepEqual(await markedHistory(events), [2, 3]);
});

test("a long history omits the starts of Pods first", async () => {
  const shown = await markedHistory([{ mark: {} }, ...Array(31).fill({ mark: { isStart: true } })]);
  assert.deepEqual([shown.length, ...shown.slice(0, 2)], [30, 1, 4]);
});

test("a write without a listed field says so", async () => {
  const context = contextOf(POD, { changes: [created(POD), created(POD, {}, 2)] });
  assert.match(await textOf(new HistoryTab(), context), /created.*not shown/);
});

test("the kubelet's list says that it leaves out system Pods", async () => {
  const steps = [{ component: "node/a", what: "started", data: { object: "Pod kube-system/dns" } }];
  assert.match(await tables("Node a", { details: [{ turn: 1, t: 1, steps }] }), /outside the system namespaces/);
});

test("a long duration has hours or days", () => {
  const texts = [0, 59.6, 252, 3605, 7500, 462829].map((seconds) => span(seconds).replaceAll("\u00a0", " "));
  assert.deepEqual(texts, ["0 s", "1 min", "4 min 12 s", "1 h", "2 h 5 min", "5 d 8 h"]);
});

/** A Pod on node a, after a write of the node with the revision `rev`. */
function podAndNodes({ hasPower = true, rev = 1, off = [""], caption = "Ready" } = {}) {
  const node = { type: "Node", ready: "True", hasPower: true };
  const changes = [created(POD), created("Node b"), created("Node a", {}, rev)];
  const shown = { [POD]: { type: "Pod", node: "Node a", caption }, "Node a": { ...node, hasPower }, "Node b": node };
  const { picture } = contextOf(POD, { changes, shown, off: off.filter(Boolean) });
  return [POD, "Node a", "Node b"].map((key) => subjectState(key, picture));
}

test("a fault outdates the answers about its node and that node's Pods, and a heartbeat outdates none", () => {
  const changed = (after = {}) => podAndNodes(after).map((state, index) => state !== podAndNodes()[index]);
  assert.deepEqual(changed({ hasPower: false, off: ["Node a"] }), [true, true, false]);
  assert.deepEqual(changed({ off: ["scheduler"] }), [true, true, true]);
  assert.deepEqual(changed({ rev: 2 }), [false, false, false]);
  assert.deepEqual(changed({ caption: "Terminating" }), [true, false, false]);
});

test("an answer is dimmed until one arrives that was requested after its subject changed", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const loader = new Loader();
  let respond = () => {};
  const request = (state = "", version = "") =>
    loader.request({ subject: "present", state, version }, () => new Promise((done) => (respond = () => done([]))));
  const pass = async (milliseconds = 0) => {
    t.mock.timers.tick(150);
    now += milliseconds;
    respond();
    await new Promise(setImmediate);
  };
  const isDimmed = () => loader.element.hasAttribute("data-outdated");
  request("Ready");
  await pass(5000); // A slow first answer does not delay the next one.
  request("Ready", "later");
  assert.equal(isDimmed(), false);
  request("powered off");
  assert.equal(isDimmed(), true);
  t.mock.timers.tick(150);
  request("Unknown");
  await pass();
  assert.equal(isDimmed(), true);
  await pass();
  assert.equal(isDimmed(), false);
});
