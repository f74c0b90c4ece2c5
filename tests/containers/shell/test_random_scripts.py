"""Random shell lines as Pod commands and probes: no turn of the event loop exceeds a fixed amount of work.

Work is counted in executed lines of Python, so the test does not rely on the steps that the shell reports.
"""

import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, example, given, settings
from hypothesis import strategies as st

from kubesim.cluster import SimCluster
from kubesim.containers.prediction import predict_exit
from kubesim.containers.shell import work
from kubesim.sim import run
from kubesim.sim.loop import SimLoop

LINES_PER_TURN_MAX = 2_000_000  # A time slice has about 50,000, and a probe runs up to 20 slices in one turn.
SENTENCE = "the quick brown fox jumps over the lazy dog near the river bank today."


def filled(templates: list[str], **parts: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    """One of the templates, with a drawn value in place of each part's name."""

    def fill(template: str, **values: str) -> str:
        for name, value in values.items():
            template = template.replace(name, value)
        return template

    return st.builds(fill, st.sampled_from(templates), **parts)


NUMBERS = st.sampled_from(["3", "70", "5000", "300000", "99999999999"])
REGEXES = st.recursive(
    st.sampled_from(["a", ".", "[a-z]", " ?", "[[:alpha:]]+", "a*", "^", "$", "b", r"(.*)\1"]),
    lambda inner: filled(
        ["LEFTRIGHT", "(LEFT|RIGHT)", "(LEFT)*", "(LEFT)+RIGHT", "(LEFT){1,30}"], LEFT=inner, RIGHT=inner
    ),
    max_leaves=6,
)
GLOBS = st.lists(st.sampled_from(["*", "*a", "?", "[a-z]", "b", "*/../"]), min_size=1, max_size=12).map("".join)
SOURCES = filled(
    [
        f"echo {SENTENCE}",
        "yes",
        "yes ''",
        "seq COUNT",
        "echo {1..COUNT}",
        "printf %COUNTs | tr ' ' a",
        "cat /dev/urandom",
        "head -c COUNT /dev/zero",
        'echo "$a"',
        "shuf -i 1-COUNT",
        "awk 'BEGIN { while (i < COUNT) print i++ }'",
        "ls -lR /",
        "du /etc/",
        "find / -name 'GLOB'",
        "echo /GLOB",
        "dd if=/dev/zero bs=COUNT count=COUNT",
    ],
    COUNT=NUMBERS,
    GLOB=GLOBS,
)
FILTERS = filled(
    [
        "grep -E 'REGEX'",
        "grep -oE 'REGEX'",
        "sed -E 's/REGEX/&&/g'",
        "sed -E ':x;s/REGEX/a&/;tx'",
        "sed ':x;G;h;bx'",
        "sed ':x;N;bx'",
        "awk '/REGEX/ { n[NR] = $0 }'",
        "awk '{ while (gsub(/REGEX/, \"&a\")); }'",
        "awk -F 'REGEX' '{ $COUNT = 1 }'",
        "sort -n",
        "uniq -c",
        "tac",
        "rev",
        "tr -d '\\n'",
        "tr -s a-z",
        "xargs",
        "xargs -n1 true",
        "wc",
        "tail -n COUNT",
        "head -c COUNT",
        "cut -c 2-COUNT",
        "base64",
        "xxd",
        "md5sum",
        "sh",
        "tee /tmp/f",
        "while read a; do :; done",
    ],
    COUNT=NUMBERS,
    REGEX=REGEXES,
)
PIPELINES = st.builds(lambda source, filters: " | ".join([source, *filters]), SOURCES, st.lists(FILTERS, max_size=3))
COMMANDS = PIPELINES | filled(
    [
        "a=$a$a",
        "a=${a//GLOB/$a}",
        "echo ${a##GLOB} ${a%GLOB}",
        "case $a in GLOB) ;; esac",
        "[[ $a =~ ^(a|aa)+REGEX ]]",
        "expr $a : '\\(a*\\)*\\1b'",
        "echo $((COUNT ** COUNT))",
        'set -- "$@" "$@" a',
        "sleep 0.000000001",
        "read a",
        "mkdir d; cd d",
        "touch /tmp/{1..COUNT}",
        "cat /tmp/f /tmp/f >> /tmp/f",
        "b[COUNT]=$a",
    ],
    COUNT=NUMBERS,
    GLOB=GLOBS,
    REGEX=REGEXES.map(lambda regex: regex.replace(" ", "")),
)
SCRIPTS = st.recursive(
    COMMANDS,
    lambda inner: inner.map(lambda script: f"eval {shlex.quote(script)}") | filled(
        [
            "FIRST; SECOND", "while :; do FIRST; done", "until false; do FIRST; SECOND; done", "a=$(FIRST); SECOND",
            "for i in $(seq COUNT); do FIRST; done", "f() { FIRST; f; f; }; f", "f() { FIRST; f | f & }; f; wait",
            "while :; do { FIRST; } & done", "{ FIRST; } | { SECOND; }", "{ FIRST; } > /tmp/f",
        ],
        FIRST=inner, SECOND=inner, COUNT=NUMBERS,
    ),
    max_leaves=4,
)  # fmt: skip


class TurnTooLongError(BaseException):
    """Not an `Exception`, so that nothing in the cluster handles it."""


@contextmanager
def limited_turns(patch: pytest.MonkeyPatch) -> Iterator[list[int]]:
    """Counts the lines of each turn of the event loop, and aborts a turn that has too many."""
    turns = [0]
    run_once = SimLoop._run_once

    def start_turn(loop: SimLoop) -> None:
        turns.append(0)
        run_once(loop)

    def count(_frame: FrameType, _event: str, _argument: object) -> Any:
        turns[-1] += 1
        if turns[-1] > LINES_PER_TURN_MAX:
            raise TurnTooLongError
        return count

    patch.setattr(SimLoop, "_run_once", start_turn)
    before = sys.gettrace()
    sys.settrace(count)
    try:
        yield turns
    finally:
        sys.settrace(before)


async def run_pod(script: str, patch: pytest.MonkeyPatch, *, is_probe: bool) -> None:
    command = ["bash", "-c", f"a={'a' * 40}; {script}"]
    probed = {"command": ["sleep", "1d"], "readinessProbe": {"exec": {"command": command}}}
    container = {"name": "main", "image": "ubuntu:24.04", **(probed if is_probe else {"command": command})}
    spec = {"restartPolicy": "Never", "containers": [container]}
    predict_exit(("sh", "-c", "true"))  # Imports the shell, which is not work of the script.
    async with SimCluster(nodes=1) as cluster:
        with limited_turns(patch) as turns:
            await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec})
            await cluster.run_for(10)
            await cluster.client.logs("p", tailLines=3)
        assert max(turns) <= LINES_PER_TURN_MAX, script
        assert "a bug in kubesim" not in await cluster.client.logs("p"), script


