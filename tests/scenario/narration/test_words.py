"""The wording of a line that merges similar events for several objects."""

import pytest

from kubesim.history.narration.events import Because, Event, Fact, What, quoted, values
from kubesim.history.narration.words import describe_events, describe_in_past_tense, headline, subject, text_of


def bound(name: str, node: str, because: Because = Because()) -> Event:  # noqa: B008
    return Event(Fact(What.POD_BOUND, details=values(node=node), kind="Pod", name=name), "scheduler", because)


@pytest.mark.parametrize(
    ("names", "text"),
    [
        (["a"], "Pod a"),
        (["a", "b"], "Pods a and b"),
        (["a", "b", "c"], "Pods a, b and c"),
        (["web-7887448d46-x", "web-7887448d46-y"], "Pods web-7887448d46-x and …-y"),
        (["a", "b", "c", "d"], "4 Pods"),
        ([f"web-7887448d46-{letter}" for letter in "abcd"], "4 Pods web-7887448d46-…"),
    ],
)
def test_a_subject_is_named_or_counted(names: list[str], text: str) -> None:
    assert subject("Pod", names) == text


def test_predicates_have_plural_and_past_forms() -> None:
    facts = [bound(name, "n").fact for name in "ab"]
    assert (describe_in_past_tense(facts[:1]), describe_in_past_tense(facts)) == (
        "Pod a was bound to n",
        "Pods a and b were bound to n",
    )


def test_a_message_is_not_expanded_as_a_template() -> None:
    message = "[a|b] <{count}> {reason}"
    assert text_of(Fact(What.REPORTED, values(reason="Odd"), values(message=message))) == f"Odd: {message}"


def test_merged_bindings_are_counted_per_node() -> None:
    events = [bound("a", "node-1"), bound("b", "node-2"), bound("c", "node-1")]
    assert len({event.shape for event in events}) == 1
    assert describe_events(events)[1] == "Pods a, b and c are bound to node-1 (2) and node-2 (1)"
    assert describe_events(events[:2])[1] == "Pods a and b are bound to node-1 and node-2"
    assert describe_events([events[1], events[0]])[1] == "Pods b and a are bound to node-2 and node-1"
    assert describe_events(events[:1])[1] == "Pod a is bound to node-1"


def test_only_the_last_of_several_counts_is_narrated() -> None:
    slices = [
        Event(Fact(What.ENDPOINTS_COUNTED, details=values(ready=n), kind="EndpointSlice", name=name), "c", Because())
        for name, n in (("web", 1), ("web", 2), ("db", 1))
    ]
    assert describe_events(slices[:2])[1] == "EndpointSlice web now has 2 ready endpoints"
    assert slices[2].shape != slices[0].shape, "of another object: another line"


def test_several_actors_of_one_kind_are_counted() -> None:
    pods = [
        Event(
            Fact(What.PHASE_CHANGED, values(phase="Running"), kind="Pod", name=name),
            f"kubelet/node-{name}",
            Because(quoted("a readiness probe")),
        )
        for name in "12"
    ]
    assert describe_events(pods) == ("2 kubelets", "Pods 1 and 2 are Running", "a readiness probe")
    assert describe_events(pods[:1])[0] == "kubelet/node-1"


def test_a_cause_about_the_same_object_is_a_pronoun() -> None:
    created = [Because(facts=(Fact(What.CREATED, details=values(replicas=1), kind="Pod", name=name),)) for name in "ab"]
    assert describe_events([bound("a", "n", created[0])])[2] == "after it was created"
    assert describe_events([bound("a", "n", created[0]), bound("b", "n", created[1])])[2] == "after they were created"
    assert describe_events([bound("c", "n", created[0])])[2] == "after Pod a was created"


def test_an_old_cause_is_narrated_with_the_elapsed_time() -> None:
    because = Because(
        facts=(Fact(What.NODE_TAINTED, values(key="k", effect="NoExecute"), kind="Node", name="node-2"),), seconds=300.0
    )
    assert describe_events([bound("a", "n", because)])[2] == "300.0 s after Node node-2 got the taint k:NoExecute"


@pytest.mark.parametrize(("kind", "plural"), [("NetworkPolicy", "NetworkPolicies"), ("Gateway", "Gateways")])
def test_a_kind_has_its_english_plural(kind: str, plural: str) -> None:
    assert subject(kind, ["a", "b"]) == f"{plural} a and b"


def test_objects_with_the_same_name_are_distinguished_by_their_namespaces() -> None:
    def events(what: What) -> list[Event]:
        return [Event(Fact(what, kind="Pod", name="db", namespace=each), "", Because()) for each in "ab"]

    assert describe_events(events(What.CREATED))[1] == "Pods a/db and b/db are created"
    assert len({event.shape for event in events(What.PODS_COUNTED)}) == 2


def test_both_verbs_of_a_restart_agree_with_the_subject() -> None:
    facts = [Fact(What.POD_RESTARTED, values(count=1, is_ready=True), kind="Pod", name=name) for name in "ab"]
    assert describe_events([Event(each, "", Because()) for each in facts])[1].endswith("1 time and are ready")


@pytest.mark.parametrize(("kind", "created"), [("Job", "Pods"), ("CronJob", "Jobs")])
def test_the_headline_of_a_failed_creation_names_the_missing_kind(kind: str, created: str) -> None:
    assert headline(Fact(What.REPORTED, values(reason="FailedCreate"), kind=kind, name="a")).endswith(f" {created}.")


@pytest.mark.parametrize(("wanted", "text"), [(1, "1 of 1 Pod ready"), (2, "1 of 2 Pods ready")])
def test_a_single_replica_is_counted_in_the_singular(wanted: int, text: str) -> None:
    fact = Fact(What.PODS_COUNTED, details=values(ready=1, wanted=wanted), kind="Deployment", name="web")
    assert describe_events([Event(fact, "", Because())])[1].endswith(text)
