"""Shell lines, run by a real shell while virtual time passes as real time does."""

import json
from pathlib import Path

import pytest

from kubesim.sim import Mode, Simulation
from kubesim_fidelity.timeline.bash import Bash, environment_of
from kubesim_fidelity.timeline.kubectl_program import KubectlMissingError, KubectlProgram

KUBECTL = """#!/bin/bash
[ "$1" = version ] && echo '{"clientVersion": {"major": "1", "minor": "MINOR"}}' && exit
printf '%s|' "$@"
"""


def program(folder: Path, minor: str) -> KubectlProgram:
    file = folder / "kubectl-of-a-test"
    file.write_text(KUBECTL.replace("MINOR", minor))
    file.chmod(0o755)
    return KubectlProgram(str(file))


async def test_a_line_runs_in_bash_and_returns_its_output_and_exit_code(sim: Simulation, tmp_path: Path) -> None:
    async with Bash(sim.loop, tmp_path, {"PATH": "/usr/bin:/bin", "NS": "t-x"}) as bash:
        assert await bash.run("p=(a b); echo ${p[1]} $NS > f; cat f; echo e >&2; exit 3") == (3, "b t-x\ne\n")
        assert sim.loop.mode is Mode.VIRTUAL
    assert (tmp_path / "f").read_text() == "b t-x\n"


async def test_time_passes_only_while_a_line_is_waited_for(sim: Simulation, tmp_path: Path) -> None:
    """A command runs in real time, so virtual time must not jump between its requests."""
    async with Bash(sim.loop, tmp_path, {"PATH": "/usr/bin:/bin"}) as bash:
        await bash.run("sleep 0.2")
    assert 0.02 <= sim.clock.now() < 10


async def test_commands_and_manifests_are_adapted_for_an_old_kubectl(sim: Simulation, tmp_path: Path) -> None:
    """`autoscale --cpu` needs kubectl v1.34, and a YAML file that begins with a brace needs v1.33."""
    old = program(tmp_path, "32+")
    old.install(tmp_path / "bin")
    (tmp_path / "a.yaml").write_text("{a: 1}\n---\n{b: 2}\n")
    (tmp_path / "b.yaml").write_text(json.dumps({"a": 1}))
    old.readable(tmp_path)
    assert (tmp_path / "a.yaml").read_text() == "---\n{a: 1}\n---\n{b: 2}\n"
    assert (tmp_path / "b.yaml").read_text() == '{"a": 1}'
    async with Bash(sim.loop, tmp_path, environment_of(tmp_path, "t-x")) as bash:
        said = await bash.run("kubectl autoscale deployment web --min=3 --cpu=50%; kubectl get 'a b' --cpu 7%")
    assert said == (0, "autoscale|deployment|web|--min=3|--cpu-percent=50|get|a b|--cpu-percent=7|")


async def test_commands_are_unchanged_for_a_new_kubectl(sim: Simulation, tmp_path: Path) -> None:
    new = program(tmp_path, "36")
    new.install(tmp_path / "bin")
    (tmp_path / "a.yaml").write_text("{a: 1}\n")
    new.readable(tmp_path)
    assert (tmp_path / "a.yaml").read_text() == "{a: 1}\n"
    async with Bash(sim.loop, tmp_path, environment_of(tmp_path, "t-x")) as bash:
        assert (await bash.run("kubectl autoscale --cpu=50%"))[1] == "autoscale|--cpu=50%|"


def test_a_missing_kubectl_is_reported_before_the_replay_starts() -> None:
    with pytest.raises(KubectlMissingError, match="no-such-kubectl was not found; install it"):
        KubectlProgram("no-such-kubectl")