@pytest.mark.timeout(900)
@settings(max_examples=40, suppress_health_check=list(HealthCheck), phases=(Phase.explicit, Phase.generate))
@example(script=f"echo {SENTENCE} | grep -E '^([a-z]+ ?)*$'", is_probe=False)
@example(script="echo a | sed ':x;s/a/aa/;bx'", is_probe=True)
@example(script="eval \"eval 'while :; do a=\\$a\\$a; done'\"", is_probe=True)
@example(script="f(){ f | f & }; f; sleep 1000", is_probe=False)
@example(script="while :; do yes & done", is_probe=False)
@given(script=SCRIPTS, is_probe=st.sampled_from([False, False, False, True]))
def test_no_script_blocks_the_event_loop(script: str, is_probe: bool) -> None:
    with pytest.MonkeyPatch.context() as patch:
        # Time passes sooner, which makes the test cheap. The length of a turn does not depend on these.
        patch.setattr(work, "FREE_STEPS", 20_000)
        patch.setattr(work, "DOUBLING_STEPS", 5_000)
        try:
            run(lambda: run_pod(script, patch, is_probe=is_probe))
        except TurnTooLongError as error:  # Hypothesis reports the example only for an `Exception`.
            raise AssertionError(f"a turn is too long: {script}") from error
