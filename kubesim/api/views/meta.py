"""Object metadata, owner references, label selectors and conditions.

`metadata.managedFields` is left out on purpose: it is the largest part of most objects, and only the API server reads
it.

Upstream: k8s.io/apimachinery/pkg/apis/meta/v1/types.go.
"""

from msgspec import field

from kubesim.api.views.base import View


class OwnerReference(View, frozen=True):
    """The owner of an object, with which it is deleted."""

    api_version: str = ""
    kind: str = ""
    name: str = ""
    block_owner_deletion: bool | None = None
    controller: bool | None = None
    uid: str = ""


class ObjectMeta(View, frozen=True):
    """The metadata of an object: name, UID, labels, owners and deletion state."""

    annotations: dict[str, str] = field(default_factory=dict)
    creation_timestamp: str = ""
    deletion_grace_period_seconds: int | None = None
    deletion_timestamp: str = ""
    finalizers: tuple[str, ...] = ()
    generate_name: str = ""
    generation: int = 0
    labels: dict[str, str] = field(default_factory=dict)
    name: str = ""
    namespace: str = ""
    owner_references: tuple[OwnerReference, ...] = ()
    resource_version: str = ""
    uid: str = ""

    @property
    def controller(self) -> OwnerReference | None:
        """The owner reference with `controller: true`, if there is one."""
        for reference in self.owner_references:
            if reference.controller:
                return reference
        return None


class ApiObject(View, frozen=True):
    """The fields that objects of all kinds have."""

    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()


class LabelSelectorRequirement(View, frozen=True):
    """One requirement of a selector: a key, an operator and values."""

    key: str = ""
    operator: str = ""
    values: tuple[str, ...] = ()


class LabelSelector(View, frozen=True):
    """All labels and expressions must match. An empty selector selects everything, and None selects nothing."""

    match_expressions: tuple[LabelSelectorRequirement, ...] = ()
    match_labels: dict[str, str] = field(default_factory=dict)


class Condition(View, frozen=True):
    """A status condition: True, False or Unknown, with its last transition time and reason."""

    type: str = ""
    last_transition_time: str = ""
    message: str = ""
    observed_generation: int = 0
    reason: str = ""
    status: str = ""
