"""Generates the specs of Pods: healthy ones, ones that do not fit, and ones with a flaw."""

from collections.abc import Collection

from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.testing.checks.placement import REQUIRED
from kubesim.testing.whole_cluster.generators.clusters import RARELY, choice, optional
from kubesim.testing.whole_cluster.state import ApiObject

GENERATED = "generated"  # A label.
MISSING_IMAGE = "nginx:missing"
EXITING_IMAGE = "busybox:1.36"
MISSING_PATH = "/missing"
PRE_STOP_SECONDS = 4
TAINT = "maintenance"
SETUP = {"name": "setup", "image": EXITING_IMAGE, "command": ["sleep", "3"]}
SIDECAR = {"name": "sidecar", "image": "registry.k8s.io/pause:3.10", "restartPolicy": "Always"}
FAILING_PROBE = {"httpGet": {"port": 80, "path": MISSING_PATH}}
TURNS_UNREADY = {
    "command": ["sh", "-c", "touch /tmp/ready; sleep 25; rm /tmp/ready; sleep infinity"],
    "readinessProbe": {"exec": {"command": ["cat", "/tmp/ready"]}},
    "livenessProbe": None,
    "startupProbe": None,
}
FLAWS: dict[str, Object] = {
    "missing image": {"image": MISSING_IMAGE},
    "exits": {"image": EXITING_IMAGE},
    "readinessProbe": {"readinessProbe": FAILING_PROBE},
    "turns unready": TURNS_UNREADY,
    "livenessProbe": {"livenessProbe": FAILING_PROBE},
    "startupProbe": {"startupProbe": FAILING_PROBE},
}


def is_generated(obj: ApiObject) -> bool:
    """Whether a Pod or a Service comes from the generators and not from a subclass, so that its behavior is known."""
    return GENERATED in obj.labels


def flaw_of(pod_spec: Object) -> str:
    """The key in `FLAWS` of what keeps a generated Pod from staying ready; "" if it is healthy."""
    main = pod_spec["containers"][0]
    if main["image"] == MISSING_IMAGE:
        return "missing image"
    if main["image"] == EXITING_IMAGE and "command" not in main:
        return "exits"
    if main.get("command") == TURNS_UNREADY["command"]:
        return "turns unready"
    probes = ("startupProbe", "readinessProbe", "livenessProbe")
    return next((name for name in probes if main.get(name, {}).get("httpGet", {}).get("path") == MISSING_PATH), "")


@st.composite
def pod_specs(draw: st.DrawFn, kind: str, app: str, features: Collection[str]) -> Object:
    """The spec of a workload's Pods."""
    toleration = {"key": TAINT, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 15}
    spec = draw(
        optional(
            terminationGracePeriodSeconds=choice(None, None, 5, 0),
            initContainers=choice(None, None, None, [SETUP], [SIDECAR], [SIDECAR, SETUP]),
            tolerations=choice(None, None, [toleration]),
        )
    )
    requests = {"cpu": "50m"}
    if "large" in features:
        requests = draw(choice(requests, {"cpu": "700m"}, {"cpu": "1"}, {"cpu": "1200m"}, {"memory": "1500Mi"}))
    main = {"name": "main", "resources": {"requests": requests}}
    if kind in ("Job", "CronJob"):
        script = f"sleep {draw(choice(2, 20, 130))}; exit {draw(choice(0, 0, 1))}"
        spec["containers"] = [{**main, "image": EXITING_IMAGE, "command": ["sh", "-c", script]}]
        spec["restartPolicy"] = draw(choice("Never", "OnFailure"))
    else:
        spec["containers"] = [{**main, **draw(servers(features))}]
    if "priority" in features and draw(st.booleans()):
        spec["priorityClassName"] = "high"
    if "affinity" in features:
        spec |= draw(constraints(kind, app))
    if spec.get("affinity", {}).keys() & {"podAffinity", "podAntiAffinity"}:
        # As upstream, such a Pod can preempt forever. With affinity, it preempts the last matching Pod, and then each
        # replacement. With anti-affinity, the replacement takes the nominated node, because PreFilter skips the plugin.
        spec.pop("priorityClassName", None)
    return spec


@st.composite
def servers(draw: st.DrawFn, features: Collection[str]) -> Object:
    """The fields of a container that serves HTTP, unless it has a flaw."""
    probe = {"httpGet": {"port": 80}}
    container = draw(
        optional(
            image=choice("nginx:1.26", "nginx:1.27"),
            readinessProbe=choice(None, probe, {**probe, "initialDelaySeconds": 7}),
            livenessProbe=choice(None, None, None, probe),
            startupProbe=choice(None, None, None, probe),
            lifecycle=choice(None, None, {"preStop": {"exec": {"command": ["sleep", str(PRE_STOP_SECONDS)]}}}),
        )
    )
    if "affinity" in features and draw(RARELY):
        container["ports"] = [{"containerPort": 80, "hostPort": 8000}]
    if "flaws" in features and draw(choice(False, False, True)):
        container |= draw(choice(*FLAWS.values()))
    return container


@st.composite
def constraints(draw: st.DrawFn, kind: str, app: str) -> Object:
    """The fields that restrict a Pod's nodes."""
    outside_pool = {"matchExpressions": [{"key": "pool", "operator": "NotIn", "values": ["a"]}]}
    choices: list[Object] = [
        {},
        {"nodeSelector": {"pool": "a"}},
        {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [outside_pool]}}}},
    ]
    if kind != "DaemonSet":
        key = draw(choice("kubernetes.io/hostname", "kubernetes.io/hostname", "topology.kubernetes.io/zone"))
        own = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}
        term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": draw(choice(app, "web"))}}}
        choices += [
            {"affinity": {"podAntiAffinity": {REQUIRED: [term]}}},
            {"affinity": {"podAffinity": {REQUIRED: [term]}}},
            {"topologySpreadConstraints": [{**own, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]},
        ] * 2
    return draw(choice(*choices))
