"""Resolves the Pod and container of a command: `web-0`, `deployment/web`, `-c app`.

Upstream: k8s.io/kubectl/pkg/polymorphichelpers, pkg/util/podutils and pkg/cmd/util/podcmd.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import closing

from kubesim.api.resources import PODS
from kubesim.api.selectors import equality_selector, label_selector
from kubesim.api.session import STDERR
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED, Options
from kubesim.kubectl.builder import Info, named, read
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.session import Session
from kubesim.kubectl.terminal import Terminal
from kubesim.kubectl.writing import check_built_in

DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"
CONTAINER_LISTS = {"containers": "", "ephemeralContainers": " (ephem)", "initContainers": " (init)"}
WORKLOADS = ("DaemonSet", "Deployment", "Job", "ReplicaSet", "StatefulSet")


async def targets(session: Session, words: Sequence[str]) -> list[Info]:
    """The objects selected by a Pod's NAME, by TYPE/NAME or by -f."""
    found = await named(session, [word if "/" in word else f"pods/{word}" for word in words])
    if not found:
        raise session.failures.pop()[1] if session.failures else KubectlError("no objects passed")
    return [await read(session, info) for info in found]


async def pods_of(session: Session, info: Info, doing: str) -> list[Object]:
    """The Pod itself, or the Pods that an object selects, best candidate first. Waits until there is one."""
    if info.resource == PODS:
        return [info.object]
    check_built_in(info.resource)
    kind = info.resource.kind
    chosen = info.object.get("spec", {}).get("selector")
    in_go = f"*{info.resource.version}.{kind}"
    if kind not in (*WORKLOADS, "ReplicationController", "Service"):
        raise KubectlError(f"cannot {doing} {in_go}: selector for {in_go} not implemented")
    if not chosen:
        raise KubectlError(
            f"cannot {doing} {in_go}: invalid service '{info.name}': Service is defined without a selector"
        )
    options = Options(str(label_selector(chosen) if kind in WORKLOADS else equality_selector(chosen)))
    if pods := (await session.client.list(PODS, info.namespace, options)).items:
        for_logs = session.command.verb.name == "logs"
        return sorted((each.object for each in pods), key=lambda pod: _rank(pod, for_logs=for_logs))
    try:
        async with asyncio.timeout(session.command.seconds("pod-running-timeout")):
            return [await first_pod(session, info.namespace, options, lambda _: True)]
    except TimeoutError:
        raise KubectlError("timed out waiting for the condition") from None


def _rank(pod: Object, *, for_logs: bool) -> tuple[bool, int, bool, bool, str, int, str]:
    """The sort key. Finished and restarted Pods have useful logs, but are the last choice for a connection."""
    status = pod["status"]
    metadata = pod["metadata"]
    ready = [each for each in status.get("conditions", ()) if (each["type"], each["status"]) == ("Ready", "True")]
    since = "".join(each.get("lastTransitionTime") or "" for each in ready)
    phase = {"Running": 0, "Unknown": 1, "Pending": 2}.get(status["phase"], 0 if for_logs else 2)
    restarts = max((each.get("restartCount", 0) for each in status.get("containerStatuses", ())), default=0)
    return (
        "nodeName" not in pod["spec"],
        phase,
        not ready,
        "deletionTimestamp" in metadata,
        since,
        -restarts if for_logs else restarts,
        metadata["creationTimestamp"],
    )


async def first_pod(session: Session, namespace: str, options: Options, holds: Callable[[Object], bool]) -> Object:
    """Watches Pods until one satisfies the condition."""
    while True:
        with closing(await session.client.watch(PODS, namespace, options)) as stream:
            while events := await stream.next():
                for event in events:
                    if event.type == DELETED:
                        raise KubectlError(f'pods "{event.stored.name}" not found')
                    if holds(event.stored.object):
                        return event.stored.object


def containers_of(pod: Object) -> dict[str, Object]:
    """All containers of a Pod, by name."""
    return {each["name"]: each for field in CONTAINER_LISTS for each in pod["spec"].get(field, ())}


def container_of(session: Session, pod: Object, name: str, terminal: Terminal | None = None) -> Object:
    """The container with that name. The default is the one in the Pod's annotation, or else the first."""
    known = containers_of(pod)
    names = ", ".join(
        each["name"] + mark for field, mark in CONTAINER_LISTS.items() for each in pod["spec"].get(field, ())
    )
    if not name:
        name = pod["metadata"].get("annotations", {}).get(DEFAULT_CONTAINER, "")
        if name and name not in known and session.command.verb.name == "logs":
            session.err(f"Default container name {quoted(name)} not found in pod {pod['metadata']['name']}\n")
            name = ""
    if not name:
        name = next(iter(known))
        if len(known) > 1 and not session.command.switch("quiet") and not session.command.switch("all-pods"):
            (terminal or session.terminal).write(STDERR, f'Defaulted container "{name}" out of: {names}\n'.encode())
    if name not in known:
        raise KubectlError(f"container {name} is not valid for pod {pod['metadata']['name']} out of: {names}")
    return known[name]
