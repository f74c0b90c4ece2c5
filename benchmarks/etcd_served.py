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
WHAT = f"etcd over gRPC: durable puts, {WRITERS} writers"


def etcd_served() -> list[Figure]:
    """`kubesim etcd serve`."""
    with tempfile.TemporaryDirectory() as directory:
        port = free_port()
        command = (sys.executable, "-m", "kubesim.cli.main", "etcd", "serve", "--port", str(port))
        return [Figure(WHAT, rate((*command, "--data-dir", directory), port), "per s")]


def real_etcd() -> list[Figure]:
    """The etcd in PATH, if there is one."""
    if not shutil.which("etcd"):
        return []
    with tempfile.TemporaryDirectory() as directory:
        port = free_port()
        url = f"http://{HOST}:{port}"
        urls = (f"--listen-client-urls={url}", f"--advertise-client-urls={url}")
        command = ("etcd", "--data-dir", directory, *urls, f"--listen-peer-urls=http://{HOST}:{free_port()}")
        return [Figure(WHAT, rate(command, port), "per s")]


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
