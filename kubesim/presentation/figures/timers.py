"""The timers that the whole-cluster figure draws. Each is the deadline of a component's latest decision."""

from kubesim.presentation.figures.cluster_state import ClusterState, View
from kubesim.presentation.picture.actors import component_of
from kubesim.sim import DecisionRecord

SECONDS_MIN = 0.5  # A shorter wait is over before it can be read.
# What happens when a timer expires, by the rule that starts it.
LABELS = {
    "attach-detach.unmount-timeout": "forced detach",
    "cluster-autoscaler.scale-down.unneeded": "removal",
    "cronjob.next-run": "next run",
    "deployment.progress.deadline-running": "progress deadline",
    "hpa.stabilized": "scale-down",
    "job.back-off": "next Pod",
    "job.deadline.running": "deadline",
    "kubelet.container.crash-loop": "next restart",
    "kubelet.container.crash-loop-completed": "next restart",
    "kubelet.container.crash-loop-interrupted": "next restart",
    "kubelet.container.crash-loop-killed": "next restart",
    "kubelet.container.crash-loop-oom": "next restart",
    "kubelet.container.image-pull-back-off": "next pull",
    "kubelet.container.pre-stop": "grace period",
    "kubelet.container.pull-secret-missing": "next pull",
    "kubelet.container.stopping": "SIGKILL",
    "kubelet.node.shutting-down": "shutdown",
    "kubelet.pressure.transition-period": "end of pressure",
    "kubelet.volume.certificate-not-requested": "next mount",
    "kubelet.volume.certificate-pending": "next mount",
    "kubelet.volume.claim-not-ready": "next mount",
    "kubelet.volume.missing-source": "next mount",
    "kubelet.volume.mount-failed": "next mount",
    "kubelet.volume.no-trust-bundle": "next mount",
    "kubelet.volume.retrying": "next mount",
    "node.heartbeat.overdue": "grace period",
    "taint-eviction.countdown": "eviction",
    "ttl-after-finished.waiting": "deletion",
    "workqueue.back-off": "next retry",
}


class Timer(View, frozen=True):
    """A countdown. The page hides it after it has expired."""

    label: str
    began: float
    due: float


def timer_of(cluster: ClusterState, key: str) -> Timer | None:
    """Returns the timer of an object that expires first. A component that is down has no timers."""
    timers = [
        Timer(_label(record), record.time_ns / 1e9, record.until_ns / 1e9)
        for record in cluster.decisions(key)
        if record.rule.id in LABELS and record.until_ns is not None and not _is_down(cluster, record.by)
    ]
    running = (each for each in timers if each.due > cluster.now and each.due - each.began >= SECONDS_MIN)
    return min(running, key=lambda each: each.due, default=None)


def _label(record: DecisionRecord) -> str:
    if record.rule.id == "hpa.stabilized" and record.values["recommended"] > record.values["current"]:
        return "scale-up"
    return LABELS[record.rule.id]


def _is_down(cluster: ClusterState, actor: str) -> bool:
    return cluster.is_down(actor) or component_of(actor) in cluster.stopped
