"""`help` and `kubesim ssh` in the terminal of the browser version."""

from collections.abc import Callable

import pytest

from kubesim.grading.journal_replay import replay
from kubesim.site.browser import terminal
from tests.site.browser.page import Page

Visit = Callable[..., Page]


def test_every_line_of_help_is_a_command_that_succeeds(visit: Visit) -> None:
    page = visit()
    _, *lines = page.type("help").splitlines()
    assert any("kubesim why" in line for line in lines)
    for line in lines:
        page.type(line)
        assert page.type("echo $?") == "0", page.screen
    assert "not simulated" in page.type("kubesim ssh -- help")


def test_ssh_accepts_the_node_as_an_argument_as_an_option_or_not_at_all(visit: Visit) -> None:
    page = visit()
    assert page.type("kubesim ssh -- hostname") == "node-1"
    assert page.type("kubesim ssh hostname") == "node-1"
    assert page.type("kubesim ssh -nnode-2 sudo -E hostname") == "node-2"
    assert "already root" in page.type("kubesim ssh node-1 sudo -i")
    assert page.type("kubesim ssh control-plane hostname").startswith("Error: ")
    assert "there is no node" in page.type("kubesim ssh node-9")
    for node in ("node-2", "node-2 --", "-n node-2 -- sudo", "--node=node-2"):
        assert page.type(f"kubesim ssh {node} hostname") == "node-2"
    page.type("kubesim ssh")
    assert page.type("hostname") == "node-1"


def test_ssh_without_a_node_fails_again_in_the_journal_of_an_earlier_release(visit: Visit) -> None:
    page = visit()
    with pytest.MonkeyPatch.context() as earlier:
        earlier.setattr(terminal, "parse_ssh", lambda _: None)
        assert "Error" in page.type("kubesim ssh")
    page.type("kubesim node stop node-2; kubesim ssh -- hostname")
    assert replay(page.tab.journal()).terminal.replace("\r\n", "\n") == page.screen


def test_compose_reads_the_hidden_files_of_a_subdirectory(visit: Visit) -> None:
    page = visit()
    page.ask("write", path="app/compose.yaml", text="services: {web: {image: 'nginx:${TAG}'}}")
    page.ask("write", path="app/.env", text="TAG=1.27")
    assert "nginx:1.27" in page.type("kubesim compose convert ~/app/compose.yaml")
    assert "Usage" in page.type("kubesim compose up -h")


def test_why_gives_the_overview_of_all_namespaces(visit: Visit) -> None:
    assert visit().type("kubesim why -A").startswith("No failure was found in the cluster")


@pytest.mark.parametrize(
    ("begun", "rest"), [("echo hlf\x02\x02", "a\r"), ("cat <<END\rha", "lf\rEND\r")], ids=["line", "heredoc"]
)
def test_apply_keeps_a_half_typed_command(visit: Visit, begun: str, rest: str) -> None:
    page = visit()
    page.ask("keys", text=begun)
    page.wait(1)
    page.ask("run", text="kubectl create configmap applied", atOnce=True, keepsLine=True)
    page.wait(1)
    page.ask("keys", text=rest)
    page.wait(1)
    assert "configmap/applied created\n" in page.screen
    assert page.screen.endswith("half\n~ $ ")


def test_apply_in_an_earlier_journal_erases_a_half_typed_command(visit: Visit) -> None:
    page = visit()
    page.ask("keys", text="kubectl get")
    page.ask("run", text="kubectl create configmap applied", atOnce=True)
    page.wait(1)
    assert page.type("echo next") == "next"


def test_apply_runs_beside_a_watch_and_otherwise_at_the_prompt(visit: Visit) -> None:
    page = visit()
    page.type("kubectl run web --image=nginx --dry-run=client -o yaml > pod.yaml")
    page.ask("keys", text="kubectl get pods -w\r")
    page.ask("run", text="kubectl apply -f ~/pod.yaml", atOnce=True)
    page.wait(10)
    assert "[second shell] kubectl apply -f ~/pod.yaml\npod/web created\n" in page.screen
    assert "Running" in page.screen
    assert visit(kept=page.tab.kept()).screen == page.screen
    page.ask("keys", text="\x03")
    page.ask("run", text="kubectl apply -f ~/pod.yaml", atOnce=True)
    page.wait(1)
    assert "$ kubectl apply -f ~/pod.yaml\npod/web " in page.screen
