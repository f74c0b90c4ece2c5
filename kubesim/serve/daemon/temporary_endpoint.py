"""Serves an in-process cluster at a temporary HTTPS endpoint.

This is used to replay recordings with the real kubectl. The cluster runs on the caller's loop, which must be paced
while a client is connected. The certificates are stored in the caller's directory and can be reused for later clusters.
"""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path

from kubesim.apiserver.http import HttpServer
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.https_server import HOST, ApiPort
from kubesim.serve.daemon.request_faults import RequestFaults
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.kubeconfig import Access, contents

NAME = "kubesim"


@asynccontextmanager
async def served(cluster: SimCluster, folder: Path, kubeconfig: Path, namespace: str) -> AsyncIterator[None]:
    """Serves a running cluster and writes a kubeconfig whose namespace is `namespace`."""
    files = certificates.ensure(folder)
    create = partial(HttpServer, host=HOST, wrap=RequestFaults(cluster).wrap)
    # The port stays open without an API server, so that a client can still send the fault `restart`.
    api_port = ApiPort(cluster, certificates.server_context(folder), create)
    port = await api_port.start(0)
    try:
        parts = [path.read_bytes() for path in (files.authority, files.admin, files.admin_key)]
        write(kubeconfig, Access(NAME, str(folder), f"https://{HOST}:{port}", *parts), namespace)
        yield
    finally:
        await api_port.stop()


def write(path: Path, access: Access, namespace: str) -> None:
    """A kubeconfig with nothing but this cluster."""
    sections = contents(access)
    sections["contexts"]["namespace"] = namespace
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": access.name,
        **{section: [{"name": access.name, section[:-1]: content}] for section, content in sections.items()},
    }
    path.write_text(json.dumps(config), encoding="utf-8")
    path.chmod(0o600)
