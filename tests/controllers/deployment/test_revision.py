"""Templates, their hashes, and the numbers of revisions."""

import re
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.services import DEPLOYMENT_REVISION, LAST_APPLIED
from kubesim.api.stored import Stored
from kubesim.controllers.deployment.revision import (
    DESIRED_REPLICAS,
    POD_TEMPLATE_HASH,
    REVISION_HISTORY,
    append_to_history,
    compute_hash,
    equal_ignore_hash,
    find_new_replica_set,
    fnv32a,
    new_replica_set_annotations,
    next_revision,
    replicas_annotations,
    revision_of,
    with_hash_label,
)

TEMPLATE: dict[str, Any] = {
    "metadata": {"labels": {"app": "web"}},
    "spec": {"containers": [{"name": "c", "image": "nginx:1"}]},
}


def replica_set(
    name: str, template: dict[str, Any], *, created: str = "2024-01-13T09:00:00Z", number: str = "1"
) -> Stored:
    metadata = {"name": name, "namespace": "default", "uid": name, "creationTimestamp": created}
    metadata_with_number: dict[str, Any] = {**metadata, "annotations": {DEPLOYMENT_REVISION: number}}
    return Stored(1, {"metadata": metadata_with_number, "spec": {"template": template}})


def labelled(hash_: str, image: str = "nginx:1") -> dict[str, Any]:
    """The template as its ReplicaSet has it."""
    return {
        "metadata": {"labels": with_hash_label({"app": "web"}, hash_)},
        "spec": {"containers": [{"name": "c", "image": image}]},
    }


@pytest.mark.parametrize(("data", "value"), [(b"", 2166136261), (b"a", 0xE40C292C), (b"foobar", 0xBF9CF968)])
def test_fnv_1a_matches_the_published_values(data: bytes, value: int) -> None:
    assert fnv32a(data) == value


def test_a_hash_looks_like_those_of_a_real_cluster() -> None:
    assert re.fullmatch(r"[4-9bcdf]{1,10}", compute_hash(TEMPLATE, None))


def test_the_hash_depends_on_field_values_but_not_on_their_order() -> None:
    turned = {name: TEMPLATE[name] for name in reversed(TEMPLATE)}
    other = {**TEMPLATE, "spec": {"containers": [{"name": "c", "image": "nginx:2"}]}}
    assert compute_hash(turned, None) == compute_hash(TEMPLATE, None)
    assert compute_hash(other, None) != compute_hash(TEMPLATE, None)


def test_the_collision_count_changes_the_hash() -> None:
    assert len({compute_hash(TEMPLATE, count) for count in (None, 0, 1, 2)}) == 4


def test_templates_are_compared_without_the_hash_label() -> None:
    assert equal_ignore_hash(TEMPLATE, labelled("abc"))
    assert equal_ignore_hash(
        {"metadata": {}, **TEMPLATE}, {**TEMPLATE, "metadata": {**TEMPLATE["metadata"], "annotations": {}}}
    )
    assert not equal_ignore_hash(TEMPLATE, labelled("abc", "nginx:2"))


def test_the_older_of_two_replica_sets_with_the_current_template_is_the_new_one() -> None:
    """If duplicates were created by mistake, every controller instance must choose the same one."""
    young = replica_set("a", labelled("x"), created="2024-01-13T09:00:02Z")
    elder = replica_set("b", labelled("y"), created="2024-01-13T09:00:01Z")
    assert find_new_replica_set(TEMPLATE, [young, elder]) is elder
    assert find_new_replica_set({**TEMPLATE, "spec": {}}, [young, elder]) is None


def test_the_next_revision_is_one_above_all_older_ones() -> None:
    sets = [replica_set("a", TEMPLATE, number="3"), replica_set("b", TEMPLATE, number="x")]
    assert next_revision(sets) == 4
    assert next_revision([]) == 1
    assert revision_of(sets[1]) == 0


def test_a_rollback_assigns_a_new_revision_and_records_the_old_one() -> None:
    rolled_back = new_replica_set_annotations({}, {DEPLOYMENT_REVISION: "1", DESIRED_REPLICAS: "3"}, 4)
    assert rolled_back == {DEPLOYMENT_REVISION: "4", REVISION_HISTORY: "1", DESIRED_REPLICAS: "3"}
    assert new_replica_set_annotations({}, rolled_back, 6)[REVISION_HISTORY] == "1,4"


def test_the_revision_of_a_replica_set_is_never_lowered() -> None:
    """The computed revision can be lower after old ReplicaSets were deleted."""
    assert new_replica_set_annotations({}, {DEPLOYMENT_REVISION: "7"}, 2) == {DEPLOYMENT_REVISION: "7"}
    assert new_replica_set_annotations({}, {DEPLOYMENT_REVISION: "nonsense"}, 2) == {DEPLOYMENT_REVISION: "nonsense"}


def test_deployment_annotations_are_copied_except_internal_ones() -> None:
    deployment = {"kubernetes.io/change-cause": "upgrade", DEPLOYMENT_REVISION: "9", LAST_APPLIED: "{}"}
    assert new_replica_set_annotations(deployment, {}, 1) == {
        "kubernetes.io/change-cause": "upgrade",
        DEPLOYMENT_REVISION: "1",
    }


def test_replicas_annotations_are_strings() -> None:
    assert replicas_annotations(8, 10) == {
        "deployment.kubernetes.io/desired-replicas": "8",
        "deployment.kubernetes.io/max-replicas": "10",
    }


@given(st.lists(st.integers(1, 10**6), max_size=500))
def test_a_long_revision_history_drops_its_oldest_entries(numbers: list[int]) -> None:
    """Annotations are limited in size."""
    history = ""
    for number in numbers:
        history = append_to_history(history, str(number))
    assert len(history) <= 2000
    assert ",".join(map(str, numbers)).endswith(history)


def test_the_hash_label_is_added_even_without_other_labels() -> None:
    assert with_hash_label(None, "h") == {POD_TEMPLATE_HASH: "h"}
