"""A command that fails, even from an error in kubesim, leaves the shell and its variables as they are."""

import sys
from collections.abc import Callable
from typing import NoReturn

import pytest

from kubesim.containers.shell.programs import PROGRAMS
from tests.site.browser.page import Page

Visit = Callable[..., Page]
MISSING = "kubesim: this needs the package cryptography, which the browser version does not have; install kubesim"


def import_missing_package(*_: object) -> NoReturn:
    raise ModuleNotFoundError(name="cryptography")


@pytest.mark.parametrize("line", ["kubectl get pods", "kubectl get pods | cat", "B=$(kubectl get pods)", "seq 3"])
def test_an_unhandled_error_fails_only_its_command(visit: Visit, monkeypatch: pytest.MonkeyPatch, line: str) -> None:
    page = visit()
    monkeypatch.setattr("kubesim.kubectl.Kubectl.main", import_missing_package)
    monkeypatch.setitem(PROGRAMS, "seq", import_missing_package)
    assert page.type(f"set -o pipefail; A=kept; {line}; echo $?") == f"{MISSING}\n1"
    assert page.type("echo $A") == "kept"


def test_an_unhandled_error_in_a_connection_interrupts_its_command(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = visit()
    monkeypatch.setattr("kubesim.serve.workspace.shell.StudentNetwork.perform", import_missing_package)
    for line in ("curl 192.168.49.2", "curl -s 192.168.49.2 | cat"):
        assert MISSING in page.type(f"A=kept; {line}")
        assert page.type("echo $A") == "kept"


def test_mistyped_commands_do_not_end_the_shell(visit: Visit) -> None:
    page = visit()
    page.type("A=kept")
    for line in ("exec web -- sh", "exec -it web", ". missing", "echo ${B:?}", "echo $((1/0))", "fi", "cd /missing"):
        page.type(line)
        assert page.type("echo $A") == "kept", line


def test_an_exercise_with_a_csr_asks_for_an_installation(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    page = visit("exercise/badge-for-jane")
    assert page.ask("about")["needs"] == ["the package cryptography"]
    assert "admins" in page.type("kubectl describe csr for-the-weekend")
    monkeypatch.setitem(sys.modules, "cryptography", None)
    assert page.type("kubectl describe csr") == MISSING
