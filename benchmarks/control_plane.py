"""The same client and the same work over HTTPS: on kubesim, and on a real control plane if its programs are on PATH.

The client plays the kubelets as far as placing needs them: it writes 500 Nodes and renews their Leases. Then it creates
a Deployment of 5,000 and watches until each Pod has a node. The real scheduler and controller manager run without their
limits on requests per second, since ours have none.
"""

from __future__ import annotations

import asyncio
import json
import shutil
import ssl
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

import aiohttp

from benchmarks.https import PODS as REPLICAS
from benchmarks.https import credentials, lists, megabytes, session
from benchmarks.measure import Figure, now
from benchmarks.user import DEPLOYMENTS, PODS, deployment, new_user

NODES = 500
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
RENEW_SECONDS = 10
PATIENCE_SECONDS = 600


def control_plane() -> list[Figure]:
    """Pods scheduled, a LIST of them, and the memory of all processes."""
    with new_user() as user:
        user.run("start", "--nodes", 0, "--behavior", "hollow")
        scheduled, *others = asyncio.run(work(*credentials(user.home), [user.pid]))
    return [scheduled._replace(better="≥", limit=480), *others]


def real_control_plane() -> list[Figure]:
    """The same with the real programs, if they are in PATH. The note of each figure names their versions."""
    from tools import real_control_plane as real  # Older checkouts lack it, and never run this benchmark.

    if not all(map(shutil.which, real.PROGRAMS)):
        return []
    kubernetes = subprocess.check_output(["kube-apiserver", "--version"], text=True).strip()
    etcd = subprocess.check_output(["etcd", "--version"], text=True).split()[2]
    with real.real_control_plane("--kube-api-qps=5000", "--kube-api-burst=5000") as plane:
        figures = asyncio.run(work(plane.url, plane.ssl_context, plane.pids))
    return [figure._replace(note=f"{kubernetes}, etcd {etcd}") for figure in figures]


def served_pods(deployments: int = 10, replicas: int = 1000) -> list[Figure]:
    """With simulated kubelets, in real time: unlike in a run, every change comes at a moment of its own."""
    with new_user() as user:
        user.run("start", "--nodes", NODES, "--behavior", "hollow")
        began = now()
        for number in range(deployments):
            user.ask("POST", DEPLOYMENTS, deployment(f"web-{number}", replicas))
        while any(each["status"].get("readyReplicas") != replicas for each in user.ask("GET", DEPLOYMENTS)["items"]):
            time.sleep(0.5)
        rate = deployments * replicas / (now() - began)
    return [Figure(f"served, {NODES} nodes, {deployments} Deployments of {replicas}: ready", rate, "Pods per s")]


async def work(url: str, context: ssl.SSLContext, pids: Sequence[int]) -> list[Figure]:
    async with session(url, context) as client, asyncio.timeout(PATIENCE_SECONDS):
        while not await is_up(client):  # noqa: ASYNC110 (nothing announces it)
            await asyncio.sleep(0.2)
        for number in range(NODES):
            await send(client, "POST", "/api/v1/nodes", node(f"node-{number}"))
        heartbeats = asyncio.create_task(renew_leases(client))
        while any(each["spec"].get("taints") for each in (await send(client, "GET", "/api/v1/nodes"))["items"]):  # noqa: ASYNC110
            await asyncio.sleep(1)
        seconds = await place(client)
        list_seconds, _ = await lists(client, pids[0])
        heartbeats.cancel()
        with suppress(asyncio.CancelledError):
            await heartbeats
    return [
        Figure(f"HTTPS, {NODES} nodes, a Deployment of {REPLICAS:,}: scheduled", REPLICAS / seconds, "Pods per s"),
        Figure("a LIST of these Pods", list_seconds * 1000, "ms"),
        Figure("resident memory of all processes", sum(map(megabytes, pids)), "MB"),
    ]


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
