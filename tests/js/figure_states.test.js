// @ts-check
// States of the figures that no built-in lesson reaches. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { FIGURES } from "../../kubesim/web/page/figures/catalog.js";
import { noteLine, timerNote } from "../../kubesim/web/page/figures/whole_cluster/notes.js";
import { allShapes, flatten } from "../../kubesim/web/page/figures/shapes.js";

const POD = { key: "Pod default/a", letter: "A", suffix: "a", state: "ready", caption: "Ready", colour: 1 };
const LONG_NAMES = ["production-pool-west-1", "production-pool-west-2"];

/** Like the canvas, it rejects repeated keys. @param {string} figure @param {object} state */
function draw(figure, state, { isNarrow = false, now = 0 } = {}) {
  const { shapes } = FIGURES[figure].draw(state, { now, messages: [], isNarrow });
  const keys = flatten(shapes).map(({ tag, key }) => `${tag} ${key}`);
  assert.deepEqual(keys, [...new Set(keys)]);
  const all = allShapes(shapes);
  const words = all.flatMap(({ children }) => (typeof children === "string" ? children : [])).join("|");
  return { all, words, parts: all.flatMap(({ part }) => part ?? []) };
}

/** @param {number} replicas */
function rollout(replicas, images = ["a:1"]) {
  const sets = images.map((image, revision) => ({ key: image, revision, image, colour: 1, replicas }));
  const empty = { layers: [], pods: [], terminating: [], history: [], requested: 0, available: 0 };
  return { ...empty, sets, replicas, maxSurge: 0, maxUnavailable: replicas };
}

test("the captions of a rollout's limits stay apart with few or no replicas", () => {
  for (const isNarrow of [false, true]) {
    for (const replicas of [4, 2, 1, 0]) draw("rolling-update", rollout(replicas), { isNarrow });
  }
});

test("the long images of two revisions keep their tags", () => {
  const { words } = draw("rolling-update", rollout(4, ["kubernetes-bootcamp:v1", "kubernetes-bootcamp:v2"]));
  assert.match(words, /…[\w-]+:v1.*…[\w-]+:v2/);
});

test("the axis of a daily or weekly CronJob counts days", () => {
  const state = { groups: [{ key: "a", title: "", lanes: [] }], begin: 0, timeOfDay: 0 };
  const axis = (/** @type {number} */ days) => draw("kubelet", { ...state, end: days * 86_400 }).words;
  assert.match(axis(1), /6:00\|12:00/);
  assert.match(axis(3), /\+1d\|\+2d/);
  assert.match(axis(14), /\+2d\|\+4d/);
});

test("a long name does not displace a card's fact on a phone", () => {
  const empty = { plan: { isLive: true }, components: { apiserver: { link: {} }, etcd: { link: {} } }, nodes: [] };
  const card = { key: "a", kind: "Deployment", replicas: { desired: 0, ready: 0 } };
  for (const name of ["web", "my-release-wordpress-frontend"]) {
    const state = { ...empty, objects: [{ ...card, name, facts: [{ label: "image", value: "nginx" }] }] };
    assert.match(draw("cluster", state, { isNarrow: true }).words, /nginx/);
  }
});

test("the dependencies have room for a node's failure and for what is hidden", () => {
  const items = ["a", "b", "c"].map((key) => ({ key, name: key, shape: "node", row: "nodes", note: "powered off" }));
  const tabs = ["a", "b", "c", "d"].map((topic) => ({ topic }));
  const state = { topic: "images", items, links: [], places: {}, tabs, hidden: "+3 Pods, +1 Secret, +6 references" };
  for (const isNarrow of [false, true]) {
    const { all } = draw("dependencies", state, { isNarrow });
    const room = (/** @type {string} */ words) => Number(all.find(({ children }) => children === words)?.fit);
    assert.deepEqual([room("powered off") > 90, room(state.hidden) > 300], [true, true]);
  }
});

function requestPath(changes = {}) {
  const services = [{ key: "Service default/a", selector: [{ text: "app=a" }] }];
  const groups = [{ key: "a", workload: POD.key, tags: [], backends: [{ pod: POD }] }];
  const room = { clients: [], services, groups: [{ key: "a", pods: 1 }] };
  return draw("request-path", { clients: [], flows: [], policies: [], services, groups, room, ...changes });
}

test("CoreDNS and the ingress controller can also be the Pods of the drawn Service", () => {
  requestPath({ dns: { name: "a", address: "", workload: "Deployment default/a", pods: [POD] } });
  requestPath({ entry: { kind: "ingress", entrances: [], controller: POD } });
});

test("a Pod whose call has timed out has neither a cross nor the mark of the failure", () => {
  const client = { key: "Node n", name: "n" };
  const room = { clients: [client], services: [{ key: "Service default/a" }], groups: [{ key: "a", pods: 1 }] };
  const lost = { end: "pod", service: "Service default/a", pod: POD.key, label: "a", response: "timed out" };
  const signs = (changes = {}) => {
    const trail = { ...lost, reason: "no response", isLost: true, ...changes };
    const flows = [{ client: client.key, title: "", results: [], trail }];
    const { all, parts } = requestPath({ clients: [client], flows, room });
    return [all.some(({ key }) => key?.includes("cross")), parts.includes("failure")];
  };
  assert.deepEqual(signs(), [true, true]);
  assert.deepEqual(signs({ isRelayed: true, isConsequence: true }), [false, false]);
});

