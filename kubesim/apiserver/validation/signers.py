"""Validation of what the certificate APIs and volumes share: the names of signers and bundles, and user annotations.

Upstream: pkg/apis/core/validation/names.go, and ValidateUserAnnotations in the same package.
"""

from collections.abc import Mapping

from kubesim.api.errors import FieldError
from kubesim.api.validation.field import Problems, each, invalid, required, too_long
from kubesim.api.validation.metadata import NameRule, dns_label, dns_subdomain, qualified_name

DOMAIN_LENGTH_MAX = 253
SIGNER_LENGTH_MAX = 571
ANNOTATION_BYTES_MAX = 256 * 1024
# The limits of a Pod certificate's lifetime.
LIFETIME_SECONDS_MIN = 3600
LIFETIME_SECONDS_MAX = 91 * 24 * 3600
KUBERNETES_LIFETIME_SECONDS_MAX = 24 * 3600


def validate_signer_name(signer: str, path: str) -> list[FieldError]:
    """Validates a name such as `example.com/signer`."""
    if not signer:
        return [required(path)]
    if signer.count("/") != 1:
        message = "must be a fully qualified domain and path of the form 'example.com/signer-name'"
        return [invalid(path, signer, message)]
    domain, _, rest = signer.partition("/")
    problems = [too_long(path, DOMAIN_LENGTH_MAX)] if len(domain) > DOMAIN_LENGTH_MAX else []
    problems += each(path, domain, _validate_labels(domain, dns_label))
    if "." not in domain:
        problems.append(invalid(path, domain, "should be a domain with at least two segments separated by dots"))
    problems += each(path, rest, _validate_labels(rest, dns_subdomain))
    if len(signer) > SIGNER_LENGTH_MAX:
        problems.append(too_long(path, SIGNER_LENGTH_MAX))
    return problems


def _validate_labels(name: str, rule: NameRule) -> list[str]:
    """The problems of the first invalid label in a dotted name."""
    for label in name.split("."):
        if problems := rule(label):
            return [f'validating label "{label}": {problem}' for problem in problems]
    return []


def validate_cluster_trust_bundle_name(signer: str, name: str) -> Problems:
    """The bundles of the signer `example.com/signer` have names that start with `example.com:signer:`."""
    if not signer:
        if ":" in name:
            return ('ClusterTrustBundle without signer name must not have ":" in its name',)
        return dns_subdomain(name)
    prefix = signer.replace("/", ":") + ":"
    if not name.startswith(prefix):
        return (f"ClusterTrustBundle for signerName {signer} must be named with prefix {prefix}",)
    return dns_subdomain(name.removeprefix(prefix))


def lifetime_seconds_max(signer: str) -> int:
    """The longest lifetime that a Pod can request from a signer."""
    domain = signer.partition("/")[0]
    return KUBERNETES_LIFETIME_SECONDS_MAX if f".{domain}".endswith(".kubernetes.io") else LIFETIME_SECONDS_MAX


def validate_user_annotations(annotations: Mapping[str, str], path: str) -> list[FieldError]:
    """Validates the annotations that a Pod passes to its signer. Each key needs a domain."""
    problems = [problem for key in annotations for problem in _validate_domain_prefixed_key(key.lower(), path)]
    size = sum(len(f"{key}{value}".encode(errors="replace")) for key, value in annotations.items())
    if size > ANNOTATION_BYTES_MAX:
        problems.append(too_long(path, ANNOTATION_BYTES_MAX))
    return problems


def _validate_domain_prefixed_key(key: str, path: str) -> list[FieldError]:
    if not key:
        return [required(path)]
    if problems := qualified_name(key):
        return each(path, key, problems)
    return [] if "/" in key else [invalid(path, key, 'must be a domain-prefixed key (such as "acme.io/foo")')]
