"""The narration picks the reason for a change from everything that the component reacted to."""

from hypothesis import given
from hypothesis import strategies as st

from kubesim.history.narration.causes import InterpretedChange, RecentChanges
from kubesim.history.narration.events import Fact, What, quoted, values
from kubesim.history.narration.words import describe_reasons, text_of

SECOND = 1_000_000_000


def meant(revision: int, time_ns: int, facts: list[Fact], causes: tuple[int | str, ...]) -> InterpretedChange:
    return InterpretedChange(revision, time_ns, "", causes, tuple(facts), tuple(facts))


def reason(memory: RecentChanges, effect: Fact, *causes: int | str, seconds: float = 0) -> str:
    because = memory.event(effect, meant(99, round(seconds * SECOND), [effect], causes)).because
    return describe_reasons(because.reasons) or " + ".join(f"{fact.name} {text_of(fact)}" for fact in because.facts)


def memory_of(*facts: Fact) -> RecentChanges:
    """Revisions 1, 2 … mean these."""
    memory = RecentChanges()
    for revision, fact in enumerate(facts, 1):
        memory.remember(meant(revision, 0, [fact], (revision - 1,) if revision > 1 else ()))
    return memory


SLICE = Fact(What.ENDPOINTS_COUNTED, kind="EndpointSlice", name="web")


def test_the_last_cause_need_not_be_the_reason() -> None:
    memory = memory_of(Fact(What.DELETED, kind="Pod", name="a"), Fact(What.POD_BOUND, kind="Pod", name="b"))
    assert reason(memory, SLICE, 1, 2) == "a is deleted"


def test_all_objects_that_were_the_reason_are_named() -> None:
    """A controller reconciles once for all changes since its last sync."""
    memory = memory_of(Fact(What.DELETED, kind="Pod", name="a"), Fact(What.DELETED, kind="Pod", name="b"))
    assert reason(memory, SLICE, 1, 2) == "a is deleted + b is deleted"


def test_the_reason_may_be_the_cause_of_a_cause() -> None:
    """The second taint is caused by the node's condition, not by the first taint."""
    memory = memory_of(
        Fact(What.CONDITION_CHANGED, values(type="Ready", status="Unknown"), kind="Node", name="n"),
        Fact(What.NODE_TAINTED, values(key="a", effect="NoSchedule"), kind="Node", name="n"),
    )
    assert (
        reason(memory, Fact(What.NODE_TAINTED, values(key="a", effect="NoExecute"), kind="Node", name="n"), 2)
        == "n is now Ready=Unknown"
    )


def test_an_old_cause_is_ignored_unless_it_is_a_known_delayed_reason() -> None:
    """A timer keeps the context in which it was set, which may be unrelated when it fires."""
    memory = memory_of(
        Fact(What.POD_BOUND, kind="Pod", name="a"),
        Fact(What.NODE_TAINTED, values(key="a", effect="NoExecute"), kind="Node", name="n"),
    )
    assert reason(memory, Fact(What.POD_UNREADY, kind="Pod", name="a"), 1, seconds=60) == ""
    assert reason(memory, Fact(What.DELETED, kind="Pod", name="a"), 2, seconds=300) == "n gets the taint a:NoExecute"


def test_the_reason_in_the_status_takes_precedence_over_the_pod_sync_timer() -> None:
    effect = Fact(What.POD_WAITS, why=quoted("no such Secret"), kind="Pod", name="a")
    assert reason(RecentChanges(), effect, "timer kubelet/pod default/a") == "no such Secret"
    assert (
        reason(RecentChanges(), effect, "timer kubelet/eviction node-1")
        == "after the kubelet's check for memory and disk pressure"
    )


def test_a_kubectl_command_is_not_repeated_as_a_reason() -> None:
    assert reason(RecentChanges(), Fact(What.DELETED, kind="Pod", name="a"), "kubectl delete pod a") == ""


def test_a_repeated_revision_does_not_change_the_reason_of_a_later_one() -> None:
    """Revisions repeat after an old etcd snapshot is restored."""
    memory = memory_of(*[Fact(What.POD_READY, kind="Pod", name="a")] * 5)
    memory.remember(meant(2, 0, [Fact(What.DELETED, kind="Pod", name="a")], ()))
    assert reason(memory, SLICE, 5) == "a is ready"


@given(st.lists(st.tuples(st.integers(0, 6), st.sampled_from("ab"), st.lists(st.integers(0, 6), max_size=3))))
def test_the_search_for_a_reason_always_terminates(written: list[tuple[int, str, list[int]]]) -> None:
    """Revisions can repeat after an etcd restore, or be 0 for a heartbeat reconstructed from a gap."""
    memory = RecentChanges()
    for revision, pod, causes in written:
        fact = Fact(What.POD_UNREADY, kind="Pod", name=pod)
        memory.remember(meant(revision, 0, [fact], tuple(causes)))
        memory.event(fact, meant(revision, 0, [fact], tuple(causes)))


def test_timers_and_faults_are_described_as_causes() -> None:
    assert reason(RecentChanges(), SLICE, "timer kubelet/pod default/web-1") == "when the kubelet syncs the Pod again"
    assert reason(RecentChanges(), SLICE, "timer kubelet/readiness-probe default/web-1") == "after a readiness probe"
    assert reason(RecentChanges(), SLICE, "timer some/other") == "after the timer some/other has expired"
    assert reason(RecentChanges(), SLICE, "fault crash node-2") == "trigger: fault crash node-2"


def test_a_restart_that_makes_a_pod_ready_explains_its_endpoint() -> None:
    memory = memory_of(Fact(What.POD_READY, kind="Pod", name="a"))
    restart = Fact(What.POD_RESTARTED, values(count=1, is_ready=True), kind="Pod", name="a")
    memory.remember(meant(2, 60 * SECOND, [restart], (1,)))
    assert reason(memory, SLICE, 2, seconds=60) == "a has restarted 1 time and is ready"
