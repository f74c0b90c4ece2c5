"""Validation of the kinds in storage.k8s.io.

Upstream: pkg/apis/storage/validation, pkg/api/storage/util.go.
"""

from collections.abc import Sequence

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, each, forbidden, invalid, not_negative, required, too_long
from kubesim.api.validation.metadata import dns_subdomain, qualified_name
from kubesim.apiserver.kinds.core.persistent_volume import validate_persistent_volume_source
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.common import (
    validate_nonnegative_quantity,
    validate_optional_enum,
    validate_optional_name,
    validate_required_name,
    validate_unique,
)
from kubesim.apiserver.validation.projections import validate_token_expiration
from kubesim.apiserver.validation.selectors import validate_label_selector
from kubesim.apiserver.validation.volume_claim import validate_access_modes
from kubesim.apiserver.validation.volumes import validate_csi_driver_name

RECLAIM_POLICIES = ("Delete", "Retain")
BINDING_MODES = ("Immediate", "WaitForFirstConsumer")
GROUP_POLICIES = ("File", "None", "ReadWriteOnceWithFSType")
LIFECYCLE_MODES = ("Persistent", "Ephemeral")
PARAMETERS_MAX = 512
PARAMETER_BYTES_MAX = 256 * 1024
NODE_ID_LENGTH_MAX = 256
UPDATE_PERIOD_SECONDS_MIN = 10
INLINE = "in the context of inline volumes"
ONE_SOURCE = "must specify exactly one of inlineVolumeSpec and persistentVolumeName"


def validate_storage_class(obj: Object) -> list[FieldError]:
    """Validates a StorageClass."""
    problems = _validate_driver_and_parameters(obj, "provisioner")
    problems += validate_optional_enum("reclaimPolicy", obj.get("reclaimPolicy") or None, RECLAIM_POLICIES)
    problems += validate_optional_enum("volumeBindingMode", obj.get("volumeBindingMode"), BINDING_MODES)
    seen: list[dict[str, set[str]]] = [{}]  # Upstream also reports a term without expressions as a duplicate.
    for index, term in enumerate(obj.get("allowedTopologies") or ()):
        at = f"allowedTopologies[{index}].matchLabelExpressions"
        expressions = term.get("matchLabelExpressions") or ()
        problems += _validate_topology_expressions(expressions, at)
        values = {expression.get("key") or "": set(expression.get("values") or ()) for expression in expressions}
        if values in seen:
            problems.append(duplicate(at, ""))
        seen.append(values)
    return problems


