// The whole run from left to right: a lane for each node with its Pods and for each load, faults and expectations.

import { make, mark } from "../shared/dom.js";
import { nameOf } from "./objects.js";
import { componentsOf } from "./run.js";
import { clock, span } from "../shared/words.js";

const LANES_MAX = 8; // More nodes are drawn by zone, and only a few of those that a fault struck by themselves.
const PART_LABELS = { clients: "clients", "controller-manager": "controllers", scheduler: "scheduler" };
const STRUCK_MAX = 3;
const SILENCE_SECONDS_MIN = 30; // From so long on a silence is named.
const STATE_NAMES = { running: "Ready", waiting: "starting", unknown: "not ready", failed: "stopped", ending: "Terminating" };
const STATES = Object.keys(STATE_NAMES);
const barOf = (sign) => (sign === "believed" ? "running" : sign); // The lane shows that the node is powered off.
const BAR_MAX = 7, GAP = 2, PAD = 4, AXIS = 34, LANES_HEIGHT = 96, PART_HEIGHT = 11; // Like all numbers here sixteenths of a rem, so that the drawing grows with the text.
const SHARE_HEIGHT = 30, SENDING_HEIGHT = 3;
const sixteenth = () => parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;

export class Timeline {
  constructor(root, run, requests) {
    this.root = root;
    this.run = run;
    this.requests = requests;
    this.drawing = make("svg", { class: "lanes", "aria-hidden": "true" });
    this.labels = make("div", { class: "labels" });
    root.append(this.labels, this.drawing);
    new ResizeObserver(() => requestAnimationFrame(() => this.draw())).observe(root);
  }

  #end(beat) { return this.run.x(this.run.beats[beat].to - 1.2); }

  draw() {
    const width = this.drawing.clientWidth / sixteenth();
    if (!width || width === this.width) return;
    this.width = width;
    this.drawing.replaceChildren(this.#patterns());
    this.labels.replaceChildren();
    const { nodes } = this.run;
    const isMany = nodes.length > LANES_MAX;
    const struck = new Set(isMany ? this.run.lines.flatMap((line) => (line.revisions.length ? [] : line.nodes)) : []);
    const named = isMany ? nodes.filter(({ key }) => struck.has(key)).slice(0, STRUCK_MAX) : nodes;
    const lanes = [...this.#partLanes(), ...this.#nodeLanes(named), ...(isMany ? this.#zoneLanes(nodes) : []), ...this.#requestLanes()];
    let y = AXIS;
    for (const lane of lanes) {
      this.#lane(lane, y);
      y += lane.height + 3;
    }
    this.#axis(y);
    this.drawing.setAttribute("viewBox", `0 0 ${width} ${y}`);
    this.drawing.style.blockSize = `${y / 16}rem`;
  }

  // When which part of the control plane, or you, did something. A recording of a real cluster knows only the clients.
  #partLanes() {
    const lanes = Object.entries(PART_LABELS).map(([part, label]) => {
      const dots = this.run.beats.filter((beat) => componentsOf(beat).includes(part));
      return { label, bars: [], dots, height: PART_HEIGHT };
    });
    return lanes.filter(({ dots }) => dots.length);
  }

  // For each load, a line while it sends requests, and above that the share that failed.
  #requestLanes() {
    const x = (t) => this.run.x(this.run.playheadAt(t));
    const base = PAD + SHARE_HEIGHT;
    return this.requests.map(({ name, periods }) => {
      const bars = periods.flatMap(({ from, to, sent, failed }) => {
        const label = `${clock(from)} to ${clock(to)}: ${failed} of ${sent} requests failed`;
        const common = { label, from: x(from), to: x(to), isArea: true };
        const line = { ...common, state: "running", y: base, height: SENDING_HEIGHT };
        const height = (failed / sent) * SHARE_HEIGHT;
        return failed ? [line, { ...common, state: "failed", y: base - height, height }] : [line];
      });
      return { label: name, bars, height: base + SENDING_HEIGHT + PAD, lineAt: PAD };
    });
  }

