// @ts-check
// A recorded run: its moments, the state at each of them, and what caused what.
//
// A run is a sequence of beats, one for each narration line. Stepping stops at each beat, and at each step of the open
// component, such as a reconcile. A playhead is a position on a scale where all beats have the same length and idle
// periods are shortened. The timeline of a comparison and the URL parameter `at` use it.

/** @import { Beat, Change, Moment, Picture, Row, Step } from "./types.js" */
/** @import { Position } from "../time/time_types.js" */

import { countBefore, History } from "./history.js";
import { restore } from "./objects.js";

const BEAT_SECONDS = 2.2; // Of the playhead.
const SILENCE_PACE = 30; // Seconds of the run per second of the playhead.
const SILENCE_SECONDS_MAX = 12;
const NOTABLE_SILENCE_SECONDS = 4;
const SAME_TIME_SECONDS = 0.0005;
const END_OF_TURN = 0.99; // After all stops of that turn.
const ASIDE = new Set(["say", "ask", "met", "failed", "before"]);
const BY_NUMBER = new Intl.Collator("en", { numeric: true }); // node-2 before node-10.
const LINE = { seconds: 0, turn: 0, actor: "", because: "", objects: [], revisions: [], causedBy: [], nodes: [] };

/** @typedef {{playhead: number, x: number, t: number}} Knot A comparison sets `x`. */
/** @typedef {{position: number, step?: Step, beat: Beat}} Stop The whole part of `position` is a turn. */

/** The position of a beat among the stops: after its own writes. @param {Beat} beat */
function positionOf(beat) {
  const turn = Math.min(beat.last, Math.max(beat.first, beat.writes.at(-1)?.turn ?? 0));
  return turn + (beat.number + 1) / 2 ** 20;
}

/** Replaces the steps of each group with its main step, which takes over their writes. @param {Step[]} steps */
function mergeGroups(steps) {
  const merged = [...Map.groupBy(steps, (step) => step.group || step).values()].map((group) => {
    const main = group.reduce((best, step) => ((step.rank ?? 0) > (best.rank ?? 0) ? step : best));
    const writes = group.flatMap((step) => step.writes).sort((a, b) => a.turn - b.turn);
    return { ...main, writes, related: group.filter((step) => step !== main) };
  });
  // A step with a negative rank has no text. It can remain after a busy cluster has dropped the rest of its group.
  return merged.filter(({ rank = 0 }) => rank >= 0).sort((a, b) => a.turn - b.turn);
}

/** The components that act in a beat. @param {Beat} beat @returns {string[]} */
export function componentsOf(beat) {
  const lines = beat.line.style === "fault" ? [] : beat.lines;
  const components = (beat.writes.length ? beat.writes : lines).map((each) => each.component);
  return [...new Set(components)].filter(Boolean);
}

/** A narration line as a sentence. A line about heartbeats lacks its subject. @param {any} line @returns {string} */
export const textOfLine = ({ type, actor, text }) => (type?.startsWith("heartbeat_") ? `${actor} ${text}` : text);

/** What happens at a moment. @param {Moment} moment */
export const textOfMoment = ({ step, beat }) => step?.what ?? textOfLine(beat.line);

export class Run {
  /** @type {Beat[]} */ beats = [];
  /** @type {Knot[]} */ knots = [];
  /** @type {Map<number, any>} */ #linesByTurn;
  /** @type {Map<string, Stop[]>} */ #stops = new Map();
  /** @type {Picture[] | undefined} */ #pictures;
  /** @type {number} */ #droppedUntil;
  isEmpty = false;
  length = 0; // The playhead at the end.

