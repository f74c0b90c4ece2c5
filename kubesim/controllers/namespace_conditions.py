"""The conditions that explain why a namespace is still terminating. No I/O.

Upstream: status_condition_utils.go in pkg/controller/namespace/deletion.
"""

from collections.abc import Mapping, Sequence

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object, Stored

DISCOVERY = "NamespaceDeletionDiscoveryFailure"
PARSING = "NamespaceDeletionGroupVersionParsingFailure"
CONTENT = "NamespaceDeletionContentFailure"
REMAINING = "NamespaceContentRemaining"
FINALIZERS = "NamespaceFinalizersRemaining"

# All conditions in order, with the reason and message that each has when its status is False.
OK_MESSAGES: dict[str, tuple[str, str]] = {
    DISCOVERY: ("ResourcesDiscovered", "All resources successfully discovered"),
    PARSING: ("ParsedGroupVersions", "All legacy kube types successfully parsed"),
    CONTENT: ("ContentDeleted", "All content successfully deleted, may be waiting on finalization"),
    REMAINING: ("ContentRemoved", "All content successfully removed"),
    FINALIZERS: ("ContentHasNoFinalizers", "All content-preserving finalizers finished"),
}


class RemainingContent:
    """What is left after a deletion pass: the number of objects by resource and by finalizer, and the errors."""

    def __init__(self) -> None:
        self.resources: dict[str, int] = {}  # By "plural.group", which for the core group ends with a dot.
        self.finalizers: dict[str, int] = {}
        self.objects: list[Stored] = []
        self.errors: list[str] = []
        self.undiscovered: list[str] = []  # Group versions whose API server is unavailable.

    @property
    def discovery_error(self) -> str:
        """The discovery error in client-go's wording, or "" if discovery succeeded."""
        found = [f"{name}: stale GroupVersion discovery: {name}" for name in sorted(self.undiscovered)]
        return f"unable to retrieve the complete list of server APIs: {', '.join(found)}" if found else ""

    def failures(self) -> dict[str, tuple[str, str]]:
        """Returns the reason and message of each condition that is True."""
        failures: dict[str, tuple[str, str]] = {}
        if self.undiscovered:
            message = f"Discovery failed for some groups, {len(self.undiscovered)} failing: {self.discovery_error}"
            failures[DISCOVERY] = ("DiscoveryFailed", message)
        if self.errors:
            text = (
                f"Failed to delete all resource types, {len(self.errors)} remaining: {', '.join(sorted(self.errors))}"
            )
            failures[CONTENT] = ("ContentDeletionFailed", text)
        if self.resources:
            text = format_counts("{} has {} resource instances", self.resources)
            failures[REMAINING] = ("SomeResourcesRemain", f"Some resources are remaining: {text}")
        if self.finalizers:
            text = format_counts("{} in {} resource instances", self.finalizers)
            message = f"Some content in the namespace has finalizers remaining: {text}"
            failures[FINALIZERS] = ("SomeFinalizersRemain", message)
        return failures


def format_counts(template: str, counts: Mapping[str, int]) -> str:
    """Formats the counts as a sorted, comma-separated list."""
    return ", ".join(sorted(template.format(name, count) for name, count in counts.items()))


def with_conditions(namespace: Object, failures: Mapping[str, tuple[str, str]], timestamp: str) -> Object:
    """Returns the Namespace with all five conditions, or the same Namespace if nothing changes."""
    existing: Sequence[Object] = namespace["status"].get("conditions") or ()
    conditions = list(existing)
    for type_, ok_message in OK_MESSAGES.items():
        reason, message = failures.get(type_, ok_message)
        new = {"type": type_, "status": "True" if type_ in failures else "False", "lastTransitionTime": timestamp}
        new |= {"reason": reason, "message": message}
        index = next((i for i, old in enumerate(conditions) if old["type"] == type_), None)
        if index is None:
            conditions.append(new)
            continue
        old = conditions[index]
        if old["status"] == new["status"]:
            new["lastTransitionTime"] = old.get("lastTransitionTime") or timestamp
        conditions[index] = new
    return namespace if conditions == list(existing) else with_fields(namespace, {"conditions": conditions}, "status")
