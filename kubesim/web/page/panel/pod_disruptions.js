// @ts-check
// Finds a workload's Pods, and the lines about them that kubesim/presentation/picture/disruption_marks.py has marked.

/** @import { Run } from "../details/run.js" */
/** @import { Change, DisruptionMark } from "../details/types.js" */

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

/** A workload's marks for a line. Old recordings have lines without a type. @param {Run} run @param {string} key @param {any} line @returns {DisruptionMark[]} */
function marksOf(run, key, line) {
  const marks = [...line.revisions].flatMap((revision) => run.writeOf(revision, line.t)?.disruptions ?? []);
  return marks.filter(({ workload, type }) => workload === key && (!line.type || type === line.type));
}

/**
 * The lines about failures and losses of a workload's Pods, and about the recovery from them.
 * @param {Run} run @param {string} key @param {number} turn @param {(line: any) => boolean} hasHappened
 */
export function podDisruptions(run, key, turn, hasHappened) {
  const marks = run.changes.filter((change) => change.turn <= turn).flatMap((change) => change.disruptions ?? []);
  const replaced = new Set(marks.map((mark) => mark.replaces));
  const starts = [];
  const others = [];
  for (const line of run.lines.filter(hasHappened)) {
    const mark = marksOf(run, key, line).find(({ number }) => !replaced.has(number));
    if (mark?.isStart) starts.push(line);
    else if (mark) others.push(line);
  }
  return [...starts, ...others].slice(-LINES_MAX);
}