test("failures at two Pods have a note each, unless their reasons are equal", () => {
  const client = { key: "Node n", name: "n" };
  const room = { clients: [client], services: [{ key: "Service default/a" }], groups: [{ key: "a", pods: 2 }] };
  const other = { ...POD, key: "Pod default/other" };
  const groups = [{ key: "a", workload: POD.key, tags: [], backends: [{ pod: POD }, { pod: other }] }];
  const notes = (reason = "") => {
    const trail = { end: "pod", service: "Service default/a", pod: POD.key, label: "a", response: "", reason: "full" };
    const trails = [trail, { ...trail, pod: other.key, reason }];
    const flows = trails.map((each) => ({ client: client.key, title: "", results: [], trail: each }));
    return requestPath({ clients: [client], flows, groups, room }).words.match(/full|slow/g);
  };
  assert.deepEqual(notes("slow"), ["full", "slow"]);
  assert.deepEqual(notes("full"), ["full"]);
});

test("a selector can be marked while a question hides whether it matches", () => {
  assert.ok(requestPath().parts.includes("selector"));
});

const request = (changes = {}) => draw("request", { gates: [], number: 1, outcome: "stored", ...changes });

test("a request names all of its client", () => {
  assert.match(request({ client: "replicaset-controller" }).words, /replicaset-\|controller/);
  assert.match(request({ client: "kubelet/node-1" }).words, /kubelet\/\|node-1/);
});

test("a stored ClusterRoleBinding is not drawn as a RoleBinding", () => {
  assert.match(request({ kind: "ClusterRoleBinding" }).words, /Cluster\|Role\|Binding/);
});

test("an object is dashed only if etcd has deleted it, whatever the verb", () => {
  for (const verb of ["delete", "deletecollection", "patch"]) {
    for (const isDeleted of [true, false]) {
      const card = request({ verb, isDeleted }).all.find(({ key }) => key === "object");
      assert.equal(card?.attributes["stroke-dasharray"] !== "none", isDeleted);
    }
  }
});

test("a deleted object is also dashed in a link that an earlier release has shared", () => {
  const card = request({ verb: "delete", heading: "Deleted from etcd" }).all.find(({ key }) => key === "object");
  assert.notEqual(card?.attributes["stroke-dasharray"], "none");
});

test("a request that skips admission passes the barrier", () => {
  const check = { key: "", heading: "", lanes: [{ label: "this request", isChecked: false, isTaken: true }] };
  const way = (/** @type {string} */ gate) => request({ check, gates: [gate] }).all.find(({ key }) => key === "way");
  assert.deepEqual(way("skipped"), way("passed"));
});

test("a score is shown once, however short its bar is", () => {
  const row = { name: "a", limit: 1, pods: [], small: [], smallShare: 0, verdict: "feasible" };
  for (const score of [200, 7, 0]) {
    const state = { nodes: [{ ...row, scores: [score] }], lines: [], plugins: ["NodeAffinity"], bestScore: 200 };
    assert.deepEqual(draw("scheduler", state).words.match(/\d+/g), [String(score)]);
  }
});

function failure(changes = {}) {
  const node = { status: "Ready", machine: "running", renewed: 0, pods: [POD], containers: [], ...changes };
  const nodes = LONG_NAMES.map((name, index) => ({ ...node, key: name, name, pods: index ? [] : node.pods }));
  return { nodes, otherNodes: [], endpointCount: null, unscheduled: [], controllers: [], grace: 50, overdue: 11 };
}

test("a node sends heartbeats while it shuts down", () => {
  assert.doesNotMatch(draw("node-failure", failure({ machine: "powered off" })).words, /renew Lease/);
  assert.match(draw("node-failure", failure({ machine: "shutting down" })).words, /renew Lease/);
});

test("a node counts its hidden Pods where the count is not cut off", () => {
  for (const isNarrow of [false, true]) {
    assert.match(draw("node-failure", failure({ hiddenPods: 4 }), { isNarrow }).words, /\|\+4/);
  }
});

test("machines and taints can be marked before a failure", () => {
  const { parts } = draw("node-failure", failure({ taint: "maintenance" }));
  assert.ok(parts.includes("machine") && parts.includes("taint"));
});

test("a timer has the class that the question of a live lesson hides", () => {
  const { all } = draw("node-failure", failure(), { now: 20 });
  assert.match(String(all.find(({ key }) => key.startsWith("grace "))?.attributes.class), /countdown/);
  const note = timerNote({ label: "back-off", began: 0, due: 10 }, 1);
  const line = flatten(note && noteLine("a", note, 0, 0, { size: 16, fit: 200 }));
  assert.match(String(line.at(-1)?.attributes.class), /countdown/);
});

