"""Patterns, long computations and large data in the shell: the right result or an error, and never a hang."""

import re
from fnmatch import fnmatchcase
from typing import NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import ERR, OUT, Interrupted, Program, ResourceUse, Sleep, Write, run_immediately
from kubesim.containers.shell import Interpreter, processes, work
from kubesim.containers.shell.files import Files
from kubesim.containers.shell.patterns import Patterns
from kubesim.containers.shell.work import Work
from tests.containers.conftest import Pods

SPINNING = [
    "echo a | sed ':x;bx'",
    "awk 'BEGIN { for (;;); }'",
    "seq 99999999999 > /dev/null",
    "while :; do sleep 0.000000001; done",
    "f() { [ $1 = 0 ] || { f $(($1 - 1)); f $(($1 - 1)); }; }; f 50",
    r"printf %200s | tr ' ' a | grep -E '(a*)*(a*)*(a*)*\1\2\3b'",
]


class Ended(NamedTuple):
    out: str
    err: str
    code: int
    seconds: float
    cpu_seconds: float


def start(script: str, files: Files | None = None) -> Program:
    return Interpreter(ContainerEnvironment("web"), files or Files(), lambda: 0).command(["bash", "-c", script])


def run(script: str, files: Files | None = None) -> Ended:
    """Runs a script outside of a container, where no kernel kills it."""
    program, printed = start(script, files), {OUT: "", ERR: ""}
    seconds = cpu_seconds = 0.0
    while True:
        try:
            effect = program.send(None)
        except StopIteration as end:
            return Ended(printed[OUT], printed[ERR], end.value, seconds, cpu_seconds)
        if isinstance(effect, Write):
            printed[effect.stream] += effect.data.decode()
        elif isinstance(effect, Sleep):
            assert effect.seconds is not None, "it waits for ever"
            seconds += effect.seconds
        elif isinstance(effect, ResourceUse):
            cpu_seconds += effect.cpu_seconds


def interrupted(program: Program) -> Program:
    try:
        yield program.throw(Interrupted())
    except StopIteration as end:
        return int(end.value)
    return (yield from program)


