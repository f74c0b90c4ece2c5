"""Reads and records the files in sessions/: commands, and the output of the real kubectl v1.37 on a served kubesim.

    $ COMMAND   a bash command
    > TEXT      a continuation line of the command
    ! TEXT      standard error
    [CODE]      the exit code
    TEXT        standard output

After adding commands, run `python -m tests.kubectl.recorded NAME…` to record their output with the real kubectl.
"""

import re
import sys
from collections.abc import Sequence
from pathlib import Path

from kubesim_fidelity.kubectl.comparison import GENERATED, REPLACED, UID
from kubesim_fidelity.kubectl.transcripts import Answer, Case, Command

FOLDER = Path(__file__).parent / "sessions"
NAMES = sorted(path.stem for path in FOLDER.glob("*.txt"))
AGE = re.compile(r"(?<=  )(\d+[smh])+( +|$)", re.MULTILINE)
LOGGED_AT = re.compile(r"(<KLOG> \w+\.go):\d+")


def text_in(name: str) -> str:
    return (FOLDER / f"{name}.txt").read_text(encoding="utf-8")


def case_of(name: str) -> Case:
    lines = re.findall(r"^\$ (.*(?:\n> .*)*)", text_in(name), re.MULTILINE)
    files = {str(path.relative_to(FOLDER / "files")): path.read_text() for path in (FOLDER / "files").rglob("*.*")}
    return Case(name, tuple(Command(line.replace("\n> ", "\n")) for line in lines), (), files=files, timeout=900)


def text_of(case: Case, answers: Sequence[Answer]) -> str:
    parts = []
    for command, answer in zip(case.commands, answers, strict=True):
        out = masked(answer.stdout) + ("[no newline]\n" if answer.stdout[-1:] not in ("", "\n") else "")
        err = "".join(f"! {line}\n" for line in masked(answer.stderr).splitlines() if "reflector.go" not in line)
        parts.append(
            "$ " + command.cmd.replace("\n", "\n> ") + f"\n{out}{err}" + (f"[{answer.rc}]\n" if answer.rc else "")
        )
    return "".join(parts)


def masked(text: str) -> str:
    """Without what differs from run to run. Spaces and the order of keys count."""
    for pattern, word in (*REPLACED, (UID, "<UID>"), (GENERATED, "<GEN>"), (AGE, "<AGE>"), (LOGGED_AT, r"\1")):
        text = pattern.sub(word, text)
    return text


def by_a_process(name: str, kubectl: str = "kubectl") -> str:
    from kubesim_fidelity.command import cluster
    from kubesim_fidelity.kubectl.player import Player

    with cluster(None) as kubeconfig, Player(kubeconfig, kubectl) as player:
        return text_of(case_of(name), player.play_case(case_of(name)))


if __name__ == "__main__":
    for each in sys.argv[1:] or NAMES:
        (FOLDER / f"{each}.txt").write_text(by_a_process(each), encoding="utf-8")
