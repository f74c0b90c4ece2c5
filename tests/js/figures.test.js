// @ts-check
// The pure parts of the figures: their timing, geometry and symbols. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { drawCluster } from "../../kubesim/web/page/figures/whole_cluster/figure.js";
import { drawControlLoop } from "../../kubesim/web/page/figures/control_loop.js";
import { drawDependencies } from "../../kubesim/web/page/figures/dependencies/figure.js";
import { drawKubelet } from "../../kubesim/web/page/figures/kubelet/figure.js";
import { drawRequest } from "../../kubesim/web/page/figures/request.js";
import { allShapes, arrow, flatten, pointAlong, text } from "../../kubesim/web/page/figures/shapes.js";
import { messages, pod, timer } from "../../kubesim/web/page/figures/symbols.js";
import { phasesOf, sceneAt } from "../../kubesim/web/page/figures/timing.js";

/** @import { Frame, Message, Point, Shapes } from "../../kubesim/web/page/figures/types.js" */

/** @type {(label: string, route?: string) => Message} */
const request = (label, route = "up") => ({ route, kind: "request", label });
/** @param {Shapes} shapes */
const wordsOf = (shapes) => allShapes(shapes).flatMap(({ children }) => (typeof children === "string" ? children : []));
/** @param {Frame[]} frames */
const lengthOf = (frames, hasClock = false) =>
  phasesOf(frames, hasClock).reduce((sum, { milliseconds }) => sum + milliseconds, 0);

test("a change is shown only after its message has arrived", () => {
  const frames = [
    { now: 0, state: "before" },
    { now: 0, state: "after", messages: [request("create")] },
  ];
  const [halfway, arrived] = [500, 1001].map((time) => sceneAt(phasesOf(frames, false), time));
  assert.deepEqual([halfway.state, halfway.messages[0].progress], ["before", 0.5]);
  assert.deepEqual([arrived.state, arrived.messages[0].progress], ["after", 1]);
});

test("the end of a stop has the last state, and the last message on each route", () => {
  const frames = [
    { now: 0, state: 0 },
    { now: 1, state: 1, messages: [request("first"), request("other", "down")] },
    { now: 2, state: 2, messages: [request("second")] },
  ];
  const end = sceneAt(phasesOf(frames, true), Infinity);
  assert.deepEqual([end.state, end.now, end.isOver], [2, 2, true]);
  assert.deepEqual(
    end.messages.map(({ label }) => label),
    ["other", "second"],
  );
});

test("a request does not show the response to the previous one", () => {
  const reply = { route: "reply", kind: /** @type {const} */ ("response"), label: "200 OK", progress: 1 };
  const scene = { now: 0, isNarrow: false, messages: [reply] };
  const shown = [{}, { outcome: /** @type {const} */ ("stored") }].map((state) =>
    wordsOf(drawRequest({ gates: [], number: 2, ...state }, scene).shapes).includes("200 OK"),
  );
  assert.deepEqual(shown, [false, true]);
});

/** The texts of a control loop after a request and a watch event. @param {any} state */
function loopWords(state) {
  const stored = { replicas: 3, pods: [], hidden: 0 };
  const running = { stored, cached: stored, status: "running", reconcile: { desired: 3, actual: 1, action: "" } };
  const sent = [request("create", "act"), request("added", "watch")].map((each) => ({ ...each, progress: 1 }));
  const { shapes } = drawControlLoop({ ...running, ...state }, { now: 0, isNarrow: false, messages: sent });
  return wordsOf(shapes).filter((words) => ["create", "added", "refused"].includes(words));
}

test("an earlier request does not hide that a controller's requests are refused", () => {
  assert.deepEqual(loopWords({}), ["create", "added"]);
  assert.deepEqual(loopWords({ isRefused: true }), ["refused", "added"]);
});

test("a stopped controller shows no earlier request or watch event", () => {
  assert.deepEqual(loopWords({ status: "stopped", reconcile: null }), []);
});

test("the axis of the kubelet shows the same times as the page's clock", () => {
  const groups = [{ key: "api", title: "", lanes: [] }];
  for (const [begin, time] of Object.entries({ 600: "11:00", 86400: "24h01m00s" })) {
    const now = Number(begin);
    const { shapes } = drawKubelet({ groups, begin: now, end: now + 300 }, { now, isNarrow: false, messages: [] });
    assert.ok(wordsOf(shapes).includes(time), time);
  }
});

test("a failed node keeps its whole name if that fits beside its note", () => {
  for (const note of ["", "powered off"]) {
    const items = [{ key: "node", shape: "node", row: "nodes", name: "minikube-m02", note }];
    const state = { topic: "images", items, links: [], places: {} };
    const { shapes } = drawDependencies(state, { now: 0, isNarrow: false, messages: [] });
    assert.ok(Number(allShapes(shapes).find(({ key }) => key === "name")?.fit) > 150, note);
  }
});

test("a stop without changes is over at once", () => {
  assert.deepEqual(sceneAt(phasesOf([{ now: 7, state: 0 }], true), 0), {
    state: 0,
    now: 7,
    messages: [],
    isOver: true,
  });
});

test("the clock runs with the earlier state, and only in a figure with timers", () => {
  const frames = [
    { now: 0, state: "waiting" },
    { now: 300, state: "expired", isRoutine: true },
  ];
  const halfway = sceneAt(phasesOf(frames, true), lengthOf(frames, true) / 2);
  assert.deepEqual([halfway.state, halfway.now], ["waiting", 150]);
  assert.equal(lengthOf(frames, false), 0);
});

