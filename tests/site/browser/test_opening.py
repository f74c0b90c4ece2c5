"""The page opens a file that "Download" has saved."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import pytest

from kubesim.api.stored import Object
from kubesim.grading.journal_replay import decode_journal, replay
from kubesim.lessons.course import file_of
from kubesim.site.browser.journal import OpeningError, Start
from kubesim.site.browser.links import pack_directory, pack_step
from kubesim.site.browser.opening import OTHER_BUILD, OTHER_FILES, OTHER_STATE, SAME_STATE, open_download
from tests.site.browser.own_course import edit, write_course
from tests.site.browser.page import Page
from tests.site.browser.test_replay import Visit, call
from tests.stored import STORED

EXERCISE = "exercise/pending-for-lack-of-memory"
PODS = "kubectl get pods -o name"
EMPTY_RUN = {"format": 1, "legs": [{}]}


def work_in(page: Page) -> str:
    """Returns the download."""
    page.type("kubectl create deployment web --image=nginx --replicas=3")
    page.wait(10)
    page.ask("write", path="notes/mine.txt", text="my notes")
    page.type(f"{PODS} > pods")
    download: str = page.ask("journal")
    return download


def opened(visit: Visit, text: str, step: str = "", **more: Any) -> tuple[Page, str]:
    kept, note = open_download(text, "ana.tab.json", Start(step, **more))
    return visit(step, kept, **more), note


def test_a_download_opens_with_the_same_cluster_files_and_terminal(visit: Visit) -> None:
    first = visit()
    page, note = opened(visit, work_in(first))
    assert note == ""
    assert page.tab.running.digest() == first.tab.running.digest()
    assert page.screen == first.screen
    assert page.ask("read", path="notes/mine.txt") == "my notes"
    page.type("kubectl scale deployment/web --replicas=1")
    assert replay(decode_journal(page.ask("journal").encode(), "")).is_same


def test_a_long_run_opens_with_its_whole_terminal_also_after_a_reload(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = visit()
    work_in(first)
    with monkeypatch.context() as patch:
        patch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
        second = visit(kept=first.tab.kept())
        second.type("kubectl create configmap later")
        page, _ = opened(visit, second.ask("journal"))
    page = visit(kept=page.tab.kept())
    assert "deployment.apps/web created" in page.screen
    assert "configmap/later created" in page.screen
    assert page.type(PODS) == page.type("cat pods")


def test_a_lesson_opens_at_the_stop_of_the_download(visit: Visit) -> None:
    first = visit("lesson/node-failure", seconds=90, ends_lesson=True)
    page, _ = opened(visit, first.ask("journal"), "lesson/node-failure", seconds=10)
    assert page.tab.running.digest() == first.tab.running.digest()


@pytest.mark.parametrize(
    ("file", "step", "printed"),
    [
        ("0.5.0/sandbox", "", "configmap/mine created"),
        ("0.6.0/claim-without-a-volume", "exercise/claim-without-a-volume", "standard (default)"),
        ("0.6.0/image-that-is-not-there", "exercise/image-that-is-not-there", "pod/"),
    ],
)
def test_a_download_of_an_earlier_release_opens_and_says_so(visit: Visit, file: str, step: str, printed: str) -> None:
    page, note = opened(visit, (STORED / f"{file}.tab.json").read_text(), step)
    assert note.startswith(OTHER_BUILD)
    assert printed in page.screen


def test_another_build_that_reaches_another_state_keeps_files_and_terminal(visit: Visit) -> None:
    journal = json.loads(work_in(visit()))
    journal["legs"][0] |= {"build": "other", "digest": "other"}
    page, note = opened(visit, json.dumps(journal))
    assert note == f"{OTHER_BUILD} {OTHER_STATE}"
    assert "deployment.apps/web created" in page.screen
    assert page.type(PODS) == page.type("cat pods")


def test_a_step_of_a_course_opens_on_the_current_files_of_that_course(visit: Visit, tmp_path: Path) -> None:
    step = "exercise/wrong-port"
    file = write_course(tmp_path / "class") / "01-wrong-port" / "exercise.yaml"
    download = visit(step, course="class", shared=pack_step(file)).ask("journal")
    assert opened(visit, download, step, course="class", shared=pack_step(file))[1] == ""
    edit(file, "spec:\n", "spec: # Edited.\n")
    assert opened(visit, download, step, course="class", shared=pack_step(file))[1] == f"{OTHER_FILES} {SAME_STATE}"
    with pytest.raises(OpeningError, match='on the site of the course "class"'):
        opened(visit, download, step)


def test_the_files_of_a_shared_link_never_come_from_the_download(visit: Visit) -> None:
    shared = pack_directory(file_of(EXERCISE).parent)
    download = visit(shared=shared).ask("journal")
    assert opened(visit, download, shared=shared)[1] == ""
    with pytest.raises(OpeningError, match="saved in a shared link"):
        opened(visit, download)
    with pytest.raises(OpeningError, match="saved in another shared link"):
        opened(visit, download, shared=pack_directory(file_of("lesson/node-failure").parent))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "not a file saved by"),
        ("kind: Pod", "not a file saved by"),
        ('{"format":1,"start":{},"legs":[{"inputs":[[1,"ke', "is incomplete.*download it again"),
        ('{"format":2,"start":{},"legs":[{}]}', "not a file saved by"),
        ('{"format":1,"start":{},"legs":[]}', "contains no run"),
        (json.dumps({**EMPTY_RUN, "start": {"step": EXERCISE}}), 'exercise "pending-.*", and this is the sandbox'),
        (json.dumps({**EMPTY_RUN, "start": {"settings": ["a=b"]}}), "open it on that page"),
    ],
)
def test_a_wrong_file_is_refused(text: str, message: str) -> None:
    with pytest.raises(OpeningError, match=f"^ana.tab.json .*{message}"):
        open_download(text, "ana.tab.json", Start())


@pytest.mark.parametrize(
    "damage",
    [lambda run: run["inputs"].pop(0), lambda run: run["inputs"].reverse(), lambda run: run["inputs"][0][2].clear()],
    ids=["missing input", "times run backwards", "empty input"],
)
def test_a_damaged_file_is_refused(visit: Visit, damage: Callable[[Object], object]) -> None:
    journal = json.loads(work_in(visit()))
    damage(journal["legs"][0])
    with pytest.raises(OpeningError, match="is damaged"):
        opened(visit, json.dumps(journal))


def test_share_says_what_to_do_with_a_download() -> None:
    with pytest.raises(click.UsageError, match='send the file itself: "Open"'):
        call("share", STORED / "0.5.0/sandbox.tab.json")
