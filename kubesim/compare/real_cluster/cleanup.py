"""Cleans up after a replay: restarts machines, restores nodes and deletes the objects that it created.

It uses only the journal, so it works the same after a normal end, after Ctrl-C, and for a replay that was killed. If
something cannot be undone, the user gets the commands to do it manually.
"""

import asyncio
import os
import shlex
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress

from kubesim.api.conditions import is_ready
from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import field
from kubesim.api.resources import BY_PLURAL, LEASES, NAMESPACES, NODES, PODS, Resource
from kubesim.api.stored import Stored
from kubesim.client.client import Client
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.drivers import CommandFailedError, Driver, Operation
from kubesim.compare.real_cluster.drivers.driver import COMPONENTS, NODE, RUNTIME, STATIC_PODS, run_command
from kubesim.compare.real_cluster.journal import Undo
from kubesim.compare.real_cluster.node_repair import repair_commands, repair_patch
from kubesim.compare.real_cluster.progress import DELETING, RESTORING
from kubesim.compare.real_cluster.renaming import NODE_LEASES
from kubesim.compare.real_cluster.safety import OWNER_ANNOTATION, RUN_LABEL, is_created_by, run_of
from kubesim.compare.real_cluster.storage import reclaim_volumes
from kubesim.system.processes import is_running

GONE_SECONDS_MAX = 90
READY_SECONDS_MAX = 90  # For each of two attempts to start a node.
POLL_SECONDS = 1.0
DISCOVERY_FAILURE = "NamespaceDeletionDiscoveryFailure"  # The namespace controller cannot finish while this is true.
# A node can be Ready although these have not been undone, so their commands must succeed. They can be repeated.
MUST_SUCCEED = (RUNTIME, STATIC_PODS, *COMPONENTS)

Tell = Callable[[str], None]


async def clean(client: Client, driver: Driver, namespace: str, undo: Undo, tell: Tell) -> list[str]:
    """Undoes a replay as far as possible, and returns the problems."""
    problems: list[str] = []
    operations = undo.repairs()
    driver = driver.with_fields(namespace=namespace)
    needs_retry = False
    for operation in operations:
        failures = await run_operation(driver, operation, tell)
        problems += failures
        if failures and operation.what in MUST_SUCCEED:
            needs_retry = True
    try:
        faulted = dict.fromkeys(node for what, _, node in undo.operations if what not in COMPONENTS)
        not_ready = [name for name in faulted if not await becomes_ready(client, driver, name, operations, tell)]
        problems += [f"node {name} is not Ready" for name in not_ready]
        for name, before in undo.nodes.items():
            with suppress(NotFoundError):  # The user has removed the node, or it is in `not_ready`.
                if patch := repair_patch((await client.get(NODES, name)).object, before):
                    tell(f"{RESTORING} node {name}")
                    await client.merge_patch(NODES, name, patch)
        await reclaim_volumes(client, undo.namespaces(namespace), tell)
        for api_version, plural, name in undo.made:
            await delete_cluster_object(client, resource_of(api_version, plural), name, namespace, tell)
        if not_ready or needs_retry:
            return problems  # The namespace holds the journal, which a later cleanup needs.
        await delete_namespace(client, namespace, tell)
        for name in undo.namespaces(namespace)[1:]:
            await wait_until_deleted(client, name, tell)
    except (ApiError, TransportError) as error:
        problems.append(str(error))
    return problems


async def run_operation(driver: Driver, operation: Operation, tell: Tell) -> list[str]:
    """Runs the commands of an operation, and returns the problems."""
    commands = driver.commands(operation, operation.node)
    if commands is None and operation.what in MUST_SUCCEED:
        return [f"the driver {driver.name} cannot {operation.text}; choose another --driver"]
    problems = []
    for command in commands or ():
        tell(f"clean up: {shlex.join(command)}")
        try:
            await run_command(command)
        except CommandFailedError as error:
            problems.append(str(error))
    return problems


async def becomes_ready(client: Client, driver: Driver, name: str, operations: list[Operation], tell: Tell) -> bool:
    """Waits until a node is Ready. If it was still shutting down when it was started, it is started again."""
    tell(f"clean up: waiting until node {name} is Ready")
    if await sends_heartbeats(client, name):
        return True
    for operation in operations:
        if operation.node == name:
            await run_operation(driver, operation, tell)
    return await sends_heartbeats(client, name)


async def sends_heartbeats(client: Client, name: str) -> bool:
    """Whether a node renews its Lease and is Ready in time. A powered-off node still shows as Ready for a while."""
    before = await last_heartbeat(client, name)
    with suppress(TimeoutError):
        async with asyncio.timeout(READY_SECONDS_MAX):
            while True:
                await asyncio.sleep(POLL_SECONDS)
                with suppress(NotFoundError):  # A VM rejoins as a new Node.
                    if await last_heartbeat(client, name) != before and is_ready(
                        (await client.get(NODES, name)).object
                    ):
                        return True
    return False


