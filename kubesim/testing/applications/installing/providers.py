"""Tells whether an operator creates an object for a custom resource, as it creates a Secret for an ExternalSecret.

A shared name is no evidence, because a chart gives most of its objects the same name.
"""

from collections.abc import Iterator, Sequence

from kubesim.api.stored import Object

# The fields of a custom resource's spec that name the Secret to create. A list stands for each of its items.
SECRET_TARGETS = (
    "secretName",  # cert-manager
    "target.name",  # External Secrets
    "externalSecretSpec.target.name",
    "destination.name",  # Vault Secrets Operator
    "secretObjects.secretName",  # Secrets Store CSI Driver
    "secretTemplates.name",  # SOPS
    "writeConnectionSecretToRef.name",  # Crossplane
    "managedSecret.name",  # Doppler
    "managedSecretReference.secretName",  # Infisical
    "managedKubeSecretReferences.secretName",
    "users.connectionStringSecretName",  # MongoDB
    "writeOutputsToSecret.name",  # Tofu Controller
    "output.secret.name",  # Azure Key Vault
)
# Kind → the custom kinds that create such an object with the same name, besides those that end in the kind.
NAMESAKES = {
    "Secret": ("Bundle", "KafkaUser", "ObjectBucketClaim", "OnePasswordItem"),
    "ConfigMap": ("Bundle", "ObjectBucketClaim"),
}
CLUSTER_SCOPED = ("Bundle", "ClusterExternalSecret", "ClusterSecret")
CONSUMERS = ("PushSecret", "ClusterPushSecret")


def is_provided_by(obj: Object, custom: Sequence[Object]) -> bool:
    """Whether one of the custom resources causes the object."""
    namespace = obj["metadata"].get("namespace")
    return any(
        obj["metadata"]["name"] in _created_names(each, obj["kind"])
        for each in custom
        if each["kind"] in CLUSTER_SCOPED or (each["metadata"].get("namespace") or namespace) == namespace
    )


def _created_names(custom: Object, kind: str) -> list[object]:
    if custom["kind"] in CONSUMERS:
        return []
    if kind == "Secret" and (targets := list(_secret_targets(custom.get("spec")))):
        return targets
    has_namesake = custom["kind"].endswith(kind) or custom["kind"] in NAMESAKES.get(kind, ())
    return [custom["metadata"].get("name")] if has_namesake else []


def _secret_targets(spec: object) -> Iterator[object]:
    if not isinstance(spec, dict):
        return
    for path in SECRET_TARGETS:
        yield from _values_at(spec, path.split("."))
    for reference in spec.values():
        if isinstance(reference, dict) and reference.get("generate") is True:  # As in a MariaDB.
            yield reference.get("name")


def _values_at(value: object, path: Sequence[str]) -> Iterator[object]:
    if isinstance(value, list):
        for item in value:
            yield from _values_at(item, path)
    elif not path:
        yield value
    elif isinstance(value, dict) and value.get(path[0]):
        yield from _values_at(value[path[0]], path[1:])
