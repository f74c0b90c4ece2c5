// The parts of a control plane as the page shows them, and whose work a writer's is.

export const PARTS = [
  ["you", "you", "desired state"],
  ["controllers", "controller manager", "reconciles"],
  ["scheduler", "scheduler", "assigns nodes"],
];

// What a fault calls those that can be struck.
export const PROCESSES = { controllers: "controller-manager", scheduler: "scheduler" };

const YOURS = new Set(["you", "kubectl", "registry", "packet"]);

// `Node node-1` for its kubelet, the name of a part, or "" for what is none of them.
export function partOf(by) {
  if (by.startsWith("kubelet/")) return `Node ${by.slice(8)}`;
  if (YOURS.has(by)) return "you";
  if (["", "fault", "etcd"].includes(by) || by.startsWith("apiserver")) return "";
  return by.startsWith("scheduler") ? "scheduler" : "controllers";
}

// Who acted in a beat.
export function actorsOf(beat) {
  const told = new Set(beat.lines.flatMap((line) => line.revisions));
  const writers = beat.changes.filter((change) => told.has(change.rev)).map((change) => partOf(change.by ?? ""));
  const silent = beat.line.style === "fault" ? [] : beat.lines.map((line) => partOf(line.actor));
  return [...new Set(writers.length ? writers : silent)].filter(Boolean);
}
