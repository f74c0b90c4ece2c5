"""Reports boot progress (the number of Ready nodes), and checks that CoreDNS and the API server are ready."""

import asyncio
import ssl
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from kubesim.addons.dns import manifests as dns
from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.resources import DEPLOYMENTS
from kubesim.api.stored import Stored
from kubesim.apiserver.http.listener import NO_TIMEOUT_SECONDS
from kubesim.client.observer import Change
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.tls import files_of
from kubesim.sim.wall_timers import WallTimers

ANSWER_SECONDS_MAX = 30.0
READY = b"HTTP/1.1 200 "
# A cluster that starts paused, or with an etcd fault, has still started.
READYZ = "/readyz?exclude=etcd&exclude=etcd-readiness"
PARTS = 10
DNS_SECONDS_MAX = 8  # In virtual time. With a custom scheduler configuration, CoreDNS may never start.


def coredns(cluster: SimCluster) -> Stored | None:
    """The Deployment of CoreDNS, if the cluster has one."""
    return cluster.get(DEPLOYMENTS, f"{dns.NAMESPACE}/{dns.NAME}")


async def wait_for_dns(cluster: SimCluster) -> None:
    """Returns once a Pod of CoreDNS is ready, or after `DNS_SECONDS_MAX`."""

    def is_available() -> bool:
        deployment = coredns(cluster)
        return deployment is not None and bool(field(deployment.object, "status.readyReplicas"))

    with suppress(NotReachedError):
        await cluster.run_until(is_available, timeout_seconds=DNS_SECONDS_MAX, what="CoreDNS to be ready")


async def check_ready(host: str, port: int, authority: Path, seconds: float = ANSWER_SECONDS_MAX) -> None:
    """Returns once /readyz responds with 200. Raises ServiceError on any other response, or after real `seconds`."""
    timers = WallTimers(asyncio.get_running_loop())
    question = asyncio.create_task(first_line(host, port, authority), name="readyz")
    timers.call_later(seconds, question.cancel)
    try:
        answer = await question
    except asyncio.CancelledError:
        answer = b""
    except OSError as error:
        answer = str(error).encode()
    finally:
        timers.stop()
    if not answer.startswith(READY):
        said = answer.decode(errors="replace").strip() or f"no response for {seconds:g} s"
        raise ServiceError(
            f"the cluster has started, but https://{host}:{port}/readyz does not report ready ({said}); "
            "`kubesim logs` may show the cause"
        )


async def first_line(host: str, port: int, authority: Path) -> bytes:
    """The status line of the response from /readyz."""
    context = ssl.create_default_context(cafile=str(authority))
    files = files_of(authority.parent)
    context.load_cert_chain(files.admin, files.admin_key)  # RBAC may deny anonymous requests.
    reader, writer = await asyncio.open_connection(
        host, port, ssl=context, ssl_handshake_timeout=NO_TIMEOUT_SECONDS, ssl_shutdown_timeout=NO_TIMEOUT_SECONDS
    )
    try:
        writer.write(f"GET {READYZ} HTTP/1.1\r\nHost: {host}:{port}\r\nConnection: close\r\n\r\n".encode())
        return await reader.readline()
    finally:
        writer.close()


@contextmanager
def follow_boot(cluster: SimCluster, tell: Callable[[dict[str, Any]], None]) -> Iterator[None]:
    """While the block runs, `tell` is called as nodes become Ready."""
    total = len(cluster.nodes)
    ready = dict[str, None]()
    part = max(1, total // PARTS)

    def note(change: Change) -> None:
        if change.kind != "Node" or not is_ready(change.new.object):
            return
        before = len(ready)
        ready[change.new.key] = None
        if len(ready) > before and len(ready) % part == 0:
            tell({"progress": f"{len(ready)} of {total} nodes are Ready"})

    unsubscribe = cluster.observer.listen(note, needs_heartbeats=False)
    try:
        yield
    finally:
        unsubscribe()
