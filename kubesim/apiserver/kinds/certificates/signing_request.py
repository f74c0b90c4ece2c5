"""CertificateSigningRequests: only their status can change.

An approver adds the condition Approved or Denied through `/approval`. A signer writes the certificate to `/status`.

Upstream: pkg/registry/certificates/certificates/strategy.go, pkg/apis/certificates/validation,
printCertificateSigningRequest.
Left out: parsing the contents of PEM blocks. The signer parses the request. A missing one is printed as "", not null.
"""

from base64 import b64decode
from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.durations import duration
from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.pem import pem_blocks
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    Problems,
    duplicate,
    each,
    forbidden,
    invalid,
    not_supported,
    required,
)
from kubesim.api.validation.metadata import path_segment
from kubesim.apiserver.defaulting import always_serialized, fill_defaults
from kubesim.apiserver.kinds.columns import AGE, NAME, NONE, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ClockedStrategy, reset_field
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.signers import validate_signer_name

SECONDS_MIN = 600
CONDITIONS = "status.conditions"
DECISIONS = ("Approved", "Denied")
FINAL_CONDITIONS = (*DECISIONS, "Failed")
LEGACY_SIGNER = "kubernetes.io/legacy-unknown"
USAGES = (
    "signing", "digital signature", "content commitment", "key encipherment", "key agreement", "data encipherment",
    "cert sign", "crl sign", "encipher only", "decipher only", "any", "server auth", "client auth", "code signing",
    "email protection", "s/mime", "ipsec end system", "ipsec tunnel", "ipsec user", "timestamping", "ocsp signing",
    "microsoft sgc", "netscape sgc",
)  # fmt: skip


class CertificateSigningRequestStrategy(ClockedStrategy):
    """The strategy for CertificateSigningRequests."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"": ("spec",)}

    def validate_name(self, name: str) -> Problems:
        """The name can be any path segment, such as an email address."""
        return path_segment(name)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Reverts changes of the spec."""
        super().prepare_for_update(obj, old)
        reset_field(obj, old, "spec")

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the request, the usages, the signer name and the expiration."""
        spec: Object = obj.get("spec") or {}
        problems = validate_csr(spec.get("request") or "")
        usages = spec.get("usages") or ()
        if not usages:
            problems.append(required("spec.usages"))
        problems += [
            not_supported(f"spec.usages[{index}]", usage, sorted(USAGES))
            for index, usage in enumerate(usages)
            if usage not in USAGES
        ]
        problems += [
            duplicate(f"spec.usages[{index}]", usage) for index, usage in enumerate(usages) if usage in usages[:index]
        ]
        problems += _validate_signer(spec.get("signerName") or "")
        seconds = spec.get("expirationSeconds")
        if seconds is not None and seconds < SECONDS_MIN:
            message = "may not specify a duration less than 600 seconds (10 minutes)"
            problems.append(invalid("spec.expirationSeconds", seconds, message))
        return problems

    def prepare_for_approval(self, obj: Object, old: Object) -> None:
        """Keeps only changes of the conditions."""
        super().prepare_for_status_update(obj, old)
        conditions = [self._with_timestamps(condition, old) for condition in _conditions(obj)]
        obj["status"] = with_fields(status_of(old), {"conditions": conditions or None})

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts changes of the approver's conditions."""
        super().prepare_for_status_update(obj, old)
        kept = {entry["type"]: entry for entry in _conditions(old) if entry["type"] in DECISIONS}
        conditions = [kept.get(entry["type"]) or self._with_timestamps(entry, old) for entry in _conditions(obj)]
        obj["status"] = with_fields(status_of(obj), {"conditions": conditions or None})

    def _with_timestamps(self, condition: Object, old: Object) -> Object:
        since = self.now()
        for before in _conditions(old):
            if before["type"] == condition["type"] and before.get("status") == condition.get("status"):
                since = before.get("lastTransitionTime") or since
        return fill_defaults(condition, {"lastUpdateTime": self.now(), "lastTransitionTime": since})

    def validate_approval(self, obj: Object, old: Object) -> list[FieldError]:
        """The conditions must be valid, and a decision is final."""
        removed = _condition_types(old) - _condition_types(obj)
        return validate_conditions(_conditions(obj)) + [
            forbidden(CONDITIONS, f'updates may not remove a condition of type "{kind}"')
            for kind in FINAL_CONDITIONS
            if kind in removed
        ]

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """A signer cannot approve or deny a request, and can write its certificate only once."""
        added = _condition_types(obj) - _condition_types(old)
        problems = self.validate_approval(obj, old) + [
            forbidden(CONDITIONS, f'updates may not add a condition of type "{kind}"')
            for kind in DECISIONS
            if kind in added
        ]
        certificate = status_of(obj).get("certificate")
        issued = status_of(old).get("certificate")
        if issued and certificate != issued:
            problems.append(forbidden("status.certificate", "updates may not modify existing certificate content"))
        elif certificate and not issued:
            problems += each("status.certificate", "<certificate data>", validate_certificate(certificate))
        return problems


