// A recorded run: which moments it has, what is true at each of them, and what led to what.
//
// A run is told in beats, one for each narrated line. Beats take their time on the screen however little passed
// between them, and silence passes quickly however long it was. The timeline is to scale: each beat stands at its
// time, or just behind the one before it, so a crowd of them borrows a little from the silence that follows.

import { restore } from "./objects.js";

const BEAT_SECONDS = 2.2; // on the screen
const LANDING_SECONDS = 0.6; // until the message has arrived and the picture changes
const SILENCE_PACE = 30; // seconds of the run in one on the screen
const SILENCE_SECONDS_MAX = 12;
const NOTABLE_SILENCE_SECONDS = 4;
const BEAT_WIDTH = 0.006, BEATS_SHARE_MAX = 0.15; // of the width of the timeline
const ASIDE = new Set(["say", "ask", "met", "failed", "before"]);
const BY_NUMBER = new Intl.Collator("en", { numeric: true }); // node-2 before node-10.

export class Run {
  constructor(data) {
    Object.assign(this, data);
    restore(this.changes);
    this.isNode = new Set(this.changes.filter((change) => change.kind === "Node").map((change) => change.key));
    this.#tell();
    this.#place();
    this.#scale();
    this.#draw();
    this.nodes = [...this.isNode].map((key) => ({ key, zone: this.pictures.findLast(({ nodes }) => nodes.has(key))?.nodes.get(key).zone ?? "" }));
    this.nodes.sort((a, b) => BY_NUMBER.compare(a.key, b.key));
  }

