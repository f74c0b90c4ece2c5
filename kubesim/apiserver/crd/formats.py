"""The string formats of CRD schemas. Unknown formats are ignored.

Upstream: k8s.io/kube-openapi/pkg/validation/strfmt. Left out: the check digits of ISBNs and credit card numbers.
"""

from __future__ import annotations

import base64
import binascii
import ipaddress
import re
from collections.abc import Callable
from urllib.parse import urlsplit

from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.sim.clock import parse_timestamp

HOST_LABEL = re.compile(r"[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?")
DURATION = (
    r"\s*[-+]?(\d+(\.\d*)?|\.\d+)\s*(ns|nanos?|us|µs|micros?|ms|millis?|s|secs?|seconds?|m|mins?|minutes?|"
    r"h|hrs?|hours?|d|days?|w|wks?|weeks?)(\s*(\d+(\.\d*)?|\.\d+)\s*(ns|us|µs|ms|s|m|h|d|w))*\s*"
)


def _matches_pattern(pattern: str) -> Callable[[str], bool]:
    return lambda text: re.fullmatch(pattern, text, re.ASCII) is not None  # `re` compiles it at its first use.


def _parses_with(read: Callable[[str], object]) -> Callable[[str], bool]:
    def check(text: str) -> bool:
        try:
            read(text)
        except (ValueError, binascii.Error):
            return False
        return True

    return check


def is_hostname(text: str) -> bool:
    """Whether a string is a hostname: DNS labels separated by dots."""
    return 0 < len(text) <= 255 and all(HOST_LABEL.fullmatch(label) for label in text.rstrip(".").split("."))


def is_uri(text: str) -> bool:
    """Whether a string is a URI or an absolute path."""
    try:
        parts = urlsplit(text)
    except ValueError:
        return False
    return bool(parts.scheme) or text.startswith("/")


def _bytes(text: str) -> object:
    return base64.b64decode(text, validate=True)


def _cidr(text: str) -> object:
    if "/" not in text:
        raise ValueError(text)
    return ipaddress.ip_network(text, strict=False)


UUID = r"[0-9a-fA-F]{8}-?[0-9a-fA-F]{4}-?%s[0-9a-fA-F]{3}-?%s[0-9a-fA-F]{3}-?[0-9a-fA-F]{12}"
HEX = "[0-9a-fA-F]"
OCTET = r"(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)"

# The keys have no hyphens, because format names are compared without them.
FORMATS: dict[str, Callable[[str], bool]] = {
    "bsonobjectid": _matches_pattern("[0-9a-fA-F]{24}"),
    "byte": _parses_with(_bytes),
    "cidr": _parses_with(_cidr),
    "creditcard": _matches_pattern(r"(?:\d[ -]?){13,19}"),
    "date": _matches_pattern(r"\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])"),
    "datetime": _parses_with(parse_timestamp),
    "duration": lambda text: re.fullmatch(DURATION, text) is not None,
    "email": _matches_pattern(r"[^@\s<>]+@[^@\s<>]+"),
    "hexcolor": _matches_pattern("#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})"),
    "hostname": is_hostname,
    "ipv4": _parses_with(ipaddress.IPv4Address),
    "ipv6": _parses_with(ipaddress.IPv6Address),
    "isbn": _matches_pattern(r"(?:97[89][- ]?)?(?:\d[- ]?){9}[\dXx]"),
    "isbn10": _matches_pattern(r"(?:\d[- ]?){9}[\dXx]"),
    "isbn13": _matches_pattern(r"97[89][- ]?(?:\d[- ]?){9}\d"),
    "k8slongname": lambda text: not dns_subdomain(text),
    "k8sshortname": lambda text: not dns_label(text),
    "mac": _matches_pattern(r"([0-9a-fA-F]{2}[:-]){5}[0-9a-fA-F]{2}"),
    "password": lambda _text: True,
    "rgbcolor": _matches_pattern(rf"rgb\(\s*{OCTET}\s*,\s*{OCTET}\s*,\s*{OCTET}\s*\)"),
    "ssn": _matches_pattern(r"\d{3}[- ]?\d{2}[- ]?\d{4}"),
    "uri": is_uri,
    "uuid": _matches_pattern(UUID % (HEX, HEX)),
    "uuid3": _matches_pattern(UUID % ("3", HEX)),
    "uuid4": _matches_pattern(UUID % ("4", "[89abAB]")),
    "uuid5": _matches_pattern(UUID % ("5", "[89abAB]")),
}
