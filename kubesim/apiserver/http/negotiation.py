"""Content negotiation: JSON, YAML or protobuf, and the full object, a Table or only metadata.

    Accept: application/vnd.kubernetes.protobuf;q=0.9,application/json;as=Table;v=v1;g=meta.k8s.io

The client's most preferred format that the server supports is used. Tables and custom resources are never protobuf.

Left out: 406 for a watch in YAML, for a log, and for PartialObjectMetadata where the response is a list, or vice versa.
A Table of `ephemeralcontainers` is not rejected either, and a Scale is never reduced to its metadata.
Upstream: k8s.io/apiserver/pkg/endpoints/handlers/negotiation.
"""

from collections.abc import Iterator

import msgspec

from kubesim.api.errors import NotAcceptableError
from kubesim.api.protobuf import MEDIA_TYPE

META = "meta.k8s.io"
DISCOVERY = "apidiscovery.k8s.io"
VERSIONS = {META: ("v1", "v1beta1"), DISCOVERY: ("v2",)}
TABLE = "Table"
PARTIAL = "PartialObjectMetadata"
PARTIAL_LIST = "PartialObjectMetadataList"
GROUP_DISCOVERY = "APIGroupDiscoveryList"
JSON_TYPE = "application/json"
YAML_TYPE = "application/yaml"
PROTOBUF_TYPE = MEDIA_TYPE
JSON_TYPES = (JSON_TYPE, "application/*", "*/*")


class ResponseFormat(msgspec.Struct, frozen=True):
    """A negotiated format. `as_` is Table, PartialObjectMetadata, …, or "" for the full object."""

    as_: str = ""
    media: str = JSON_TYPE


PLAIN = ResponseFormat()
NOT_ACCEPTABLE = f"only the following media types are accepted: {JSON_TYPE}, {YAML_TYPE}, {PROTOBUF_TYPE}"


def negotiate(
    accept: str, group: str = META, known: tuple[str, ...] = (TABLE, PARTIAL, PARTIAL_LIST), *, messages: bool = True
) -> ResponseFormat:
    """Chooses the response format. Raises NotAcceptableError if the client accepts no supported one.

    If `messages` is false, the kind has no protobuf encoding; its metadata can still be sent as protobuf.
    """
    if not accept or accept in JSON_TYPES:
        return PLAIN
    for accepted, parameters in _clauses(accept):
        media = JSON_TYPE if accepted in JSON_TYPES else accepted
        if media not in (JSON_TYPE, YAML_TYPE, PROTOBUF_TYPE) or parameters.get("stream", "watch") != "watch":
            continue
        wanted = parameters.get("as", "")
        is_protobuf = media == PROTOBUF_TYPE
        if not wanted:
            if messages or not is_protobuf:
                return ResponseFormat(media=media)
        elif is_protobuf and wanted == TABLE:
            continue
        elif wanted in known and parameters.get("g") == group and parameters.get("v") in VERSIONS[group]:
            return ResponseFormat(wanted, media)
    raise NotAcceptableError(NOT_ACCEPTABLE)


def wants_protobuf(accept: str) -> bool:
    """Whether the client prefers protobuf for a Status or a discovery document."""
    if PROTOBUF_TYPE not in accept:
        return False
    try:
        return negotiate(accept, known=()).media == PROTOBUF_TYPE
    except NotAcceptableError:
        return False


class Clause(msgspec.Struct, frozen=True):
    """One media range of an Accept header."""

    media: str
    weight: float
    parameters: dict[str, str]

    def comes_before(self, other: Clause) -> bool:
        """Whether this clause sorts before `other`: it has a higher weight, or is specific where `other` has `*`."""
        mine, others = ([part == "*" for part in clause.media.partition("/")[::2]] for clause in (self, other))
        return self.weight > other.weight or any(not own and wild for own, wild in zip(mine, others, strict=True))


def _clauses(accept: str) -> Iterator[tuple[str, dict[str, str]]]:
    """Yields the media types of an Accept header with their parameters, in order of preference."""
    found: list[Clause] = []
    for text in accept.split(","):
        media, *parameters = (part.strip() for part in text.split(";"))
        values = dict(parameter.partition("=")[::2] for parameter in parameters)
        try:
            weight = float(values.pop("q", "1"))
        except ValueError:
            weight = 0.0
        place = len(found)
        clause = Clause(media, weight, values)
        while place and clause.comes_before(found[place - 1]):
            place -= 1
        found.insert(place, clause)
    for clause in found:
        yield clause.media, clause.parameters