test("the clock does not run over frames that were left out", () => {
  const frames = [
    { now: 0, state: 0 },
    { now: 300, state: 1, isRoutine: true, isJump: true },
  ];
  assert.equal(lengthOf(frames, true), 0);
});

test("many changes and a long wait take about ten seconds at most", () => {
  const frames = Array.from({ length: 40 }, (_, now) => ({ now: now * 1000, state: now, messages: [request("x")] }));
  assert.ok(lengthOf(frames, true) <= 10_501);
});

test("a point moves along a line with corners", () => {
  /** @type {Point[]} */
  const points = [
    [0, 0],
    [10, 0],
    [10, 30],
  ];
  assert.deepEqual(
    [0, 0.25, 0.5, 1].map((share) => pointAlong(points, share)),
    [points[0], points[1], [10, 10], points[2]],
  );
});

test("an arrow with repeated points has no invalid coordinates", () => {
  /** @type {Point[]} */
  const points = [
    [5, 0],
    [5, 10],
    [5, 10],
    [5, 20],
  ];
  assert.doesNotMatch(JSON.stringify(arrow("arrow", points)), /NaN|Infinity/);
});

test("falsy items in nested lists of shapes are skipped", () => {
  assert.equal(flatten([false, [text(0, 0, "a"), [0, "", null, text(1, 1, "b")]], undefined]).length, 2);
});

test("a timer rounds up, ends at zero, and counts minutes for a long wait", () => {
  const shown = [49.2, 50, -3, 3600].flatMap((left) => wordsOf(timer("timer", 0, 0, left, 3600)));
  assert.deepEqual(shown, ["50 s", "50 s", "0 s", "60 min"]);
});

test("every state of a Pod has a different shape, whatever its colour", () => {
  const states = /** @type {const} */ (["ready", "starting", "notReady", "terminating", "stopped", "completed"]);
  const outlines = states.map((state) => {
    const view = { key: "Pod default/a", letter: "A", suffix: "a", caption: "", colour: 1, state };
    return JSON.stringify(allShapes(pod("pod", 0, 0, view)).map(({ key, attributes }) => [key, attributes]));
  });
  assert.equal(new Set(outlines).size, states.length);
});

test("a token stays inside the figure, and a message without a route is not drawn", () => {
  const sent = [request("a label of some length"), request("lost", "none")].map((each) => ({ ...each, progress: 1 }));
  /** @type {Point[]} */
  const points = [
    [0, 0],
    [0, 100],
  ];
  const [, tokens] = messages(sent, ({ route }) => (route === "up" ? { points } : undefined), 960);
  const [token] = flatten(tokens);
  const pill = flatten(/** @type {Shapes} */ (token.children))[0];
  assert.deepEqual(wordsOf(tokens), ["a label of some length"]);
  assert.match(token.style ?? "", new RegExp(`translate\\(${-pill.attributes.x}px,50px\\)`));
});

/** A live cluster. Its first node has a Pod for each letter. @param {string[]} names @param {any[]} sent */
function clusterShapes(names, sent, now = 0, letters = "", isNarrow = false) {
  const state = /** @type {const} */ ("ready");
  const pods = [...letters].map((letter) => ({ key: letter, letter, suffix: "", caption: "", colour: 1, state }));
  const details = Object.fromEntries([...letters].map((name) => [name, { name }]));
  const node = { status: "Ready", machine: "running", details, link: {} };
  const nodes = names.map((name, place) => ({ ...node, key: name, name, place, pods: place ? [] : pods }));
  const components = { "controller-manager": { link: {} }, apiserver: { link: {} }, etcd: { link: {} } };
  const plan = { components: Object.keys(components), zones: names.map(() => ""), pods: 9, isLive: true };
  return drawCluster({ components, objects: [], nodes, plan }, { now, messages: sent, isNarrow }).shapes;
}

/** @param {string[]} names @param {any[]} sent */
const clusterWords = (names, sent, now = 0) => wordsOf(clusterShapes(names, sent, now));

test("the Pods of a live cluster keep their places and sizes when more arrive", () => {
  for (const isNarrow of [false, true]) {
    const [few, many] = ["ABC", "ABCDEFGHI"].map((letters) =>
      flatten(clusterShapes(["a", "b"], [], 0, letters, isNarrow)).flatMap(({ pod, style, children }) =>
        pod ? { style, body: flatten(/** @type {Shapes} */ (children))[1] } : [],
      ),
    );
    assert.deepEqual([few, many.length], [many.slice(0, 3), 9]);
  }
});

test("the cluster shows a request with its controller, but not for long", () => {
  const sent = [{ ...request("create", "controller-manager"), progress: 1, sent: 10, by: "job-controller" }];
  const shown = (/** @type {number} */ now) =>
    clusterWords(["a"], sent, now).filter((word) => ["create", "job-controller"].includes(word));
  assert.deepEqual([shown(11), shown(20)], [["job-controller", "create"], []]);
});

test("long node names that differ only at the end keep their end", () => {
  const words = clusterWords(["production-pool-europe-west-1", "production-pool-europe-west-2", "c"], []);
  assert.equal(words.filter((word) => /^….*west-[12]$/.test(word)).length, 2);
});
