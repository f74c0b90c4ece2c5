"""The shell of a simulated container."""

from collections.abc import Iterable

import pytest

from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.program import Read, Sleep, Write
from kubesim.containers.shell import Interpreter, find_program
from kubesim.containers.shell.files import Files

NOW_NS = 1_705_136_405 * 10**9
AROUND = ContainerEnvironment(
    "web-1",
    "10.244.1.2",
    {"PATH": "/bin", "A": "1 2"},
    {"/etc/cfg/key": File(b"value\nsecond\n")},
    ("/etc/cfg",),
    read_only=("/etc/cfg",),
)


def run(script: str, stdin: Iterable[bytes] = (), effects_max: int = 200) -> tuple[str, str, int | None, float]:
    """What a script prints on both streams, its exit code (None: it goes on), and how long it waits."""
    program = Interpreter(AROUND, Files(), lambda: NOW_NS).command(["sh", "-c", script])
    lines, printed, seconds = list(stdin), {1: "", 2: ""}, 0.0
    answer: bytes | None = None
    for _ in range(effects_max):
        try:
            effect = program.send(answer)
        except StopIteration as end:
            return printed[1], printed[2], end.value, seconds
        answer = None
        if isinstance(effect, Write):
            printed[effect.stream] += effect.data.decode()
        elif isinstance(effect, Sleep):
            seconds += effect.seconds or 0.0
        elif isinstance(effect, Read):
            answer = lines.pop(0) if lines else b""
    return printed[1], printed[2], None, seconds


@pytest.mark.parametrize(
    ("script", "out", "code"),
    [
        ("echo hi; exit 3", "hi\n", 3),
        ("false && echo a || echo b", "b\n", 0),
        ('for i in 1 2; do echo "n $i"; done', "n 1\nn 2\n", 0),
        ("i=0; while [ $i -lt 3 ]; do i=$((i+1)); echo $i; done", "1\n2\n3\n", 0),
        ("cat /etc/cfg/key | grep sec | wc -l", "1\n", 0),
        ("echo $A \"$A\" '$A' ${B:-none} $(hostname)", "1 2 1 2 $A none web-1\n", 0),
        ("if [ -f /etc/cfg/key ]; then echo yes; else echo no; fi", "yes\n", 0),
        ("echo a > /tmp/x; echo b >> /tmp/x; cat < /tmp/x; ls /tmp/*", "a\nb\n/tmp/x\n", 0),
        ("mkdir -p /tmp/a /tmp/b; echo 1 > /tmp/a/x; cat /tmp/*/x; echo /tmp/*/y /t*/b", "1\n/tmp/*/y /tmp/b\n", 0),
        ("(exit 4); echo $?", "4\n", 0),
        ("cd /etc/cfg && ls && pwd", "key\n/etc/cfg\n", 0),
        ("date; id -u; whoami", "Sat Jan 13 09:00:05 UTC 2024\n0\nroot\n", 0),
        ("foo 2>/dev/null; echo $?", "127\n", 0),
        ("printf '%s-%d\\n' a 3; head -n 1 /etc/cfg/key", "a-3\nvalue\n", 0),
        ("x=/a/b.txt; echo ${x##*/} ${x%.txt} ${#x}", "b.txt /a/b 8\n", 0),
    ],
)
def test_scripts_behave_as_in_a_real_shell(script: str, out: str, code: int) -> None:
    assert run(script)[:3] == (out, "", code)


