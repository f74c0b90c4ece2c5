"""Credentials from a program: `aws eks get-token`, `gke-gcloud-auth-plugin` and their kin.

The program finds in $KUBERNETES_EXEC_INFO what is asked for, and prints an ExecCredential with a token, a client
certificate, or both. The answer is kept until it expires, or until the apiserver says 401. What it writes to standard
error the user sees at once: a login may say there which page to open.
Upstream: k8s.io/client-go/plugin/pkg/client/auth/exec/exec.go. Left out: the cache that several clients share.
"""

from __future__ import annotations

import asyncio
import base64
import os
import sys
from datetime import UTC, datetime

import msgspec
import orjson
import yaml

from kubesim.api import go_yaml
from kubesim.api.stored import Object
from kubesim.client.kubeconfig.access import Access, ExecConfig
from kubesim.client.kubeconfig.loading import KubeconfigError
from kubesim.sim.clock import UNIX_EPOCH, wall_now


class Issued(msgspec.Struct, frozen=True):
    """What the program handed out."""

    token: str = ""
    certificate: bytes = b""
    key: bytes = b""
    expires: datetime | None = None

    def is_fresh(self) -> bool:
        """Whether it has not expired."""
        return self.expires is None or wall_now() < self.expires


class ExecPlugin:
    """Runs the exec plugin when there is no valid credential."""

    def __init__(self, config: ExecConfig, access: Access) -> None:
        self._config = config
        self._access = access
        self._issued: Issued | None = None
        self._asking = asyncio.Lock()  # Ten requests at once ask once.

    async def credential(self) -> Issued:
        """The cached credential, or a new one."""
        async with self._asking:
            if self._issued is None or not self._issued.is_fresh():
                self._issued = await self._ask()
            return self._issued

    def forget(self, refused: Issued) -> None:
        """Drops a credential that the apiserver refused: the next request runs the plugin again."""
        if self._issued is refused:
            self._issued = None

    async def _ask(self) -> Issued:
        config = self._config
        interactive = config.interactive_mode != "Never" and sys.stdin.isatty()
        if config.interactive_mode == "Always" and not interactive:
            raise KubeconfigError(
                f"exec plugin {config.command} cannot support interactive mode: standard input is not a terminal"
            )
        try:
            process = await asyncio.create_subprocess_exec(
                config.command, *config.args, env=self._environment(interactive=interactive),
                stdin=None if interactive else asyncio.subprocess.DEVNULL,
                stdout=asyncio.subprocess.PIPE,
            )  # fmt: skip
        except OSError as error:
            hint = f"; {config.install_hint}" if config.install_hint else ""
            raise KubeconfigError(
                f'user "{self._access.user}": exec plugin: executable {config.command} cannot be run '
                f"({error.strerror}){hint}"
            ) from None
        printed, _ = await process.communicate()
        if process.returncode:
            raise KubeconfigError(
                f"getting credentials: exec: executable {config.command} failed with exit code {process.returncode}"
            )
        return parse(printed, config)

    def _environment(self, *, interactive: bool) -> dict[str, str]:
        spec: Object = {"interactive": interactive}
        access = self._access
        if self._config.provide_cluster_info:
            cluster: Object = {"server": access.server, "certificate-authority-data": encoded(access.authority),
                               "tls-server-name": access.tls_server_name, "proxy-url": access.proxy_url,
                               "insecure-skip-tls-verify": access.insecure,
                               "config": access.plugin_config}  # fmt: skip
            spec["cluster"] = {key: value for key, value in cluster.items() if value}
        info = {"kind": "ExecCredential", "apiVersion": self._config.api_version, "spec": spec}
        return {**os.environ, **dict(self._config.env), "KUBERNETES_EXEC_INFO": orjson.dumps(info).decode()}


def parse(printed: bytes, config: ExecConfig) -> Issued:
    """An ExecCredential."""
    problem = f"exec plugin {config.command}"
    try:
        answer = orjson.loads(printed) if printed.lstrip().startswith(b"{") else go_yaml.load(printed)
    except (ValueError, yaml.YAMLError):
        raise KubeconfigError(f"{problem}: what it printed is neither JSON nor YAML") from None
    if not isinstance(answer, dict) or answer.get("kind") != "ExecCredential":
        raise KubeconfigError(f"{problem}: what it printed is no ExecCredential")
    if answer.get("apiVersion") != config.api_version:
        raise KubeconfigError(
            f"{problem} is configured to use API version {config.api_version}, "
            f"plugin returned version {answer.get('apiVersion')}"
        )
    status = answer.get("status")
    if not isinstance(status, dict):
        raise KubeconfigError(f"{problem} didn't return a status field")
    certificate = status.get("clientCertificateData") or ""
    key = status.get("clientKeyData") or ""
    if not status.get("token") and not (certificate and key):
        raise KubeconfigError(f"{problem} didn't return a token or cert/key pair")
    if bool(certificate) != bool(key):
        raise KubeconfigError(f"{problem} returned only certificate or key, not both")
    return Issued(
        str(status.get("token") or ""), certificate.encode(), key.encode(), end_of(status.get("expirationTimestamp"))
    )


def end_of(date: object) -> datetime | None:
    """The expiry date; None if there is none. An unreadable date counts as expired."""
    if not date:
        return None
    try:
        moment = datetime.fromisoformat(str(date))
    except ValueError:
        return UNIX_EPOCH
    return moment if moment.tzinfo is not None else moment.replace(tzinfo=UTC)


def encoded(content: bytes) -> str:
    """As a kubeconfig embeds a file; "" for nothing."""
    return base64.b64encode(content).decode() if content else ""
