"""Checks a certificate signing request against the restrictions of its built-in signer. No I/O.

Upstream: pkg/apis/certificates/helpers.go, and validAPIServerClientUsages in pkg/controller/certificates/signer.
"""

from collections.abc import Collection, Sequence
from typing import NamedTuple

CLIENT = "kubernetes.io/kube-apiserver-client"
KUBELET_CLIENT = "kubernetes.io/kube-apiserver-client-kubelet"
KUBELET_SERVING = "kubernetes.io/kubelet-serving"
LEGACY_UNKNOWN = "kubernetes.io/legacy-unknown"
SIGNERS = (CLIENT, KUBELET_CLIENT, KUBELET_SERVING, LEGACY_UNKNOWN)
NOT_A_NODE = "subject common name does not begin with system:node:"


class Subject(NamedTuple):
    """The identity that a request asks for."""

    common_name: str
    organizations: Sequence[str]
    alternative_types: Collection[str]  # The types of its subjectAltNames: DNS, Email, IP or URI.


def validate_request(signer: str, subject: Subject, usages: Sequence[str]) -> str:
    """Returns why the signer rejects a request, or "" if it does not."""
    if signer == LEGACY_UNKNOWN:
        return ""
    if signer == CLIENT:
        return validate_client_usages(usages)
    if list(subject.organizations) != ["system:nodes"]:
        return "subject organization is not system:nodes"
    name_problem = "" if subject.common_name.startswith("system:node:") else NOT_A_NODE
    if signer == KUBELET_CLIENT:
        forbidden = forbid_alternative_names(subject, "DNS", "Email", "IP", "URI")
        return forbidden or name_problem or validate_kubelet_usages(usages, "client auth")
    if "DNS" not in subject.alternative_types and "IP" not in subject.alternative_types:
        return "DNS or IP subjectAltName is required"
    forbidden = forbid_alternative_names(subject, "Email", "URI")
    return forbidden or validate_kubelet_usages(usages, "server auth") or name_problem


def validate_client_usages(usages: Sequence[str]) -> str:
    """Returns why these are not the key usages of a client certificate, or ""."""
    for usage in usages:
        if usage not in ("client auth", "digital signature", "key encipherment"):
            return f"invalid usage for client certificate: {usage}"
    return "" if "client auth" in usages else "missing required usage for client certificate: client auth"


def validate_kubelet_usages(usages: Sequence[str], purpose: str) -> str:
    """Returns why these are not the key usages of a kubelet, or "". Only RSA keys need key encipherment."""
    expected = {purpose, "digital signature", "key encipherment"}
    return "" if {*usages, "key encipherment"} == expected else f"usages did not match [{' '.join(sorted(expected))}]"


def forbid_alternative_names(subject: Subject, *types: str) -> str:
    """Returns the error for the first of these types that the request has, or ""."""
    return next((f"{each} subjectAltNames are not allowed" for each in types if each in subject.alternative_types), "")


def parse_subject(pem: bytes) -> Subject:
    """Reads the identity from a PEM-encoded request. Raises ValueError if the request is invalid."""
    from cryptography import x509  # Slow to import, and missing in the browser version.

    try:
        request = x509.load_pem_x509_csr(pem)
        values = [each.value for each in request.extensions]
    except (x509.InvalidVersion, x509.DuplicateExtension, x509.UnsupportedGeneralNameType) as error:
        raise ValueError(str(error)) from error
    common_names = request.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    organizations = request.subject.get_attributes_for_oid(x509.NameOID.ORGANIZATION_NAME)
    extensions = [value for value in values if isinstance(value, x509.SubjectAlternativeName)]
    present = [type(name) for extension in extensions for name in extension]
    types = {"DNS": x509.DNSName, "Email": x509.RFC822Name, "IP": x509.IPAddress, "URI": x509.UniformResourceIdentifier}
    return Subject(
        str(common_names[-1].value) if common_names else "",
        [str(each.value) for each in organizations],
        [name for name, type_ in types.items() if type_ in present],
    )
