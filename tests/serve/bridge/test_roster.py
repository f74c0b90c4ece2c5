import asyncio
from contextlib import suppress
from unittest.mock import AsyncMock

import pytest
from rich.console import Console

from kubesim.api import json_codec
from kubesim.cli.teach.classroom import table_of
from kubesim.serve.bridge import classroom_listener
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.roster import Roster
from kubesim.serve.bridge.topics import SCHEMA, pod_state


def heard(*messages: tuple[str, object]) -> Roster:
    roster = Roster("room/")
    for topic, fields in messages:
        payload = b"" if fields is None else json_codec.dumps(fields)
        roster.ingest(f"room/kubesim/{topic}", payload)
    return roster


def test_a_row_counts_what_is_ready_and_names_what_is_not() -> None:
    roster = heard(
        ("ada/bridge", {"schema": 1, "state": "online", "dropped": 0}),
        ("ada/nodes/node-1/status", {"schema": 1, "ready": "True"}),
        ("ada/nodes/node-2/status", {"schema": 1, "ready": "Unknown"}),
        ("ada/pods/default/web/status", {"schema": 1, "phase": "Running", "ready": True}),
        ("ada/pods/default/gone/status", {"schema": 1, "phase": "Running", "ready": True}),
        ("ada/pods/default/gone/status", None),
        ("ada/components/kubelet.node-2/status", {"schema": 1, "name": "kubelet/node-2", "state": "crashed"}),
        ("ada/trace/record", {"schema": 1, "record": {"event": "fault", "verb": "crash", "name": "node-2"}}),
    )
    (row,) = roster.rows()
    assert (row["online"], row["nodesReady"], row["nodes"], row["pods"]) == (True, 1, 2, 1)
    assert (row["nodesDown"], row["componentsDown"]) == (["node-2"], ["kubelet/node-2"])
    assert row["lastFault"] == "crash node-2"


def test_unrelated_messages_are_ignored() -> None:
    roster = Roster("room/")
    for payload in (b"{", b"[]", b"\xff", b'"x"'):
        roster.ingest("room/kubesim/ada/bridge", payload)
    roster.ingest("elsewhere/kubesim/ada/bridge", b"{}")
    assert roster.rows() == []


def test_another_version_of_the_schema_is_counted_not_misread() -> None:
    (row,) = heard(("ada/bridge", {"schema": 2, "state": "online"})).rows()
    assert (row["online"], row["otherSchema"]) == (False, 1)


def test_fields_of_the_wrong_type_do_not_break_the_roster() -> None:
    (row,) = heard(
        ("ada/bridge", {"schema": 1, "state": "online", "dropped": "many"}),
        ("ada/clock", {"schema": 1, "speed": "fast", "date": ["today"], "mode": None}),
        ("ada/trace/record", {"schema": 1, "record": "fault"}),
    ).rows()
    assert (row["online"], row["dropped"], row["speed"], row["date"], row["mode"]) == (True, 0, 0, "['today']", "None")


def test_failing_pods_show_their_reason_and_a_powered_off_node_is_listed_once() -> None:
    pod = {"schema": 1, "reason": "ImagePullBackOff", "owner": "ReplicaSet/web-5d9c"}
    dead = {"schema": 1, "host": "node-2", "state": "crashed"}
    roster = heard(
        *((f"{name}/bridge", {"schema": 1, "state": "online"}) for name in ("ada", "bert")),
        ("ada/pods/default/a/status", pod | {"reason": "ContainerCreating"}),
        *((f"bert/pods/default/{name}/status", pod) for name in "ab"),
        ("bert/nodes/node-2/status", {"schema": 1, "ready": "Unknown"}),
        *((f"bert/components/{name}.node-2/status", dead) for name in ("kubelet", "runtime")),
    )
    assert [row["troubles"] for row in roster.by_need()] == [["node-2 is off", "web (2): ImagePullBackOff"], []]


def test_a_name_is_free_again_after_its_cluster_stops_reporting() -> None:
    """Without a broker there is no MQTT last will."""
    roster = Roster("room/")
    first, second = ({"bridge": {"schema": 1, "state": "online", "instance": number}} for number in "12")
    assert roster.ingest_all("ada", first, 0) == ""
    assert "--student" in roster.ingest_all("ada", second, 1)
    assert roster.forget_gone() == []
    roster.miss_the_silent(16)
    assert roster.ingest_all("ada", second, 16) == ""
    roster.miss_the_silent(32)
    for topic in roster.forget_gone():
        roster.ingest(topic, b"")  # The broker's echo.
    assert roster.rows() == []


@pytest.mark.parametrize(
    ("state", "trouble"),
    [
        ({"running": {}}, "Error"),
        ({"waiting": {"message": "x"}}, "Error"),
        ({"terminated": {"reason": "Completed"}}, ""),
    ],
)
def test_an_earlier_crash_counts_until_the_container_completes(state: object, trouble: str) -> None:
    container = {"state": state, "lastState": {"terminated": {"reason": "Error"}}}
    pod = {"metadata": {"name": "a", "namespace": "b"}, "status": {"containerStatuses": [container]}}
    assert pod_state(pod)["trouble"] == trouble


async def test_a_pod_that_was_deleted_while_the_teacher_was_disconnected_disappears(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    roster = heard(("ada/bridge", {"schema": 1, "state": "online"}), ("ada/pods/default/web/status", {"schema": 1}))
    monkeypatch.setattr(classroom_listener, "client_of", lambda _: AsyncMock())
    with suppress(TimeoutError):
        async with asyncio.timeout(0.5):
            await classroom_listener.subscribe(BrokerAddress("mock"), roster, lambda _: None)
    assert [(row["cluster"], row["pods"]) for row in roster.rows()] == [("ada", 0)]


def test_a_narrow_terminal_does_not_truncate_names_and_problems(capsys) -> None:
    roster = Roster("")
    pod = {"schema": SCHEMA, "reason": "CreateContainerConfigError"}
    roster.ingest_all("student@computer-lab-pc-017", {"pods/default/web/status": pod}, 0)
    Console(width=80).print(table_of(roster, ""))
    assert "…" not in capsys.readouterr().out
