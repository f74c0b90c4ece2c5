"""Validation of IP addresses and CIDRs.

Older releases accepted leading zeros and IPv4-mapped IPv6 addresses. New values must be unambiguous.
Left out: some messages about an ambiguous IPv6 address, which is rejected with fewer or more general errors.
Upstream: k8s.io/apimachinery/pkg/util/validation/ip.go (strict since v1.36), ValidateNonSpecialIP in
pkg/apis/core/validation.
"""

import re
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_network

from kubesim.api.errors import FieldError
from kubesim.api.validation.field import Problems, invalid

NOT_ADDRESS = "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
NOT_RANGE = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"
LEADING_ZEROS = "must not have leading 0s"
MAPPED = "must not be an IPv4-mapped IPv6 address"
LINK_LOCAL_MULTICAST = IPv4Network("224.0.0.0/24")

_octets = re.compile(r"(\d+)\.(\d+)\.(\d+)\.(\d+)", re.ASCII).fullmatch

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network


def parse_address(text: str) -> Address | None:
    """Parses an IP address, accepting leading zeros. Returns None if it is invalid."""
    if ":" in text:
        try:
            return None if "%" in text else IPv6Address(text)
        except ValueError:
            return None
    match = _octets(text)
    try:
        return match and IPv4Address(bytes(map(int, match.groups())))
    except ValueError:  # An octet is above 255.
        return None


def parse_cidr(text: str) -> Network | None:
    """Parses a CIDR, accepting set host bits. Returns None if it is invalid."""
    head, slash, length = text.partition("/")
    address = parse_address(head)
    if address is None or not slash or not (length.isascii() and length.isdigit()):
        return None
    try:
        return ip_network((address, int(length)), strict=False)
    except ValueError:
        return None


def validate_ip(text: str, path: str) -> list[FieldError]:
    """Validates an IP address."""
    return [invalid(path, text, problem) for problem in _validate_address(text)]


def validate_ip_address_name(text: str) -> Problems:
    """Validates an object name that must be an IP address in canonical form."""
    problems = _validate_address(text)
    if not problems and (canonical := str(parse_address(text))) != text:
        return (f'must be in canonical form ("{canonical}")',)
    return problems


def _validate_address(text: str) -> Problems:
    address = parse_address(text)
    if address is None:
        return (NOT_ADDRESS,)
    if isinstance(address, IPv4Address):
        return (LEADING_ZEROS,) if str(address) != text else ()
    return (MAPPED,) if address.ipv4_mapped is not None else ()


def validate_cidr(text: str, path: str) -> list[FieldError]:
    """Validates a CIDR."""
    network = parse_cidr(text)
    if network is None:
        return [invalid(path, text, NOT_RANGE)]
    head, _, length = text.partition("/")
    address = parse_address(head)
    if str(int(length)) != length or (isinstance(address, IPv4Address) and str(address) != head):
        return [invalid(path, text, "must not have leading 0s in IP or prefix length")]
    if isinstance(address, IPv6Address) and address.ipv4_mapped is not None:
        return [invalid(path, text, "must not have an IPv4-mapped IPv6 address")]
    if address != network.network_address:
        return [invalid(path, text, "must not have bits set beyond the prefix length")]
    return []


def validate_non_special_ip(text: str, path: str) -> list[FieldError]:
    """Rejects unspecified, loopback and link-local addresses, which cannot be endpoints."""
    address = parse_address(text)
    if address is None:
        return [invalid(path, text, "must be a valid IP address")]
    problems = []
    if address.is_unspecified:
        problems.append(invalid(path, text, f"may not be unspecified ({text})"))
    if address.is_loopback:
        problems.append(invalid(path, text, "may not be in the loopback range (127.0.0.0/8, ::1/128)"))
    if address.is_link_local:
        problems.append(invalid(path, text, "may not be in the link-local range (169.254.0.0/16, fe80::/10)"))
    if _is_link_local_multicast(address):
        message = "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"
        problems.append(invalid(path, text, message))
    return problems


def get_warnings_for_ip(text: str, path: str) -> list[str]:
    """Returns the warnings about an IP address that is not in its standard form."""
    address = parse_address(text)
    if address is None:
        return []
    if _validate_address(text):
        standard = getattr(address, "ipv4_mapped", None) or address
        return [f'{path}: non-standard IP address "{text}" is invalid: use "{standard}"']
    if str(address) != text:
        return [f'{path}: IPv6 address "{text}" should be in RFC 5952 canonical format ("{address}")']
    return []


def get_warnings_for_cidr(text: str, path: str) -> list[str]:
    """Returns the warnings about a valid CIDR."""
    network = parse_cidr(text)
    if isinstance(network, IPv6Network) and str(network) != text:
        return [f'{path}: IPv6 CIDR value "{text}" should be in RFC 5952 canonical format ("{network}")']
    return []


def _is_link_local_multicast(address: Address) -> bool:
    if isinstance(address, IPv4Address):
        return address in LINK_LOCAL_MULTICAST
    return address.packed[0] == 0xFF and address.packed[1] & 0x0F == 2
