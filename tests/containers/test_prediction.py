"""Predicting how process 1 of a container exits, before it starts."""

import pytest

from kubesim.containers.known_images import known_image
from kubesim.containers.prediction import LIVE, Prediction, StartContext, predict_exit
from kubesim.containers.program import ENDS, SERVES


@pytest.mark.parametrize(
    ("command", "seconds", "code"),
    [
        (("sh", "-c", "exit 1"), 0.0, 1),
        (("/bin/sh", "-c", "echo hello; sleep 5; exit 3"), 5.0, 3),
        (("sh", "-ec", "sleep 1 && sleep 2"), 3.0, 0),
        (("sh", "-c", "false || exit 7"), 0.0, 7),
        (("sh", "-c", "false && sleep 100"), 0.0, 1),
        (("sh", "-c", "exit 2; sleep 100"), 0.0, 2),
        (("bash", "-c", "GREETING=hi exec sleep 1m"), 60.0, 0),
        (("sh", "-c", "echo 'a; b' > /tmp/x\nsleep 0.5"), 0.5, 0),
        (("false",), 0.0, 1),
        (("true",), 0.0, 0),
        (("echo", "hello"), 0.0, 0),
        (("sleep", "3600"), 3600.0, 0),
        (("sleep", "infinity"), None, 0),
        (("sleep", "1e9"), None, 0),
        (("sleep", "1e999"), None, 0),
        (("sleep", "1e3"), 1000.0, 0),
        (("sh", "-c", "sleep 5e-1"), 0.5, 0),
        (("sleep", "infinty"), 0.0, 1),
        (("sleep", "5x"), 0.0, 1),
        (("sleep",), 0.0, 1),
        (("sh", "-c", "while true; do date; sleep 1; done"), None, 0),
        (("tail", "-f", "/dev/null"), None, 0),
        (("sh",), 0.0, 0),
        (("sh", "-c"), 0.0, 2),
        (("sh", "-c", "serve 'x"), 0.0, 2),
        (("sh", "-c", "python app.py"), None, 0),
        (("./server", "--port", "80"), None, 0),
    ],
)
def test_commands_exit_as_they_would_in_a_shell(command: tuple[str, ...], seconds: float | None, code: int) -> None:
    assert predict_exit(command) == Prediction(seconds, code)


@pytest.mark.parametrize(
    ("script", "code"),
    [
        ("nosuchthing", 127),
        ("if true; then echo 'x", 2),
        ("for i in 3 2 1; do echo $i; done", 0),
        ("i=0; while [ $i -lt 1000 ]; do i=$((i+1)); done; exit 4", 4),
        ("set -e; false; sleep 100", 1),
        ('[ -n "$MODE" ] || exit 3', 0),
        ("trap 'echo bye' EXIT; exit 5", 5),
    ],
)
def test_the_exit_code_of_a_script_is_predicted(script: str, code: int) -> None:
    """127 means command not found, and 2 a syntax error."""
    around = StartContext({"MODE": "test"})
    assert predict_exit(("sh", "-c", script), known_image("busybox:1.36"), around) == Prediction(0.0, code)


def test_an_unknown_program_exits_only_where_an_exit_is_expected() -> None:
    """`manage.py migrate` in a Job exits soon; `manage.py runserver` in a Deployment keeps running."""
    for words in (("./manage.py", "migrate"), ("sh", "-c", "./prepare && ./manage.py migrate")):
        assert predict_exit(words, None, StartContext(how=ENDS)).seconds in (1.0, 2.0)
        assert predict_exit(words, None, StartContext(how=SERVES)) == Prediction(None)
    assert predict_exit(("sh", "-c", "./prepare; echo done"), None) == Prediction(1.0)


def test_the_prediction_uses_run_as_user() -> None:
    script = ("sh", "-c", "test $(id -u) -eq 1001")
    assert [predict_exit(script, known_image("busybox:1.36"), StartContext(user=user)).code for user in (0, 1001)] == [
        1,
        0,
    ]


@pytest.mark.parametrize("script", ["cat /data/x", "until [ -f /tmp/go ]; do sleep 1; done", "wget -qO- http://web"])
def test_a_script_with_external_dependencies_is_run_instead_of_predicted(script: str) -> None:
    assert predict_exit(("sh", "-c", script), known_image("busybox"), StartContext(mounts=("/data",))) == LIVE
