"""Reads the names in a certificate request. It does without `cryptography`, which the browser version lacks.

Upstream: ParseCertificateRequest in crypto/x509 of Go; RFC 2986. Left out: the key and the signature.
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address
from typing import NamedTuple

from kubesim.api.pem import pem_blocks

MALFORMED = "x509: malformed certificate request"
# Object identifiers in DER.
NAME_ATTRIBUTES = bytes.fromhex("5504")  # 2.5.4
EXTENSION_REQUEST = bytes.fromhex("2a864886f70d01090e")  # 1.2.840.113549.1.9.14
ALTERNATIVE_NAMES = bytes.fromhex("551d11")  # 2.5.29.17
ALTERNATIVE_TYPES = {0x81: "Email", 0x82: "DNS", 0x86: "URI", 0x87: "IP"}
ENCODINGS = {0x14: "latin-1", 0x1E: "utf-16-be"}  # The other string types are UTF-8 or ASCII.
LONG_LENGTH = 0x80


class RequestedNames(NamedTuple):
    """`subject` has each attribute with the last number of its object identifier, 2.5.4.N."""

    subject: list[tuple[int, str]]
    alternatives: list[tuple[str, str]]  # The type and the name.


class Element(NamedTuple):
    """A value in DER."""

    tag: int
    content: bytes


def requested_names(pem: bytes) -> RequestedNames:
    """The names in a PEM-encoded request. Raises ValueError if it is malformed."""
    try:
        [request] = _elements(pem_blocks(pem)[0].content)
        _version, subject, _key, attributes = _elements(_elements(request.content)[0].content)
        return RequestedNames(list(_subject(subject)), list(_alternatives(attributes)))
    except (IndexError, ValueError):
        raise ValueError(MALFORMED) from None


def _subject(subject: Element) -> Iterator[tuple[int, str]]:
    for group in _elements(subject.content):
        for attribute in _elements(group.content):
            identifier, value = _elements(attribute.content)
            if identifier.content[:-1] == NAME_ATTRIBUTES:
                yield identifier.content[-1], value.content.decode(ENCODINGS.get(value.tag, "utf-8"), "replace")


def _alternatives(attributes: Element) -> Iterator[tuple[str, str]]:
    for extensions in _contents_of(EXTENSION_REQUEST, attributes):
        for names in _contents_of(ALTERNATIVE_NAMES, extensions):
            for tag, name in _elements(names.content):
                if type_ := ALTERNATIVE_TYPES.get(tag):
                    yield type_, str(ip_address(name)) if type_ == "IP" else name.decode()


def _contents_of(identifier: bytes, entries: Element) -> Iterator[Element]:
    """Attributes and extensions begin with an object identifier, and their last field wraps the content."""
    for entry in _elements(entries.content):
        fields = _elements(entry.content)
        if fields[0].content == identifier:
            yield from _elements(fields[-1].content)


def _elements(data: bytes) -> list[Element]:
    """Splits consecutive values, each of which has a tag, a length and its content."""
    elements = []
    while data:
        length = data[1]
        start = 2
        if length >= LONG_LENGTH:
            start += length - LONG_LENGTH
            length = int.from_bytes(data[2:start], "big")
        if start + length > len(data):
            raise ValueError(MALFORMED)
        elements.append(Element(data[0], data[start : start + length]))
        data = data[start + length :]
    return elements
