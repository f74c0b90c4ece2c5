"""Generates kubectl commands for the objects that exist. A command may fail, as a user's may."""

import shlex

from hypothesis import strategies as st

from kubesim.api import json_codec
from kubesim.testing.whole_cluster.generators.pods import EXITING_IMAGE, MISSING_IMAGE, TAINT
from kubesim.testing.whole_cluster.generators.workloads import BATCH_KINDS, NAMES, ROLLING_KINDS, SCALABLE_KINDS
from kubesim.testing.whole_cluster.state import ApiObject, State

Commands = st.SearchStrategy[str]


def patch(**spec: object) -> str:
    """The flag of `kubectl patch` that sets these fields of a spec."""
    return f"-p {shlex.quote(json_codec.dumps({'spec': spec}).decode())}"


def on_any(state: State, kinds: tuple[str, ...], *templates: str) -> Commands:
    """One of the commands, in which `@` is replaced by an object of these kinds."""
    targets = [f"{obj.kind.lower()} {obj.name}" for obj in state.all(*kinds) if is_target(obj)]
    if not targets:
        return st.nothing()
    return st.builds(str.replace, st.sampled_from(templates), st.just("@"), st.sampled_from(targets))


def is_target(obj: ApiObject) -> bool:
    """Whether commands may change an object. Pods need their ServiceAccount, and only `default` is created again."""
    return obj.name == "default" if obj.kind == "ServiceAccount" else obj.name != "kubernetes"


def scaling(state: State) -> Commands:
    """Changes the number of Pods."""
    return (
        on_any(state, SCALABLE_KINDS, *(f"scale @ --replicas={count}" for count in range(6)))
        | on_any(state, BATCH_KINDS, f"patch @ {patch(suspend=True)}", f"patch @ {patch(suspend=False)}")
        | on_any(state, ("Job",), f"patch @ {patch(parallelism=1)}", f"patch @ {patch(parallelism=3)}")
    )


def new_pods(state: State) -> Commands:
    """Makes a controller create Pods like those that it has."""
    return on_any(state, SCALABLE_KINDS, "scale @ --replicas=5") | on_any(state, ("Pod",), "delete @ --wait=false")


def rollouts(state: State) -> Commands:
    """Starts, pauses or undoes a rollout."""
    updates = ("set env @ VERSION=2", "set image @ main=nginx:1.27", "rollout restart @", "rollout undo @")
    pauses = ("rollout pause @", "rollout resume @", "rollout resume @")
    return on_any(state, ROLLING_KINDS, *updates) | on_any(state, ("Deployment",), *updates, *pauses)


def failing_rollouts(state: State) -> Commands:
    """Starts a rollout that cannot finish, or corrects it."""
    images = ("nginx:1.26", "nginx:1.27", MISSING_IMAGE, EXITING_IMAGE)
    return on_any(state, ROLLING_KINDS, *(f"set image @ main={image}" for image in images))


def deletions(state: State) -> Commands:
    """Deletes a workload, or an object that a component maintains."""
    cascades = (f"delete @ --wait=false --cascade={mode}" for mode in ("background", "foreground", "orphan"))
    parts = ("ControllerRevision", "EndpointSlice", "PersistentVolumeClaim", "Service", "ServiceAccount")
    leases = [f"delete leases --all --wait=false -n {name}" for name in ("kube-node-lease", "kube-system")]
    return on_any(state, (*NAMES,), *cascades) | on_any(state, parts, "delete @ --wait=false") | st.sampled_from(leases)


def pod_disruptions(state: State) -> Commands:
    """Deletes a Pod, or takes it from its controller."""
    delete = "delete @ --wait=false"
    return on_any(state, ("Pod",), delete, delete, f"{delete} --force --grace-period=0", "label @ app-")


def resizes(state: State) -> Commands:
    """Expands a volume, or resizes a Pod in place."""
    storage = patch(resources={"requests": {"storage": "2Gi"}})
    cpu = patch(containers=[{"name": "main", "resources": {"requests": {"cpu": "20m"}}}])
    expansions = on_any(state, ("PersistentVolumeClaim",), f"patch @ {storage}")
    return expansions | on_any(state, ("Pod",), f"patch @ --subresource=resize {cpu}")


def drains(state: State) -> Commands:
    """Drains a node, or makes it schedulable again."""
    commands = on_any(state, ("Node",), "drain @ --ignore-daemonsets --force --timeout=12s", "uncordon @")
    return commands.map(lambda command: command.replace(" node ", " "))


def node_changes(state: State) -> Commands:
    """Changes the taints or labels of a node, or deletes it."""
    taints = (f"taint @ {TAINT}:NoExecute", f"taint @ {TAINT}:NoSchedule", f"taint @ {TAINT}-", f"taint @ {TAINT}-")
    return on_any(state, ("Node",), "label @ pool=a", "label @ pool-", *taints, "delete @ --wait=false")