async def last_heartbeat(client: Client, node: str) -> str:
    """The time at which a node last renewed its Lease; "" if it has none."""
    try:
        return str(field((await client.get(LEASES, node, NODE_LEASES)).object, "spec.renewTime"))
    except NotFoundError:
        return ""


async def wait_for_node(client: Client, name: str) -> Stored:
    """Returns a node, waiting for it to join if it was just started. Raises TimeoutError if it does not."""
    async with asyncio.timeout(GONE_SECONDS_MAX):
        while True:
            try:
                return await client.get(NODES, name)
            except NotFoundError:
                await asyncio.sleep(POLL_SECONDS)


def resource_of(api_version: str, plural: str) -> Resource:
    """A built-in or custom resource that the journal names."""
    group, _, version = api_version.rpartition("/")
    return BY_PLURAL.get((api_version, plural)) or Resource(group, version, plural, plural, False, custom=True)


async def delete_cluster_object(client: Client, resource: Resource, name: str, namespace: str, tell: Tell) -> None:
    """Deletes a cluster-scoped object if the replay in `namespace` created it."""
    with suppress(NotFoundError):
        found = await client.get(resource, name)
        if is_created_by(namespace, found.object):
            tell(f"{DELETING} {resource.singular} {name}")
            await client.delete(resource, name, uid=found.uid)


async def delete_namespace(client: Client, namespace: str, tell: Tell) -> None:
    """Deletes the namespace and waits for that."""
    try:
        await client.delete(NAMESPACES, namespace)
    except NotFoundError:
        return
    tell(f"{DELETING} namespace {namespace}")
    await wait_until_deleted(client, namespace, tell)


async def wait_until_deleted(client: Client, namespace: str, tell: Tell) -> None:
    """Waits until a namespace is gone, or reports why it is still terminating."""
    obstacles: dict[str, str] = {}
    try:
        async with asyncio.timeout(GONE_SECONDS_MAX):
            while True:
                conditions = field((await client.get(NAMESPACES, namespace)).object, "status.conditions") or ()
                obstacles = {each["type"]: each.get("message", "") for each in conditions if each["status"] == "True"}
                # The controller still deletes the Pods, which would count as the load of their nodes in the next run.
                if DISCOVERY_FAILURE in obstacles and not (await client.list(PODS, namespace)).items:
                    break
                await asyncio.sleep(POLL_SECONDS)
    except NotFoundError:
        return
    except TimeoutError:
        pass
    tell(f"clean up: namespace {namespace} {why_terminating(obstacles)}")


def why_terminating(obstacles: dict[str, str]) -> str:
    """Explains the messages of a namespace's true conditions, which are given by type."""
    if DISCOVERY_FAILURE in obstacles:
        return (
            f"stays Terminating until you fix or delete the unavailable APIService (`kubectl get apiservices`): "
            f"{obstacles[DISCOVERY_FAILURE]}"
        )
    if obstacles:
        return f"is still terminating: {'; '.join(obstacles.values())}"
    return "is still terminating; the cluster will finish deleting it"


def manual_commands(
    access: Access, driver: Driver, namespace: str, undo: Undo, kubectl_options: Sequence[str] = ()
) -> list[str]:
    """The commands with which the user can finish the cleanup."""
    kubectl = shlex.join(["kubectl", *kubectl_options, "--context", access.context])
    driver = driver.with_fields(namespace=namespace)
    lines = [
        shlex.join(command)
        for operation in undo.repairs()
        for command in driver.commands(operation, operation.node) or ()
    ]
    for name, before in undo.nodes.items():
        was_off = any(what == NODE and node == name for what, _, node in undo.operations)
        lines += [f"{kubectl} {command}" for command in repair_commands(name, before, may_be_new=was_off)]
    kinds = dict.fromkeys(resource_of(api_version, plural).qualified for api_version, plural, _ in undo.made)
    lines += [f"{kubectl} delete {kind} -l {RUN_LABEL}={run_of(namespace)}" for kind in kinds]
    return [*lines, f"{kubectl} delete namespace {namespace}"]


def is_own(namespace: Stored) -> bool:
    """Whether this process has created a namespace."""
    return local_owner(namespace) == os.getpid()


def is_abandoned(namespace: Stored) -> bool:
    """Whether the process that created a namespace ran on this machine and has exited."""
    pid = local_owner(namespace)
    return pid is not None and not is_running(pid) and not field(namespace.object, "metadata.deletionTimestamp")


def is_of_another_machine(namespace: Stored) -> bool:
    """Whether a namespace is the main one of a run that another machine has started."""
    annotations = field(namespace.object, "metadata.annotations") or {}
    return OWNER_ANNOTATION in annotations and local_owner(namespace) is None


def local_owner(namespace: Stored) -> int | None:
    """The ID of the process that created a namespace; None if that was on another machine."""
    host, _, pid = (field(namespace.object, "metadata.annotations") or {}).get(OWNER_ANNOTATION, "").rpartition("/")
    return int(pid) if host == socket.gethostname() and pid.isdecimal() else None


def owner() -> str:
    """Identifies this process in the namespace's annotation."""
    return f"{socket.gethostname()}/{os.getpid()}"
