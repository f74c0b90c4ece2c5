// @ts-check
// The state of the cluster after any turn. Python has computed the entries; this module only collects them.

/** @import { Change, Picture, Row } from "./types.js" */

const ROWS_BETWEEN_KEPT_PICTURES = 3000;

/**
 * Returns the number of leading items that satisfy a condition which, once false, stays false.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => boolean} isBefore
 */
export function countBefore(items, isBefore) {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(items[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @param {Map<string, any>} entries @param {Record<string, any>} updates */
function update(entries, updates) {
  for (const [key, entry] of Object.entries(updates)) {
    if (entry === null) entries.delete(key);
    else entries.set(key, entry);
  }
}

/** A Pod's entry with the colour that the figure gives it. @param {any} pod @param {boolean} hasRows */
export const asDrawn = (pod, hasRows) => (pod && hasRows ? { ...pod, colour: pod.revisionColour } : pod);

/** Collects the entries of the overview by their type. @param {Map<string, any>} entries */
function overviewOf(entries) {
  const types = Map.groupBy(entries, ([, entry]) => entry.type);
  const all = (/** @type {string} */ type) => new Map(types.get(type));
  const { ready = 0, wanted = 0, off, hasRows = false } = entries.get("Cluster") ?? {};
  const allPods = all("Pod");
  if (hasRows) for (const [key, pod] of allPods) allPods.set(key, asDrawn(pod, hasRows));
  const pods = new Map([...allPods].filter(([key]) => !key.startsWith("Pod kube-")));
  /** @type {Map<string, string[]>} */
  const services = new Map([...all("Service").keys()].map((key) => [key, []]));
  for (const slice of all("Slice").values()) services.get(slice.service)?.push(...slice.pods);
  for (const [key, endpoints] of services) services.set(key, [...new Set(endpoints)]); // Slices can overlap.
  return { entries, off: new Set(off), nodes: all("Node"), allPods, pods, services, ready, wanted, hasRows };
}

/**
 * Returns the picture after some rows. It shares the maps that they do not change.
 * @param {Picture} before @param {(Row | Change)[]} rows @param {number} turn @returns {Picture}
 */
function applyRows(before, rows, turn) {
  let { objects, entries, revision } = before;
  const views = new Map(before.views);
  for (const row of rows) {
    if ("key" in row) {
      if (objects === before.objects) objects = new Map(objects);
      if (row.object) objects.set(row.key, row);
      else objects.delete(row.key);
      revision = row.initial ? Math.max(revision, row.rev ?? 0) : row.rev;
    }
    if (row.shows) {
      if (entries === before.entries) entries = new Map(entries);
      update(entries, row.shows);
    }
    for (const [name, updates] of Object.entries(row.views ?? {})) {
      const known = views.get(name);
      const own = known && known !== before.views.get(name) ? known : new Map(known);
      update(own, updates);
      views.set(name, own);
    }
  }
  return { ...before, ...(entries !== before.entries && overviewOf(entries)), turn, revision, objects, views };
}

/** Whether a component is on a control plane host that is off. Replicas have separate hosts. @param {string} name @param {Picture} picture */
export function isHostOff(name, { off, views }) {
  const hasReplicas = views.get("apiserver")?.has("replicas");
  /** @type {Record<string, boolean | undefined>} */
  const isSeparate = { clients: true, apiserver: hasReplicas, etcd: hasReplicas || views.get("etcd")?.has("members") };
  return off.has("control-plane") && !isSeparate[name];
}

/** Whether a component of the control plane is not running. @param {string} name @param {Picture} picture */
export const isStopped = (name, picture) => picture.off.has(name) || isHostOff(name, picture);

export class History {
  /**
   * @param {Row[]} initial The rows that describe the state at the start.
   * @param {Row[]} rows All later rows.
   */
  constructor(initial, rows) {
    this.rows = rows.toSorted((a, b) => a.turn - b.turn);
    let latest = 0; // A narration line can arrive after later changes.
    this.times = this.rows.map((row) => {
      latest = Math.max(latest, row.t);
      return latest;
    });
    const empty = { turn: 0, revision: 0, objects: new Map(), views: new Map(), ...overviewOf(new Map()) };
    /** @type {Picture[]} */
    this.kept = [applyRows(empty, initial, 0)];
    this.recent = this.kept[0];
  }

  /** The last turn up to a time. @param {number} t */
  turnAt(t) {
    return this.rows[countBefore(this.times, (time) => time <= t) - 1]?.turn ?? 0;
  }

  /** The time of a turn. @param {number} turn */
  timeOf(turn) {
    return this.times[countBefore(this.rows, (row) => row.turn <= turn) - 1] ?? 0;
  }

  /** The picture after a turn. @param {number} turn */
  at(turn) {
    const to = countBefore(this.rows, (row) => row.turn <= turn);
    const kept = this.#keptPicture(Math.floor(to / ROWS_BETWEEN_KEPT_PICTURES));
    const before = kept.turn <= this.recent.turn && this.recent.turn <= turn ? this.recent : kept;
    this.recent = this.#advance(before, to);
    return this.recent;
  }

  /** An object's last entry up to a turn, even if it has been deleted. @param {string} key @param {number} turn */
  lastEntry(key, turn) {
    const row = this.rows.findLast((each) => each.turn <= turn && each.shows?.[key]);
    return row?.shows?.[key] ?? this.kept[0].entries.get(key);
  }

  /** The starting points are computed when they are first needed. @param {number} index */
  #keptPicture(index) {
    for (let count = this.kept.length; count <= index; count++) {
      this.kept.push(this.#advance(this.kept[count - 1], count * ROWS_BETWEEN_KEPT_PICTURES));
    }
    return this.kept[index];
  }

  /** The picture after the first `to` rows. @param {Picture} before @param {number} to */
  #advance(before, to) {
    const from = countBefore(this.rows, (row) => row.turn <= before.turn);
    return from >= to ? before : applyRows(before, this.rows.slice(from, to), this.rows[to - 1].turn);
  }
}
