"""Expectations: the creations and deletions that a controller has requested but not yet observed."""

from kubesim.controllers.expectations import EXPECTATIONS_TIMEOUT_SECONDS, Expectations


class Watch:
    """A clock that the test sets."""

    now = 0.0

    def __call__(self) -> float:
        return self.now


def test_an_owner_without_expectations_does_not_wait() -> None:
    assert Expectations(Watch()).satisfied_expectations("a/b")


def test_creations_are_waited_for_until_the_cache_shows_them_all() -> None:
    """Without this, a stale cache would make a ReplicaSet create its Pods twice."""
    expectations = Expectations(Watch())
    expectations.expect_creations("a/b", 3)
    expectations.creation_observed("a/b")
    assert not expectations.satisfied_expectations("a/b")
    expectations.creation_observed("a/b", 2)
    assert expectations.satisfied_expectations("a/b")
    assert expectations.satisfied_expectations("a/other")


def test_a_deletion_counts_once_though_it_is_seen_twice() -> None:
    """A Pod is observed as terminating and then as deleted, so deletions are tracked by name."""
    expectations = Expectations(Watch())
    expectations.expect_deletions("a/b", ["a/p1", "a/p2"])
    expectations.deletion_observed("a/b", "a/p1")
    expectations.deletion_observed("a/b", "a/p1")
    expectations.deletion_observed("a/b", "a/stranger")
    assert not expectations.satisfied_expectations("a/b")
    expectations.deletion_observed("a/b", "a/p2")
    assert expectations.satisfied_expectations("a/b")


def test_an_expectation_expires_after_five_minutes() -> None:
    """Otherwise a missed watch event would block the owner forever."""
    clock = Watch()
    expectations = Expectations(clock)
    expectations.expect_creations("a/b", 1)
    clock.now = EXPECTATIONS_TIMEOUT_SECONDS
    assert not expectations.satisfied_expectations("a/b")
    clock.now += 0.001
    assert expectations.satisfied_expectations("a/b")


def test_the_expectations_of_a_deleted_owner_are_removed() -> None:
    expectations = Expectations(Watch())
    expectations.expect_creations("a/b", 1)
    expectations.delete_expectations("a/b")
    assert expectations.satisfied_expectations("a/b")
    expectations.creation_observed("a/b")
    expectations.deletion_observed("a/b", "a/p1")
