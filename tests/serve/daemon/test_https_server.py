"""A served cluster has one port, whichever of its API servers are running."""

import asyncio
import socket
from pathlib import Path

import pytest

from kubesim.cluster import SimCluster
from kubesim.serve.daemon.control_api import Control
from kubesim.serve.daemon.https_server import HOST, HttpsServer
from kubesim.serve.daemon.readiness import check_ready
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import certificates
from kubesim.system.sockets import is_port_free


@pytest.mark.cluster(nodes=1, apiservers=2)
async def test_the_port_forwards_to_any_running_apiserver(cluster: SimCluster, tmp_path: Path) -> None:
    authority = certificates.ensure(tmp_path).authority
    cluster.sim.loop.pace(1.0, work_takes_time=False)
    server = HttpsServer(cluster, Control(cluster), certificates.server_context(tmp_path))
    port = await server.start(0)
    try:
        cluster.faults.crash("apiserver-0")
        await cluster.run_for(0.5)  # The port changes hands.
        await check_ready(HOST, port, authority)
        cluster.faults.crash("apiserver/apiserver-1")
        with pytest.raises(ServiceError):
            await check_ready(HOST, port, authority)
        cluster.faults.restart("apiserver/apiserver-1")
        await cluster.run_for(0.5)
        await check_ready(HOST, port, authority)
    finally:
        await server.stop()
        cluster.faults.restart("apiserver-0")
        cluster.sim.loop.virtual()


@pytest.mark.cluster(nodes=1)
async def test_without_an_apiserver_the_port_is_closed_and_reserved_but_the_control_endpoint_works(
    cluster: SimCluster, tmp_path: Path
) -> None:
    certificates.ensure(tmp_path)
    cluster.sim.loop.pace(1.0, work_takes_time=False)
    server = HttpsServer(cluster, Control(cluster), certificates.server_context(tmp_path))
    port = await server.start(0)
    try:
        await check_ready(HOST, port, tmp_path / "ca.crt")  # The closed connection keeps the port in TIME_WAIT.
        await cluster.faults.stop("apiserver")
        await cluster.run_for(0.2)
        assert not is_port_free(port)
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(HOST, port)
        _, writer = await asyncio.open_connection(HOST, server.control_port)
        writer.close()
        cluster.faults.restart("apiserver")
        await cluster.run_for(0.5)
        _, writer = await asyncio.open_connection(HOST, port)
        writer.close()
    finally:
        await server.stop()
        cluster.sim.loop.virtual()


@pytest.mark.cluster(nodes=0)
async def test_a_port_that_another_program_has_taken_does_not_prevent_the_shutdown(
    cluster: SimCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.serve.daemon.https_server.hold_port", lambda _port: None)  # As on macOS.
    certificates.ensure(tmp_path)
    failures = []
    cluster.sim.loop.set_exception_handler(lambda _, context: failures.append(context["message"]))
    server = HttpsServer(cluster, Control(cluster), certificates.server_context(tmp_path))
    port = await server.start(0)
    await cluster.faults.stop("apiserver")
    await cluster.run_for(1)
    with socket.create_server((HOST, port)):
        cluster.faults.restart("apiserver")
        await cluster.run_for(1)
    await server.stop()
    assert failures == [f"the API server cannot listen on port {port}"]
