"""What a connection needs of an `Access`: its credentials, its proxy, and TLS."""

from __future__ import annotations

import base64
import os
import ssl
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime, timedelta
from ipaddress import ip_address, ip_network
from urllib.parse import quote, urlsplit

from kubesim.api.http_requests import Query
from kubesim.api.wire import SANDBOX_HEADER
from kubesim.client.kubeconfig.access import Access, Impersonation
from kubesim.client.kubeconfig.exec_plugin import ExecPlugin, Issued
from kubesim.client.kubeconfig.loading import KubeconfigError
from kubesim.sim.clock import UNIX_EPOCH, wall_now

# The credentials of a client: headers and certificate for its requests.
#
# A token in a file is read again every minute, since those of Pods are renewed. One that a program hands out is asked
# for again when it is over, or when the apiserver refused it. Upstream: k8s.io/client-
# go/transport/{round_trippers,token_source}.go.

TOKEN_FILE_SECONDS = 60

Pair = tuple[bytes, bytes]


class Credentials:
    """The credentials of one access."""

    def __init__(self, access: Access) -> None:
        self._access = access
        self._plugin = ExecPlugin(access.exec, access) if access.exec is not None else None
        self._issued: Issued | None = None  # What went with the last request.
        self._token = ""
        self._token_until: datetime = UNIX_EPOCH

    async def headers(self) -> list[tuple[str, str]]:
        """The authentication and impersonation headers of a request."""
        headers = impersonation_headers(self._access.impersonation)
        if self._access.is_sandboxed:
            headers.append((SANDBOX_HEADER, "true"))
        if self._access.username or self._access.password:
            pair = f"{self._access.username}:{self._access.password}".encode()
            return [("Authorization", f"Basic {base64.b64encode(pair).decode()}"), *headers]
        token = await self._bearer()
        return [("Authorization", f"Bearer {token}"), *headers] if token else headers

    async def certificate(self) -> Pair:
        """Certificate and key; empty if there are none."""
        if self._plugin is not None:
            issued = self._issued = await self._plugin.credential()
            if issued.certificate:
                return issued.certificate, issued.key
        return self._access.certificate, self._access.key

    def refused(self) -> bool:
        """The apiserver answered 401: whether new credentials may help."""
        if self._plugin is None or self._issued is None:
            return False
        self._plugin.forget(self._issued)
        return True

    async def _bearer(self) -> str:
        if self._plugin is not None:
            self._issued = await self._plugin.credential()
            return self._issued.token
        file = self._access.token_file
        if file is None:
            return self._access.token
        if wall_now() >= self._token_until:
            try:
                self._token = file.read_text().strip()
            except OSError as error:
                if not self._token:
                    raise KubeconfigError(
                        f'user "{self._access.user}": the token file {file} cannot be read ({error.strerror})'
                    ) from None
            self._token_until = wall_now() + timedelta(seconds=TOKEN_FILE_SECONDS)
        return self._token


def impersonation_headers(who: Impersonation | None) -> Query:
    """Impersonate-User and its kin."""
    if who is None:
        return []
    headers = [("Impersonate-User", who.user), *(("Impersonate-Group", group) for group in who.groups)]
    if who.uid:
        headers.append(("Impersonate-Uid", who.uid))
    headers += [(f"Impersonate-Extra-{quote(key, safe='')}", value) for key, values in who.extra for value in values]
    return headers


# Which proxy a request goes through: the kubeconfig's, else the environment's, read as Go's clients read it.
#
# HTTPS_PROXY and HTTP_PROXY may lack their scheme. NO_PROXY is a list: a name stands for itself and all names below it,
# `*.name` and `.name` for those below it only, and there are addresses, ranges such as 192.168.49.0/24, and `*`. Any
# but a range may end with a port. What is on this machine is reached directly. Upstream:
# golang.org/x/net/http/httpproxy; ranges: k8s.io/apimachinery/pkg/util/net/http.go.

PORTS = {"http": 80, "https": 443}


