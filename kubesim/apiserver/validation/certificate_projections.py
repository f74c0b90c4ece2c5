"""Validation of the projected volume sources `clusterTrustBundle` and `podCertificate`.

Upstream: validateProjectionSources in pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required
from kubesim.apiserver.validation.go_pod import internal_struct, internal_value
from kubesim.apiserver.validation.selectors import validate_label_selector
from kubesim.apiserver.validation.signers import (
    LIFETIME_SECONDS_MIN,
    lifetime_seconds_max,
    validate_cluster_trust_bundle_name,
    validate_signer_name,
    validate_user_annotations,
)

KEY_TYPES = ("RSA3072", "RSA4096", "ECDSAP256", "ECDSAP384", "ECDSAP521", "ED25519")
CREDENTIAL_PATHS = ("credentialBundlePath", "keyPath", "certificateChainPath")


def validate_cluster_trust_bundle_projection(source: Object, path: str) -> list[FieldError]:
    """Validates a source that selects bundles by name or by signer. The caller validates the file's path."""
    name = source.get("name")
    signer = source.get("signerName")
    if name is not None and signer is not None:
        printed = internal_struct(source, "ClusterTrustBundleProjection")
        return [invalid(path, printed, "only one of name and signerName may be used")]
    if name is not None:
        return _validate_selection_by_name(source, path)
    if signer is None:
        return [required(path, "either name or signerName must be specified")]
    problems = [] if signer else [required(f"{path}.signerName", "must be a valid signer name")]
    problems += validate_signer_name(signer, f"{path}.signerName")
    return problems + validate_label_selector(source.get("labelSelector"), f"{path}.labelSelector")


def _validate_selection_by_name(source: Object, path: str) -> list[FieldError]:
    name = source["name"]
    signer = name.rpartition(":")[0].replace(":", "/")
    problems = [] if name else [required(f"{path}.name", "must be a valid object name")]
    problems += [
        invalid(f"{path}.name", name, f"not a valid clustertrustbundlename: {problem}")
        for problem in validate_cluster_trust_bundle_name(signer, name)
    ]
    if source.get("labelSelector") is not None:
        printed = internal_value(source["labelSelector"], "meta.v1.LabelSelector")
        problems.append(invalid(f"{path}.labelSelector", printed, "labelSelector must be unset if name is specified"))
    return problems


def validate_pod_certificate_projection(source: Object, path: str) -> list[FieldError]:
    """Validates what a source requests from its signer. The caller validates the paths that are set."""
    signer = source.get("signerName") or ""
    problems = validate_signer_name(signer, f"{path}.signerName")
    problems += validate_user_annotations(source.get("userAnnotations") or {}, f"{path}.userAnnotations")
    if source.get("keyType") not in KEY_TYPES:
        problems.append(not_supported(f"{path}.keyType", source.get("keyType") or "", KEY_TYPES))
    seconds = source.get("maxExpirationSeconds")
    seconds_max = lifetime_seconds_max(signer)
    if seconds is not None and not LIFETIME_SECONDS_MIN <= seconds <= seconds_max:
        limit = f"<= {seconds_max}" if seconds > seconds_max else f">= {LIFETIME_SECONDS_MIN}"
        message = f"if provided, maxExpirationSeconds must be {limit}"
        problems.append(invalid(f"{path}.maxExpirationSeconds", seconds, message))
    if not any(source.get(name) for name in CREDENTIAL_PATHS):
        message = "specify at least one of credentialBundlePath, keyPath, and certificateChainPath"
        problems.append(required(path, message))
    return problems
