"""The entries of the overview: Pods, nodes, workloads and Services, and how each is derived from its API object."""

import re
from typing import Literal

import msgspec

from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of
from kubesim.api.quantity import milli
from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.history.narration.events import name_of
from kubesim.phrases import format_duration

WHOLE = "Cluster"  # The key of the cluster's summary entry.
NODE_STATES = {"True": ("running", "Ready"), "False": ("failed", "NotReady")}
AMOUNT_MAX = 2**53  # A Pod can request more than a JSON number represents exactly.

WORKLOAD_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob")
ADD_ON_NAMESPACES = ("ingress-nginx", "metallb-system")  # Importing the addons would slow down each lesson.

PodState = Literal["ready", "starting", "notReady", "terminating", "stopped", "completed"]


class Part(msgspec.Struct, frozen=True, rename="camel", tag=True):
    """An entry of a picture."""


class Countdown(msgspec.Struct, frozen=True):
    """A countdown: until a node without heartbeats is marked Ready=Unknown, or until its Pods are evicted."""

    why: str  # silence or toleration
    begin: float
    due: float


class Pod(Part, frozen=True):
    """The view of a Pod, which `pods.pod_entry` builds."""

    node: str  # `Node node-1`, or "" if it is not scheduled.
    letter: str
    colour: int
    state: PodState
    caption: str  # `Ready`, `Pending`, `CrashLoopBackOff`.
    sign: str  # The symbol of its state; "believed" if it still shows as Ready on a node that is powered off.
    app: str  # The name that the user chose: `web` for web-f5cd4cc65-krrfl.
    suffix: str  # The generated suffix: `krrfl`.
    cpu: int  # The CPU request in millicores.
    image: str
    owner: str = ""  # Its controller: `ReplicaSet default/web-f5cd4cc65`.
    revision: int = 0  # The revision of its workload's Pod template; 0 if it has none.
    revision_colour: int = 0  # It replaces `colour` on a page whose figure has a row for each workload.

    @property
    def word(self) -> str:
        """The caption, for a view that does not draw the API's state and the actual state separately."""
        return "shows Ready" if self.sign == "believed" else self.caption


class Node(Part, frozen=True):
    """The view of a node: its status in the API, and its actual power and network state."""

    ready: str  # True, False or Unknown.
    sign: str
    word: str
    has_power: bool
    is_cut: bool  # Whether it is partitioned from the control plane.
    cpu: int
    zone: str
    taints: list[str]
    wait: Countdown | None = None

    @property
    def evicts(self) -> bool:
        """Whether the node has a NoExecute taint."""
        return any(taint.endswith(":NoExecute") for taint in self.taints)


class Workload(Part, frozen=True):
    """A workload that no other workload owns."""

    ready: int
    wanted: int


class Service(Part, frozen=True, omit_defaults=True):
    """A Service. Its Pods are listed in `Slice` entries, so that a change to one Pod does not repeat thousands."""

    is_external_name: bool = False


class Slice(Part, frozen=True):
    """Pods that a Service sends requests to. An endpoint without a Pod is listed by its address."""

    service: str
    pods: list[str]


class Headline(msgspec.Struct, frozen=True):
    """Two sentences about the cluster. An empty one is replaced by the last narration line.

    During a countdown, `counting` replaces `what`. It has the placeholders {since} and {left}.
    """

    what: str = ""
    why: str = ""
    counting: str = ""
    wait: Countdown | None = None

    def at(self, seconds: float | None, last: Object) -> Headline:
        """Fills in the countdown at `seconds` (skipped if None), and replaces empty sentences with the last line."""
        what = self.what or last["text"]
        if self.wait is not None and seconds is not None and seconds < self.wait.due:
            since = format_duration(round(seconds - self.wait.begin))
            left = format_duration(round(self.wait.due - seconds))
            what = self.counting.replace("{since}", since).replace("{left}", left)
        return Headline(what, self.why or " ← ".join(filter(None, (last["text"], last.get("because")))))


class ClusterSummary(Part, frozen=True, tag="Whole"):
    """The cluster's headline, stopped components and Pod counts.

    `ready` counts the ready Pods themselves, so it agrees with the Pods that are drawn. `wanted` is the sum of the
    workloads' desired replicas, plus all other Pods that have not finished.
    """

    ready: int = 0
    wanted: int = 0
    off: list[str] = []  # `Node node-1`, `scheduler`.
    headline: Headline = Headline()
    has_rows: bool = False  # The figure of the whole cluster has a row for each workload.


Entry = Pod | Node | Workload | Service | Slice | ClusterSummary


