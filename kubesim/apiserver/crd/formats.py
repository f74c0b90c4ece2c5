"""The formats of CRD schemas. Unknown formats are ignored.

Upstream: k8s.io/kube-openapi/pkg/validation/strfmt. Left out: the check digits of ISBNs and credit card numbers.
"""

import re
from collections.abc import Callable
from datetime import date
from urllib.parse import urlsplit

from kubesim.api.stored import Object
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.apiserver.validation.addresses import parse_address, parse_cidr

NUMBER_FORMATS = {"integer": ("int32", "int64"), "number": ("float", "double")}
ALPHANUMERIC = r"[^\W_]"
HOST_LABEL = rf"{ALPHANUMERIC}(({ALPHANUMERIC}|-)*{ALPHANUMERIC})?"
# As upstream, a name without dots can have a hyphen only as its second character.
HOSTNAME = rf"{ALPHANUMERIC}-?{ALPHANUMERIC}*|({HOST_LABEL}\.)+[^\W\d_]{{2,}}"
# One number with a known unit, anywhere in the string, is enough.
DURATION = r"(?i)^[-+]?0$|\d\.?\s*((ns|us|µs|ms|s|m|hr?|d|wk?)(?![a-z])|nano|micro|milli|sec|min|hour|day|week)"
TIME = r"([01]\d|2[0-3]):[0-5]\d:[0-5]\d([.,]\d+)?(z|[-+]\d\d:\d\d)"
MAIL_ATOM = r'[^\s()<>\[\]:;@\\,."]+'
MAIL_ADDRESS = rf'({MAIL_ATOM}(\.{MAIL_ATOM})*|"[^"]+")@{MAIL_ATOM}(\.{MAIL_ATOM})*'


def recognized_format(schema: Object) -> str:
    """The format of a schema, or "" if it has none that exists for its type."""
    name: str = schema.get("format") or ""
    kind = schema.get("type") or "string"
    known = FORMATS if kind == "string" else NUMBER_FORMATS.get(kind, ())
    return name if name.replace("-", "") in known else ""


def _matches_pattern(pattern: str) -> Callable[[str], bool]:
    return lambda text: re.fullmatch(pattern, text, re.ASCII) is not None  # `re` compiles it at its first use.


def _parses_with(read: Callable[[str], object]) -> Callable[[str], bool]:
    def check(text: str) -> bool:
        try:
            read(text)
        except ValueError:
            return False
        return True

    return check


def is_hostname(text: str) -> bool:
    """Whether a string is a hostname: DNS labels separated by dots."""
    if len(text) > 255 or any(len(label) > 63 for label in text.split(".")):
        return False
    return re.fullmatch(HOSTNAME, text) is not None


def is_date(text: str) -> bool:
    """Whether a string is an existing day, such as 2024-02-29."""
    return re.fullmatch(r"\d{4}-\d\d-\d\d", text) is not None and _parses_with(date.fromisoformat)(text)


def is_date_time(text: str) -> bool:
    """Whether a string is an RFC 3339 timestamp."""
    day, _, time = text.lower().partition("t")
    return is_date(day) and re.fullmatch(TIME, time, re.ASCII) is not None


def is_mac(text: str) -> bool:
    """Whether a string is a hardware address of 6, 8 or 20 bytes."""
    groups = rf"({HEX}{{2}}:)+{HEX}{{2}}|({HEX}{{2}}-)+{HEX}{{2}}|({HEX}{{4}}\.)+{HEX}{{4}}"
    return re.fullmatch(groups, text) is not None and len(re.findall(HEX, text)) // 2 in (6, 8, 20)


def is_uri(text: str) -> bool:
    """Whether a string is a URI or an absolute path."""
    try:
        parts = urlsplit(text)
    except ValueError:
        return False
    host = parts.netloc.rpartition("@")[2]
    if not re.fullmatch(r"(\[.*\]|[^\s:]*)(:\d*)?", host) or re.search(f"%(?!{HEX}{HEX})", parts.path):
        return False
    return bool(parts.scheme) or text.startswith("/")


UUID = r"[0-9a-fA-F]{8}-?[0-9a-fA-F]{4}-?%s[0-9a-fA-F]{3}-?%s[0-9a-fA-F]{3}-?[0-9a-fA-F]{12}"
HEX = "[0-9a-fA-F]"
OCTET = r"(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)"

# The keys have no hyphens, because format names are compared without them.
FORMATS: dict[str, Callable[[str], bool]] = {
    "bsonobjectid": _matches_pattern("[0-9a-fA-F]{24}"),
    "byte": lambda text: len(text) % 4 == 0 and re.fullmatch("[A-Za-z0-9+/]+={0,2}", text) is not None,
    "cidr": lambda text: parse_cidr(text) is not None,
    "creditcard": _matches_pattern(r"(?:\d[ -]?){13,19}"),
    "date": is_date,
    "datetime": is_date_time,
    "duration": lambda text: re.search(DURATION, text) is not None,
    "email": _matches_pattern(f"{MAIL_ADDRESS}|[^<>]*<{MAIL_ADDRESS}>"),
    "hexcolor": _matches_pattern("#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})"),
    "hostname": is_hostname,
    "ipv4": lambda text: "." in text and parse_address(text) is not None,
    "ipv6": lambda text: ":" in text and parse_address(text) is not None,
    "isbn": _matches_pattern(r"(?:97[89][- ]?)?(?:\d[- ]?){9}[\dXx]"),
    "isbn10": _matches_pattern(r"(?:\d[- ]?){9}[\dXx]"),
    "isbn13": _matches_pattern(r"97[89][- ]?(?:\d[- ]?){9}\d"),
    "k8slongname": lambda text: not dns_subdomain(text),
    "k8sshortname": lambda text: not dns_label(text),
    "mac": is_mac,
    "password": lambda _text: True,
    "rgbcolor": _matches_pattern(rf"rgb\(\s*{OCTET}\s*,\s*{OCTET}\s*,\s*{OCTET}\s*\)"),
    "ssn": _matches_pattern(r"\d{3}[- ]\d{2}[- ]\d{4}"),
    "uri": is_uri,
    "uuid": _matches_pattern(UUID % (HEX, HEX)),
    "uuid3": _matches_pattern(UUID % ("3", HEX)),
    "uuid4": _matches_pattern(UUID % ("4", "[89abAB]")),
    "uuid5": _matches_pattern(UUID % ("5", "[89abAB]")),
}