@pytest.fixture
def slow_cpu(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(work, "FREE_STEPS", 5000)
    monkeypatch.setattr(work, "DOUBLING_STEPS", 2000)


@pytest.mark.parametrize(
    ("script", "out"),
    [
        ("echo 'the quick brown fox jumps over the lazy dog today.' | grep -cE '^([a-z]+ ?)*$'", "0\n"),
        (r"printf '%60s\n' | tr ' ' a | sed -E 's/(a*)*b/x/; s/(a|aa)+$/y/'", "y\n"),
        (r"printf '%60s\n' | tr ' ' a | awk '{ print /(a+)+b/, match($0, /(a|aa)+/), RLENGTH }'", "0 1 60\n"),
        (r"a=$(printf %60s | tr ' ' a); [[ $a =~ ^(a+)+b ]] || expr $a : '\(a*\)*b' || echo no", "\nno\n"),
        ("echo abcd | grep -oE 'a|ab|abc'", "abc\n"),
        (r"printf 'abab\nabba\n' | grep '\(ab\)\1'", "abab\n"),
        (r"echo a-b ab | grep -ow 'a\|ab'", "a\nab\n"),
        (r"echo k=v1 | grep -oP '(?<=k=)\w+'", "v1\n"),
        ("echo baaac | sed 's/a*/x/g'; echo aaa | sed s/a/b/2g", "xbxcx\nabb\n"),
        (r"echo 'a b' | sed -E 's/(\w) (\w)/\2 \U\1/'", "b A\n"),
        (r"seq 3 | sed ':a;N;$!ba;s/\n/ /g'; seq 4 | sed '$!N;P;D' | sed '2,$d'", "1 2 3\n1\n"),
        ("yes | sed 2q", "y\ny\n"),
        ("x=/a/b.c.d; echo ${x#*/} ${x##*/} ${x%.*} ${x%%.*} ${x//[a.]/_}", "a/b.c.d b.c.d /a/b.c /a/b /_/b_c_d\n"),
        ("case a1 in [[:alpha:]][!a-z]) echo yes;; esac", "yes\n"),
    ],
)
def test_patterns_match_as_in_posix(script: str, out: str) -> None:
    ended = run(script)
    assert (ended.out, ended.err, ended.seconds) == (out, "", 0.0)


REGEXES = st.recursive(
    st.sampled_from(["a", "b", ".", "[ab]", "[^a]"]),
    lambda inner: st.builds(
        str.format, st.sampled_from(["{}{}", "({}|{})", "({})*{}", "({})?", "({})+"]), inner, inner
    ),
    max_leaves=5,
)


@settings(deadline=None)
@given(REGEXES, st.text("abc", max_size=6))
def test_a_search_finds_the_leftmost_longest_match(pattern: str, text: str) -> None:
    regex = Patterns(Work(lambda: 0, has_oom_killer=False)).posix(pattern, extended=True)
    spans = ((start, end) for start in range(len(text) + 1) for end in range(len(text), start - 1, -1))
    expected = next((span for span in spans if re.fullmatch(pattern, text[span[0] : span[1]])), None)
    found = run_immediately(regex.search(text))
    assert (found and (found.start, found.end)) == expected


@settings(deadline=None)
@given(st.lists(st.sampled_from([*"ab*?.\\", "[ab]", "[!a]", "[a-b]", "[]a]", "[b-a]"])).map("".join), st.text("ab.]"))
def test_a_glob_matches_as_fnmatch_does(pattern: str, text: str) -> None:
    patterns = Patterns(Work(lambda: 0, has_oom_killer=False))
    assert run_immediately(patterns.matches_glob(text, pattern)) == fnmatchcase(text, pattern)


@pytest.mark.usefixtures("slow_cpu")
@pytest.mark.parametrize("script", SPINNING)
def test_computing_takes_time_and_cpu(script: str) -> None:
    ended = run(f"{{ {script}; }} & sleep 2; kill $!; wait $!")
    assert (ended.code, round(ended.seconds, 6)) == (143, 2.0)
    assert ended.cpu_seconds >= 1.9


@pytest.mark.parametrize("script", SPINNING)
def test_ctrl_c_ends_a_program_that_computes(script: str) -> None:
    program = start(script)
    next(program)
    assert run_immediately(interrupted(program)) == 130


def test_a_container_has_a_process_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """A fork bomb fails at the limit, which all sessions of a container share."""
    monkeypatch.setattr(processes, "PIDS_MAX", 16)
    files = Files()
    assert "can't fork" in run("f(){ f | f & }; f; sleep 1000", files).err
    other = start("for i in {1..14}; do sleep 9 & done; wait", files)
    next(other)
    assert "can't fork" in run("echo a | cat", files).err
    other.close()
    assert run("echo a | cat", files).out == "a\n"


@pytest.mark.parametrize(
    ("script", "out"),
    [
        ("seq 1 200000 | wc -l; echo {1..20000} | wc -w", "200000\n20000\n"),
        ("seq 1300000 | tail -1", "1300000\n"),
        ("seq 200000 > /tmp/f; tail -1 /tmp/f", "200000\n"),
        ("head -c 9m /dev/zero | tr '\\0' '\\n' | wc -l", f"{9 << 20}\n"),
        ("head -c 9m /dev/zero | md5sum", "b82b4ab87e44976024abc14a1670dac0  -\n"),
        ("truncate -s 20M /tmp/f; cat /tmp/f | wc -c", f"{20 << 20}\n"),
        ("a[20000]=x; echo ${a[20000]}-${a[9999]}", "x-\n"),
        ("echo $((3 ** 100)); printf '%d\\n' 9007199254740993", "-2984622845537545263\n9007199254740993\n"),
        (
            "seq 9007199254740992 9007199254740993; seq 0.1 0.1 0.3",
            "9007199254740992\n9007199254740993\n0.1\n0.2\n0.3\n",
        ),
        ("echo a | awk '{ $20000 = 1; print NF }'", "20000\n"),
        ("seq 9000 | sort -rn | sed -n '1p;$p'", "9000\n1\n"),
        ("printf %200000s | tr ' ' a | { read a; echo ${#a}; }", "200000\n"),
        ("shuf -i 1-99999999999 -n 2 | wc -l", "2\n"),
        ("mkdir -p /tmp/a/b; du -s /tmp/a/", "8\t/tmp/a/\n"),
    ],
)
def test_large_results_are_complete(script: str, out: str) -> None:
    """The expected results are those of bash and the GNU tools."""
    assert run(script)[:3] == (out, "", 0)


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("echo {1..999999999}", "brace expansion: too many words"),
        ("printf %999999999s x", "memory exhausted"),
        ("a=$(cat /dev/zero)", "out of memory"),
        ("a=x; while :; do a=$a$a; done", "out of memory"),
        ('a=$(printf %4000000s); while :; do eval v$((i++))=\\"x\\$a\\"; done', "out of memory"),
        ("echo a | sed ':x;G;h;bx'", "out of memory"),
        ("awk 'BEGIN { s = 1; while (1) s = s s }'", "out of memory"),
        ("awk 'BEGIN { NF = 1e9 }'", "fields"),
        ("sort /dev/zero", "out of memory"),
        ("head -c 9m /dev/zero | tr '\\0' a > /tmp/f; md5sum /tmp/f", "File too large"),
        ("a='eval $a'; eval $a", "nesting is too deep"),
        ("f() { a=$(f) || exit; }; f", "nesting is too deep"),
        ("touch {1..6000}", "Argument list too long"),
        ("date -d @99999999999999999", "date: invalid argument"),
    ],
)
def test_a_result_that_is_too_large_is_an_error_and_not_truncated(script: str, error: str) -> None:
    ended = run(script)
    assert error in ended.err
    assert ended.code


async def test_a_probe_that_spins_times_out(pods: Pods) -> None:
    probe = {"exec": {"command": ["awk", "BEGIN { while (1); }"]}}
    await pods.run("x", "busybox", "sleep", "1d", readinessProbe=probe, seconds=12)
    assert not pods.status("x")["containerStatuses"][0]["ready"]


async def test_a_substitution_that_only_fills_memory_cannot_be_read(pods: Pods) -> None:
    """The container is charged for all of the memory, but kubesim does not store the data."""
    await pods.run("x", "busybox", "sh", "-c", "a=$(head -c 9m /dev/zero | tr '\\0' x); echo held; echo ${#a}")
    log = await pods.log("x")
    assert log.startswith("held\n")
    assert "larger than 8 MiB" in log


async def test_a_loop_that_keeps_forking_ends_its_container(pods: Pods, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "PIDS_MAX", 64)
    await pods.run("x", "busybox", "sh", "-c", "while :; do sleep 100 & done")
    assert pods.state("x")["exitCode"] == 2
    assert "can't fork" in await pods.log("x")