  /** @param {any} data See kubesim/web/run_data.py. */
  constructor(data) {
    /** @type {string} */ this.title = data.title;
    /** @type {number} */ this.seed = data.seed;
    /** @type {number} */ this.end = data.end;
    /** @type {number} The age in seconds at which a heartbeat is overdue. */ this.silentAfter = data.silentAfter;
    this.#droppedUntil = data.droppedUntil ?? -1;
    this.shown = data.shown;
    this.rules = data.rules;
    /** @type {Record<string, number> | undefined} Of a running cluster. */ this.heartbeats = data.heartbeats;
    /** @type {Change[]} */ this.changes = data.changes;
    /** @type {any[]} */ this.lines = [...data.lines].map((line, number) => ({ ...LINE, ...line, number }));
    for (const line of this.lines) line.t = line.seconds;
    restore(this.changes);
    const later = this.changes.filter((change) => !change.initial);
    const initial = [
      { turn: 0, t: 0, shows: data.shown, views: data.views },
      ...this.changes.filter((each) => each.initial),
    ];
    const narrated = this.lines.filter((line) => !line.isStop);
    this.#linesByTurn = new Map(narrated.map((line) => [line.turn, line]));
    this.history = new History(initial, [...later, ...narrated, ...(data.details ?? [])]);
    this.byRevision = Map.groupBy(later, (change) => change.rev);
    this.#groupLines();
    this.#placeChanges();
    this.#scale();
    this.steps = this.#collectSteps(Map.groupBy(later, (change) => change.decided));
  }

  /** Before the first beat, and then at the end of each beat. In a large cluster, computing them all takes long. */
  get pictures() {
    const start = Math.max(0, this.beats[0].first - 1);
    this.#pictures ??= [this.history.at(start), ...this.beats.map((beat) => this.history.at(beat.last))];
    return this.#pictures;
  }

  /** Whether the picture at a time is true. A busy cluster drops its oldest rows. @param {number} t */
  hasPictureAt(t) {
    return t > this.#droppedUntil + SAME_TIME_SECONDS;
  }

  /** All nodes of the run, with their zones. */
  get nodes() {
    const nodes = new Set(this.changes.filter((change) => change.kind === "Node").map((change) => change.key));
    return [...nodes].sort(BY_NUMBER.compare).map((key) => {
      const zone = this.history.lastEntry(key, Infinity)?.zone ?? "";
      return { key, zone };
    });
  }

  /**
   * The change with a revision. Revisions repeat after an etcd restore, so it is the one nearest to the time `t`.
   * @param {number} revision @param {number} t
   */
  writeOf(revision, t) {
    return this.byRevision.get(revision)?.reduce((a, b) => (Math.abs(a.t - t) < Math.abs(b.t - t) ? a : b));
  }

