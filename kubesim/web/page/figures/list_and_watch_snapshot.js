// @ts-check
// The resourceVersions of a snapshot, of etcd and of a cache, as bars on one scale.

/** @import { Pod } from "./types.js" */

import { box, END, group, label, OFF, path, text, title } from "./shapes.js";
import { badge, cut, pod } from "./symbols.js";

/** @typedef {{revision: number, pods: Pod[], lostUpTo?: number, bumpedTo?: number, missedWrite?: number}} Snapshot */
/** @typedef {{revision: number | null, cacheRevision: number | null, watch: string}} Versions */

const WIDE_BARS = { font: 17, margin: 20, left: 120, width: 820, top: 80, step: 58, height: 46, pod: 36, digits: 130 };
const NARROW_BARS = { font: 13, margin: 8, left: 76, width: 290, top: 50, step: 43, height: 36, pod: 29, digits: 100 };
const BAR = { fill: "tint", stroke: "accent", radius: 4 };
const GROWTH = 1.75; // The scale stays the same until a version is this many times that of the snapshot.
const HEADROOM = 1.4;

/** @param {Snapshot} snapshot @param {Versions} versions @param {boolean} isNarrow */
export function snapshotBars(snapshot, { revision, cacheRevision, watch }, isNarrow) {
  const { font, margin, left, width, top, step, height, pod: size, digits } = isNarrow ? NARROW_BARS : WIDE_BARS;
  const { lostUpTo = 0, bumpedTo = Infinity, missedWrite = 0 } = snapshot;
  const stored = Math.max(revision ?? 0, missedWrite);
  const cached = cacheRevision ?? 0;
  const toScale = [stored, cached, lostUpTo].filter((each) => each < bumpedTo);
  const span = HEADROOM * Math.max(GROWTH * snapshot.revision, ...toScale);
  const xOf = (/** @type {number} */ version) => left + width * Math.min(1, version / span);
  const bar = (/** @type {string} */ name, /** @type {number} */ version) => [
    text(margin, 0, name, { size: font }),
    version > 0 && [
      box("bar", left, -height / 2, xOf(version) - left, height, BAR),
      title(xOf(version) - (version === missedWrite ? 20 : 6), 0, version, { size: font, key: "version", ...END }),
      version > span && cut("cut", left + width - digits, 0, height),
    ],
  ];
  const isBumped = stored >= bumpedTo;
  const podsMax = Math.max(0, Math.floor((xOf(snapshot.revision) - left - font * 2.2) / (size + 1)));
  const pods = snapshot.pods.length <= podsMax ? snapshot.pods : [];
  const gap = isNarrow ? 1 : 6;
  const saved = [
    bar("Snapshot", snapshot.revision),
    pods.map((view, index) => pod(`saved ${view.key}`, left + (index + 0.5) * (size + gap), 0, view, { size })),
  ];
  const remark = { size: font, colour: "failed", key: "remark" };
  const isBehind = lostUpTo > stored && !isBumped;
  const etcd = [
    isBehind && box("lost", left, -height / 2, xOf(lostUpTo) - left, height, { ...OFF, radius: 4 }),
    bar("etcd", stored),
    isBehind && title(xOf(stored) + 18, 0, missedWrite ? "not sent" : "lost", remark),
    isBehind && missedWrite && badge("missed", xOf(missedWrite), 0, "cross", font / 14),
    isBumped && [
      box("expired", left, -height / 2, xOf(bumpedTo) - left - digits - height / 2, height, { ...OFF, radius: 4 }),
      badge("gone", left + 20, 0, "cross"),
      title(left + 40, 0, isNarrow ? "expired" : "older versions have expired", remark),
    ],
  ];
  const watched = watch === "open" &&
    cached < span && [
      path("from", `M${xOf(cached)} ${height / 2}V${isNarrow ? -step / 2 : -step - height / 2}`, {
        stroke: "text",
        weight: 3,
      }),
      label(xOf(cached) + 10, 0, isNarrow ? "watch →" : "watch starts here →", { size: font, key: "watched" }),
    ];
  return [
    title(margin, top * 0.35, "resourceVersions", { size: font + 3 }),
    [saved, etcd, [bar("Cache", cached), watched]].map((row, index) =>
      group(`row ${index}`, 0, top + index * step, row),
    ),
  ];
}
