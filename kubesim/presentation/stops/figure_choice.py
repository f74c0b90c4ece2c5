"""Chooses the figure that draws the moment of an automatic stop."""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet

from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.presentation.figures.chart.figure import ChartFigure, focus_on, is_about_node_memory
from kubesim.presentation.figures.chart.memory import OOM_BACK_OFF
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.figures.figure import Focus
from kubesim.runtime.cri import CONTAINER_MEMORY
from kubesim.sim import DecisionRecord

# By figure: prefixes of rule identifiers and of other types of news. The longest prefix wins.
FIGURE_OF_NEWS: dict[str, tuple[str, ...]] = {
    "chart": (
        "hpa.scale", "hpa.stabilized", "hpa.rate-limited", "hpa.max-replicas", "hpa.min-replicas", "hpa.out-of-range",
        "admission.quota-exceeded", "admission.quota-unspecified", "resourcequota.", "eviction.granted-by-budget",
        "eviction.refused", "cluster-autoscaler.scale-",
    ),
    "kubelet": (
        "kubelet.container.crash-loop", "kubelet.container.startup-", "kubelet.container.pre-stop",
        "kubelet.container.stopping", "kubelet.container.sidecar-", "kubelet.probe.", "kubelet.restart.",
        "kubelet.stop.", "kubelet.post-start.", "kubelet.static.recreate-mirror", "kubelet.node.runtime-down",
        "kubelet.node.shutting-down", "kubelet.termination.node-shutdown", "kubelet.termination.failed",
        "job.back-off", "job.outcome.", "cronjob.create-job", "cronjob.next-run", "cronjob.forbid",
    ),
    "raft": ("raft.",),
    "scheduler": (
        "preemption.", "scheduler.cordoned", "scheduler.exceeds-allocatable", "scheduler.host-port",
        "scheduler.insufficient-resources", "scheduler.node-affinity", "scheduler.pod-", "scheduler.preempting",
        "scheduler.taint", "scheduler.too-many-pods", "scheduler.topology-spread",
    ),
    "rolling-update": (
        "deployment.progress.", "deployment.recreate-", "deployment.revision.", "deployment.rolling-update-waits",
        "deployment.scale-down-", "deployment.scale-up-new",
    ),
    "node-failure": (
        "node.heartbeat.", "node.no-execute.add", "node.pod-readiness.", "taint-eviction.countdown",
        "taint-eviction.toleration-expired", "heartbeat_",
    ),
    "request": (
        "admission.invalid", "admission.limit-range", "admission.pod-security", "admission.policy-denied",
        "admission.webhook-",
    ),
    "request-path": (
        "endpoints.no-", "endpoints.similar-labels", "endpoints.none-ready", "endpoints.named-port-missing",
        "text warning traffic/", "text change traffic/", "text output traffic/",
    ),
    "dependencies": (
        "kubelet.container.image-pull-back-off", "kubelet.container.pull-secret-missing",
        "kubelet.container.never-pull", "kubelet.container.invalid-image", "kubelet.container.missing-config",
        "kubelet.volume.missing-source", "kubelet.volume.claim-not-ready", "kubelet.volume.not-attached",
        "attach-detach.", "provisioner.", "pv.", "pv-protection.", "pvc.", "pvc-protection.", "scheduler.pvc-",
    ),
}  # fmt: skip
# They draw nothing without their trace records, which not every recording has.
NEED_RECORDS = ("raft", "scheduler", "node-failure", "request")
# With many workloads, only the rows of the whole cluster show which of them these affect.
SHOWN_IN_ROWS = ("node.pod-readiness.", "taint-eviction.toleration-expired")


def choose_figure(
    type_: str, focus: Focus, moments: Sequence[Moment], cluster: ClusterState, recorded: AbstractSet[str]
) -> tuple[str, Focus]:
    """Returns the figure and focus of an automatic stop. `moments` lead from the state of `cluster` to the stop."""
    if cluster.has_rows and type_.startswith(SHOWN_IN_ROWS):
        return DEFAULT_FIGURE, focus
    records = [
        record for key in focus.objects for record in sorted(cluster.decisions(key), key=lambda each: each.number)
    ]
    records += [each.source for each in moments if isinstance(each.source, DecisionRecord)]
    record = next((each for each in reversed(records) if each.rule.id == type_ and each.subject in focus.objects), None)
    name = figure_for(type_, recorded, record.values if record else None)
    return name, focus_on(record, focus, cluster) if record and name == ChartFigure.name else focus


def figure_for(type_: str, recorded: AbstractSet[str], values: Mapping[str, object] | None = None) -> str:
    """Returns the name of the figure for a type of news. `recorded` are the types of the trace records so far."""
    if is_about_node_memory(type_, values or {}) or type_ == OOM_BACK_OFF:
        return ChartFigure.name if CONTAINER_MEMORY in recorded else DEFAULT_FIGURE
    matches = [(len(each), name) for name, types in FIGURE_OF_NEWS.items() for each in types if type_.startswith(each)]
    name = max(matches)[1] if matches else DEFAULT_FIGURE
    return DEFAULT_FIGURE if name in NEED_RECORDS and recorded.isdisjoint(FIGURES[name].events) else name


def figure_that_draws(name: str, focus: Focus) -> str:
    """The figure `chart` draws the panels `memory` and `replicas` of `cluster`, unless a stop marks a component."""
    has_chart = name == DEFAULT_FIGURE and ("memory" in focus.shown or "replicas" in focus.shown)
    return ChartFigure.name if has_chart and focus.mark in ("", *ChartFigure.marks) else name
