"""kubesim's scheduling throughput relative to a real control plane, with the same client and the same work over HTTPS.

The client writes 500 Nodes and renews their Leases, as kubelets would. Then it creates a Deployment of 5,000 replicas,
and watches until each Pod has a node. The real scheduler and controller manager run without client-side rate limits.
"""

import asyncio
import json
import ssl
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

import aiohttp

from benchmarks.https import session
from benchmarks.measure import Figure, now, resident_megabytes
from benchmarks.user import DEPLOYMENTS, PODS, credentials, deployment, new_user
from tools.kubernetes_programs import find_program, release_of
from tools.real_control_plane import real_control_plane

NODES = 500
REPLICAS = 5000
SPEEDUP_MIN = 2
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
RENEW_SECONDS = 10
TIMEOUT_SECONDS = 600


def control_plane() -> list[Figure]:
    """Fails without the real programs, so that the ratio is never left unchecked without notice."""
    kubernetes = f"Kubernetes {release_of(find_program('kube-apiserver'))}"
    etcd = subprocess.check_output([find_program("etcd"), "--version"], text=True).split()[2]
    with new_user() as user:
        user.run("start", "--nodes", 0, "--behavior", "hollow", "--no-rate-limits")
        rate, megabytes = asyncio.run(work(*credentials(user.home), [user.pid]))
    with real_control_plane("--kube-api-qps=5000", "--kube-api-burst=5000") as plane:
        real_rate, real_megabytes = asyncio.run(work(plane.url, plane.ssl_context, plane.pids))
    return [
        Figure("kubesim: scheduled", rate, "Pods per s"),
        Figure("kubesim: memory", megabytes, "MB"),
        Figure("real control plane: scheduled", real_rate, "Pods per s"),
        Figure("real control plane: memory", real_megabytes, "MB", note=f"{kubernetes}, etcd {etcd}"),
        Figure("throughput, kubesim to the real control plane", rate / real_rate, "times", at_least=SPEEDUP_MIN),
    ]


async def work(url: str, context: ssl.SSLContext, pids: Sequence[int]) -> tuple[float, float]:
    """The Pods scheduled per second, and the megabytes of all processes afterwards."""
    async with session(url, context) as client, asyncio.timeout(TIMEOUT_SECONDS):
        while not await is_up(client):  # noqa: ASYNC110 (nothing announces it)
            await asyncio.sleep(0.2)
        for number in range(NODES):
            await send(client, "POST", "/api/v1/nodes", node(f"node-{number}"))
        heartbeats = asyncio.create_task(renew_leases(client))
        while any(each["spec"].get("taints") for each in (await send(client, "GET", "/api/v1/nodes"))["items"]):  # noqa: ASYNC110
            await asyncio.sleep(1)
        seconds = await place(client)
        heartbeats.cancel()
        with suppress(asyncio.CancelledError):
            await heartbeats
    return REPLICAS / seconds, sum(map(resident_megabytes, pids))


async def is_up(client: aiohttp.ClientSession) -> bool:
    """Whether the apiserver answers, and a controller has made the account that Pods need."""
    with suppress(aiohttp.ClientError):
        async with client.get("/api/v1/namespaces/default/serviceaccounts/default") as answer:
            return answer.status == 200
    return False


async def place(client: aiohttp.ClientSession) -> float:
    """Seconds from the creation of the Deployment until a watch has shown every Pod on a node."""
    began = now()
    await send(client, "POST", DEPLOYMENTS, deployment("web", REPLICAS))
    while True:  # A real apiserver ends a watch that falls behind. The next begins with all that is there.
        async with client.get(f"{PODS}?watch=1&resourceVersion=0&fieldSelector=spec.nodeName!%3D") as watch:
            placed = 0
            async for line in watch.content:
                placed += line.startswith(b'{"type":"ADDED"')
                if placed == REPLICAS:
                    return now() - began


async def renew_leases(client: aiohttp.ClientSession) -> None:
    """Each node's Lease every ten seconds, until cancelled."""
    while True:
        began = now()
        for number in range(NODES):
            name, date = f"node-{number}", datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
            lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name}}
            await send(client, "PATCH", f"{LEASES}/{name}?fieldManager=kubelet", {**lease, "spec": {"renewTime": date}})
            await asyncio.sleep(began + RENEW_SECONDS * (number + 1) / NODES - now())


async def send(client: aiohttp.ClientSession, method: str, path: str, body: object = None) -> Any:
    headers = {"Content-Type": "application/apply-patch+yaml" if method == "PATCH" else "application/json"}
    async with client.request(method, path, data=body and json.dumps(body), headers=headers) as answer:
        assert answer.status < 300, await answer.text()
        return await answer.json()


def node(name: str) -> dict[str, Any]:
    room = {"cpu": "4", "memory": "16Gi", "pods": "110"}
    status = {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
    return {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}}, "status": status}
