"""ClusterTrustBundles: sets of CA certificates that any Pod can mount.

The name of a bundle with a signer starts with the signer's name. Writing it needs the permission `attest`.

Upstream: pkg/registry/certificates/clustertrustbundle, pkg/apis/certificates/validation, printClusterTrustBundle.
Left out: the browser version checks the PEM blocks, but not the certificates in them.
"""

from functools import partial
from typing import ClassVar

from kubesim.api.certificates import has_cryptography
from kubesim.api.errors import FieldError
from kubesim.api.pem import PemBlock, pem_blocks
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, too_long
from kubesim.api.validation.metadata import NameRule
from kubesim.apiserver.kinds.columns import NAME, NONE, Column, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.common import validate_immutable
from kubesim.apiserver.validation.signers import validate_cluster_trust_bundle_name, validate_signer_name

BUNDLE_BYTES_MAX = 1024 * 1024
BUNDLE = "spec.trustBundle"
OMITTED = "<value omitted>"


class ClusterTrustBundleStrategy(Strategy):
    """The strategy for ClusterTrustBundles."""

    allow_unconditional_update: ClassVar[bool] = False

    def name_rule(self, obj: Object) -> NameRule:
        """The valid names depend on the signer."""
        return partial(validate_cluster_trust_bundle_name, _signer(obj))

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the signer's name and the certificates."""
        problems = validate_signer_name(_signer(obj), "spec.signerName") if _signer(obj) else []
        return problems + validate_trust_bundle(spec_of(obj).get("trustBundle") or "")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The signer is immutable."""
        name = obj["metadata"]["name"]
        problems = each("metadata.name", name, self.name_rule(obj)(name))
        problems += super().validate_update(obj, old)
        return problems + validate_immutable("spec.signerName", _signer(obj), _signer(old))


def _signer(bundle: Object) -> str:
    return spec_of(bundle).get("signerName") or ""


def validate_trust_bundle(text: str) -> list[FieldError]:
    """A bundle consists of one or more distinct CA certificates."""
    pem = text.encode(errors="replace")
    if len(pem) > BUNDLE_BYTES_MAX:
        return [too_long(BUNDLE, BUNDLE_BYTES_MAX)]
    problems = []
    positions: dict[bytes, list[str]] = {}
    for index, block in enumerate(pem_blocks(pem)):
        positions.setdefault(block.content, []).append(str(index))
        if problem := _trust_anchor_problem(block):
            problems.append(f"entry {index} {problem}")
    if not positions:
        problems = ["at least one trust anchor must be provided"]
    elif not problems:
        repeated = (" ".join(indices) for indices in positions.values() if len(indices) > 1)
        problems = [f"duplicate trust anchor (indices [{indices}])" for indices in repeated]
    return each(BUNDLE, OMITTED, problems)


def _trust_anchor_problem(block: PemBlock) -> str:
    if block.type != "CERTIFICATE":
        return f"has bad block type: {block.type}"
    if block.has_headers:
        return "has PEM block headers"
    if not has_cryptography():
        return ""
    from kubesim.apiserver.kinds.certificates.x509_contents import parse_certificate

    certificate = parse_certificate(block.content)
    if certificate is None:
        return "does not parse as X.509"
    return "" if certificate.is_authority else "does not have the CA bit set"


CLUSTER_TRUST_BUNDLE = Kind(
    strategy=ClusterTrustBundleStrategy,
    printer=Printer(
        (NAME, Column("SignerName", field="ClusterTrustBundleSpec.signerName")),
        lambda bundle, _now: [_signer(bundle) or NONE],
    ),
)
