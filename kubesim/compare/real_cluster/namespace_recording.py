"""Records the changes in an existing namespace by watching it until stopped.

The namespace is renamed to `default`, so that the recording can be compared with that of a scenario. Nothing is
written, so any context is allowed. Secrets are never read, because recordings do not include that kind.
"""

import asyncio
import io
import re
from collections.abc import Callable

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.resources import EVENTS, LEASES, NAMESPACES, NODES
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.cluster_time import (
    adopt_cluster_time,
    get_server_version,
    skew_warning,
)
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.renaming import DEFAULT, NODE_LEASES
from kubesim.compare.real_cluster.safety import Permission, check
from kubesim.compare.real_cluster.stage import OBSERVED, OF_THE_API_SERVICE, USER_AGENT, RealStage
from kubesim.history.recording import Change, RecordingWriter, decode_lines
from kubesim.sim import Simulation, Tasks

NODE_NAME = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")  # A valid node name in a scenario.

Tell = Callable[[str], None]


class NamespaceRecording:
    """The lines recorded in a namespace."""

    def __init__(self, namespace: str, server: str) -> None:
        self.namespace = namespace
        self.server = server
        self.out = io.BytesIO()

    @property
    def lines(self) -> list[Object]:
        """All lines, decoded."""
        return list(decode_lines(self.out.getvalue().splitlines()))


async def attach(
    sim: Simulation, access: Access, namespace: str, tell: Tell, ending: asyncio.Future[None], *,
    seconds: float | None, any_version: bool, on_start: Callable[[], None] = lambda: None,
) -> NamespaceRecording:  # fmt: skip
    """Records until `ending` is done, or for a number of seconds of cluster time."""
    transport = HttpTransport(access)
    try:
        version = await get_server_version(transport)
        if warning := skew_warning(version, any_version=any_version):
            tell(f"warning: {warning}")
        await adopt_cluster_time(sim, transport)
        client = Client(transport, USER_AGENT)
        await check(client, access, permissions_to_record(namespace))
        nodes = await names_of_nodes(client, namespace, access)
        attached = NamespaceRecording(namespace, version.text)
        stage = RealStage(sim, transport, nodes, namespace, "", may_disrupt=False, read_only=True)
        async with Tasks("attached") as tasks:
            tasks.spawn(stage.observer.run(), "observer")
            await stage.observer.wait_synced()
            on_start()
            tell(f'recording namespace "{namespace}" of context "{access.context}"; press Ctrl-C to stop')
            await record(sim, stage, attached, ending, seconds)
    finally:
        await transport.close()
    return attached


def permissions_to_record(namespace: str) -> tuple[Permission, ...]:
    """The permissions without which the observer would wait forever."""
    watched = [(NODES, ""), (LEASES, NODE_LEASES)]
    watched += [(resource, namespace) for resource in OBSERVED if resource not in (NODES, LEASES)]
    if namespace != DEFAULT:
        watched += [(resource, DEFAULT) for resource in (EVENTS, *OF_THE_API_SERVICE)]
    return tuple(Permission(verb, resource, where) for resource, where in watched for verb in ("list", "watch"))


async def record(
    sim: Simulation, stage: RealStage, attached: NamespaceRecording, ending: asyncio.Future[None], seconds: float | None
) -> None:
    """Records until `ending` is done or the time is over."""
    origin_ns = sim.clock.now_ns()
    about = {"name": attached.namespace, "about": f"recorded in namespace {attached.namespace}"}
    meta = {"scenario": about, "server": attached.server, "start": sim.clock.timestamp()}
    writer = RecordingWriter(attached.out, sim.trace, meta)

    def write(change: Change) -> None:
        writer.change(msgspec.structs.replace(change, time_ns=max(0, change.time_ns - origin_ns)))

    for change in stage.observer.initial():
        write(change)
    unsubscribe = stage.observer.listen(write)
    try:
        async with asyncio.timeout(seconds):
            await asyncio.shield(ending)
    except TimeoutError:
        pass  # The requested duration has passed.
    finally:
        unsubscribe()
    stage.observer.flush()
    writer.line(sim.clock.now_ns() - origin_ns, {"end": True})


async def names_of_nodes(client: Client, namespace: str, access: Access) -> dict[str, str]:
    """Maps scenario node names to the cluster's. They are the same, unless a name is not valid in a scenario."""
    try:
        await client.get(NAMESPACES, namespace)
        nodes = sorted(node.name for node in (await client.list(NODES)).items)
    except ApiError as error:
        raise RealClusterError(f'context "{access.context}": {error.message}') from None
    if all(NODE_NAME.fullmatch(name) for name in nodes):
        return {name: name for name in nodes}
    return {f"node-{number}": name for number, name in enumerate(nodes, 1)}