def _validate_topology_expressions(expressions: Sequence[Object], path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    keys = [expression.get("key") or "" for expression in expressions]
    for index, expression in enumerate(expressions):
        at = f"{path}[{index}]"
        values = expression.get("values")
        problems += validate_unique(f"{at}.values", values) if values else [required(f"{at}.values")]
        problems += each(f"{at}.key", keys[index], qualified_name(keys[index]))
    return problems + validate_unique(path, keys, ".key")


def validate_volume_attributes_class(obj: Object) -> list[FieldError]:
    """Validates a VolumeAttributesClass."""
    problems = _validate_driver_and_parameters(obj, "driverName")
    if not obj.get("parameters"):
        problems.append(required("parameters", "must contain at least one key/value pair"))
    return problems


def _validate_driver_and_parameters(obj: Object, driver_field: str) -> list[FieldError]:
    problems = validate_required_name(driver_field, (obj.get(driver_field) or "").lower(), qualified_name)
    parameters = obj.get("parameters") or {}
    if len(parameters) > PARAMETERS_MAX:
        return [*problems, too_long("parameters", PARAMETERS_MAX)]
    if "" in parameters:
        problems.append(invalid("parameters", "", "field can not be empty."))
    if sum(len(key) + len(value) for key, value in parameters.items()) > PARAMETER_BYTES_MAX:
        problems.append(too_long("parameters", PARAMETER_BYTES_MAX))
    return problems


def validate_volume_attachment(spec: Object) -> list[FieldError]:
    """Validates the spec of a VolumeAttachment."""
    source: Object = spec.get("source") or {}
    name = source.get("persistentVolumeName")
    inline = source.get("inlineVolumeSpec")
    problems = declarative.driver_name("spec.attacher", spec.get("attacher"))
    if name is None and inline is None:
        problems.append(required("spec.source", ONE_SOURCE))
    elif name is not None and inline is not None:
        problems.append(forbidden("spec.source", ONE_SOURCE))
    elif inline is not None:
        problems += _validate_inline_volume(inline, "spec.source.inlineVolumeSpec")
    elif not name:
        problems.append(required("spec.source.persistentVolumeName", "must specify non empty persistentVolumeName"))
    problems += validate_optional_name("spec.nodeName", spec.get("nodeName") or "", dns_subdomain)
    return problems + validate_optional_name("spec.source.persistentVolumeName", name, dns_subdomain)


def _validate_inline_volume(spec: Object, path: str) -> list[FieldError]:
    given = [name for name in ("claimRef", "nodeAffinity") if spec.get(name) is not None]
    given += [name for name in ("capacity", "storageClassName") if spec.get(name)]
    problems = [forbidden(f"{path}.{name}", f"may not be specified {INLINE}") for name in given]
    if spec.get("csi") is None:
        problems.append(required(f"{path}.csi", f"has to be specified {INLINE}"))
    problems += validate_access_modes(spec, path, "")
    if spec.get("persistentVolumeReclaimPolicy") not in (None, "Retain"):
        problems.append(forbidden(f"{path}.persistentVolumeReclaimPolicy", f"may only be Retain {INLINE}"))
    problems += validate_persistent_volume_source(spec, path, "")
    if spec.get("volumeMode") not in (None, "Filesystem"):
        problems.append(forbidden(f"{path}.volumeMode", f"may not specify volumeMode other than Filesystem {INLINE}"))
    return problems


def validate_csi_driver(spec: Object) -> list[FieldError]:
    """Validates the spec of a CSIDriver."""
    problems = validate_optional_enum("spec.fsGroupPolicy", spec.get("fsGroupPolicy"), GROUP_POLICIES)
    audiences = set()
    for index, request in enumerate(spec.get("tokenRequests") or ()):
        at = f"spec.tokenRequests[{index}]"
        audience = request.get("audience") or ""
        if audience in audiences:
            problems.append(duplicate(f"{at}.audience", audience))
        elif request.get("expirationSeconds") is not None:
            problems += validate_token_expiration(request["expirationSeconds"], f"{at}.expirationSeconds")
        audiences.add(audience)
    for mode in spec.get("volumeLifecycleModes") or ():
        problems += validate_optional_enum("spec.volumeLifecycleModes", mode, LIFECYCLE_MODES)
    period = spec.get("nodeAllocatableUpdatePeriodSeconds")
    if period is not None and period < UPDATE_PERIOD_SECONDS_MIN:
        message = f"must be greater than or equal to {UPDATE_PERIOD_SECONDS_MIN} seconds"
        problems.append(invalid("spec.nodeAllocatableUpdatePeriodSeconds", period, message))
    in_secrets = spec.get("serviceAccountTokenInSecrets")
    if in_secrets is not None and not audiences:
        message = "serviceAccountTokenInSecrets is set but no tokenRequests are specified"
        problems.append(invalid("spec.serviceAccountTokenInSecrets", in_secrets, message))
    return problems


def validate_csi_node(spec: Object) -> list[FieldError]:
    """Validates the spec of a CSINode."""
    drivers = spec.get("drivers") or ()
    problems: list[FieldError] = []
    for index, driver in enumerate(drivers):
        at = f"spec.drivers[{index}]"
        node_id = driver.get("nodeID") or ""
        problems += validate_csi_driver_name(driver.get("name") or "", f"{at}.name")
        if not node_id:
            problems.append(required(f"{at}.nodeID"))
        elif len(node_id) > NODE_ID_LENGTH_MAX:
            problems.append(invalid(f"{at}.nodeID", node_id, f"must be {NODE_ID_LENGTH_MAX} characters or less"))
        problems += not_negative(f"{at}.allocatable.count", (driver.get("allocatable") or {}).get("count"))
        keys = driver.get("topologyKeys") or []
        for number, key in enumerate(keys):
            if not key:
                problems.append(required(at))
            if key in keys[:number]:
                problems.append(duplicate(at, key))
            problems += each(at, key, qualified_name(key))
    return problems + validate_unique("spec.drivers", (driver.get("name") or "" for driver in drivers), ".name")


def validate_csi_storage_capacity(obj: Object) -> list[FieldError]:
    """Validates a CSIStorageCapacity."""
    problems = validate_label_selector(obj.get("nodeTopology"), "nodeTopology")
    problems += validate_optional_name("storageClassName", obj.get("storageClassName") or "", dns_subdomain)
    return problems + validate_nonnegative_quantity("capacity", obj.get("capacity"))