test("a long outage is counted in hours", () => {
  const state = { ...failure(), outage: { began: 0, scale: 360 } };
  assert.match(draw("node-failure", state, { now: 346 }).words, /\|5:46\|/);
  assert.match(draw("node-failure", state, { now: 86_400 }).words, /\|24 h\|/);
});

function service(results = ["1 answered"]) {
  const [home, ...hosts] = LONG_NAMES.map((name) => ({ key: name, name, pods: [] }));
  return draw("service", { home, hosts, rules: [], endpoints: [], results });
}

test("nodes with long names can be told apart", () => {
  for (const { words } of [draw("node-failure", failure()), service()]) assert.match(words, /…[\w-]+1.*…[\w-]+2/);
});

test("answered connections are counted beside two kinds of failure", () => {
  assert.match(service(["6 answered", "1 refused", "3 timed out"]).words, /6 answered\|1 refused\|3 timed out/);
});

test("the scheduler counts the rules for which it has no room", () => {
  const words = (/** @type {string[]} */ lines) => draw("scheduler", { nodes: [], lines, plugins: [] }).words;
  assert.match(words(["a", "b", "c"]), /\|a\|b\|c\|/);
  assert.match(words(["a", "b", "c", "d"]), /\|a \(\+1 rule\)\|b\|c\|/);
});

test("the scheduler tells nodes with the same domain apart", () => {
  const row = { limit: 1, pods: [], small: [], smallShare: 0 };
  const nodes = ["ip-10-0-1-5.ec2.internal", "ip-10-0-1-6.ec2.internal"].map((name) => ({ ...row, key: name, name }));
  assert.match(draw("scheduler", { nodes, lines: [], plugins: [] }).words, /1-5\|.*1-6/);
});

test("a deletion that a relist finds has the resourceVersion of the Pod's last change", () => {
  const changes = ["MODIFIED", "DELETED"].map((type) => ({ revision: 7, type, pod: POD }));
  assert.match(draw("list-and-watch", { slots: [], changes }).words, /MODIFIED.*DELETED/);
});

test("a client that is behind all recent changes is drawn with its own resourceVersion", () => {
  const state = { client: "kubectl", isInformer: false, slots: [], changes: [{ revision: 381, type: "", pod: POD }] };
  for (const isNarrow of [false, true]) {
    const { words } = draw("list-and-watch", { ...state, cacheRevision: 370 }, { isNarrow });
    assert.match(words, /kubectl is at 370, before these changes/);
  }
  assert.match(draw("list-and-watch", { ...state, cacheRevision: 381 }).words, /kubectl is here/);
});

/** @param {object[]} trails */
function twoRequests(trails, changes = {}) {
  const clients = [{ key: "shell" }];
  const services = [{ key: "empty", hasNoEndpoints: true }, { key: "web" }];
  const flows = trails.map((each) => ({ client: "shell", results: [], trail: { label: "", response: "", ...each } }));
  return requestPath({ clients, services, flows, groups: [], room: { clients, services, groups: [] }, ...changes });
}

test("a failure keeps its reason beside one that a card explains", () => {
  const wrongPort = { end: "service", service: "web", reason: "no port 81" };
  assert.match(twoRequests([{ end: "service", service: "empty", reason: "none" }, wrongPort]).words, /no port 81/);
});

test("the failure of a lookup is not drawn on the line of a later one that has succeeded", () => {
  const typo = { end: "dns", usesDns: true, reason: "unknown name", response: "NXDOMAIN" };
  const dns = { name: "web", address: "10.96.0.5" };
  const { words, parts } = twoRequests([typo, { end: "network", usesDns: true }], { dns });
  assert.match(words, /NXDOMAIN.*web\?\|10.96.0.5/);
  assert.ok(parts.includes("failure"));
});

test("a phone omits the Pods that a Service does not select first", () => {
  const pods = [..."abcdef"].map((key) => ({ ip: `ip-${key}`, pod: { ...POD, key }, isUnselected: key !== "f" }));
  const state = { home: { name: "a", pods }, hosts: [], rules: [], endpoints: [], results: [] };
  assert.match(draw("service", state, { isNarrow: true }).words, /ip-f/);
});

test("the count of hidden Pods does not displace the reason for a refusal", () => {
  const groups = [{ key: "a", workload: POD.key, tags: [], backends: [], hidden: 4, listens: "only localhost" }];
  assert.match(requestPath({ groups }).words, /\|only localhost/);
});

test("repeated preStop hooks do not displace the name of the probe that has caused the restarts", () => {
  const hooks = [9, 22, 35, 48].map((began) => ({ kind: "hook", began, ended: began + 4, label: "preStop hook" }));
  const checks = [
    { result: "passed", at: 1, period: 1, label: "startup probe" },
    { result: "failed", at: 3, period: 3, label: "liveness probe" },
  ];
  const lanes = [{ key: "a", object: POD.key, rows: ["actions", "probes"], hooks, checks }];
  const { words } = draw("kubelet", { groups: [{ key: "a", title: "", lanes }], begin: 0, end: 80 }, { now: 60 });
  assert.match(words, /preStop hook.*liveness probe/);
});
