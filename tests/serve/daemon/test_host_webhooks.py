"""What a served cluster allows a simulated shell and a graded agent: no call to the host, no control endpoint."""

import json
import os
import threading
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from msgspec.structs import replace

from kubesim.api.resources import VALIDATING_WEBHOOKS
from kubesim.api.stored import Object
from kubesim.apiserver.admission import webhook_https
from kubesim.apiserver.admission.webhook_errors import CallError
from kubesim.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl
from kubesim.serve.daemon.control_api import Control
from kubesim.serve.daemon.host_webhooks import HostWebhooks
from kubesim.serve.daemon.https_server import HOST, HttpsServer
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile
from kubesim.serve.profiles.tls import admin_digest

pytestmark = pytest.mark.cluster(nodes=0)
URL = "https://127.0.0.1:9/hook"  # Never connected to: the fixture `profile` replaces the function that would.
CALLED = "the host was called"
BLOCKED = "kubesim blocks this call"
PATCH = "patch validatingwebhookconfiguration w --type=json -p"


def webhook(url: str = URL) -> Object:
    """A configuration whose webhook is asked about every new ConfigMap in the namespace default."""
    hook = {
        "name": "a.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"url": url},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}},
        "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}],
    }
    kind = {"apiVersion": VALIDATING_WEBHOOKS.api_version, "kind": VALIDATING_WEBHOOKS.kind}
    return {**kind, "metadata": {"name": "w"}, "webhooks": [hook]}


