// @ts-check
// The Services and their recent requests. kubesim/presentation/picture/services.py has summed them.

/** @import { Run } from "./run.js" */
/** @import { Scene } from "./types.js" */
/** @typedef {Record<string, number>} Counts Requests by their failure; "" counts the successful ones. */

import { make, mark } from "../shared/dom.js";
import { nameOf } from "./objects.js";
import { chip, note } from "./widgets.js";
import { clock } from "../shared/words.js";

const SENDERS_MAX = 3;

/** Whether a run has any traffic, so that the layout can reserve room for it. @param {Run} run */
export const hasTraffic = (run) =>
  Boolean(run.history.kept[0].views.get("nodes")?.get("traffic")) ||
  run.history.rows.some((row) => row.views?.nodes?.traffic);

/** `1 endpoint`, `no endpoints`. @param {number} count */
export const endpointCount = (count) => `${count || "no"} endpoint${count === 1 ? "" : "s"}`;

/** @param {Counts} counts */
const failuresOf = (counts) => Object.entries(counts).filter(([failure]) => failure);

/** @param {Counts} counts */
const failedCount = (counts) => failuresOf(counts).reduce((sum, [, count]) => sum + count, 0);

/** @param {string} failure */
const failureWords = (failure) => (failure.startsWith("HTTP") ? `with ${failure}` : failure);

/** `3 timed out, 1 refused`. @param {Counts} counts */
const describeFailures = (counts) =>
  failuresOf(counts)
    .map(([failure, count]) => `${count} ${failureWords(failure)}`)
    .join(", ");

/** The arrows from the Services up to a node. @param {Counts} counts */
export function trafficArrows(counts = {}) {
  const arrow = (/** @type {string} */ kind, /** @type {number} */ count, /** @type {string} */ words) =>
    make(
      "p",
      { class: `traffic-arrow is-${kind}`, title: `${count} ${words}` },
      make("i"),
      make("span", {}, `${count}`, make("span", { class: "detail" }, ` ${words}`)),
    );
  const failures = failuresOf(counts).map(([failure]) => failure);
  return [
    counts[""] ? arrow("answered", counts[""], "answered") : "",
    failures.length
      ? arrow("failed", failedCount(counts), failures.length > 1 ? "failed" : failureWords(failures[0]))
      : "",
  ];
}

/** The badge of a Pod that requests were sent to. @param {Counts | undefined} counts */
export function requestCounts(counts) {
  if (!counts) return "";
  const failed = failedCount(counts);
  const answered = counts[""] ? make("span", {}, `↑${counts[""]}`) : "";
  return make(
    "span",
    { class: "requests" },
    answered,
    failed ? make("span", { class: "is-failed" }, `✕${failed}`) : "",
  );
}

/** @param {[string, Counts]} sender */
function senderChip([sender, counts]) {
  const failures = describeFailures(counts);
  const results = [counts[""] && `${counts[""]} answered`, failures].filter(Boolean).join(", ");
  return chip(failures ? "failed" : "current", `${sender ? `from ${sender}: ` : ""}${results}`);
}

/**
 * A Service with its endpoints and the results of its requests. Pointing at it highlights its Pods.
 * @param {string} key @param {Scene} scene @param {(key: string, isOn: boolean) => void} highlight
 */
export function serviceBar(key, { picture, entries, choose }, highlight) {
  const count = picture.services.get(key)?.length ?? 0;
  const traffic = entries.get("traffic");
  /** @type {[string, Counts][]} */
  const senders = Object.entries(traffic?.services[key] ?? {});
  senders.sort(([, a], [, b]) => failuresOf(b).length - failuresOf(a).length);
  const on = () => highlight(key, true);
  const off = () => highlight(key, false);
  const handlers = { onclick: () => choose(key), onpointerenter: on, onpointerleave: off, onfocus: on, onblur: off };
  return make(
    "button",
    { type: "button", class: senders.length ? "service has-requests" : "service", "data-show": key, ...handlers },
    mark(count ? "running" : "failed"),
    make("b", {}, `Service ${nameOf(key)}`),
    note(endpointCount(count)),
    ...senders.slice(0, SENDERS_MAX).map(senderChip),
    senders.length > SENDERS_MAX ? note(`and ${senders.length - SENDERS_MAX} more`) : "",
    senders.length ? note(`in the ${traffic.window} s up to ${clock(traffic.until)}`) : "",
  );
}
