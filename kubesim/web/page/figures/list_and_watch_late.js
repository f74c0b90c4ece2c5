// @ts-check
// What one side of "list and watch" adds for a late watch: an object that is no Pod, and the field that differs.

/** @import { State } from "./list_and_watch.js" */

import { card, label, MIDDLE, OFF, title } from "./shapes.js";
import { badge } from "./symbols.js";

// The positions are relative to the side.
const WIDE_DETAILS = { font: 17, object: [20, 109, 260, 62], field: [20, 212, 260], line: 30 };
const NARROW_DETAILS = { font: 14, object: [8, 56, 164, 40], field: [188, 64, 178], line: 22 };

/** @param {State} state @param {boolean} isCache @param {boolean} isNarrow */
export function lateDetails({ other, difference, slots }, isCache, isNarrow) {
  const { font, object, field, line } = isNarrow ? NARROW_DETAILS : WIDE_DETAILS;
  const [x, y, width, height] = object;
  const [left, top, fit] = field;
  const exists = isCache ? other?.isCached : other?.isStored;
  const owner = slots.length > 1 ? `${slots[0]?.stored?.letter}: ` : "";
  const words = { size: font, fit: width - 20, ...MIDDLE };
  return [
    other && [
      card("object", x, y, width, height, exists ? {} : OFF),
      exists
        ? title(x + width / 2, y + height / 2, other.name, words)
        : label(x + width / 2, y + height / 2, isCache ? "not in the cache" : "not stored", words),
      isCache && other.isStale && badge("stale", x + width - 2, y + 2, "stale", isNarrow ? 0.8 : 1.15),
    ],
    difference && [
      label(left, top, owner + lastPart(difference.name), { size: font, fit }),
      title(left, top + line, isCache ? difference.cached : difference.stored, { size: font + 1, mono: true, fit }),
    ],
  ];
}

/** `pod-deletion-cost` for an annotation with a prefix, `image` for a long path. @param {string} name */
function lastPart(name) {
  return name.length <= 24 ? name : (name.split(name.includes("/") ? "/" : ".").at(-1) ?? name);
}