@pytest.fixture
def profile(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Profile:
    """A profile with certificates, on a host whose network only reports that it was called."""

    async def post(*_: object) -> bytes:
        raise CallError(CALLED)

    monkeypatch.setattr(webhook_https, "post", post)
    profile = Profile(tmp_path)
    profile.make_folder()
    certificates.ensure(profile.folder)
    return profile


@asynccontextmanager
async def served(cluster: SimCluster, profile: Profile, owner: str = "") -> AsyncIterator[Access]:
    """One run of the service; yields the administrator's access."""
    webhooks = HostWebhooks(cluster, profile, lambda *_, **__: None)
    assert webhooks.refusal({}) == "the cluster is still starting"
    webhooks.restore(is_new=False)
    cluster.sim.network.host_call_refusal = webhooks.refusal
    cluster.sim.loop.pace(1.0)
    context = certificates.server_context(profile.folder)
    server = HttpsServer(cluster, Control(cluster), context, webhooks=webhooks, owner=owner)
    files = certificates.files_of(profile.folder)
    try:
        address = f"https://{HOST}:{await server.start(0)}"
        pems = {"authority": files.authority, "certificate": files.admin, "key": files.admin_key}
        yield Access("", "", "", address, **{field: path.read_bytes() for field, path in pems.items()})
    finally:
        await server.stop()
        cluster.sim.loop.virtual()


async def kubectl(access: Access, line: str, stdin: Object | None = None) -> str:
    """Everything that a command prints."""
    output = await Kubectl(Client(HttpTransport(access), "kubectl"))(line, stdin=json.dumps(stdin), check=False)
    return output + output.stderr


async def is_called(operator: Access) -> bool:
    """Whether the API server calls the webhook for a new ConfigMap."""
    printed = await kubectl(operator, "create configmap a")
    assert CALLED in printed or BLOCKED in printed
    return CALLED in printed


async def test_only_a_webhook_that_an_operator_wrote_is_called(cluster: SimCluster, profile: Profile) -> None:
    """What counts is the user who wrote the webhook, not the sender of the request that it reviews."""
    async with served(cluster, profile) as operator:
        shell = replace(operator, is_sandboxed=True)
        await kubectl(operator, "create -f -", webhook())
        assert await is_called(shell)
        await kubectl(shell, "label validatingwebhookconfiguration w a=b")
        assert await is_called(operator)
        await kubectl(
            shell, f"""{PATCH} '[{{"op": "add", "path": "/webhooks/0/clientConfig/url", "value": "{URL}2"}}]'"""
        )
        assert not await is_called(operator)
        await kubectl(shell, "delete validatingwebhookconfiguration w")
        await kubectl(shell, "create -f -", webhook())
        assert not await is_called(operator)


async def test_an_approval_is_synced_off_the_event_loop(cluster: SimCluster, profile: Profile, monkeypatch) -> None:
    threads = set()
    async with served(cluster, profile) as operator:
        monkeypatch.setattr(os, "fsync", lambda _: threads.add(threading.current_thread()))
        await kubectl(operator, "create -f -", webhook())
    assert threads
    assert threading.current_thread() not in threads


async def test_an_operators_update_keeps_an_approval_but_does_not_grant_one(
    cluster: SimCluster, profile: Profile
) -> None:
    """A controller that injects a caBundle writes back URLs that it did not choose."""
    timeout = f"""{PATCH} '[{{"op": "add", "path": "/webhooks/0/timeoutSeconds", "value": 5}}]'"""
    async with served(cluster, profile) as operator:
        await cluster.kubectl("create -f -", stdin=json.dumps(webhook()))  # As the dashboard or a scenario does.
        assert "replaced" in await kubectl(operator, "replace -f -", webhook())
        assert not await is_called(operator)
        await kubectl(operator, "replace -f -", webhook(f"{URL}2"))
        assert "patched" in await kubectl(operator, timeout)
        assert await is_called(operator)


@pytest.mark.parametrize("is_sandboxed", [False, True])
async def test_a_restart_changes_no_approval(cluster: SimCluster, profile: Profile, *, is_sandboxed: bool) -> None:
    async with served(cluster, profile) as operator:
        await kubectl(replace(operator, is_sandboxed=is_sandboxed), "create -f -", webhook())
    async with served(cluster, profile) as operator:
        assert await is_called(operator) != is_sandboxed


async def test_the_webhooks_of_an_earlier_release_are_still_called(cluster: SimCluster, profile: Profile) -> None:
    await cluster.kubectl("create -f -", stdin=json.dumps(webhook()))
    async with served(cluster, profile) as operator:
        assert await is_called(operator)


@pytest.mark.parametrize("is_sandboxed", [False, True])
async def test_a_conversion_webhook_needs_approval_too(
    cluster: SimCluster, profile: Profile, *, is_sandboxed: bool
) -> None:
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"kind": "Cat", "plural": "cats"},
        "versions": [
            {"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")
        ],
        "conversion": {
            "strategy": "Webhook",
            "webhook": {"clientConfig": {"url": URL}, "conversionReviewVersions": ["v1"]},
        },
    }
    definition = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec}
    async with served(cluster, profile) as operator:
        writer = replace(operator, is_sandboxed=is_sandboxed)
        await kubectl(writer, "create -f -", {**definition, "metadata": {"name": "cats.example.com"}})
        await kubectl(operator, "wait --for=condition=Established crd/cats.example.com")
        cat = {"apiVersion": "example.com/v2", "kind": "Cat", "metadata": {"name": "a"}}
        assert (BLOCKED if is_sandboxed else CALLED) in await kubectl(operator, "create -f -", cat)


@pytest.mark.parametrize("path", ["clock", "faults", "nodes/node-1/ssh"])
async def test_only_the_owner_can_use_the_control_endpoint(cluster: SimCluster, profile: Profile, path: str) -> None:
    """An agent is a cluster administrator, so a check of the user name or group cannot exclude it."""
    certificate, key = certificates.issue_admin(profile.folder)
    async with served(cluster, profile, admin_digest(profile.folder)) as owner:
        agent = replace(owner, certificate=certificate, key=key)
        token = (await kubectl(agent, "create token default")).strip()
        assert "yes" in await kubectl(agent, "auth can-i '*' '*'")
        for access, flags in (
            (agent, ""),
            (agent, "--as=kubernetes-admin --as-group=system:masters"),
            (replace(agent, certificate=b"", key=b"", token=token), ""),
            (replace(owner, is_sandboxed=True), ""),
        ):
            assert "(Forbidden)" in await kubectl(access, f"get --raw /kubesim/v1/{path} {flags}")
        assert "(Forbidden)" not in await kubectl(owner, f"get --raw /kubesim/v1/{path}")
