"""A stand-in handles the inputs that it lists, and gives a `kubesim:` notice for any other."""

import shlex

import pytest

from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.program import ENDS, Read, Write
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.apps import APPS
from kubesim.containers.shell.builtins import BUILTINS
from kubesim.containers.shell.files import Files
from kubesim.containers.shell.programs import PROGRAMS
from kubesim.containers.shell.shell import SHELLS
from tests.rows import assert_for_each

UNKNOWN = "--no-such-option"
# For these, the real program also takes an unknown option as data.
TAKE_ANY_ARGUMENT = {":", "echo", "eval", "false", "let", "printf", "test", "true", "yes", "nnp"}
# What the real program prints for this option.
REJECTIONS = {
    **dict.fromkeys(("break", "continue", "exit", "return", "shift"), f"Illegal number: {UNKNOWN}"),
    **dict.fromkeys((".", "source"), "No such file or directory"),
    "[": "missing ]",
    "sleep": f"invalid number '{UNKNOWN}'",
}


def run(script: str, shell: str = "bash", image: str = "", unknown: str = "") -> tuple[str, str, int | None]:
    environment = ContainerEnvironment(
        "db-2", "10.0.0.2", {"PATH": "/bin"}, {"/f": File(b"a\nb\n")}, image=image, working_dir="/tmp",
        is_privileged=True, is_net_admin=True, explains_empty_log=True,
    )  # fmt: skip
    program = Interpreter(environment, Files(), lambda: 0, unknown=unknown).command([shell, "-c", script])
    printed = {1: "", 2: ""}
    answer = None
    for _ in range(500):
        try:
            effect = program.send(answer)
        except StopIteration as end:
            return printed[1], printed[2], end.value
        answer = b"" if isinstance(effect, Read) else None
        if isinstance(effect, Write):
            printed[effect.stream] += effect.data.decode(errors="replace")
    return printed[1], printed[2], None


def test_every_program_reports_an_option_that_it_does_not_know() -> None:
    def check(name: str) -> None:
        _, err, _ = run(f"{shlex.quote(name)} {UNKNOWN}", image="example.com/tools")
        assert REJECTIONS[name] in err if name in REJECTIONS else err.startswith("kubesim: "), err

    assert_for_each(sorted({*BUILTINS, *PROGRAMS, *APPS, *SHELLS} - TAKE_ANY_ARGUMENT), check)


def test_input_that_a_real_shell_accepts_gets_a_notice_that_names_it() -> None:
    def check(row: tuple[str, str]) -> None:
        script, subject = row
        _, err, _ = run(f"{{ {script}\n}} 2>/dev/null", image="example.com/tools")
        assert err.startswith("kubesim: "), err
        assert subject in err

    rows = {
        "echo $BASH_VERSION": "BASH_VERSION", "false | true; echo ${PIPESTATUS[0]}": "PIPESTATUS",
        "echo $LINENO": "LINENO", "getopts a x": "getopts", "mapfile a < /f": "mapfile", "ulimit -n": "ulimit",
        "umask 077": "umask", "shopt -s nullglob": "shopt", "declare -A m": "-A", "read -t 1 x": "-t", "set -a": "-a",
        "trap 'echo x' ERR": "ERR", "a=(1 2); echo ${!a[@]}": "${!a[@]}", "echo ${@:2}": "${@:2}",
        "echo {a..c}": "{a..c}", "echo {01..10}": "{01..10}", "echo $((10#08))": "10#", "echo $'\\x41'": "\\x",
        "case a in a) echo a;& b) echo b;; esac": ";&", "ls !(a)": "!(", "echo > /dev/tcp/db/5432": "/dev/tcp",
        "echo a | tee >(cat)": ">(", "[ /f -nt /g ]": "-nt", "[ -S /f ]": "-S", "ls -t": "-t", "ps -o pid": "-o",
        "sort -c /f": "-c", "tar czf a.tgz /f": "-z", "dd if=/f seek=1": "seek", "find / -regex a": "-regex",
        "awk '{system(1)}' /f": "system", "sed 'r /f' /f": "command r", "date -d 'last monday'": "last monday",
        "TZ=Asia/Tokyo date": "TZ", "gosu app id": "user", "ip addr add 10.0.0.9/24 dev eth0": "addr add",
        "sysctl vm.panic_on_oom": "vm.panic_on_oom", "curl -d @/f web": "file", "curl ftp://web": "ftp",
        "wget -P /tmp web": "-P", "dig +trace web": "+trace", "getent passwd root": "getent",
        "apt-get remove curl": "remove", "nginx -t -c /f": "-c", "java -version": "java", "perl -e 1": "Perl",
        "node app.js": "JavaScript", "rabbitmqctl status": "rabbitmqctl", "etcdctl get a": "etcdctl",
    }  # fmt: skip
    assert_for_each(rows.items(), check)


