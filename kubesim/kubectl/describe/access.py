"""Describes ServiceAccounts, Roles, their bindings, and CertificateSigningRequests."""

from base64 import b64decode
from collections.abc import Iterable
from itertools import product

from kubesim.api.durations import SECOND, duration
from kubesim.kubectl.describe.lines import (
    Context,
    Fields,
    Lines,
    bracketed,
    column,
    given,
    head,
    heading,
    labels_and_annotations,
    labels_in_line,
    names,
    section,
)
from kubesim.kubectl.errors import KubectlError

RULE_COLUMNS = ("Resources", "Non-Resource URLs", "Resource Names", "Verbs")
SUBJECT = {  # By the last number of their object identifier, 2.5.4.N.
    10: "Organization", 11: "Organizational Unit", 6: "Country", 7: "Locality", 8: "Province", 9: "StreetAddress",
    17: "PostalCode",
}  # fmt: skip
COMMON_NAME = 3
SERIAL_NUMBER = 5


def service_account(obj: Fields, _: Context) -> Lines:
    """A ServiceAccount."""
    yield from head(obj)
    yield column("Image pull secrets", (str(each.name) for each in obj.imagePullSecrets), below=" " * 19)


def role(obj: Fields, _: Context) -> Lines:
    """A Role or a ClusterRole."""
    yield f"Name:\t{obj.metadata.name}"
    yield from labels_and_annotations(obj)
    yield from section("PolicyRule", [*heading(*RULE_COLUMNS), *rule_rows(obj.rules)])


def rule_rows(rules: Iterable[Fields]) -> list[str]:
    """One row for each resource and name with all its verbs, and one for each URL and verb."""
    verbs_on: dict[tuple[str, str, str], dict[str, None]] = {}
    rows: list[tuple[str, str, str, str, str]] = []
    for rule in rules:
        for target in product(rule.apiGroups, rule.resources, rule.resourceNames or [""]):
            verbs_on.setdefault(target, {}).update(dict.fromkeys(rule.verbs))
        rows += [(verb, "", "", "", url) for url, verb in product(rule.nonResourceURLs, rule.verbs)]
    rows += [(" ".join(verbs), *target, "") for target, verbs in verbs_on.items()]
    shown = []
    # Upstream sorts by the text of the Go struct, in which a bracket ends each field.
    for all_verbs, group, resource, name, url in sorted(rows, key=lambda row: bracketed(["]".join(row)])):
        plural, slash, subresource = resource.partition("/")
        shown.append(f"{plural}{'.' * bool(group)}{group}{slash}{subresource}\t[{url}]\t[{name}]\t[{all_verbs}]")
    return shown


def role_binding(obj: Fields, _: Context) -> Lines:
    """A RoleBinding or a ClusterRoleBinding."""
    yield f"Name:\t{obj.metadata.name}"
    yield from labels_and_annotations(obj)
    yield from section("Role", given(obj.roleRef, kind="Kind", name="Name"))
    rows = (f"{each.kind}\t{each.name}\t{each.namespace}" for each in obj.subjects)
    yield from section("Subjects", [*heading("Kind", "Name", "Namespace"), *rows])


def signing_request(obj: Fields, context: Context) -> Lines:
    """A CertificateSigningRequest and its subject."""
    conditions = [each.type for each in obj.status.conditions]
    decision = next((each for each in ("Denied", "Approved") if each in conditions), "Pending")
    yield from names(obj)
    yield f"Labels:\t{labels_in_line(obj.metadata.labels)}"
    yield f"Annotations:\t{labels_in_line(obj.metadata.annotations)}"
    yield f"CreationTimestamp:\t{context.date(obj.metadata.creationTimestamp)}"
    yield f"Requesting User:\t{obj.spec.username}"
    yield from given(obj.spec, signerName="Signer")
    if obj.spec.expirationSeconds:
        yield f"Requested Duration:\t{duration(obj.spec.expirationSeconds * SECOND)}"
    yield f"Status:\t{decision}{',Failed' * ('Failed' in conditions)}{',Issued' * bool(obj.status.certificate)}"
    yield from _subject(b64decode(obj.spec.request))


def _subject(pem: bytes) -> Lines:
    from cryptography import x509

    try:
        request = x509.load_pem_x509_csr(pem)
    except ValueError as error:
        raise KubectlError(f"Error parsing CSR: {error}") from None

    def part(number: int) -> list[str]:
        return [str(each.value) for each in request.subject if each.oid.dotted_string == f"2.5.4.{number}"]

    def listed(title: str, values: Iterable[object]) -> Lines:
        if text := "\n\t\t".join(map(str, values)):
            yield f"\t{title}:\t{text}"

    yield f"Subject:\n\tCommon Name:\t{''.join(part(COMMON_NAME)[-1:])}"
    yield f"\tSerial Number:\t{''.join(part(SERIAL_NUMBER)[-1:])}"
    for number, title in SUBJECT.items():
        yield from listed(title, part(number))
    for others in (each.value for each in request.extensions if isinstance(each.value, x509.SubjectAlternativeName)):
        yield "Subject Alternative Names:"
        yield from listed("DNS Names", others.get_values_for_type(x509.DNSName))
        yield from listed("Email Addresses", others.get_values_for_type(x509.RFC822Name))
        yield from listed("URIs", others.get_values_for_type(x509.UniformResourceIdentifier))
        yield from listed("IP Addresses", others.get_values_for_type(x509.IPAddress))
