"""`kubesim why` and `kubesim narrate`, in the cases that need no running service."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest


def test_a_service_without_endpoints_is_explained_by_its_selector(call: Any) -> None:
    outcome = call("why", "svc/shop", "--scenario", "service-without-endpoints", "--at", "25s")
    assert outcome.code == 0
    assert outcome.out.startswith("Service shop has 0 ready endpoints.\nService shop has no endpoints, because no Pod")
    assert "\nWhat would change it\n- " in outcome.out


def test_why_and_narrate_accept_a_recording(call: Any, tmp_path: Path) -> None:
    file = str(tmp_path / "run.jsonl.gz")
    assert call("run", "node-failure", "--quiet", "--trace", file).code == 0
    answer = json.loads(call("why", "node/node-2", "--trace", file, "--at", "80s", "--output", "json").out)
    assert (answer["now"], answer["seconds"]) == ("Node node-2 is Ready, with 2 Pods.", 80.0)
    lines = [json.loads(line) for line in call("narrate", file, "--output", "json").out.splitlines()]
    assert "crash node-2" in [line["text"] for line in lines]


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("why", "svc/nothing", "--scenario", "node-failure"), 'there is no Service "nothing" in the namespace'),
        (("why", "web", "--scenario", "node-failure", "--at", "soon"), "--at: expected a duration"),
        (("why", "web", "--scenario", "node-failure", "--trace", "x"), "not both"),
        (("why", "web", "--trace", "/nowhere"), "/nowhere: there is no such file"),
        (("narrate", "/nowhere"), "/nowhere: there is no such file"),
        (("watch", "-p", "nothing"), 'no profile "nothing"'),
    ],
)
def test_bad_input_gets_a_clear_error(call: Any, arguments: tuple[str, ...], words: str) -> None:
    outcome = call(*arguments)
    assert outcome.code == 2
    assert words in outcome.err


@pytest.mark.parametrize("command", [("narrate",), ("why", "web", "--trace"), ("explain-schedule", "--trace")])
@pytest.mark.parametrize(
    ("content", "words"),
    [("[1]", "line 1 is not a JSON object"), ('{"a": 1}', "its first line has no `meta`"), ("", "it is empty")],
)
def test_an_invalid_recording_gets_a_clear_error(
    call: Any, tmp_path: Path, command: tuple[str, ...], content: str, words: str
) -> None:
    file = tmp_path / "other.jsonl"
    file.write_text(content)
    done = call(*command, str(file))
    assert (done.code, done.err.count("\n")) == (2, 1)
    assert words in done.err
