"""Pods that the scheduler or a kubelet must not run, and the progress of all Pods of the tenant."""

from collections.abc import Iterator
from typing import NamedTuple

from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.generators.clusters import choice
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.tenant.claims import CLAIM, VOLUME, claim_of, is_available, is_reachable, mismatches
from kubesim.testing.whole_cluster.tenant.objects import Action, node_names, tenant_object, tenant_objects, tenant_pod

READY = "Ready"
REJECTED = "Failed"  # The kubelet's reason depends on which of its checks fails first.


class Defect(NamedTuple):
    """What a Pod's status must show, and the fields of its spec and of its container that cause it."""

    symptom: str
    spec: Object = {}  # noqa: RUF012
    main: Object = {}  # noqa: RUF012


MISSING = {"name": "missing"}
DEFECTS = {  # By the name of the Pod.
    "gated": Defect("SchedulingGated", {"schedulingGates": [{"name": "example.com/gate"}]}),
    "other-scheduler": Defect("Pending", {"schedulerName": "missing"}),
    "huge": Defect("Unschedulable", main={"resources": {"requests": {"memory": "1Ti"}}}),
    "invalid-image": Defect("InvalidImageName", main={"image": "UPPER"}),
    "never-pull": Defect("ErrImageNeverPull", main={"image": "redis:7", "imagePullPolicy": "Never"}),
    "missing-env": Defect("CreateContainerConfigError", main={"envFrom": [{"configMapRef": MISSING}]}),
    "root": Defect("CreateContainerConfigError", main={"securityContext": {"runAsNonRoot": True, "runAsUser": 0}}),
    "missing-volume": Defect(
        "ContainerCreating",
        {"volumes": [{"name": "data", "configMap": MISSING}]},
        {"volumeMounts": [{"name": "data", "mountPath": "/data"}]},
    ),
    "readiness-gate": Defect("ReadinessGatesNotReady", {"readinessGates": [{"conditionType": "example.com/gate"}]}),
    "deadline": Defect("Failed", {"activeDeadlineSeconds": 10}),
    "windows": Defect(REJECTED, {"os": {"name": "windows"}}),
    "sysctl": Defect(REJECTED, {"securityContext": {"sysctls": [{"name": "kernel.msgmax", "value": "1"}]}}),
    "wrong-node": Defect(REJECTED, {"nodeSelector": {"pool": "missing"}}),
    "too-large": Defect(REJECTED, main={"resources": {"requests": {"memory": "1Ti"}}}),
}


@st.composite
def steps(draw: st.DrawFn, state: State) -> list[Action]:
    """Creates Pods with defects. Those that a kubelet must reject bypass the scheduler."""
    pods: list[Action] = []
    for name in draw(st.lists(choice(*DEFECTS), min_size=1, max_size=2)):
        defect = DEFECTS[name]
        node = {"nodeName": draw(node_names(state))} if defect.symptom == REJECTED else {}
        pods.append(tenant_pod(name, defect.main, **defect.spec, **node))
    return pods


def symptoms(situation: Situation) -> Iterator[str]:
    """An unfinished Pod shows its defect. Without one it is Ready, unless it fits on no node or lacks a volume."""
    state = situation.state
    for pod in tenant_objects(state, "Pod"):
        if pod.node in situation.lost_nodes or (pod.is_finished and not pod.is_terminating):
            continue
        defect = DEFECTS.get(pod.name.rpartition("-")[0], Defect(READY))
        found = symptom_of(pod)
        if found == defect.symptom:
            continue
        if found == "Unschedulable":
            yield from (f"{pod} fits on {node}" for node in state.all("Node") if fits(pod, node.name, state))
        elif found == "Terminating" or has_volumes(pod, pod.node, state):
            yield f"{pod} is {found} instead of {defect.symptom}"


def symptom_of(pod: ApiObject) -> str:
    """Why a Pod is not Ready, in the words of its status."""
    if pod.is_terminating:
        return "Terminating"
    if pod.is_ready:
        return READY
    waiting = (each["state"]["waiting"] for each in pod.containers() if "waiting" in each["state"])
    cause = next(waiting, None) or pod.condition("Ready" if pod.node else "PodScheduled")
    reason: str = cause.get("reason", "Pending")
    return reason


def fits(pod: ApiObject, node: str, state: State) -> bool:
    """Whether the scheduler must be able to bind a Pod to a node."""
    return has_volumes(pod, node, state) and not state.placement_problems(pod, node, state.all_pods())


def has_volumes(pod: ApiObject, node: str, state: State) -> bool:
    """Whether each PVC of a Pod has a volume that a node reaches, or can get one."""
    for name in pod.claims():
        claim = tenant_object(state, CLAIM, name)
        if claim is None or claim.is_terminating:
            return False
        volumes = [each for each in state.all(VOLUME) if is_reachable(each, node)]
        if "volumeName" in claim.spec:
            usable = [each for each in volumes if claim_of(each, state) is claim]
        else:
            usable = [each for each in volumes if is_available(each) and not mismatches(each, claim)]
        if not usable:
            return False
    return True
