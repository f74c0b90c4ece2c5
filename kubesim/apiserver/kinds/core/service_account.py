"""ServiceAccounts: the identities of Pods.

Upstream: pkg/registry/core/serviceaccount.
"""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.apiserver.kinds.columns import NAME_AND_AGE
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ReturnDeletedStrategy

ENFORCE_ANNOTATION = "kubernetes.io/enforce-mountable-secrets"
ENFORCE_DEPRECATED = (
    f"metadata.annotations[{ENFORCE_ANNOTATION}]: deprecated in v1.32+; prefer separate namespaces to isolate access "
    "to mounted secrets"
)


class ServiceAccountStrategy(ReturnDeletedStrategy):
    """The strategy for ServiceAccounts."""

    def prepare_for_create(self, obj: Object) -> None:
        """Keeps only the name of each Secret reference."""
        super().prepare_for_create(obj)
        _clean_secret_references(obj)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Keeps only the name of each Secret reference."""
        super().prepare_for_update(obj, old)
        _clean_secret_references(obj)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about the deprecated annotation that restricts the Secrets of Pods."""
        return (ENFORCE_DEPRECATED,) if ENFORCE_ANNOTATION in (obj["metadata"].get("annotations") or {}) else ()

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Warns if the update adds that annotation."""
        return () if self.warnings_on_create(old) else self.warnings_on_create(obj)


def _clean_secret_references(obj: Object) -> None:
    if obj.get("secrets"):
        obj["secrets"] = [{"name": secret["name"]} if secret.get("name") else {} for secret in obj["secrets"]]


SERVICE_ACCOUNT = Kind(strategy=ServiceAccountStrategy, printer=NAME_AND_AGE)
