"""PodCertificateRequests: a kubelet requests a certificate for one of its Pods.

The spec is immutable. A signer writes the status once, with the condition Issued, Denied or Failed.
pod_certificate_rules.py checks the key and the issued certificate.

Upstream: pkg/registry/certificates/podcertificaterequest, pkg/apis/certificates/validation, printPodCertificateRequest.
Left out: the browser version does not check keys and certificates.
"""

from base64 import b64decode
from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.certificates import has_cryptography
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, Struct, each, invalid, not_supported, too_long
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.apiserver.defaulting import add_missing_fields, fill_unset, map_field_or_empty
from kubesim.apiserver.kinds.columns import NAME, Column, Moment, Printer, labels_text, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ClockedStrategy, reset_object_meta_for_status
from kubesim.apiserver.validation.common import invalid_without_value
from kubesim.apiserver.validation.conditions import CONDITIONS, conditions_of, validate_conditions
from kubesim.apiserver.validation.go_pod import internal_struct
from kubesim.apiserver.validation.signers import (
    LIFETIME_SECONDS_MIN,
    lifetime_seconds_max,
    validate_signer_name,
    validate_user_annotations,
)

ISSUED = "Issued"
OUTCOMES = (ISSUED, "Denied", "Failed")
DEFAULT_LIFETIME_SECONDS = 24 * 3600
UID_LENGTH_MAX = 128
NO_KEY = "exactly one of (stubPKCS10Request) or (pkixPublicKey, proofOfPossession) must be set"
ONE_OUTCOME = 'There may be at most one condition with type "Issued", "Denied", or "Failed"'
FINAL = "immutable after PodCertificateRequest is issued, denied, or failed"
NO_OUTCOME = 'status is immutable unless transitioning to "Issued", "Denied", or "Failed"'
ONLY_CONDITIONS = "non-condition status fields must be empty when denying or failing the PodCertificateRequest"


class PodCertificateRequestStrategy(ClockedStrategy):
    """The strategy for PodCertificateRequests."""

    allow_unconditional_update: ClassVar[bool] = False
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the signer, the Pod's identity, the lifetime and the key."""
        spec = spec_of(obj)
        signer = spec.get("signerName") or ""
        annotations = spec.get("unverifiedUserAnnotations") or {}
        problems = validate_signer_name(signer, "spec.signerName")
        problems += validate_user_annotations(annotations, "spec.unverifiedUserAnnotations")
        for subject in ("pod", "serviceAccount", "node"):
            problems += _validate_name_and_uid(spec, subject)
        seconds = spec["maxExpirationSeconds"]
        seconds_max = lifetime_seconds_max(signer)
        if not LIFETIME_SECONDS_MIN <= seconds <= seconds_max:
            message = f"must be in the range [{LIFETIME_SECONDS_MIN}, {seconds_max}]"
            problems.append(invalid("spec.maxExpirationSeconds", seconds, message))
        return problems + _validate_key(spec)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The spec is immutable."""
        if _set_fields(spec_of(obj)) == _set_fields(spec_of(old)):
            return []
        return [invalid("spec", _internal_spec(spec_of(obj)), IMMUTABLE)]

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The status can change only once, to one of the three outcomes."""
        conditions = conditions_of(obj)
        if problems := _validate_outcome(conditions) + validate_conditions(conditions):
            return problems
        status = _set_fields(status_of(obj))
        if status == _set_fields(status_of(old)):
            return []
        if conditions_of(old):
            return [invalid_without_value("status", FINAL)]
        if not conditions:
            return [invalid_without_value("status", NO_OUTCOME)]
        if conditions[0]["type"] != ISSUED:
            return [] if list(status) == ["conditions"] else [invalid_without_value("status", ONLY_CONDITIONS)]
        if not has_cryptography():
            return []
        from kubesim.apiserver.kinds.certificates.pod_certificate_rules import validate_issued_certificate

        return validate_issued_certificate(spec_of(old), status, self.now())


def _validate_name_and_uid(spec: Object, subject: str) -> list[FieldError]:
    name = spec.get(f"{subject}Name") or ""
    uid = spec.get(f"{subject}UID") or ""
    problems = each(f"spec.{subject}Name", name, dns_subdomain(name))
    if not uid:
        problems.append(invalid(f"spec.{subject}UID", uid, "must not be empty"))
    elif len(uid.encode(errors="replace")) > UID_LENGTH_MAX:
        problems.append(too_long(f"spec.{subject}UID", UID_LENGTH_MAX))
    return problems


def _validate_key(spec: Object) -> list[FieldError]:
    if not spec.get("stubPKCS10Request"):
        return [invalid_without_value("spec", NO_KEY)]
    if not has_cryptography():
        return []
    from kubesim.apiserver.kinds.certificates.pod_certificate_rules import validate_stub_pkcs10_request

    return validate_stub_pkcs10_request(b64decode(spec["stubPKCS10Request"]))


def _validate_outcome(conditions: list[Object]) -> list[FieldError]:
    problems = []
    has_outcome = False
    for index, condition in enumerate(conditions):
        path = f"{CONDITIONS}.[{index}]"  # Upstream prints the dot too.
        if condition["type"] not in OUTCOMES:
            problems.append(not_supported(f"{path}.type", condition["type"], OUTCOMES))
            continue
        if has_outcome:
            problems.append(invalid(f"{path}.type", condition["type"], ONE_OUTCOME))
        if condition["status"] != "True":
            problems.append(not_supported(f"{path}.status", condition["status"], ["True"]))
        has_outcome = True
    return problems


def _set_fields(part: Object) -> Object:
    return {name: value for name, value in part.items() if value}


def _internal_spec(spec: Object) -> Struct:
    """The spec as errors print it. The internal type also has two fields of the beta API."""
    printed = internal_struct(spec, "certificates.v1.PodCertificateRequestSpec")
    last = {name: printed.pop(name) for name in ("StubPKCS10Request", "UnverifiedUserAnnotations")}
    return Struct(printed, PKIXPublicKey=None, ProofOfPossession=None, **last)


def default_pod_certificate_request(obj: Object) -> Object:
    """A certificate is valid for at most a day by default."""
    defaults = {"maxExpirationSeconds": DEFAULT_LIFETIME_SECONDS}
    return add_missing_fields(map_field_or_empty(obj, "spec", lambda spec: fill_unset(spec, defaults)), {"status": {}})


def _cells(request: Object, _now: Moment) -> list[Any]:
    spec = spec_of(request)
    state = next((each["type"] for each in conditions_of(request) if each.get("type") in OUTCOMES), "Pending")
    return [*(spec.get(name, "") for name in SHOWN), state, labels_text(spec.get("unverifiedUserAnnotations"))]


def _spec_column(name: str) -> Column:
    return Column(name[0].upper() + name[1:], field=f"PodCertificateRequestSpec.{name}")


SHOWN = ("podName", "serviceAccountName", "nodeName", "signerName")
STATE = Column("State", description="Is the request Pending, Issued, Denied, or Failed?")
POD_CERTIFICATE_REQUEST = Kind(
    default_pod_certificate_request,
    PodCertificateRequestStrategy,
    Printer((NAME, *map(_spec_column, SHOWN), STATE, _spec_column("unverifiedUserAnnotations")), _cells),
)