  #tell() {
    this.beats = [];
    this.lines = this.lines.map((line, number) => ({ seconds: 0, actor: "", because: "", objects: [], revisions: [], reasons: [], nodes: [], ...line, number }));
    for (const line of this.lines) {
      const isAside = ASIDE.has(line.style) || (line.style === "output" && !line.actor);
      const last = this.beats.at(-1);
      line.isLike &&= Boolean(last);
      if (line.isLike) last.lines.push(line);
      else if (!isAside) this.beats.push({ number: this.beats.length, line, lines: [line], t: line.seconds, changes: [] });
      line.beat = this.beats.length - (line.style === "say" ? 0 : 1);
    }
    this.isEmpty = !this.beats.length;
    if (this.isEmpty) this.beats.push({ number: 0, line: this.lines[0], lines: [this.lines[0]], t: 0, changes: [] });
    for (const line of this.lines) line.beat = Math.min(this.beats.length - 1, Math.max(0, line.beat));
  }

  // Gives every change the beat in which it is shown: that of its own line, or the last before it.
  #place() {
    const told = new Map(this.beats.flatMap((beat) => beat.lines.flatMap((line) => line.revisions.map((revision) => [revision, beat]))));
    const latest = new Map(); // An object never goes back in time.
    this.beatOf = new Map(); // Revision -> beat
    for (const change of this.changes) {
      if (change.initial) { change.beat = -1; continue; }
      const isBefore = (beat) => beat.t <= change.t + 0.0005;
      const command = () => change.by === "kubectl" && this.beats.findLast((beat) => beat.line.style === "step" && isBefore(beat));
      const beat = told.get(change.rev) ?? (command() || this.beats.findLast(isBefore)) ?? this.beats[0];
      change.beat = Math.max(beat.number, latest.get(change.key) ?? 0);
      latest.set(change.key, change.beat);
      this.beats[change.beat].changes.push(change);
      if (!this.beatOf.has(change.rev)) this.beatOf.set(change.rev, this.beats[change.beat]);
    }
  }

  #scale() {
    const count = this.beats.length, first = this.beats[0].t, lasts = this.end - first;
    const width = lasts > 0 ? Math.min(BEAT_WIDTH, BEATS_SHARE_MAX / count) : 1 / count;
    let film = 0, x = 0;
    this.knots = [];
    this.beats.forEach((beat, number) => {
      const until = Math.max(beat.t, this.beats[number + 1]?.t ?? this.end);
      beat.from = film;
      x = Math.max(x, Math.min((beat.t - first) / (lasts || 1), 1 - (count - number) * width));
      this.knots.push({ film, x, t: beat.t });
      film += BEAT_SECONDS;
      x += width;
      beat.to = film;
      this.knots.push({ film, x, t: beat.t });
      film += Math.min(SILENCE_SECONDS_MAX, (until - beat.t) / SILENCE_PACE);
    });
    this.length = film;
    this.knots.push({ film, x: 1, t: this.end });
  }

  #between(from, to, value) {
    const after = this.knots.findIndex((knot) => knot[from] >= value);
    if (after <= 0) return after < 0 ? this.knots.at(-1)[to] : this.knots[0][to];
    const [a, b] = [this.knots[after - 1], this.knots[after]];
    return a[to] + ((b[to] - a[to]) * (value - a[from])) / (b[from] - a[from] || 1);
  }

  // Where a moment of the film stands on the timeline, from 0 to 1, and back.
  x(film) { return this.#between("film", "x", film); }
  filmAtX(x) { return this.#between("x", "film", x); }

  // The film's moment at which everything up to `t` has happened.
  filmAt(t) {
    const beat = this.beats.findLast((candidate) => candidate.t <= t + 0.0005) ?? this.beats[0];
    const next = this.beats[beat.number + 1];
    if (t - beat.t < 0.5) return beat.to - 0.01;
    return beat.to + ((next?.from ?? this.length) - beat.to) * Math.min(1, (t - beat.t) / ((next?.t ?? this.end) - beat.t));
  }

  // What the page shows at a moment of the film.
  at(film) {
    const beat = this.beats.findLast((candidate) => candidate.from <= film) ?? this.beats[0];
    const isOver = film >= this.length - 0.02;
    const t = isOver ? this.end : this.#between("film", "t", film);
    const hasLanded = film >= beat.from + LANDING_SECONDS;
    const isSilent = film > beat.to && (this.beats[beat.number + 1]?.t ?? this.end) - beat.t > NOTABLE_SILENCE_SECONDS;
    return { film, t, beat, hasLanded, isSilent, isOver, picture: this.pictures[hasLanded ? beat.number + 1 : beat.number] };
  }

  // Everything that is true before the first beat, and after each. What that is, kubesim/history/picture.py has
  // worked out: changes and lines bring the entries that they replace, and here they are only collected.
  #draw() {
    const entries = new Map(Object.entries(this.shown)), turns = new Map();
    const lines = Map.groupBy(this.lines, (line) => line.beat);
    this.pictures = [this.#after({ number: -1, revision: 0, objects: new Map() }, this.changes.filter((change) => change.initial), entries)];
    for (const beat of this.beats) {
      for (const { shows = {}, turn } of [...beat.changes, ...(lines.get(beat.number) ?? [])]) {
        for (const [key, entry] of Object.entries(shows)) {
          if (turn < turns.get(key)) continue; // A line gathers changes, so a beat may be ahead of the next.
          turns.set(key, turn);
          if (entry) entries.set(key, entry);
          else entries.delete(key);
        }
      }
      this.pictures.push(this.#after(this.pictures.at(-1), beat.changes, entries));
    }
  }

  #after(before, changes, entries) {
    const objects = changes.length ? new Map(before.objects) : before.objects;
    for (const change of changes) {
      if (change.object) objects.set(change.key, change);
      else objects.delete(change.key);
    }
    const revision = changes.reduce((latest, change) => Math.max(latest, change.rev ?? 0), before.revision);
    const sorts = Map.groupBy(entries, ([key, entry]) => objects.has(key) && entry.type), all = (type) => new Map(sorts.get(type));
    const allPods = all("Pod"), services = new Map([...all("Service").keys()].map((key) => [key, []]));
    for (const { service, pods } of all("Slice").values()) services.get(service)?.push(...pods);
    const { ready = 0, wanted = 0, off, headline = {} } = entries.get("Cluster") ?? {};
    return { number: before.number + 1, objects, revision, off: new Set(off), nodes: all("Node"), allPods, pods: new Map([...allPods].filter(([key]) => !key.startsWith("Pod kube-"))), services, ready, wanted, headline };
  }

  // The beat that led to a line, if it is known. What fell silent goes back to the fault that struck it, and what a
  // kubelet does with a Pod to what it did before.
  causeOf(line) {
    const known = line.reasons.map((revision) => this.beatOf.get(revision)).filter((beat) => beat && beat.number < line.beat);
    if (known.length || ["fault", "step"].includes(line.style)) return known.at(-1);
    const last = (isCause) => this.beats.findLast((beat) => beat.number < line.beat && beat.lines.some(isCause));
    if (line.actor === "kubectl") return last((other) => other.style === "step");
    if (line.nodes.length) return last((other) => ["fault", "warning"].includes(other.style) && !other.revisions.length && other.nodes.some((node) => line.nodes.includes(node)));
    return line.actor.includes("kubelet") ? last((other) => other.objects.includes(line.objects[0])) : undefined;
  }

  // A line's causes back to the first, oldest first.
  causesOf(line) {
    const chain = [];
    for (let beat = this.causeOf(line); beat; beat = this.causeOf(beat.line)) chain.unshift(beat);
    return chain;
  }

  // What is told of an object up to a beat.
  lifeOf(key, beat = Infinity) {
    return this.lines.filter((line) => line.beat <= beat && !ASIDE.has(line.style) && (line.objects.includes(key) || line.nodes.includes(key)));
  }

  // The object after its last change up to a beat.
  changeOf(key, beat) {
    return this.changes.findLast((change) => change.key === key && change.beat <= beat);
  }
}
