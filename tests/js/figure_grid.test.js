// @ts-check
// The texts of the grid of workloads. `make js` runs this file with `node --test`.

import assert from "node:assert/strict";
import { test } from "node:test";

import "./fake_page.js";
import { drawCluster } from "../../kubesim/web/page/figures/whole_cluster/figure.js";
import { briefNames } from "../../kubesim/web/page/figures/whole_cluster/grid_names.js";
import { allShapes, widthOf } from "../../kubesim/web/page/figures/shapes.js";

/** The room for each text of a grid with one node for each of the `zones`. */
function textsOf({
  name = "web",
  namespace = "default",
  zones = ["", "", ""],
  width = 1350,
  prefix = "node-",
  verdicts = {},
  cells = {},
  more = {},
}) {
  const node = { status: "Ready", machine: "running", pods: [], details: {}, link: {} };
  const nodes = zones.map((zone, place) => ({ ...node, key: `Node ${place}`, name: prefix + place, zone, place }));
  const row = { namespace, count: "0/1", verdict: "down" };
  const rows = [name, ..."abc"].map((each) => ({
    ...row,
    cells: each === name ? cells : {},
    key: `Deployment ${namespace}/${each}`,
    name: each,
  }));
  const grid = { rows, total: rows.length, verdicts };
  const components = { apiserver: { link: {} }, etcd: { link: {} } };
  const state = { components, objects: [], nodes, plan: { zones, isLive: true }, grid, ...more };
  const { shapes } = drawCluster(state, { now: 0, messages: [], isNarrow: false, room: { width, height: 680 } });
  return new Map(
    allShapes(shapes).flatMap(({ children, fit }) => (typeof children === "string" ? [[children, fit]] : [])),
  );
}

test("zones of different widths have labels of the same form", () => {
  const zones = [..."aaabbbbccc"].map((letter) => `eu-west-1${letter}`);
  for (let width = 600; width < 1400; width += 20) {
    const labels = [...textsOf({ zones, width }).keys()].filter((words) => /1[abc]$/.test(words));
    assert.deepEqual([labels.length, new Set(labels.map((words) => words.slice(0, -1))).size], [3, 1], labels.join());
  }
});

test("a long name takes the room that the nodes do not need", () => {
  const name = "workshopmanagementeventhandler";
  assert.ok(Number(textsOf({ name }).get(name)) >= widthOf(name, 14));
});

test("a node's name is not cut to make room for its status", () => {
  for (let width = 1100; width < 1500; width += 20)
    assert.ok(textsOf({ prefix: "minikube-m0", width }).has("minikube-m02"), String(width));
});

test("the only namespace is named, unless it is the default one", () => {
  assert.ok(textsOf({ namespace: "shop" }).has("4 workloads in shop"));
  assert.ok(textsOf({}).has("4 workloads"));
});

test("the summary counts failing Jobs and stuck rollouts", () => {
  const texts = [...textsOf({ verdicts: { failing: 2, stuck: 1 } }).keys()];
  assert.deepEqual(
    texts.filter((words) => /failing|stuck|none/.test(words)),
    ["2 failing", "1 stuck"],
  );
});

test("failed nodes without a column are counted in every layout", () => {
  const more = { otherNodes: ["+9 nodes", "7 Ready", "2 powered off", "20 Pods"] };
  for (const width of [600, 1350]) assert.ok(textsOf({ more, width }).has("2 powered off"));
});

test("the legend explains only the marks that are drawn", () => {
  const view = { key: "Pod default/a", letter: "A", state: "terminating", caption: "Terminating", colour: 1 };
  assert.ok(textsOf({ cells: { "": { pods: [], tallies: [[view, 1]] } } }).has("terminating"));
  assert.ok(!textsOf({}).has("terminating"));
});

test("a short name keeps what tells it from the others", () => {
  const briefsOf = (names = "") => [...briefNames(names.split(" ")).values()].join(" ");
  assert.equal(briefsOf("my-shop-cart my-shop-checkout web"), "…cart …checkout web");
  assert.equal(briefsOf("app-eu-db-main app-eu-db-copy app-us-db-main"), "…eu…main …eu…copy …us-db-main");
  assert.equal(
    briefsOf("blue-shop-api blue-shop-db green-shop-api green-shop-db"),
    "blue…api blue…db green…api green…db",
  );
  assert.equal(briefsOf("workshopmanagementapi workshopmanagementevents"), "…ntapi …ntevents");
  assert.equal(briefsOf("prometheus-stack prometheus-stack-operator"), "…stack …operator");
});