def node_of(obj: Object, *, has_power: bool, is_cut: bool) -> Node:
    """Builds the entry for a Node."""
    ready = condition(obj, "Ready").get("status") or "Unknown"
    room = (obj.get("status") or {}).get("allocatable") or {}
    sign, word = NODE_STATES.get(ready, ("unknown", "Unknown"))
    if ready == "True" and not has_power:
        sign = "believed"
        word = "shows Ready"
    zone = (obj["metadata"].get("labels") or {}).get("topology.kubernetes.io/zone", "")
    taints = [f"{taint['key']}:{taint['effect']}" for taint in (obj.get("spec") or {}).get("taints") or ()]
    cpu = milli(room.get("cpu", 0))
    return Node(ready, sign, word, has_power, is_cut, min(cpu, AMOUNT_MAX), zone, taints)


def owner_of(obj: Object) -> str:
    """Returns the key of an object's controller, or ""."""
    owner = controller_of(obj)
    return name_of(owner["kind"], owner["name"], obj["metadata"].get("namespace", "")) if owner else ""


def app_of(pod: Object) -> tuple[str, str]:
    """Returns the name that the user chose, and the suffix that distinguishes the Pod from other replicas."""
    name = pod["metadata"]["name"]
    owner = controller_of(pod)
    if owner is None or owner["kind"] == "Node":
        return name.removesuffix(f"-{owner['name']}" if owner else ""), ""
    app = owner["name"].removesuffix(f"-{(pod['metadata'].get('labels') or {}).get('pod-template-hash')}")
    return re.sub(r"-\d{8}$", "", app) if owner["kind"] == "Job" else app, name.rpartition("-")[2]


def total_requests(spec: Object, resource: str) -> int:
    """A Pod's effective request in milli-units.

    It equals `pod_requests` in `api.quota`, but also accepts the null values of a manifest.
    """

    def of(part: Object) -> int:
        amount = ((part.get("resources") or {}).get("requests") or {}).get(resource)
        return milli(amount) if amount else 0

    sidecars = init_peak = 0
    for each in spec.get("initContainers") or ():
        init_peak = max(init_peak, sidecars + of(each))
        if each.get("restartPolicy") == "Always":
            sidecars += of(each)
    overhead = milli((spec.get("overhead") or {}).get(resource) or 0)
    return overhead + max(sidecars + sum(map(of, spec.get("containers") or ())), init_peak, of(spec))


def reason_of(status: Object, state: str = "waiting") -> str:
    """`ImagePullBackOff`: why a container waits or has failed. Errors come first, and sidecars last."""
    containers = (*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ()))
    reasons = (((each.get("state") or {}).get(state) or {}).get("reason") for each in containers)
    found = (str(reason) for reason in reasons if reason and reason != "Completed")
    return min(found, key=lambda reason: reason in ("ContainerCreating", "PodInitializing"), default="")


def slice_of(obj: Object) -> Slice:
    """The ready endpoints of an EndpointSlice."""
    namespace = obj["metadata"].get("namespace", "")
    labels = obj["metadata"].get("labels") or {}
    pods = [
        name_of("Pod", each["targetRef"].get("name", ""), namespace) if each.get("targetRef") else each["addresses"][0]
        for each in obj.get("endpoints") or ()
        if each.get("addresses") and is_endpoint_ready(each)
    ]
    return Slice(name_of("Service", labels.get("kubernetes.io/service-name", ""), namespace), pods)


def clock_of(node: Node, seconds: float) -> str:
    """Describes what is wrong with a node, with the elapsed or remaining time."""
    trouble = "partitioned" if node.is_cut else ""
    if not node.has_power:
        trouble = "down"
    if node.wait is None or seconds >= node.wait.due:
        return trouble
    if node.wait.why == "silence":
        silence = format_duration(round(seconds - node.wait.begin))
        return ", ".join(filter(None, (trouble, f"no heartbeat for {silence}")))
    return f"Pods evicted in {format_duration(round(node.wait.due - seconds))}"


def counts(kind: str, obj: Object) -> tuple[int, int]:
    """Returns the ready and the desired number of Pods."""
    spec = obj.get("spec") or {}
    status = obj.get("status") or {}
    if kind == "DaemonSet":
        return status.get("numberReady", 0), status.get("desiredNumberScheduled", 0)
    if kind == "Job":
        return status.get("succeeded", 0), spec.get("completions", 1)
    if kind == "CronJob":
        return len(status.get("active") or ()), len(status.get("active") or ())
    return status.get("readyReplicas", 0), spec.get("replicas", 1)


def short(key: str) -> str:
    """`web-1` of `Pod default/web-1`."""
    return key.rpartition(" ")[2].rpartition("/")[2]


def by_number(name: str) -> list[tuple[int, str]]:
    """Sorts node-2 before node-10."""
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in re.split(r"(\d+)", name)]


def is_of_system(key: str) -> bool:
    """Whether an object belongs to Kubernetes itself."""
    return "/" in key and key.partition(" ")[2].startswith("kube-")
