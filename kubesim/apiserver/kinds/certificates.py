"""CertificateSigningRequests: only their status can change.

Upstream: pkg/registry/certificates/certificates/strategy.go, pkg/apis/certificates/validation,
printCertificateSigningRequest.
Left out: parsing the request inside the PEM block. The signer does that.
"""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.durations import duration
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import AGE, NAME, NONE, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy, reset_field

PEM = re.compile(rb"-----BEGIN ([A-Z ]+)-----\s.*?-----END \1-----", re.DOTALL)
SECONDS_MIN = 600
LEGACY_SIGNER = "kubernetes.io/legacy-unknown"
USAGES = (
    "signing", "digital signature", "content commitment", "key encipherment", "key agreement", "data encipherment",
    "cert sign", "crl sign", "encipher only", "decipher only", "any", "server auth", "client auth", "code signing",
    "email protection", "s/mime", "ipsec end system", "ipsec tunnel", "ipsec user", "timestamping", "ocsp signing",
    "microsoft sgc", "netscape sgc",
)  # fmt: skip


class CertificateSigningRequestStrategy(Strategy):
    """The strategy for CertificateSigningRequests."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"": ("spec",)}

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
        problems += validate_signer_name(spec.get("signerName") or "")
        seconds = spec.get("expirationSeconds")
        if seconds is not None and seconds < SECONDS_MIN:
            message = "may not specify a duration less than 600 seconds (10 minutes)"
            problems.append(invalid("spec.expirationSeconds", seconds, message))
        return problems

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """A request is approved or denied, not both, and the decision is final."""
        now, before = (
            {entry.get("type") for entry in (o.get("status") or {}).get("conditions") or ()} for o in (obj, old)
        )
        if {"Approved", "Denied"} <= now:
            message = "Approved and Denied conditions are mutually exclusive"
            return [invalid("status.conditions", "Denied", message)]
        return [
            FieldError(
                "FieldValueForbidden",
                "status.conditions",
                f"Forbidden: updates may not remove a condition of type {kind!r}".replace("'", '"'),
            )
            for kind in ("Approved", "Denied", "Failed")
            if kind in before and kind not in now
        ]


def validate_csr(request: str) -> list[FieldError]:
    """Validates that the request is a PEM block of the right type."""
    try:
        found = PEM.search(b64decode(request))
    except ValueError:
        found = None
    if found is None or found.group(1) != b"CERTIFICATE REQUEST":
        return [invalid("spec.request", request, "PEM block type must be CERTIFICATE REQUEST")]
    return []


def validate_signer_name(signer: str) -> list[FieldError]:
    """Validates the name of a signer."""
    path = "spec.signerName"
    if not signer:
        return [required(path)]
    if signer == LEGACY_SIGNER:
        return [invalid(path, signer, "the legacy signerName is not allowed via this API version")]
    domain, slash, rest = signer.partition("/")
    if not slash or not rest or "." not in domain:
        message = "must be a fully qualified domain and path of the form 'example.com/signer-name'"
        return [invalid(path, signer, message)]
    return []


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
