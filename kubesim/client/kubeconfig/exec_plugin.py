"""Exec credential plugins, such as `aws eks get-token` and `gke-gcloud-auth-plugin`.

The plugin reads the request from $KUBERNETES_EXEC_INFO and prints an ExecCredential with a token, a client certificate
or both. The credential is cached until it expires or the API server returns 401. The plugin's standard error goes
directly to the user, because a login may print a URL there.
Upstream: k8s.io/client-go/plugin/pkg/client/auth/exec/exec.go. Left out: the cache shared between clients.
"""

import asyncio
import base64
import os
import sys
from datetime import UTC, datetime

import msgspec
import yaml

from kubesim.api import go_yaml, json_codec
from kubesim.api.stored import Object
from kubesim.client.kubeconfig.access import Access, ExecConfig
from kubesim.client.kubeconfig.loading import KubeconfigError
from kubesim.sim.clock import UNIX_EPOCH, wall_now
from kubesim.system.processes import find_program


class Issued(msgspec.Struct, frozen=True):
    """The credential that a plugin returned."""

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
        self._lock = asyncio.Lock()  # Concurrent requests run the plugin only once.

    async def credential(self) -> Issued:
        """The cached credential, or a new one."""
        async with self._lock:
            if self._issued is None or not self._issued.is_fresh():
                self._issued = await self._run_plugin()
            return self._issued

    def forget(self, refused: Issued) -> None:
        """Drops a credential that the apiserver refused: the next request runs the plugin again."""
        if self._issued is refused:
            self._issued = None

    async def _run_plugin(self) -> Issued:
        config = self._config
        interactive = config.interactive_mode != "Never" and sys.stdin.isatty()
        if config.interactive_mode == "Always" and not interactive:
            raise KubeconfigError(
                f"exec plugin {config.command} cannot support interactive mode: standard input is not a terminal"
            )
        try:
            process = await asyncio.create_subprocess_exec(
                find_program(config.command), *config.args, env=self._environment(interactive=interactive),
                stdin=None if interactive else asyncio.subprocess.DEVNULL,
                stdout=asyncio.subprocess.PIPE,
            )  # fmt: skip
        except OSError as error:
            hint = f"; {config.install_hint}" if config.install_hint else ""
            raise KubeconfigError(
                f'user "{self._access.user}": exec plugin: executable {config.command} cannot be run '
                f"({error.strerror}){hint}"
            ) from None
        output, _ = await process.communicate()
        if process.returncode:
            raise KubeconfigError(
                f"getting credentials: exec: executable {config.command} failed with exit code {process.returncode}"
            )
        return parse(output, config)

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
        return {**os.environ, **dict(self._config.env), "KUBERNETES_EXEC_INFO": json_codec.dumps(info).decode()}


def parse(output: bytes, config: ExecConfig) -> Issued:
    """Parses the ExecCredential that a plugin printed."""
    problem = f"exec plugin {config.command}"
    try:
        answer = json_codec.loads(output) if output.lstrip().startswith(b"{") else go_yaml.load(output)
    except ValueError, yaml.YAMLError:
        raise KubeconfigError(f"{problem}: its output is neither JSON nor YAML") from None
    if not isinstance(answer, dict) or answer.get("kind", "ExecCredential") != "ExecCredential":
        raise KubeconfigError(f"{problem}: its output is not an ExecCredential")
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
    if not isinstance(certificate, str) or not isinstance(key, str):
        raise KubeconfigError(f"{problem}: clientCertificateData and clientKeyData must be strings")
    if not (status.get("token") or certificate or key):
        raise KubeconfigError(f"{problem} didn't return a token or cert/key pair")
    if bool(certificate) != bool(key):
        raise KubeconfigError(f"{problem} returned only certificate or key, not both")
    return Issued(
        str(status.get("token") or ""),
        certificate.encode(),
        key.encode(),
        parse_expiry(status.get("expirationTimestamp")),
    )


def parse_expiry(date: object) -> datetime | None:
    """The expiry date; None if there is none. An unreadable date counts as expired."""
    if not date:
        return None
    try:
        moment = datetime.fromisoformat(str(date))
    except ValueError:
        return UNIX_EPOCH
    return moment if moment.tzinfo is not None else moment.replace(tzinfo=UTC)


def encoded(content: bytes) -> str:
    """Encodes a file as base64, as a kubeconfig embeds it."""
    return base64.b64encode(content).decode() if content else ""
