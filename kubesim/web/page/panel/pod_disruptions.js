// @ts-check
// Selects the narration lines about a workload's Pods for its history, by the rules of kubesim/why/timeline.py.

/** @import { Run } from "../details/run.js" */
/** @import { Change } from "../details/types.js" */

const FAILURES = ["pod_unready", "pod_restarted", "pod_waits"];
const LOSSES = ["deleted", "gone", "pod_ended"];
const RECOVERIES = ["pod_ready", "phase_changed"];
const LINES_PER_POD_MAX = 4; // Besides its first one. A crash loop repeats them indefinitely.
const LINES_MAX = 30;

/** @param {Change} change */
const objectOf = ({ object, old }) => object ?? old;

/** @param {Change} change */
const controllerOf = (change) =>
  objectOf(change)?.metadata?.ownerReferences?.find((/** @type {any} */ each) => each.controller);

/** The changes to the Pods that a workload controls, directly or through a ReplicaSet or a Job. @param {Run} run @param {string} key */
export function podChanges(run, key) {
  const owned = (/** @type {Change[]} */ owners) => {
    const uids = new Set(owners.map((change) => objectOf(change)?.metadata?.uid).filter(Boolean));
    return run.changes.filter((change) => uids.has(controllerOf(change)?.uid));
  };
  const children = owned(run.changes.filter((change) => change.key === key && change.kind !== "Node"));
  return new Set([...children, ...owned(children)].filter((change) => change.kind === "Pod"));
}

/** Whether a Pod has completed, or its own controller has deleted it. @param {Change} change */
function isRoutineEnd(change) {
  const isByOwner = change.by?.replaceAll("-", "").startsWith(controllerOf(change).kind.toLowerCase());
  return isByOwner || objectOf(change).status?.phase === "Succeeded";
}

/**
 * The lines about failures and losses of a workload's Pods, and about the recovery from them.
 * @param {Run} run @param {Set<Change>} changes From `podChanges`. @param {(line: any) => boolean} hasHappened
 */
export function podDisruptions(run, changes, hasHappened) {
  if (!changes.size) return [];
  /** @type {Map<string, any[]>} */ const linesByPod = new Map();
  const ended = new Set();
  let unreplaced = 0;
  for (const line of run.lines.filter(hasHappened)) {
    for (const revision of line.revisions) {
      const change = run.writeOf(revision, line.t);
      if (!change || !changes.has(change)) continue;
      const { uid } = objectOf(change).metadata;
      if (ended.has(uid)) continue;
      if (LOSSES.includes(line.type)) {
        ended.add(uid);
        if (isRoutineEnd(change)) continue;
        unreplaced += 1;
      } else if (line.type === "created") {
        if (!unreplaced) continue;
        unreplaced -= 1;
      } else {
        const isRecovery = RECOVERIES.includes(line.type) && linesByPod.has(uid);
        if (!isRecovery && !FAILURES.includes(line.type)) continue;
      }
      linesByPod.set(uid, [...(linesByPod.get(uid) ?? []), line]);
    }
  }
  const lines = [...linesByPod.values()].flatMap(([first, ...later]) => [first, ...later.slice(-LINES_PER_POD_MAX)]);
  return [...new Set(lines)].sort((a, b) => a.number - b.number).slice(-LINES_MAX);
}
