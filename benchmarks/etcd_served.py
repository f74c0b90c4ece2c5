"""etcd over gRPC: puts a second that survive a power cut, beside a real etcd if one is installed.

Each is a process of its own, and so is the client, which is the same for both: its own work is in the figures.
"""

from __future__ import annotations

import asyncio
import shutil
import socket
import subprocess
import sys
import tempfile

from benchmarks.etcd import VALUE, WRITERS
from benchmarks.measure import Figure, now
from kubesim.etcd import EtcdError, PutRequest
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.sim import Simulation
from kubesim.sim.real_time import run_in_wall_time

PUTS = 5_000
HOST = "127.0.0.1"


def etcd_served() -> list[Figure]:
    """Ours, and the real one."""
    with tempfile.TemporaryDirectory() as folder:
        port = free_port()
        ours = (sys.executable, "-m", "kubesim.cli.main", "etcd", "serve", "--port", str(port), "--data-dir", folder)
        figures = [Figure(f"etcd over gRPC: durable puts, {WRITERS} writers", rate(ours, port), "per s")]
    if real := shutil.which("etcd"):
        with tempfile.TemporaryDirectory() as folder:
            port = free_port()
            client, peer = f"http://{HOST}:{port}", f"http://{HOST}:{free_port()}"
            command = (
                real, "--data-dir", folder, "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer,
            )  # fmt: skip
            figures.append(Figure("the same, a real etcd", rate(command, port), "per s"))
    return figures


def free_port() -> int:
    """A port that is free now."""
    with socket.create_server((HOST, 0)) as server:
        return int(server.getsockname()[1])


def rate(command: tuple[str, ...], port: int) -> float:
    """Starts a server, writes by several writers at once, and ends it."""

    async def main(_: Simulation) -> float:
        client = GrpcClient(HOST, port)
        numbers = iter(range(PUTS))

        async def write() -> None:
            for number in numbers:
                await client.put(PutRequest(b"%d" % number, VALUE))

        try:
            await until_answered(client)
            began = now()
            await asyncio.gather(*(write() for _ in range(WRITERS)))
            return PUTS / (now() - began)
        finally:
            client.close()

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            return run_in_wall_time(main)
        finally:
            server.terminate()


async def until_answered(client: GrpcClient) -> None:
    """Waits for a server that starts."""
    for _ in range(100):
        try:
            await client.put(PutRequest(b"first", b""))
        except EtcdError:
            await asyncio.sleep(0.1)
        else:
            return
    raise SystemExit("the server does not answer")
