"""The revisions of a Deployment: which ReplicaSet has the current Pod template, and its revision number.

Each Pod template has one ReplicaSet, whose name ends in the hash of the template. The ReplicaSet of the current
template has the highest revision number. A rollback gives an old ReplicaSet a new number and records its previous
number in an annotation.

The hash is computed as upstream, but does not change with the Kubernetes release (see `go_structs.py`). A template with
an unknown field is hashed as JSON instead.
Upstream: util/deployment_util.go in pkg/controller/deployment, and pkg/util/hash.
"""

import re
from collections.abc import Iterable, Mapping, Sequence

from kubesim.api import json_codec
from kubesim.api.equality import is_semantically_equal
from kubesim.api.services import DEPLOYMENT_REVISION, LAST_APPLIED
from kubesim.api.stored import Object, Stored
from kubesim.controllers.deployment.go_structs import UnknownFieldError, dump
from kubesim.sim.chance import NAME_ALPHABET

POD_TEMPLATE_HASH = "pod-template-hash"
REVISION_HISTORY = "deployment.kubernetes.io/revision-history"
DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas"
MAX_REPLICAS = "deployment.kubernetes.io/max-replicas"
ROLLBACK_TO = "deprecated.deployment.rollback.to"
NOT_COPIED = (LAST_APPLIED, DEPLOYMENT_REVISION, REVISION_HISTORY, DESIRED_REPLICAS, MAX_REPLICAS, ROLLBACK_TO)
REVISION_HISTORY_CHARACTERS_MAX = 2000
INTEGER = re.compile("[+-]?[0-9]{1,19}")

FNV_OFFSET = 2166136261
FNV_PRIME = 16777619


def compute_hash(template: Object, collision_count: int | None) -> str:
    """Returns the name suffix of a template's ReplicaSet, such as 7887448d46. The collision count changes it."""
    try:
        data = dump(template, "core.v1.PodTemplateSpec").encode()
    except UnknownFieldError:
        data = json_codec.dumps(template, sort_keys=True)
    if collision_count is not None:
        data += collision_count.to_bytes(8, "little")
    digits = str(fnv32a(data))
    # The input consists of digits, so only ten characters of the alphabet occur.
    return "".join(NAME_ALPHABET[ord(digit) % len(NAME_ALPHABET)] for digit in digits)


def fnv32a(data: bytes) -> int:
    """Returns the 32-bit FNV-1a hash."""
    value = FNV_OFFSET
    for byte in data:
        value = (value ^ byte) * FNV_PRIME & 0xFFFFFFFF
    return value


def equal_ignore_hash(first: Object, second: Object) -> bool:
    """Whether two Pod templates are equal, ignoring the pod-template-hash label."""
    is_same_spec = is_semantically_equal(first.get("spec"), second.get("spec"))
    return is_same_spec and _comparable_metadata(first) == _comparable_metadata(second)


def find_new_replica_set(template: Object, sets: Iterable[Stored]) -> Stored | None:
    """Returns the ReplicaSet with this template, or the oldest one if there are several."""
    matching = [stored for stored in sets if equal_ignore_hash(stored.object["spec"]["template"], template)]
    return min(matching, key=by_creation, default=None)


def by_creation(stored: Stored) -> tuple[str, str]:
    """A sort key: creation time, then name."""
    return stored.metadata.creation_timestamp, stored.name


def revision_of(stored: Stored) -> int:
    """Returns the revision number of a ReplicaSet or Deployment, or 0 if it has none."""
    return parse_int(stored.metadata.annotations.get(DEPLOYMENT_REVISION)) or 0


def next_revision(old_sets: Sequence[Stored]) -> int:
    """Returns the highest revision number of the old ReplicaSets plus one."""
    return 1 + max(map(revision_of, old_sets), default=0)


def new_replica_set_annotations(
    deployment: Mapping[str, str], current: Mapping[str, str], revision: int
) -> dict[str, str]:
    """Returns the annotations for the new ReplicaSet: the Deployment's, the revision and the revision history."""
    annotations = {**current, **{name: text for name, text in deployment.items() if name not in NOT_COPIED}}
    old_text = current.get(DEPLOYMENT_REVISION, "")
    old = parse_int(old_text)
    if old is None and old_text:
        return dict(current)  # The revision is not a number, so upstream does not update the ReplicaSet.
    if (old or 0) >= revision:
        return annotations
    annotations[DEPLOYMENT_REVISION] = str(revision)
    if old_text:
        history = append_to_history(current.get(REVISION_HISTORY, ""), old_text)
        if history:
            annotations[REVISION_HISTORY] = history
    return annotations


def append_to_history(history: str, revision: str) -> str:
    """Appends a revision to the comma-separated `history`, and drops the oldest entries if it gets too long."""
    revisions = [*history.split(","), revision] if history else [revision]
    while len(revisions) > 1 and len(",".join(revisions)) > REVISION_HISTORY_CHARACTERS_MAX:
        del revisions[0]
    return ",".join(revisions)


def replicas_annotations(desired: int, maximum: int) -> dict[str, str]:
    """Returns the annotations that record the Deployment's size, which is how a later sync detects scaling."""
    return {DESIRED_REPLICAS: str(desired), MAX_REPLICAS: str(maximum)}


def parse_int(text: str | None) -> int | None:
    """Parses an annotation as an integer. Returns None if it is missing or invalid."""
    return int(text) if text is not None and INTEGER.fullmatch(text) else None


def parse_replicas(text: str | None) -> int | None:
    """Parses an annotation as a number of replicas. Returns None unless it is a non-negative 32-bit integer."""
    number = parse_int(text)
    return number if number is not None and 0 <= number < 2**31 else None


def with_hash_label(labels: Mapping[str, str] | None, hash_: str) -> dict[str, str]:
    """Returns the labels with pod-template-hash added."""
    return {**(labels or {}), POD_TEMPLATE_HASH: hash_}


def _comparable_metadata(template: Object) -> Object:
    """Returns the template's metadata without the hash label and without empty fields."""
    metadata = template.get("metadata") or {}
    labels = metadata.get("labels") or {}
    if POD_TEMPLATE_HASH in labels:
        labels = {name: value for name, value in labels.items() if name != POD_TEMPLATE_HASH}
    return {name: value for name, value in {**metadata, "labels": labels}.items() if value}