def test_scripts_print_what_bash_prints() -> None:
    def check(row: tuple[str, str]) -> None:
        assert run(row[0], image="debian:12") == (row[1], "", 0)

    rows = {
        "[[ $HOSTNAME =~ -([0-9]+)$ ]]; echo $((100 + ${BASH_REMATCH[1]})) $BASH_REMATCH": "102 -2\n",
        "r='^(a+)(b?)$'; [[ aa =~ $r && ${BASH_REMATCH[1]} == aa ]] && echo ${#BASH_REMATCH[@]}": "3\n",
        "[[ a =~ a ]]; [[ a =~ b ]] || echo ${#BASH_REMATCH[@]}": "0\n",
        '[[ axb =~ ^a\\.b$ || axb =~ "a.b" ]] || echo literal': "literal\n",
        'a=ab; [[ abc == "$a"* ]] && case ab in "a*") echo wrong;; *) echo right;; esac': "right\n",
        "a=; [[ -n $a && $a -gt 1 ]] || echo skipped": "skipped\n",
        'for i in 0 1; do a[$i]=x$i; done; b=(); for x in "${b[@]}" "${a[@]}"; do echo "[$x]"; done': "[x0]\n[x1]\n",
        "for ((i = 0; i < 3; i++)); do [ $i = 1 ] && continue; echo $i; done": "0\n2\n",
        "echo a{,b} \"{a,b}\" '{1..2}'": "a ab {a,b} {1..2}\n",
        'cat <<E\n"a" $(echo "b") \\"c\nE': '"a" b \\"c\n',
        'IFS=:; set -- a b; echo "$*"; shift 3 || echo $#': "a:b\n2\n",
        "(trap 'echo last' EXIT; echo first)": "first\nlast\n",
        'x=1; f() { local x; declare y=2; echo "[$x]"; }; f; echo "$x[$y]"': "[]\n1[]\n",
        "printf '#!/bin/bash\\necho $0 $1' > s; chmod +x s; ./s a": "./s a\n",
        "echo a > g; sed -Ei 's/(a)/\\1\\1/' g; cat g; wc --bytes < g": "aa\n3\n",
    }
    assert_for_each(rows.items(), check)


def test_a_read_only_variable_cannot_be_assigned() -> None:
    assert run("readonly a=1; a=2; echo $a", "sh") == ("", "sh: a: is read only\n", 2)


@pytest.mark.parametrize(("image", "real"), [("debian:12", "dash"), ("alpine", "BusyBox ash")])
def test_bash_syntax_in_sh_names_the_shell_that_would_reject_it(image: str, real: str) -> None:
    out, err, _ = run("a=(x y); echo ${a[1]}", "sh", image)
    assert out == "y\n"
    assert err == f"kubesim: this image's sh is {real}, which does not support arrays; kubesim runs it as bash does.\n"


def test_a_command_fails_on_an_unknown_option_but_process_1_continues() -> None:
    notice = "kubesim: sort: the option -c is not simulated."
    assert run("sort -c /f && echo sorted") == ("", f"{notice}\n", 2)
    assert run("sort -c /f && echo sorted", unknown=ENDS) == ("sorted\n", f"{notice} Assuming exit code 0.\n", 0)


def test_process_1_reports_an_unknown_program_once() -> None:
    out, err, _ = run("for i in 1 2 3; do jq . /f; done; echo done", unknown=ENDS)
    assert (out, err) == ("done\n", "kubesim: the program jq is not simulated; assuming exit code 0.\n")
