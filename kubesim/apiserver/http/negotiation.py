"""In which form a client wants its answer: JSON, YAML or protobuf; plain, a table for humans, or only metadata.

    Accept: application/vnd.kubernetes.protobuf;q=0.9,application/json;as=Table;v=v1;g=meta.k8s.io

The first form that we can serve wins, the most wanted first. Tables are never protobuf, nor are custom resources: who
also takes JSON gets that. Upstream: k8s.io/apiserver/pkg/endpoints/handlers/negotiation.
"""

from __future__ import annotations

import platform
from collections.abc import Iterator

import msgspec

from kubesim import KUBERNETES_MINOR, KUBERNETES_VERSION
from kubesim.api.errors import NotAcceptableError
from kubesim.api.protobuf import MEDIA_TYPE
from kubesim.api.stored import Object

META, DISCOVERY = "meta.k8s.io", "apidiscovery.k8s.io"
TABLE, PARTIAL, PARTIAL_LIST = "Table", "PartialObjectMetadata", "PartialObjectMetadataList"
GROUP_DISCOVERY = "APIGroupDiscoveryList"
JSON_TYPE, YAML_TYPE, PROTOBUF_TYPE = "application/json", "application/yaml", MEDIA_TYPE
JSON_TYPES = (JSON_TYPE, "application/*", "*/*")


class Form(msgspec.Struct, frozen=True):
    """`as_`: Table, PartialObjectMetadata, …, or "" for the object as it is."""

    as_: str = ""
    version: str = ""
    media: str = JSON_TYPE


PLAIN = Form()
NOT_ACCEPTABLE = f"only the following media types are accepted: {JSON_TYPE}, {YAML_TYPE}, {PROTOBUF_TYPE}"


def negotiate(
    accept: str, group: str = META, known: tuple[str, ...] = (TABLE, PARTIAL, PARTIAL_LIST), *, messages: bool = True
) -> Form:
    """The form to answer in; NotAcceptableError if the client wants only what we do not have.

    Without `messages` an object can only be JSON or YAML; its metadata may still be protobuf.
    """
    if not accept or accept in JSON_TYPES:
        return PLAIN
    for accepted, parameters in _clauses(accept):
        media = JSON_TYPE if accepted in JSON_TYPES else accepted
        if media not in (JSON_TYPE, YAML_TYPE, PROTOBUF_TYPE) or parameters.get("stream", "watch") != "watch":
            continue
        wanted, is_protobuf = parameters.get("as", ""), media == PROTOBUF_TYPE
        if not wanted:
            if messages or not is_protobuf:
                return Form(media=media)
        elif is_protobuf and wanted == TABLE:
            continue
        elif wanted in known and parameters.get("g") == group and parameters.get("v") in ("v1", "v1beta1", "v2"):
            return Form(wanted, parameters["v"], media)
    raise NotAcceptableError(NOT_ACCEPTABLE)


def wants_protobuf(accept: str) -> bool:
    """Whether what has no other forms, a Status or a page of discovery, should be in protobuf."""
    if PROTOBUF_TYPE not in accept:
        return False
    try:
        return negotiate(accept, known=()).media == PROTOBUF_TYPE
    except NotAcceptableError:
        return False


class Clause(msgspec.Struct, frozen=True):
    """One media type that a client takes."""

    media: str
    weight: float
    parameters: dict[str, str]

    def comes_before(self, other: Clause) -> bool:
        """Heavier ones come first, and so do types before wildcards, even heavier ones."""
        mine, others = ([part == "*" for part in clause.media.partition("/")[::2]] for clause in (self, other))
        return self.weight > other.weight or any(not own and wild for own, wild in zip(mine, others, strict=True))


def _clauses(accept: str) -> Iterator[tuple[str, dict[str, str]]]:
    """The media types of a header with their parameters, the most wanted first."""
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


# Which Kubernetes this is. Upstream: k8s.io/component-base/version.

MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}


def version_info() -> Object:
    """`/version`."""
    return {
        "major": "1",
        "minor": str(KUBERNETES_MINOR),
        "emulationMajor": "1",
        "emulationMinor": str(KUBERNETES_MINOR),
        "minCompatibilityMajor": "1",
        "minCompatibilityMinor": str(KUBERNETES_MINOR - 1),
        "gitVersion": KUBERNETES_VERSION,
        "gitCommit": "kubesim",
        "gitTreeState": "clean",
        "buildDate": "1970-01-01T00:00:00Z",
        "goVersion": "none",
        "compiler": "none",
        "platform": f"{platform.system().lower()}/{MACHINES.get(platform.machine(), platform.machine())}",
    }
