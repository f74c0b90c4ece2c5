"""Selects the HTTP proxy: from the kubeconfig, or else from the environment, following Go's rules.

HTTPS_PROXY and HTTP_PROXY may omit the scheme. NO_PROXY is a list: a name matches itself and its subdomains, and
`*.name` and `.name` match only the subdomains. It may also contain IP addresses, CIDR ranges and `*`. Every entry
except a range may have a port. Loopback addresses never use a proxy.
Upstream: golang.org/x/net/http/httpproxy, and k8s.io/apimachinery/pkg/util/net/http.go for ranges.
"""

from collections.abc import Mapping
from ipaddress import ip_address, ip_network
from urllib.parse import urlsplit

from kubesim.client.kubeconfig.access import Access
from kubesim.client.kubeconfig.loading import KubeconfigError

PORTS = {"http": 80, "https": 443}


def proxy_of(access: Access, environment: Mapping[str, str]) -> str:
    """The URL of the proxy for the cluster; "" if there is none."""
    if access.proxy_url:
        return access.proxy_url
    server = urlsplit(access.server)
    name = f"{server.scheme}_proxy"
    proxy = environment.get(name.upper()) or environment.get(name, "")
    host = (server.hostname or "").lower()
    port = server.port or PORTS[server.scheme]
    if not proxy or is_local(host) or is_exempt(host, port, environment):
        return ""
    url = proxy if "://" in proxy else f"http://{proxy}"
    if urlsplit(url).scheme not in PORTS:
        raise KubeconfigError(f"{name.upper()} {proxy!r} must begin with http:// or https://")
    return url


def is_local(host: str) -> bool:
    """Whether a host is localhost or a loopback address."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def is_exempt(host: str, port: int, environment: Mapping[str, str]) -> bool:
    """Whether NO_PROXY matches the server."""
    rules = environment.get("NO_PROXY") or environment.get("no_proxy", "")
    return any(matches(rule.strip().lower(), host, port) for rule in rules.split(","))


def matches(rule: str, host: str, port: int) -> bool:
    """Whether one NO_PROXY entry matches the server."""
    if rule in ("", "*"):
        return rule == "*"
    if "/" in rule:
        return is_within(rule, host)
    name, colon, number = rule.rpartition(":")
    if colon and number.isdecimal() and (":" not in name or name.endswith("]")):  # Otherwise it is an IPv6 address.
        if int(number) != port:
            return False
        rule = name
    rule = rule.strip("[]").removeprefix("*")
    return host.endswith(rule) if rule.startswith(".") else host == rule or host.endswith(f".{rule}")


def is_within(network: str, host: str) -> bool:
    """Whether a host is an IP address in a CIDR range."""
    try:
        return ip_address(host) in ip_network(network, strict=False)
    except ValueError:
        return False