def _conditions(obj: Object) -> list[Object]:
    return status_of(obj).get("conditions") or []


def _condition_types(obj: Object) -> set[str]:
    return {condition["type"] for condition in _conditions(obj)}


def validate_conditions(conditions: list[Object]) -> list[FieldError]:
    """Each type occurs once, and a request is not both approved and denied."""
    problems = []
    seen: list[str] = []
    for index, condition in enumerate(conditions):
        path = f"{CONDITIONS}[{index}]"
        kind = condition["type"]
        if not kind:
            problems.append(required(f"{path}.type"))
        allowed = ["True"] if kind in FINAL_CONDITIONS else ["False", "True", "Unknown"]
        if not condition.get("status"):
            problems.append(required(f"{path}.status"))
        elif condition["status"] not in allowed:
            problems.append(not_supported(f"{path}.status", condition["status"], allowed))
        if kind in seen:
            problems.append(duplicate(f"{path}.type", kind))
        seen.append(kind)
    if all(kind in seen for kind in DECISIONS):
        members = [f'conditions[{{"type": "{kind}"}}]' for kind in DECISIONS]
        problems.append(declarative.union_error(CONDITIONS, members, members, "at most one"))
    return problems


def validate_certificate(certificate: str) -> Problems:
    """Validates that an issued certificate consists of PEM blocks of the right type."""
    blocks = pem_blocks(b64decode(certificate))
    for block in blocks:
        if block.type != "CERTIFICATE":
            return (f'only CERTIFICATE PEM blocks are allowed, found "{block.type}"',)
    return () if blocks else ("must contain at least one CERTIFICATE PEM block",)


def validate_csr(request: str) -> list[FieldError]:
    """Validates that the request is a PEM block of the right type."""
    try:
        blocks = pem_blocks(b64decode(request))
    except ValueError:
        blocks = []
    if not blocks or blocks[0].type != "CERTIFICATE REQUEST":
        return [invalid("spec.request", request, "PEM block type must be CERTIFICATE REQUEST")]
    return []


def _validate_signer(signer: str) -> list[FieldError]:
    if signer == LEGACY_SIGNER:
        return [invalid("spec.signerName", signer, "the legacy signerName is not allowed via this API version")]
    return validate_signer_name(signer, "spec.signerName")


def _cells(request: Object, _now: Moment) -> list[Any]:
    spec = spec_of(request)
    expires = spec.get("expirationSeconds")
    return [
        spec.get("signerName") or NONE,
        spec.get("username", ""),
        NONE if expires is None else duration(expires * 1_000_000_000),
        _status(status_of(request)),
    ]


def _status(status: Object) -> str:
    types = {condition.get("type", "") for condition in status.get("conditions") or ()}
    if "Denied" in types:
        message = "Denied"
    elif "Approved" in types:
        message = "Approved"
    else:
        message = "Pending"
    if "Failed" in types:
        message += ",Failed"
    return f"{message},Issued" if status.get("certificate") else message


CERTIFICATE_SIGNING_REQUEST = Kind(
    always_serialized(status={}),
    CertificateSigningRequestStrategy,
    Printer(
        (
            NAME,
            AGE,
            Column("SignerName", field="CertificateSigningRequestSpec.signerName"),
            Column("Requestor", field="CertificateSigningRequestSpec.username"),
            Column("RequestedDuration", field="CertificateSigningRequestSpec.expirationSeconds"),
            Column("Condition", field="CertificateSigningRequestStatus.conditions"),
        ),
        _cells,
    ),
)
