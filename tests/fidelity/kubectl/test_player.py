"""Replaying transcripts, with a short shell script as a fake kubectl."""

import json
from pathlib import Path

import pytest

from kubesim_fidelity.kubectl import Case, Player, PlayerError
from kubesim_fidelity.kubectl.transcripts import Answer, Command

CONFIG = {"clusters": [{"name": "c", "cluster": {}}], "users": [{"name": "u"}]}
KUBECTL = f"""#!/bin/sh
case "$*" in
  "config view"*) echo '{json.dumps(CONFIG)}' ;;
  "get nodes -o name") echo node/n-2; echo node/n-1 ;;
  "count") echo >> calls; wc -l < calls | tr -d ' ' ;;
  "create namespace"*|"get serviceaccount"*|"delete namespace"*) echo "$*" >> "$TRACE" ;;
  *) echo "$NS: $*" ;;
esac
"""


@pytest.fixture
def kubectl(tmp_path: Path) -> str:
    program = tmp_path / "kubectl"
    program.write_text(KUBECTL.replace("$TRACE", str(tmp_path / "trace")))
    program.chmod(0o755)
    return str(program)


def play(kubectl: str, case: Case) -> list[Answer]:
    played: list[list[Answer]] = []
    with Player(Path("config"), kubectl) as player:
        player.play([case], 2, lambda _, answers: played.append(answers))
    return played[0]


def case_of(*commands: Command, **fields: object) -> Case:
    return Case(id="x", commands=commands, results=(Answer(0),) * len(commands), **fields)  # type: ignore[arg-type]


def test_a_case_runs_in_a_separate_namespace_and_directory(kubectl: str, tmp_path: Path) -> None:
    commands = (Command("kubectl apply {ID} {NS} {NODE1} {NODE9}"), Command("cat f"), Command("cat", stdin="{ID}"))
    answers = play(kubectl, case_of(*commands, files={"f": "in {NS}"}))
    assert [answer.stdout for answer in answers] == ["p-x: apply x p-x n-1 no-node\n", "in p-x", "x"]
    told = (tmp_path / "trace").read_text().splitlines()
    assert told == ["create namespace p-x", "get serviceaccount default -o name", "delete namespace p-x --wait=false"]


def test_a_command_is_repeated_until_it_prints_the_expected_output(kubectl: str) -> None:
    (answer,) = play(kubectl, case_of(Command("kubectl count", until="^3$"), no_namespace=True))
    assert answer.stdout == "3\n"


def test_a_command_after_the_deadline_of_its_case_is_reported_as_a_timeout(kubectl: str) -> None:
    answers = play(kubectl, case_of(Command("true"), no_namespace=True, timeout=0))
    assert [answer.rc for answer in answers] == ["timeout"]


def test_a_missing_kubectl_gives_a_one_line_error() -> None:
    with pytest.raises(PlayerError, match="no-such-kubectl was not found; install it"):
        Player(Path("config"), "no-such-kubectl")


def test_an_unreachable_cluster_is_reported_with_kubectls_message(tmp_path: Path) -> None:
    program = tmp_path / "kubectl"
    program.write_text("#!/bin/sh\necho refused >&2; exit 1\n")
    program.chmod(0o755)
    with (
        pytest.raises(PlayerError, match="kubectl cannot read the kubeconfig: refused"),
        Player(tmp_path, str(program)),
    ):
        pass
