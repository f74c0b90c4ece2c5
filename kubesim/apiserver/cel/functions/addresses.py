"""ip() and cidr(). Upstream: k8s.io/apiserver/pkg/cel/library/{ip,cidr}.go."""

import ipaddress
import re
from typing import Any

from kubesim.api.go_text import go_quote
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation, parses_with
from kubesim.apiserver.cel.values import Opaque

IP = "net.IP"
CIDR = "net.CIDR"
Address = ipaddress.IPv4Address | ipaddress.IPv6Address
Interface = ipaddress.IPv4Interface | ipaddress.IPv6Interface
_CIDR_ERROR = "network address parse error during conversion from string"


def _address(text: str) -> Address:
    quoted = go_quote(text)
    try:
        address = _parse_address(text)
    except ValueError as error:
        raise EvaluationError(f"IP Address {quoted} parse error during conversion from string: {error}") from None
    if "%" in text:
        raise EvaluationError(f"IP address {quoted} with zone value is not allowed")
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped:
        raise EvaluationError(f"IPv4-mapped IPv6 address {quoted} is not allowed")
    return address


def _interface(text: str) -> Interface:
    quoted = go_quote(text)
    try:
        interface = _parse_prefix(text)
    except ValueError as error:  # Upstream repeats the beginning of the message.
        raise EvaluationError(f"{_CIDR_ERROR}: {_CIDR_ERROR}: netip.ParsePrefix({quoted}): {error}") from None
    if isinstance(interface, ipaddress.IPv6Interface) and interface.ipv4_mapped:
        raise EvaluationError(f"{_CIDR_ERROR}: IPv4-mapped IPv6 address {quoted} is not allowed")
    return interface


def _parse_address(text: str) -> Address:
    try:
        return ipaddress.ip_address(text)
    except ValueError:
        raise ValueError(f"ParseAddr({go_quote(text)}): {_address_problem(text)}") from None


def _address_problem(text: str) -> str:
    """Go's reason for an invalid IPv4 address. Its reasons for IPv6 are left out."""
    if "." not in text.partition(":")[0]:
        return "unable to parse IP"
    if rest := text.lstrip("0123456789."):
        return f"unexpected character (at {go_quote(rest)})"
    if empty := re.search(r"(?<!\d)\..*|\.$", text):
        return f'IPv4 field must have at least one digit (at "{empty[0]}")'
    if re.search(r"\b0\d", text):
        return "IPv4 field has octet with leading zero"
    if text.count(".") == 3:
        return "IPv4 field has value >255"
    return "IPv4 address too short" if text.count(".") < 3 else "IPv4 address too long"


def _parse_prefix(text: str) -> Interface:
    host, slash, bits = text.rpartition("/")
    if not slash:
        raise ValueError("no '/'")
    address = _parse_address(host)
    if "%" in host:
        raise ValueError("IPv6 zones cannot be present in a prefix")
    if not re.fullmatch("0|[1-9][0-9]{0,17}", bits):
        raise ValueError(f"bad bits after slash: {go_quote(bits)}")
    if int(bits) > address.max_prefixlen:
        raise ValueError("prefix length out of range")
    return ipaddress.ip_interface(text)


def _contains(cidr: Opaque, other: Any) -> bool:
    if isinstance(other, str):
        other = Opaque(IP, _address(other))
    return other.value.version == cidr.value.version and other.value in cidr.value.network


def _contains_network(cidr: Opaque, other: Any) -> bool:
    inner: Interface = _interface(other) if isinstance(other, str) else other.value
    outer = cidr.value
    return inner.version == outer.version and (
        outer.network.prefixlen <= inner.network.prefixlen and inner.ip in outer.network
    )


def _property(name: str) -> Implementation:
    return lambda ip: bool(getattr(ip.value, name))


def _is_global_unicast(ip: Opaque) -> bool:
    """Includes private addresses, as Go's netip does."""
    value = ip.value
    is_broadcast = value.version == 4 and str(value) == "255.255.255.255"
    return not (is_broadcast or value.is_unspecified or value.is_loopback or value.is_multicast or value.is_link_local)


def _is_link_local_multicast(ip: Opaque) -> bool:
    if ip.value.version == 4:
        return ip.value in ipaddress.ip_network("224.0.0.0/24")
    return re.match("ff.2:", ip.value.exploded) is not None  # The third digit holds flags.


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    ("ip(string): net.IP", lambda text: Opaque(IP, _address(text))),
    ("isIP(string): bool", parses_with(_address)),
    ("ip.isCanonical(string): bool", lambda text: str(_address(text)) == text),
    ("net.IP::family(): int", lambda ip: ip.value.version),
    ("net.IP::isUnspecified(): bool", _property("is_unspecified")),
    ("net.IP::isLoopback(): bool", _property("is_loopback")),
    ("net.IP::isLinkLocalMulticast(): bool", _is_link_local_multicast),
    ("net.IP::isLinkLocalUnicast(): bool", _property("is_link_local")),
    ("net.IP::isGlobalUnicast(): bool", _is_global_unicast),
    ("cidr(string): net.CIDR", lambda text: Opaque(CIDR, _interface(text))),
    ("isCIDR(string): bool", parses_with(_interface)),
    ("net.CIDR::containsIP(net.IP): bool", _contains),
    ("net.CIDR::containsIP(string): bool", _contains),
    ("net.CIDR::containsCIDR(net.CIDR): bool", _contains_network),
    ("net.CIDR::containsCIDR(string): bool", _contains_network),
    ("net.CIDR::ip(): net.IP", lambda cidr: Opaque(IP, cidr.value.ip)),
    ("net.CIDR::masked(): net.CIDR", lambda cidr: Opaque(CIDR, ipaddress.ip_interface(cidr.value.network))),
    ("net.CIDR::prefixLength(): int", lambda cidr: cidr.value.network.prefixlen),
)
