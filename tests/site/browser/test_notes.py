"""The letters of Pods in the page's terminal, and its notes after a failed command."""

from collections.abc import Callable, Iterator

import pytest

from kubesim.serve.workspace.pod_letters import LabelledPod, kubectl_with_names
from kubesim.site.browser.journal import Start
from kubesim.site.browser.tab import RESTARTED
from tests.site.browser.page import Page


def open_figure(page: Page) -> None:
    page.ask("follow", place=page.ask("cluster")["place"])


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    """Pod A is `web`, which has a Service. Pod B is `db` in the namespace `shop`, and Pod C is named `a`."""
    page = Page(tmp_path_factory.mktemp("notes"), Start())
    open_figure(page)
    page.type("kubectl run web --image=nginx; kubectl expose pod web --port=8080 --target-port=80")
    page.type("kubectl create namespace shop; sleep 1; kubectl run db --image=nginx -n shop")
    page.type("kubectl run a --image=nginx; kubectl wait pod web --for=condition=Ready; sleep 1")
    yield page
    page.tab.close()


def suggestion_in(output: str) -> str:
    assert "Note: " in output
    return output.splitlines()[-1].strip()


def test_why_accepts_the_letter_that_the_figure_shows(page: Page) -> None:
    names = {"A": "web", "pod/A": "web", "Pod A": "web", "b": "db", "a": "a", "C": "a"}
    for words, name in names.items():
        assert page.type(f"kubesim why {words}").startswith(f"Pod {name} "), words
    assert 'no Node "A"' in page.type("kubesim why node A")


def test_the_note_about_a_letter_follows_the_error_and_has_a_command_that_works(page: Page) -> None:
    output = page.type("kubectl get pod B")
    assert output.startswith('Error from server (NotFound): pods "B" not found\n')
    assert "db " in page.type(suggestion_in(output))


def test_other_errors_have_no_note(page: Page) -> None:
    for command in ("kubectl get pod Z", "kubectl get deployment A", "kubectl get pod x -n A", "curl example"):
        assert "Note" not in page.type(command), command


def test_no_file_or_pipe_receives_a_note(page: Page) -> None:
    for command in ("bash -c 'curl web' > out 2>&1", "echo curl web | bash > out 2>&1", "curl web 2>&1 | cat > out"):
        assert "Note" in page.type(command), command
        output = page.type("cat out; echo")
        assert "Could not resolve host" in output, command
        assert "Note" not in output, command


def test_the_note_about_a_service_has_a_command_that_works(page: Page) -> None:
    command = suggestion_in(page.type("curl web"))
    assert suggestion_in(page.type("wget -qO- http://web.default.svc.cluster.local:8080")) == command
    assert "Welcome to nginx" in page.type(command)


def test_an_interrupted_request_to_a_pod_has_a_note_with_a_command_that_works(page: Page) -> None:
    address = page.type("kubectl get pod web -o template='{{.status.podIP}}{{\"\\n\"}}'")
    page.ask("keys", text=f"curl {address}\r")
    page.wait(1)
    page.ask("keys", text="\x03")
    page.wait(1)
    command = suggestion_in(page.screen.rpartition("curl ")[2].rpartition("\n")[0])
    assert command.endswith(f"{address}:80")
    assert "Welcome to nginx" in page.type(command)


def test_a_service_that_the_same_line_has_created_has_a_note(page: Page) -> None:
    assert suggestion_in(page.type("kubectl expose pod a --name=new --port=80; curl new")).endswith(" new:80")


def test_the_note_about_the_name_of_a_node_leads_to_its_address(page: Page) -> None:
    assert "INTERNAL-IP" in page.type(suggestion_in(page.type("curl node-1:30080")))


@pytest.mark.parametrize(
    ("typed", "suggested"),
    [
        ("delete A", "delete pod web"),
        ("describe pod/A", "describe pod/web"),
        ("logs pod A", "logs web"),
        ("exec -it A -- ls A", "exec -it web -- ls A"),
        ("scale A --replicas=2", ""),
    ],
)
def test_the_suggestion_names_the_kind_as_the_verb_requires(typed: str, suggested: str) -> None:
    words = typed.split()
    place = next(place for place, word in enumerate(words) if word.endswith("A"))
    assert " ".join(kubectl_with_names(words, {place: LabelledPod("A", "default", "web")}) or ()) == suggested


def test_a_replay_without_a_figure_reaches_the_same_state(visit: Callable[..., Page]) -> None:
    page = visit()
    open_figure(page)
    page.type("kubectl run web --image=nginx")
    assert "Note" in page.type("kubectl get pod A 2> error; kubesim why A > answer && kubectl delete pod web")
    assert "Pod A no longer exists" in page.type("kubectl logs A")
    again = visit(kept=page.tab.kept())
    assert RESTARTED not in again.screen
    assert again.type("cat error") == 'Error from server (NotFound): pods "A" not found'
    assert "Pod web" in again.type("cat answer")