  #patterns() {
    const hatch = (id) => make("pattern", { id, width: 5, height: 5, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" }, make("rect", { width: 2.5, height: 5, class: id }));
    return make("defs", {}, hatch("hatch"));
  }

  // Who stood where, when, in which state: one piece for each change.
  #pieces(nodes) {
    const wanted = new Set(nodes.map(({ key }) => key));
    const pieces = [];
    const open = new Map();
    const close = (name, x) => { const piece = open.get(name); if (piece) { piece.to = x; if (x > piece.from) pieces.push(piece); open.delete(name); } };
    this.run.beats.forEach((_, number) => {
      const { pods } = this.run.pictures[number + 1];
      const x = this.#end(number);
      for (const [name, { node, sign, letter, caption }] of pods) {
        if (node && !wanted.has(node)) continue;
        const state = barOf(sign);
        const now = open.get(name);
        if (now?.node === node && now?.caption === caption && now?.state === state) continue;
        close(name, x);
        if (node) open.set(name, { name, node, state, letter, caption, from: x });
      }
      for (const name of [...open.keys()]) if (!pods.has(name)) close(name, x);
    });
    for (const name of [...open.keys()]) close(name, 1);
    return pieces;
  }

  #nodeLanes(nodes) {
    const pieces = this.#pieces(nodes);
    const lanes = nodes.map(({ key }) => {
      const here = pieces.filter((piece) => piece.node === key);
      return { key, here, rows: [...new Set(here.map((piece) => piece.name))] };
    });
    const count = lanes.reduce((sum, { rows }) => sum + Math.max(1, rows.length), 0);
    const row = Math.max(3, Math.min(BAR_MAX + GAP, (LANES_HEIGHT - lanes.length * 2 * PAD) / count)), bar = row * 0.78;
    return lanes.map(({ key, here, rows }) => {
      const bars = here.map((piece) => ({ ...piece, y: PAD + rows.indexOf(piece.name) * row, height: bar }));
      return { label: nameOf(key), nodes: [key], bars, height: 2 * PAD + Math.max(1, rows.length) * row };
    });
  }

  // Many nodes: how many of a zone's Pods are in which state.
  #zoneLanes(nodes) {
    const zones = Map.groupBy(nodes, (node) => node.zone);
    const height = 34;
    return [...zones].map(([zone, members]) => {
      const home = new Set(members.map((node) => node.key));
      const counts = this.run.beats.map((_, number) => {
        const found = Object.fromEntries(STATES.map((state) => [state, 0]));
        for (const pod of this.run.pictures[number + 1].pods.values()) if (home.has(pod.node) && barOf(pod.sign) in found) found[barOf(pod.sign)] += 1;
        return found;
      });
      const most = Math.max(1, ...counts.map((count) => STATES.reduce((sum, state) => sum + count[state], 0)));
      const same = (a, b) => Boolean(a) && STATES.every((state) => a[state] === b[state]);
      const changed = counts.map((count, number) => ({ count, number })).filter(({ count, number }) => !same(counts[number - 1], count));
      const bars = changed.flatMap(({ count, number }, order) => {
        let y = height;
        const [from, to] = [this.#end(number), order + 1 < changed.length ? this.#end(changed[order + 1].number) : 1];
        return STATES.filter((state) => count[state]).map((state) => {
          const size = (count[state] / most) * (height - 4);
          y -= size;
          return { label: `${count[state]} Pod${count[state] === 1 ? "" : "s"}, ${STATE_NAMES[state]}`, state, from, to, y, height: size, isArea: true };
        });
      });
      return { label: zone ? `zone ${zone}` : "all nodes", nodes: [...home], bars, height };
    });
  }

  #lane({ label, nodes = [], bars, dots = [], height, lineAt = height / 2 }, y) {
    const place = make("div", { class: "label" }, label);
    place.style.insetBlockStart = `${y / 16}rem`;
    place.style.blockSize = `${height / 16}rem`;
    this.labels.append(place);
    const lane = make("g", { transform: `translate(0 ${y})` });
    if (nodes.length) this.#ground(lane, nodes, height);
    else lane.append(make("line", { x1: 0, x2: this.width, y1: lineAt, y2: lineAt, class: "tick" }));
    for (const beat of dots) {
      lane.append(make("circle", { cx: this.#end(beat.number) * this.width, cy: height / 2, r: 3, class: "act" }, make("title", {}, `${clock(beat.t)} ${beat.line.text}`)));
    }
    for (const bar of bars) {
      const x = bar.from * this.width;
      const inset = bar.isArea ? 0 : bar.state.startsWith("end") ? bar.height / 3 : 0;
      lane.append(make("rect", { x, y: bar.y + inset, width: Math.max(1.5, bar.to * this.width - x - (bar.isArea ? 0 : 1)), height: Math.max(1, bar.height - 2 * inset), rx: bar.isArea ? 0 : 2, class: `bar is-${bar.state}${bar.isArea ? " is-area" : ""}` }, make("title", {}, bar.label ?? `${bar.letter} ${nameOf(bar.name)}, ${bar.caption}`)));
    }
    this.drawing.append(lane);
  }

  // A machine without power loses its ground.
  #ground(lane, nodes, height) {
    let from = 0, isDark = false;
    for (const beat of [...this.run.beats, undefined]) {
      const isOff = beat ? nodes.every((node) => this.run.pictures[beat.number + 1].off.has(node)) : !isDark;
      if (isOff === isDark) continue;
      const to = beat ? this.#end(beat.number) : 1;
      lane.append(make("rect", { x: from * this.width, width: Math.max(0, (to - from) * this.width), height, class: isDark ? "ground is-dark" : "ground" }));
      [from, isDark] = [to, isOff];
    }
  }

  #faultsAt(t) {
    const faults = this.run.lines.filter((line) => line.style === "fault" && line.seconds === t);
    return faults.length > 1 ? `${faults.length} faults` : faults[0].text;
  }

  #silence(seconds, from, to) {
    const text = `idle for ${span(seconds)}`;
    if (seconds >= SILENCE_SECONDS_MIN && to - from > 8 * text.length) this.drawing.append(make("text", { x: (from + to) / 2, y: 12, class: "hour is-silence" }, text));
  }

  // Moments with their time, beats as ticks, faults as flags, expectations as checks.
  #axis(bottom) {
    const { run, width } = this;
    let free = -Infinity, lastEnd = 0;
    for (const beat of run.beats) {
      const x = run.x(beat.from) * width;
      this.drawing.append(make("line", { x1: x, x2: x, y1: AXIS - 8, y2: AXIS - 4, class: "tick" }));
      const before = run.beats[beat.number - 1];
      if (before?.t !== beat.t) lastEnd = Math.max(0, free);
      if (before && beat.line.style !== "fault") this.#silence(beat.t - before.t, Math.max(free, run.x(before.to) * width), x);
      if ((!before || beat.t - before.t > 15) && x > free && x + 7 * clock(beat.t).length < width) {
        this.drawing.append(make("text", { x, y: 12, class: "hour" }, clock(beat.t)), make("line", { x1: x, x2: x, y1: 16, y2: AXIS - 4, class: "tick" }));
        free = x + 7 * clock(beat.t).length + 10;
      }
      if (beat.line.style === "fault") {
        const at = this.#end(beat.number) * width;
        const text = this.#faultsAt(beat.t);
        if (beat.t !== before?.t && x - 7.5 * text.length > lastEnd) {
          this.drawing.append(make("text", { x: x - 6, y: 12, class: "hour is-fault" }, text));
          free = Math.max(free, x);
        }
        this.drawing.append(make("line", { x1: at, x2: at, y1: AXIS - 4, y2: bottom - 4, class: "fault" }));
      }
    }
    if (width - 70 > free) this.drawing.append(make("text", { x: width, y: 12, class: "hour is-end" }, clock(run.end)));
    for (const line of run.lines.filter((candidate) => ["met", "failed"].includes(candidate.style))) {
      const beat = run.beats[Math.max(0, line.beat)];
      const x = (line.seconds - beat.t > 1 ? run.x(run.playheadAt(line.seconds)) : run.x(beat.to - 0.4)) * width;
      const sign = mark(line.style);
      for (const [name, value] of Object.entries({ x: x - 6, y: 15, width: 12, height: 12 })) sign.setAttribute(name, value);
      sign.append(make("title", {}, `${line.text} (${clock(line.seconds)})`));
      this.drawing.append(sign);
    }
  }
}
