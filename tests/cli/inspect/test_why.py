"""`kubesim why` and `kubesim narrate`, in the cases that need no running service."""

import json
from pathlib import Path
from typing import Any

import pytest


def test_a_service_without_endpoints_is_explained_by_its_selector(call: Any) -> None:
    outcome = call("why", "svc/shop", "--scenario", "service-without-endpoints", "--at", "25s")
    assert outcome.code == 0
    assert outcome.out.startswith("Service shop has 0 ready endpoints. ")
    assert "has the label app=shop;" in " ".join(outcome.out.partition("\n\n")[0].split())
    assert "\nWhat would change it\n- " in outcome.out


def test_without_an_object_each_problem_has_the_command_for_its_details(call: Any) -> None:
    outcome = call("why", "--scenario", "service-without-endpoints", "--at", "25s")
    assert (outcome.code, outcome.out.splitlines()[0]) == (0, "1 problem in the namespace default:")
    assert "\n  kubesim why service/shop --scenario service-without-endpoints --at 25s\n" in outcome.out
    assert call("why", "--scenario", "scale-up-and-down").out.startswith("No failure was found in the namespace ")


def test_the_overview_of_all_namespaces_names_the_namespace_in_each_command(call: Any, tmp_path: Path) -> None:
    file = str(tmp_path / "run.jsonl.gz")
    assert call("run", "service-without-endpoints", "--quiet", "--trace", file).code == 0
    for source in (("--scenario", "service-without-endpoints"), ("--trace", file)):
        outcome = call("why", "-A", *source, "--at", "25s")
        assert (outcome.code, outcome.out.splitlines()[0]) == (0, "1 problem in the cluster:")
        assert f"\n  kubesim why service/shop -n default {source[0]} " in outcome.out


def test_a_url_is_tried_at_the_given_time_of_a_scenario(call: Any) -> None:
    arguments = ("why", "http://shop", "--from", "customer", "--scenario", "service-without-endpoints", "-o", "json")
    answer = json.loads(call(*arguments, "--at", "25s").out)
    assert answer["failed"]
    assert answer["seconds"] == pytest.approx(25, abs=1)


def test_why_and_narrate_accept_a_recording(call: Any, tmp_path: Path) -> None:
    file = str(tmp_path / "run.jsonl.gz")
    assert call("run", "node-failure", "--quiet", "--trace", file).code == 0
    answer = json.loads(call("why", "node/node-2", "--trace", file, "--at", "80s", "--output", "json").out)
    assert (answer["now"], answer["seconds"]) == ("Node node-2 still shows as Ready, with 2 Pods.", 80.0)
    lines = [json.loads(line) for line in call("narrate", file, "--output", "json").out.splitlines()]
    assert "crash node-2" in [line["text"] for line in lines]


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("why", "svc/nothing", "--scenario", "node-failure"), 'there is no Service "nothing" in the namespace'),
        (("why", "web", "--scenario", "node-failure", "--at", "soon"), "--at: expected a duration"),
        (("why", "web", "--scenario", "node-failure", "--trace", "x"), "not both"),
        (("why", "web", "--trace", "/nowhere"), "/nowhere: there is no such file"),
        (("why", "db", "--from", "client", "--trace", "x"), "so not with --trace"),
        (("why", "http://web", "--at", "5m"), "so not with --at"),
        (("why", "web", "-A"), "-A does not work with an object"),
        (("why", "--from", "client"), "--from needs a URL"),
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
