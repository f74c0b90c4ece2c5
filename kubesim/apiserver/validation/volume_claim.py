"""Validation of PersistentVolumeClaim (PVC) specs and templates.

Upstream: ValidatePersistentVolumeClaimSpec and ValidatePersistentVolumeClaimTemplate in pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.quantity import canonical, parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label, dns_subdomain, validate_annotations, validate_labels
from kubesim.apiserver.validation.selectors import validate_label_selector

MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
VOLUME_MODES = ("Block", "Filesystem")
CLAIM = "PersistentVolumeClaim"
NOT_POSITIVE = "must be greater than zero"


def validate_access_modes(spec: Object, path: str, detail: str) -> list[FieldError]:
    """Validates access modes: at least one is required, and ReadWriteOncePod must be the only one."""
    modes = spec.get("accessModes") or ()
    problems = [] if modes else [required(f"{path}.accessModes", detail)]
    problems += [not_supported(f"{path}.accessModes", mode, MODES) for mode in modes if mode not in MODES]
    if "ReadWriteOncePod" in modes and any(mode in MODES and mode != "ReadWriteOncePod" for mode in modes):
        message = "may not use ReadWriteOncePod with other access modes"
        problems.append(forbidden(f"{path}.accessModes", message))
    return problems


def validate_persistent_volume_claim_spec(spec: Object, path: str) -> list[FieldError]:
    """Validates the spec of a PVC."""
    problems = validate_access_modes(spec, path, "at least 1 access mode is required")
    problems += validate_label_selector(spec.get("selector"), f"{path}.selector")
    requested = ((spec.get("resources") or {}).get("requests") or {}).get("storage")
    if requested is None:
        problems.append(required(f"{path}.resources[storage]"))
    elif parse(requested).nano <= 0:
        problems.append(invalid(f"{path}.resources[storage]", canonical(requested), NOT_POSITIVE))
    for name in ("storageClassName", "volumeAttributesClassName"):
        if spec.get(name):
            problems += each(f"{path}.{name}", spec[name], dns_subdomain(spec[name]))
        if name == "storageClassName":
            problems += validate_volume_mode(spec, path) + _validate_data_source(spec, path)
    return problems


def validate_volume_mode(spec: Object, path: str) -> list[FieldError]:
    """Validates a volume mode."""
    mode = spec.get("volumeMode")
    return [] if mode in (None, *VOLUME_MODES) else [not_supported(f"{path}.volumeMode", mode, VOLUME_MODES)]


def validate_persistent_volume_claim_template(template: Object, path: str) -> list[FieldError]:
    """Validates a PVC template."""
    problems = validate_template_metadata(template.get("metadata") or {}, f"{path}.metadata")
    return problems + validate_persistent_volume_claim_spec(template.get("spec") or {}, f"{path}.spec")


def validate_template_metadata(metadata: Object, path: str) -> list[FieldError]:
    """Validates the metadata in the template of a claim, which can only have labels and annotations."""
    problems = validate_annotations(metadata.get("annotations") or {}, f"{path}.annotations")
    problems += validate_labels(metadata.get("labels") or {}, f"{path}.labels")
    for name, value in metadata.items():
        if value not in (None, "") and name not in ("labels", "annotations"):
            printed = "uID" if name == "uid" else name  # Upstream derives it from the Go name, UID.
            problems.append(forbidden(f"{path}.{printed}", "cannot be set"))
    return problems


def _validate_data_source(spec: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    for name in ("dataSource", "dataSourceRef"):
        source = spec.get(name)
        if source is None:
            continue
        at = f"{path}.{name}"
        group = source.get("apiGroup") or ""
        problems += [required(f"{at}.{field}") for field in ("name", "kind") if not source.get(field)]
        if not group and source.get("kind") != CLAIM:
            message = f"must be '{CLAIM}' when referencing the default apiGroup"
            problems.append(invalid(at, source.get("kind", ""), message))
        if group:
            problems += each(f"{at}.apiGroup", group, dns_subdomain(group))
        if source.get("namespace"):
            problems += each(f"{at}.namespace", source["namespace"], dns_label(source["namespace"]))
    source = spec.get("dataSource")
    reference = spec.get("dataSourceRef")
    if source is not None and reference is not None:
        # Upstream passes the path of the field as the value, which prints as an empty object.
        if reference.get("namespace"):
            problems.append(invalid(path, {}, "may not be specified when dataSourceRef.namespace is specified"))
        elif source != without_namespace(reference):
            problems.append(invalid(path, {}, "must match dataSourceRef"))
    return problems


def without_namespace(reference: Object) -> Object:
    """Converts a `dataSourceRef` to a `dataSource`."""
    return with_fields(reference, {"namespace": None})
