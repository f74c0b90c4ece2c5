"""Prepares a real cluster before a replay's clock starts: pulls images, reserves surplus CPU, and taints nodes.

Its Pods are bound directly to a node. They are in a separate namespace, so that they are not recorded.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping, Sequence

from kubesim.api.image_names import normalised
from kubesim.api.meta import field
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.api.wire import MERGE_PATCH, Request
from kubesim.client.client import Client
from kubesim.compare.real_cluster.errors import UnavailableRegistryError
from kubesim.compare.real_cluster.fitting import CONTROL_PLANE_TAINT, RealNode, are_hollow
from kubesim.compare.real_cluster.journal import Journal
from kubesim.compare.real_cluster.pull_failures import PULL_ERRORS, TOO_SLOW, FailedPull, no_verdict_message
from kubesim.compare.real_cluster.wanted_images import WantedImages

PAUSE_IMAGE = "registry.k8s.io/pause:3.10"
POLL_SECONDS = 1.0
REPORT_EVERY_POLLS = 30
PULL_POLLS_MAX = 1800  # Half an hour is enough for 200 MB on each of three nodes at 3 Mbit/s.

Pull = tuple[str, str]  # A node and an image.


def pulls_for(nodes: Sequence[RealNode], wanted: WantedImages) -> list[Pull]:
    """What the schedulable nodes have to pull. Hollow nodes pull nothing."""
    if are_hollow(nodes):
        return []
    return missing_images([node for node in nodes if node.is_schedulable], wanted.all, wanted.always_pulled)


def missing_images(nodes: Sequence[RealNode], images: Sequence[str], always_pulled: Collection[str] = ()) -> list[Pull]:
    """The images that a node does not list in its status, or pulls although it has them."""
    pulls: list[Pull] = []
    for node in nodes:
        listed = field(node.object, "status.images") or ()
        cached = {normalised(name) for image in listed for name in image.get("names") or ()}
        pulls += [(node.name, image) for image in images if image in always_pulled or normalised(image) not in cached]
    return pulls


async def pull_images(
    client: Client, namespace: str, pulls: Sequence[Pull], wanted: WantedImages, tell: Callable[[str], None]
) -> list[Pull]:
    """Pulls each image with a Pod that exits immediately. Returns the pulls that failed, and warns once per image.

    Raises UnavailableRegistryError if the registry of a needed image is unavailable.
    """
    pending = {f"pull-{number}": pull for number, pull in enumerate(pulls)}
    tell(f"pulling {images_in_words(pulls)} before the clock starts")
    for name, (node, image) in pending.items():
        policy = "Always" if image in wanted.always_pulled else "IfNotPresent"
        container = {"image": image, "imagePullPolicy": policy, "command": ["true"]}
        await client.create(PODS, bound_pod(name, node, container), namespace)
    failed: list[Pull] = []
    for poll in range(1, PULL_POLLS_MAX + 1):
        await asyncio.sleep(POLL_SECONDS)
        for pod in (await client.list(PODS, namespace)).items:
            error = pull_error(pod.object)
            if error is None and poll == PULL_POLLS_MAX:
                error = TOO_SLOW
            if pod.name not in pending or error is None:
                continue
            node, image = pending[pod.name]
            if error:
                await check_registry(FailedPull(image, error), list(pending.values()), wanted)
                if image not in {failed_image for _, failed_image in failed}:
                    tell(f"warning: node {node} cannot pull {image}: {error}")
                failed.append((node, image))
            del pending[pod.name]
            await client.delete(PODS, pod.name, namespace)
        if not pending:
            break
        if poll % REPORT_EVERY_POLLS == 0:
            tell(f"still pulling {images_in_words(list(pending.values()))} after {poll * POLL_SECONDS:g} s")
    return [*failed, *pending.values()]


async def check_registry(failure: FailedPull, pending: Sequence[Pull], wanted: WantedImages) -> None:
    """Raises UnavailableRegistryError if a run would only show the state of the registry or the network."""
    if failure.is_registry_unavailable and await wanted.is_needed(failure.image):
        raise UnavailableRegistryError(no_verdict_message(failure, (image for _, image in pending), wanted.context))


def pull_error(pod: Object) -> str | None:
    """Why a Pod's image cannot be pulled; "" if it has been pulled, and None while that is not known."""
    statuses = field(pod, "status.containerStatuses") or [{}]
    reason = field(statuses[0], "state.waiting.reason")
    if reason in PULL_ERRORS:
        return str(field(statuses[0], "state.waiting.message") or reason)
    if statuses[0].get("state") and reason != "ContainerCreating":
        return ""  # The container was created, even if its image has no `true`.
    if field(pod, "status.phase") == "Failed":
        return str(field(pod, "status.message") or "the kubelet rejected the Pod")
    return None


def images_in_words(pulls: Sequence[Pull]) -> str:
    """`nginx:1.26, nginx:1.27`."""
    return ", ".join(dict.fromkeys(image for _, image in pulls))


async def reserve_cpu(client: Client, namespace: str, milli_cpu: Mapping[str, int]) -> None:
    """Creates a placeholder Pod on each node. It uses no CPU, and the scenario's Pods cannot preempt it."""
    for number, (node, amount) in enumerate(milli_cpu.items()):
        container = {"image": PAUSE_IMAGE, "resources": {"requests": {"cpu": f"{amount}m"}}}
        pod = bound_pod(f"placeholder-{number}", node, container)
        pod["spec"]["priorityClassName"] = "system-cluster-critical"
        await client.create(PODS, pod, namespace)


async def taint_control_plane(client: Client, journal: Journal, name: str) -> None:
    """Keeps new Pods away from a node until the cleanup."""
    taints = field((await client.get(NODES, name)).object, "spec.taints") or ()
    patch = {"spec": {"taints": [*taints, CONTROL_PLANE_TAINT]}}
    await journal.about_to_write(Request("patch", NODES, name=name, body=patch, patch_type=MERGE_PATCH))
    await client.merge_patch(NODES, name, patch)


def bound_pod(name: str, node: str, container: Object) -> Object:
    """A Pod with one container, which bypasses the scheduler."""
    spec = {
        "nodeName": node,
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
        "automountServiceAccountToken": False,
        "containers": [{"name": "main", **container}],
    }
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}
