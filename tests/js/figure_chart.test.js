// @ts-check
// The geometry of charts, and how the figure `chart` follows the clock.

import assert from "node:assert/strict";
import { test } from "node:test";

import { drawChart } from "../../kubesim/web/page/figures/chart/figure.js";
import { allShapes } from "../../kubesim/web/page/figures/shapes.js";
import { clip, cornersOf, spread } from "../../kubesim/web/page/shared/chart_geometry.js";

/** @import { Plot } from "../../kubesim/web/page/figures/chart/types.js" */
/** @import { Point } from "../../kubesim/web/page/figures/types.js" */

/** @param {Record<number, number>} values By time. @returns {Point[]} */
const points = (values) => Object.entries(values).map(([time, value]) => [Number(time), value]);

/** The labels that have a value. @param {Omit<Plot, "title" | "top">} plot @param {number} now */
function labelsAt(plot, now) {
  const chart = { title: "", plots: [{ title: "", top: 1, ...plot }] };
  const shapes = allShapes(drawChart(chart, { now, messages: [], isNarrow: false }).shapes);
  return shapes.map(({ children }) => String(children)).filter((words) => words.includes(": "));
}

test("a line is cut at both ends of a period", () => {
  assert.deepEqual(clip(points({ 0: 0, 10: 100 }), { from: 2, until: 5 }), points({ 2: 20, 5: 50 }));
  assert.deepEqual(clip(cornersOf(points({ 0: 1 }), { until: 1 }), { from: 2, until: 5 }), []);
});

test("labels move apart, and stay above the axis", () => {
  assert.deepEqual(spread([0, 0, 95, 100], 20, 100), [0, 20, 80, 100]);
});

test("a stacked Pod is labelled with its own memory at the present time", () => {
  const layer = /** @type {const} */ ({ style: "stacked", colour: "pod-1" });
  const series = [
    { ...layer, label: "system", points: points({ 0: 100 }), slope: 0 },
    { ...layer, label: "Pod A", points: points({ 0: 110 }), slope: 2 },
  ];
  assert.deepEqual(labelsAt({ series, unit: "Mi" }, 20), ["Pod A: 50Mi", "system: 100Mi"]);
});

test("a window marks the highest value that it still covers", () => {
  /** @type {Plot["series"]} */
  const series = [
    { label: "", part: "needed", style: "dashed", colour: "text", points: points({ 0: 9, 10: 5, 20: 1 }) },
  ];
  const bands = [{ label: "window", seconds: 30, peakOf: "needed" }];
  assert.deepEqual(
    [35, 45].flatMap((now) => labelsAt({ series, bands }, now)),
    ["highest: 9", "highest: 5"],
  );
});

/** The texts of a quota's card, which has room for five Pods. @param {any[]} states */
function cardWords(states, missingPods = 0) {
  const pod = { suffix: "", caption: "", colour: 1 };
  const pods = states.map((state, index) => ({ ...pod, key: `Pod ${index}`, letter: state, state }));
  const cards = [{ key: "web", title: "web", pods, missingPods }];
  const { shapes } = drawChart({ title: "", layout: "quota", cards }, { now: 0, messages: [], isNarrow: false });
  return allShapes(shapes).map(({ children }) => children);
}

test("a full card shows a failing Pod before ready or completed ones", () => {
  for (const state of ["ready", "completed"])
    assert.ok(cardWords([...Array(6).fill(state), "stopped"]).includes("stopped"), state);
});

test("a card counts the missing Pods if their places do not fit", () => {
  const isCounted = [2, 5].map((count) => cardWords(Array(count).fill("ready"), 3).includes("3 missing"));
  assert.deepEqual(isCounted, [false, true]);
});

test("a Pod's letter is written only into an area that no other Pod shares", () => {
  /** @param {string[]} letters */
  const written = (letters) => {
    const area = /** @type {const} */ ({ style: "area", colour: "pod-1", points: points({ 0: 10 }), slope: 0 });
    const series = letters.map((letter) => ({ ...area, label: `Pod ${letter}`, letter }));
    const chart = { title: "", plots: [{ title: "", top: 10, series }] };
    const shapes = allShapes(drawChart(chart, { now: 60, messages: [], isNarrow: false }).shapes);
    return shapes.filter(({ key }) => key.startsWith("letter ")).map(({ children }) => children);
  };
  assert.deepEqual([written(["A"]), written(["A", "B"])], [["A"], []]);
});