  #groupLines() {
    const add = (/** @type {any} */ line) => {
      const placement = { first: 0, last: 0, changes: [], writes: [], from: 0, to: 0 };
      this.beats.push({ number: this.beats.length, line, lines: [line], t: line.seconds, ...placement });
    };
    for (const line of this.lines) {
      const isAside = ASIDE.has(line.style) || (line.style === "output" && !line.actor);
      const last = this.beats.at(-1);
      line.isLike &&= Boolean(last);
      if (line.isLike) last?.lines.push(line);
      else if (!isAside) add(line);
      line.beat = this.beats.length - (line.style === "say" ? 0 : 1);
    }
    this.isEmpty = !this.beats.length;
    if (this.isEmpty) add({ ...this.lines[0], seconds: 0 });
    for (const line of this.lines) line.beat = Math.min(this.beats.length - 1, Math.max(0, line.beat));
  }

  // Divides the turns among the beats. A beat begins with the first change that it describes.
  #placeChanges() {
    let first = 0;
    for (const beat of this.beats) {
      const revisions = new Set(beat.lines.flatMap((line) => line.revisions));
      beat.writes = [...revisions].flatMap((revision) => this.writeOf(revision, beat.t) ?? []);
      beat.writes.sort((a, b) => a.turn - b.turn);
      const ownTurn = Math.min(beat.line.turn, this.history.turnAt(beat.t + SAME_TIME_SECONDS) + 1);
      first = Math.max(first, Math.min(ownTurn, beat.writes[0]?.turn ?? ownTurn));
      beat.first = first;
    }
    const described = new Set(this.beats.flatMap((beat) => beat.writes));
    const end = (this.history.rows.at(-1)?.turn ?? 0) + 1;
    for (const beat of this.beats) beat.last = Math.max(beat.first, (this.beats[beat.number + 1]?.first ?? end) - 1);
    for (const change of this.changes) {
      if (change.initial) continue;
      const beat = this.#beatAt(change.turn);
      const isCommand = beat.line.style === "step" && change.by === "kubectl";
      beat.changes.push(change);
      if (isCommand && !described.has(change)) beat.writes.push(change);
    }
  }

  /** @param {number} turn */
  #beatAt(turn) {
    return this.beats[countBefore(this.beats, (beat) => beat.last < turn)] ?? this.beats[this.beats.length - 1];
  }

  /**
   * Returns the steps by component. A step extends over the writes that carry it out: always over the first, and over
   * the others until the next step begins.
   * @param {Map<number | undefined, Change[]>} decided
   */
  #collectSteps(decided) {
    const all = this.history.rows.flatMap((/** @type {Row | Change} */ row) =>
      (row.steps ?? []).map((step) => {
        const own = "key" in row ? [row] : (step.revisions ?? []).flatMap((each) => this.writeOf(each, row.t) ?? []);
        return { ...step, t: row.t, turn: row.turn, writes: (step.decision && decided.get(step.decision)) || own };
      }),
    );
    const steps = Map.groupBy(mergeGroups(all), (step) => step.component);
    for (const own of steps.values()) {
      own.forEach((step, number) => {
        const next = own[number + 1]?.turn ?? Infinity;
        const last = step.writes.findLast(
          ({ turn, t }, place) => (!place || turn < next) && t - step.t < SAME_TIME_SECONDS,
        );
        step.turn = Math.max(step.turn, last?.turn ?? 0);
      });
      own.sort((a, b) => a.turn - b.turn);
    }
    return steps;
  }

  #scale() {
    let playhead = 0;
    for (const beat of this.beats) {
      beat.from = playhead;
      playhead += BEAT_SECONDS;
      beat.to = playhead;
      this.knots.push({ playhead: beat.from, x: 0, t: beat.t }, { playhead: beat.to, x: 0, t: beat.t });
      playhead += Math.min(SILENCE_SECONDS_MAX, this.#silenceAfter(beat) / SILENCE_PACE);
    }
    this.length = playhead;
    this.knots.push({ playhead, x: 1, t: this.end });
  }

  /** @param {Beat} beat */
  #silenceAfter(beat) {
    return Math.max(0, (this.beats[beat.number + 1]?.t ?? this.end) - beat.t);
  }

  /** @param {keyof Knot} from @param {keyof Knot} to @param {number} value */
  #interpolate(from, to, value) {
    const after = this.knots.findIndex((knot) => knot[from] >= value);
    if (after <= 0) return this.knots[after < 0 ? this.knots.length - 1 : 0][to];
    const a = this.knots[after - 1];
    const b = this.knots[after];
    return a[to] + ((b[to] - a[to]) * (value - a[from])) / (b[from] - a[from] || 1);
  }

  /** Where a playhead is on the timeline, from 0 to 1. @param {number} playhead */
  x(playhead) {
    return this.#interpolate("playhead", "x", playhead);
  }

  /** The playhead at which everything up to `t` has happened. @param {number} t */
  playheadAt(t) {
    const beat = this.beats.findLast((each) => each.t <= t + SAME_TIME_SECONDS) ?? this.beats[0];
    if (t - beat.t < 0.5) return beat.to - 0.01;
    const until = this.beats[beat.number + 1]?.from ?? this.length;
    return beat.to + (until - beat.to) * Math.min(1, (t - beat.t) / this.#silenceAfter(beat));
  }

  /** The moment at a playhead. @param {number} playhead @returns {Moment} */
  at(playhead) {
    const beat = this.beats.findLast((candidate) => candidate.from <= playhead) ?? this.beats[0];
    const isOver = playhead >= this.length - 0.005;
    const t = isOver ? this.end : this.#interpolate("playhead", "t", playhead);
    const isSilent = playhead > beat.to && this.#silenceAfter(beat) > NOTABLE_SILENCE_SECONDS;
    const reached = this.history.turnAt(Math.max(t, beat.t + (beat.line.lasted ?? 0)) + SAME_TIME_SECONDS);
    const turn = Math.min(beat.last, Math.max(reached, Math.floor(positionOf(beat))));
    const picture = this.history.at(isOver ? beat.last : turn);
    const stop = isSilent || isOver ? picture.turn + END_OF_TURN : positionOf(beat);
    return { t: Math.max(t, this.history.timeOf(turn)), beat, picture, stop, isSilent, isOver };
  }

  /** The moment at a position of the figure. @param {Position} position @returns {Moment} */
  momentAt({ seconds, revision = Infinity }) {
    const later = this.#changesAt(seconds).find((change) => change.rev > revision);
    const turn = later ? later.turn - 1 : this.history.turnAt(seconds + SAME_TIME_SECONDS);
    const beat = this.#beatAt(turn);
    return {
      t: seconds,
      beat,
      picture: this.history.at(turn),
      stop: turn + END_OF_TURN,
      isSilent: seconds - beat.t > NOTABLE_SILENCE_SECONDS,
      isOver: false,
    };
  }

  /** The position at which a figure shows a moment. @param {Moment} moment @returns {Position} */
  figurePosition({ t, picture }) {
    const seconds = Math.max(t, this.history.timeOf(picture.turn));
    const later = this.#changesAt(seconds).find((change) => change.turn > picture.turn);
    // A figure also counts the revisions of Events and Leases, which are no changes here.
    return later ? { seconds, revision: later.rev - 1 } : { seconds };
  }

  /** @param {number} seconds */
  #changesAt(seconds) {
    return this.changes.filter(({ t, initial }) => !initial && Math.abs(t - seconds) < SAME_TIME_SECONDS);
  }

  /** The stops while a component is open: its steps, and the beats that are not just one of them. @param {string} open */
  #stopsOf(open) {
    const steps = this.steps.get(open) ?? [];
    const stepped = new Set(steps.flatMap((step) => step.writes));
    const beats = this.beats.filter(({ writes }) => !writes.length || !writes.every((write) => stepped.has(write)));
    /** @type {Stop[]} */
    const stops = [
      ...steps.map((step) => ({ position: step.turn, step, beat: this.#beatAt(step.turn) })),
      ...beats.map((beat) => ({ position: positionOf(beat), beat })),
    ];
    return stops.sort((a, b) => a.position - b.position);
  }

  /**
   * The moment at the first stop after a position (direction 1), before it (-1), or from it on (0).
   * @param {string} open @param {number} position @param {number} direction @returns {Moment | undefined}
   */
  atStop(open, position, direction = 0) {
    const stops = this.#stops.get(open) ?? this.#stopsOf(open);
    this.#stops.set(open, stops);
    const next = countBefore(stops, (stop) => (direction > 0 ? stop.position <= position : stop.position < position));
    const stop = stops[direction < 0 ? next - 1 : next];
    if (!stop) return undefined;
    const { step, beat } = stop;
    const picture = this.history.at(Math.floor(stop.position));
    const t = Math.max(step?.t ?? beat.t, this.history.timeOf(picture.turn)); // A line can summarize later writes.
    return { t, beat, picture, step, stop: stop.position, isSilent: false, isOver: false };
  }

  /** The next or the previous stop from a moment. @param {Moment} moment @param {string} open @param {number} direction */
  stepFrom(moment, open, direction) {
    const next = this.atStop(open, moment.stop, direction);
    if (!next || direction > 0 || moment.step || next.step) return next;
    // A mark is just after its own line, so going back to that line would change nothing.
    const isShown = next.beat === moment.beat && moment.t - next.t < SAME_TIME_SECONDS;
    return isShown ? this.atStop(open, next.stop, direction) : next;
  }

  /**
   * The lines that led to a line's change of the object `key`, the nearest first.
   * kubesim/presentation/picture/cause_links.py computes the links.
   * @param {any} line @param {string} key @returns {any[]}
   */
  causesOf(line, key) {
    const [turn, place] = line.causedBy.at(line.objects.indexOf(key)) ?? [];
    const cause = this.#linesByTurn.get(turn); // A busy cluster drops its oldest lines.
    return cause ? [cause, ...this.causesOf(cause, cause.objects[place])] : [];
  }

  /** The lines about an object. @param {string} key */
  lifeOf(key) {
    const isAbout = (/** @type {any} */ line) => line.objects.includes(key) || line.nodes.includes(key);
    return this.lines.filter((line) => !ASIDE.has(line.style) && isAbout(line));
  }

  /** An object's last change up to a turn. @param {string} key @param {number} turn */
  changeOf(key, turn) {
    return this.changes.findLast((change) => change.key === key && (change.initial || change.turn <= turn));
  }
}