def proxy_of(access: Access, environment: Mapping[str, str]) -> str:
    """The URL of the proxy on the way to the cluster; "" if there is none."""
    if access.proxy_url:
        return access.proxy_url
    server = urlsplit(access.server)
    name = f"{server.scheme}_proxy"
    proxy = environment.get(name.upper()) or environment.get(name, "")
    host = (server.hostname or "").lower()
    port = server.port or PORTS[server.scheme]
    if not proxy or is_here(host) or is_exempt(host, port, environment):
        return ""
    url = proxy if "://" in proxy else f"http://{proxy}"
    if urlsplit(url).scheme not in PORTS:
        raise KubeconfigError(f"{name.upper()} {proxy!r} must begin with http:// or https://")
    return url


def is_here(host: str) -> bool:
    """Whether a host is this machine."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def is_exempt(host: str, port: int, environment: Mapping[str, str]) -> bool:
    """Whether NO_PROXY has the server."""
    rules = environment.get("NO_PROXY") or environment.get("no_proxy", "")
    return any(matches(rule.strip().lower(), host, port) for rule in rules.split(","))


def matches(rule: str, host: str, port: int) -> bool:
    """Whether one entry of NO_PROXY is about the server."""
    if rule in ("", "*"):
        return rule == "*"
    if "/" in rule:
        return is_within(rule, host)
    name, colon, number = rule.rpartition(":")
    if colon and number.isdecimal() and (":" not in name or name.endswith("]")):  # Else it is an address of IPv6.
        if int(number) != port:
            return False
        rule = name
    rule = rule.strip("[]").removeprefix("*")
    return host.endswith(rule) if rule.startswith(".") else host == rule or host.endswith(f".{rule}")


def is_within(network: str, host: str) -> bool:
    """Whether a host is an address of a range."""
    try:
        return ip_address(host) in ip_network(network, strict=False)
    except ValueError:
        return False


# TLS as a kubeconfig configures it: the trusted authority, and the client's certificate.
#
# An expired certificate is reported before anything is sent: the server would only close the connection. Upstream:
# k8s.io/client-go/transport/transport.go.


def tls_context(access: Access, certificate: bytes, key: bytes, *, checks_dates: bool = True) -> ssl.SSLContext:
    """A context that trusts the cluster's authority (else the system's), and shows `certificate` if there is one."""
    try:
        context = ssl.create_default_context(cadata=access.authority.decode() if access.authority else None)
    except (ssl.SSLError, UnicodeDecodeError, ValueError):
        raise KubeconfigError(f'cluster "{access.cluster}": certificate-authority-data holds no certificate') from None
    # Authorities of clusters are made by hand: Python 3.13 would refuse those that lack a key identifier.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if access.insecure:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if certificate and checks_dates:
        refuse_expired(access, certificate)
    if certificate:
        load_pair(context, access, certificate, key)
    return context


def load_pair(context: ssl.SSLContext, access: Access, certificate: bytes, key: bytes) -> None:
    """Loads certificate and key through a private temporary file, since OpenSSL reads keys from files only."""
    descriptor, path = tempfile.mkstemp(suffix=".pem")
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(certificate.rstrip() + b"\n" + key)
        # No prompt for an encrypted key's password: there may be no terminal.
        context.load_cert_chain(path, password=lambda: b"")
    except (ssl.SSLError, OSError) as error:
        why = getattr(error, "reason", None) or error
        raise KubeconfigError(
            f'user "{access.user}": the client certificate or its key cannot be used ({why})'
        ) from None
    finally:
        with suppress(FileNotFoundError):
            os.unlink(path)


def refuse_expired(access: Access, pem: bytes) -> None:
    """KubeconfigError if the client's certificate is over, or has not begun."""
    from cryptography import x509

    try:
        certificate = x509.load_pem_x509_certificate(pem)
    except ValueError:
        raise KubeconfigError(f'user "{access.user}": the client certificate is no certificate') from None
    now = wall_now()
    begins = certificate.not_valid_before_utc
    ends = certificate.not_valid_after_utc
    if now > ends:
        raise KubeconfigError(
            f'the client certificate of user "{access.user}" (context "{access.context}") has expired '
            f"on {ends:%Y-%m-%d %H:%M:%S} UTC; renew it, for instance by starting the cluster again"
        )
    if now < begins:
        raise KubeconfigError(
            f'the client certificate of user "{access.user}" (context "{access.context}") is valid only '
            f"from {begins:%Y-%m-%d %H:%M:%S} UTC; is this machine's clock right?"
        )
