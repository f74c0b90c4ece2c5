"""The progress of nodes: their status, their containers and their disks."""

from collections.abc import Iterator

from kubesim.api.resources import LEASES
from kubesim.testing.whole_cluster.generators.pods import is_generated
from kubesim.testing.whole_cluster.progress.situation import Situation

UNREACHABLE = "node.kubernetes.io/unreachable"


def conditions(situation: Situation) -> Iterator[str]:
    """A working node is Ready and has a Lease. A lost one is Unknown and tainted."""
    for name in situation.cluster.runtimes:
        node = situation.state.get("Node", name)
        is_lost = name in situation.lost_nodes
        if node is None:
            if not is_lost:
                yield f"{name} is not registered"
            continue
        status = node.condition("Ready").get("status")
        if status != ("Unknown" if is_lost else "True"):
            yield f"{node} is Ready={status}"
        expected = {f"{UNREACHABLE}:NoSchedule", f"{UNREACHABLE}:NoExecute"} if is_lost else set()
        if node.spec.get("unschedulable"):
            expected.add("node.kubernetes.io/unschedulable:NoSchedule")
        taints = {f"{each['key']}:{each['effect']}" for each in node.spec.get("taints", ())}
        expected |= {each for each in taints if "/out-of-service:" in each}  # An administrator sets it.
        if {each for each in taints if each.startswith("node.kubernetes.io/")} != expected:
            yield f"{node} has the taints {sorted(taints)}"
        if not is_lost and situation.cluster.get(LEASES, f"kube-node-lease/{name}") is None:
            yield f"{node} has no Lease"


def containers(situation: Situation) -> Iterator[str]:
    """The runtime runs exactly the containers that the Pods' statuses show, at the addresses that they show."""
    for name, runtime in situation.cluster.runtimes.items():
        if name in situation.lost_nodes:
            continue
        pods = [pod for pod in situation.state.all_pods() if pod.node == name and not pod.is_finished]
        reported = sorted(
            (pod.uid, each["name"]) for pod in pods for each in pod.containers() if "running" in each["state"]
        )
        running = sorted((uid, each.name) for uid in runtime.pods() for each in runtime.pod_status(uid).running())
        if reported != running:
            yield f"{name} runs {len(running)} containers, which are not the {len(reported)} that its Pods report"
        sandboxes = [each for uid in runtime.pods() for each in runtime.pod_status(uid).sandboxes if each.ready]
        addresses = {pod.uid: "" if pod.spec.get("hostNetwork") else pod.status.get("podIP") for pod in pods}
        for sandbox in sandboxes:
            if addresses.get(sandbox.pod_uid) != sandbox.ip:
                yield f"{name} has a sandbox of Pod {sandbox.name} at {sandbox.ip}, which the API does not show"
    active = (pod for pod in situation.state.all("Pod") if pod.is_ready and not pod.spec.get("hostNetwork"))
    used = [pod.status.get("podIP") for pod in active]
    if len(set(used)) < len(used):
        yield f"two Pods have the same IP address: {used}"


def volumes(situation: Situation) -> Iterator[str]:
    """A working node has exactly the disks of its Pods, at their requested size, and no volume is left over."""
    state = situation.state
    claims = [
        each for each in state.all("PersistentVolumeClaim") if each.get("spec.storageClassName") == "network-disk"
    ]
    # A subclass's Pod may be in another namespace, not mount its disk, or wait for a disk that another node has.
    shared = {pod.node for pod in state.all_pods() if pod.claims() and not is_generated(pod)}
    for node in state.all("Node"):
        pods = [pod for pod in state.all("Pod") if pod.node == node.name and not pod.is_finished]
        if node.name in situation.lost_nodes or node.name in shared or any(map(situation.lacks_claim, pods)):
            continue
        used = [claim for claim in claims if any(claim.name in pod.claims() for pod in pods)]
        counts = {
            "volumesInUse": len(node.get("status.volumesInUse", ())),
            "volumesAttached": len(node.get("status.volumesAttached", ())),
            "VolumeAttachments": sum(each.node == node.name for each in state.all("VolumeAttachment")),
        }
        if set(counts.values()) != {len(used)}:
            yield f"{node} has {counts} for {len(used)} claims"
        for claim in used:
            if claim.get("status.capacity.storage") != claim.get("spec.resources.requests.storage"):
                yield f"{claim} has not been expanded"
    disks = [each for each in state.all("PersistentVolume") if each.get("spec.storageClassName") == "network-disk"]
    for obj in (*claims, *disks):
        is_retained = obj.spec.get("persistentVolumeReclaimPolicy") == "Retain"
        if obj.status.get("phase") != "Bound" and not is_retained and not situation.lost_nodes:
            yield f"{obj} is {obj.status.get('phase')}"
