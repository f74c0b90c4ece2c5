"""Tests of kubesim.controllers.namespace_conditions."""

from kubesim.controllers.namespace_conditions import RemainingContent, with_conditions

NOW = "2024-01-13T09:00:00Z"
LATER = "2024-01-13T09:00:10Z"
EMPTY = {"metadata": {"name": "team"}, "spec": {}, "status": {"phase": "Terminating"}}


def held() -> RemainingContent:
    remains = RemainingContent()
    remains.resources = {"replicasets.apps": 2, "configmaps.": 1}
    remains.finalizers = {"example.com/hold": 1}
    return remains


def test_all_five_conditions_are_false_when_nothing_blocks_the_deletion() -> None:
    conditions = with_conditions(EMPTY, {}, NOW)["status"]["conditions"]
    assert [(c["type"], c["status"], c["reason"]) for c in conditions] == [
        ("NamespaceDeletionDiscoveryFailure", "False", "ResourcesDiscovered"),
        ("NamespaceDeletionGroupVersionParsingFailure", "False", "ParsedGroupVersions"),
        ("NamespaceDeletionContentFailure", "False", "ContentDeleted"),
        ("NamespaceContentRemaining", "False", "ContentRemoved"),
        ("NamespaceFinalizersRemaining", "False", "ContentHasNoFinalizers"),
    ]
    assert "conditions" not in EMPTY["status"]


def test_remaining_content_is_reported_by_resource_and_by_finalizer() -> None:
    """Upstream also prints the trailing dot for the core group, as in `configmaps.`."""
    troubles = held().failures()
    assert troubles == {
        "NamespaceContentRemaining": (
            "SomeResourcesRemain",
            "Some resources are remaining: configmaps. has 1 resource instances, "
            "replicasets.apps has 2 resource instances",
        ),
        "NamespaceFinalizersRemaining": (
            "SomeFinalizersRemain",
            "Some content in the namespace has finalizers remaining: example.com/hold in 1 resource instances",
        ),
    }


def test_errors_are_counted_and_sorted() -> None:
    remains = RemainingContent()
    remains.errors = ["b is down", "a is down"]
    assert remains.failures()["NamespaceDeletionContentFailure"] == (
        "ContentDeletionFailed",
        "Failed to delete all resource types, 2 remaining: a is down, b is down",
    )


def test_only_a_changed_status_moves_the_transition_time() -> None:
    first = with_conditions(EMPTY, held().failures(), NOW)
    fewer = held()
    fewer.resources = {"configmaps.": 1}
    second = with_conditions(first, fewer.failures(), LATER)
    third = with_conditions(second, {}, LATER)
    dates = [[c["lastTransitionTime"] for c in obj["status"]["conditions"][2:4]] for obj in (first, second, third)]
    assert dates == [[NOW, NOW], [NOW, NOW], [NOW, LATER]]


def test_an_unchanged_failure_does_not_change_the_conditions() -> None:
    first = with_conditions(EMPTY, held().failures(), NOW)
    assert with_conditions(first, held().failures(), LATER) is first
