"""Migration from client-side to server-side apply, based on kubectl's last-applied-configuration annotation.

A field whose live value matches the annotation already belonged to kubectl, so applying it is not a conflict. While the
annotation exists, the API server keeps it up to date, so that users can return to client-side apply. Both rules apply
only to the manager "kubectl".

Left out: upstream records an annotation whose value is null as "".
Upstream: lastappliedmanager.go and lastappliedupdater.go in k8s.io/apimachinery/pkg/util/managedfields/internal.
"""

from kubesim.api import json_codec
from kubesim.api.go_text import HTML_ESCAPES
from kubesim.api.meta import with_fields
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import ANNOTATIONS_BYTES_MAX
from kubesim.apiserver.managed_fields.fieldset import (
    EMPTY,
    FieldSet,
    TypedError,
    TypeNode,
    compare,
    difference,
    to_field_set,
    union,
    validate,
)

KUBECTL = "kubectl"


def allowed_conflicts_from_last_applied(node: TypeNode, live: Object, api_version: str) -> FieldSet:
    """Returns the fields of the annotation whose values match the live object."""
    annotation = _annotation(live)
    try:
        config = json_codec.loads(annotation) if annotation else None
        if not isinstance(config, dict) or config.get("apiVersion") != api_version:
            return EMPTY
        validate(node, config)
        change = compare(node, config, live)
        return difference(to_field_set(node, config), union(change.taken, change.removed))
    except ValueError, TypedError:
        return EMPTY


def with_last_applied(obj: Object, config: Object) -> Object:
    """Updates the annotation to the applied configuration, if the object has the annotation."""
    if not _annotation(obj):
        return obj
    metadata = config.get("metadata") or {}
    bare = config
    if LAST_APPLIED in (metadata.get("annotations") or {}):
        annotations = {name: text for name, text in metadata["annotations"].items() if name != LAST_APPLIED}
        bare = with_fields(config, {"annotations": annotations}, "metadata")
    text = json_codec.dumps(bare, sort_keys=True).decode().translate(HTML_ESCAPES) + "\n"
    annotations = {**obj["metadata"]["annotations"], LAST_APPLIED: text}
    if sum(len((name + (part or "")).encode()) for name, part in annotations.items()) > ANNOTATIONS_BYTES_MAX:
        del annotations[LAST_APPLIED]
    return with_fields(obj, {"annotations": annotations}, "metadata")


def _annotation(obj: Object) -> str:
    annotations = (obj.get("metadata") or {}).get("annotations") or {}
    found: str = annotations.get(LAST_APPLIED) or ""
    return found