@pytest.mark.parametrize(
    ("script", "out", "code"),
    [
        ('f() { echo "$1 of $#"; return 3; }; f a b; echo $?', "a of 2\n3\n", 0),
        ("case abc in x) echo x;; a*|b) echo a;; *) echo other;; esac", "a\n", 0),
        ("cat <<END\nhello $((1+2))\nEND", "hello 3\n", 0),
        ("cat <<'END'\nhello $A\nEND", "hello $A\n", 0),
        ("set -e; if false; then :; fi; false || true; echo on; false; echo no", "on\n", 1),
        ("x=$(false); echo $?; ! true; echo $?", "1\n1\n", 0),
        ("printf 'a b\\nc d\\n' | while read x y; do echo $y; done", "b\nd\n", 0),
        ("trap 'echo bye' EXIT; exit 4", "bye\n", 4),
        ("for i in 1 2 3 4; do [ $i = 2 ] && continue; [ $i = 4 ] && break; echo $i; done", "1\n3\n", 0),
        ('set -- \'a b\' c; for x in "$@"; do echo "[$x]"; done', "[a b]\n[c]\n", 0),
        ("n=5; while [ $n -gt 0 ]; do n=$((n-1)); done; echo $n $((010 + 0x10)) $((7 % 4 * 2))", "0 24 6\n", 0),
        ("(sleep 2; echo late) & (sleep 1; echo early) & wait; echo end", "early\nlate\nend\n", 0),
        ("false | true; echo $?; set -o pipefail; false | true; echo $?", "0\n1\n", 0),
    ],
)
def test_functions_patterns_here_documents_traps_and_set_e_work(script: str, out: str, code: int) -> None:
    assert run(script)[:3] == (out, "", code)


@pytest.mark.parametrize(
    ("script", "out"),
    [
        ('a=(x "y z"); a+=(w); echo ${#a[@]} "${a[1]}"; for i in "${a[@]}"; do echo "[$i]"; done',
         "3 y z\n[x]\n[y z]\n[w]\n"),
        ("[[ abc == a* && 3 -gt 2 ]] && echo yes; [[ abc =~ ^a(b|x)c$ ]] && echo match", "yes\nmatch\n"),
        ("for ((i=0; i<3; i++)); do echo -n $i; done; ((i == 3)) && echo ' three'", "012 three\n"),
        ("x=hello; echo ${x//l/L} ${x:1:3} ${x^^} {1..3} a{b,c}", "heLLo ell HELLO 1 2 3 ab ac\n"),
        ('read a b <<< "one two"; echo $b', "two\n"),
    ],
)  # fmt: skip
def test_bash_supports_arrays_double_brackets_and_arithmetic(script: str, out: str) -> None:
    assert run(f"bash -c '{script}'" if "'" not in script else f'bash <<"END"\n{script}\nEND')[:3] == (out, "", 0)


def test_sleep_takes_only_virtual_time() -> None:
    """A loop that never waits would stop virtual time, so it takes time after its first iterations."""
    assert run("sleep 1; sleep 2m")[3] == 121.0
    code, seconds = run("while true; do :; done")[2:]
    assert code is None
    assert 9 < seconds < 10


@pytest.mark.parametrize(
    ("script", "err", "code"),
    [
        ("if true then echo x; fi", 'sh: syntax error: unexpected "fi" (expecting "then")\n', 2),
        ("for i in 1 2; do echo $i", 'sh: syntax error: unexpected end of file (expecting "done")\n', 2),
        ("set -u; echo $NOPE", "sh: NOPE: parameter not set\n", 2),
        ("foo", "sh: foo: not found\n", 127),
        ('echo "open', "sh: syntax error: unterminated quoted string\n", 2),
        ("cat /nope", "cat: can't open '/nope': No such file or directory\n", 1),
        ("echo x > /etc/cfg/key", "sh: can't create /etc/cfg/key: Read-only file system\n", 1),
        ("echo $((1/0))", "sh: divide by zero\n", 2),
    ],
)
def test_error_messages_match_those_of_busybox(script: str, err: str, code: int) -> None:
    assert run(script)[1:3] == (err, code)


def test_a_shell_reads_commands_until_its_input_ends() -> None:
    assert run("sh", [b"echo a\n", b"exit 5\n"])[:3] == ("a\n", "", 5)


def test_find_program_finds_only_existing_programs() -> None:
    assert (find_program("/bin/ls"), find_program("ls"), find_program("bash")) == ("ls", "ls", "bash")
    assert (find_program("/opt/ls"), find_program("foo")) == (None, None)
