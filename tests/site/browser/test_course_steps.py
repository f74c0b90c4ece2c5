"""A step of a teacher's course in the browser version: its stored cluster and its download, before and after edits."""

import gzip
from pathlib import Path

import click
import pytest

from kubesim.grading.journal_replay import EDITED, OTHER_FILES, decode_journal, replay
from kubesim.site.browser.journal import Start
from kubesim.site.browser.links import pack_step
from kubesim.site.browser.opening import open_download
from kubesim.site.browser.tab import UPDATED
from tests.site.browser.own_course import edit, write_course
from tests.site.browser.page import Page
from tests.site.browser.test_replay import Visit, call
from tests.stored import STORED

STEP = "exercise/wrong-port"
SOLUTION = "kubectl delete service api; kubectl expose deployment api --port=80"
OTHER_CLUSTER = ("spec:\n", "spec:\n  seed: 2\n")


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return write_course(tmp_path / "class") / "01-wrong-port" / "exercise.yaml"


def open_step(visit: Visit, file: Path, kept: bytes = b"") -> Page:
    return visit(STEP, kept, course="class", shared=pack_step(file))


def test_a_download_is_replayed_on_the_teachers_files_and_an_edit_is_not_tampering(visit: Visit, file: Path) -> None:
    page = open_step(visit, file)
    page.type(SOLUTION)
    download = file.parents[2] / "ana.tab.json"
    download.write_text(page.ask("journal"))
    journal = decode_journal(download.read_bytes(), "")
    assert (journal.start.course, journal.start.step, journal.start.shared) == ("class", STEP, "")
    with pytest.raises(click.UsageError, match="pass that course with --course DIRECTORY"):
        call("run", download)
    journal.segments[0].digest = "forged"
    file = file.parent.rename(file.parent.with_name("02-wrong-port")) / file.name
    assert replay(journal, file).notes() == [EDITED]
    edit(file, *OTHER_CLUSTER)
    code, printed = call("run", download, "--course", file.parents[1])
    assert (code, OTHER_FILES in printed) == (0, True)


def test_work_that_continues_from_a_download_of_an_earlier_version_is_not_tampering(visit: Visit, file: Path) -> None:
    download = open_step(visit, file).ask("journal")
    edit(file, *OTHER_CLUSTER)
    kept, _ = open_download(download, "ana.tab.json", Start(STEP, pack_step(file), course="class"))
    page = open_step(visit, file, kept)
    page.type(SOLUTION)
    replayed = replay(decode_journal(page.ask("journal").encode(), ""), file)
    assert (replayed.sheet["solved"], replayed.notes()) == (True, [OTHER_FILES])


def test_a_stored_cluster_gets_an_edit_only_if_it_leads_to_the_same_state(visit: Visit, file: Path) -> None:
    page = open_step(visit, file)
    page.type("kubectl create configmap mine")
    edit(file, "title: ", "title: Second ")
    page = open_step(visit, file, page.tab.kept())
    assert (page.ask("about")["title"].split()[0], page.tab.notice) == ("Second", "")
    edit(file, "title: ", "title: Third ")
    edit(file, *OTHER_CLUSTER)
    page = open_step(visit, file, page.tab.kept())
    assert (page.ask("about")["title"].split()[0], page.tab.notice) == ("Second", UPDATED)
    assert "grading uses the new version" in page.tab.notice
    assert page.type("kubectl get configmap mine -o name") == "configmap/mine"


@pytest.mark.parametrize("from_snapshot", [False, True])
def test_a_stored_session_keeps_its_files_containers_and_goals(
    visit: Visit, monkeypatch: pytest.MonkeyPatch, from_snapshot: bool
) -> None:
    if from_snapshot:
        monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    file = STORED / "0.4.0/class-8/too-few-replicas/exercise.yaml"
    kept = gzip.decompress((STORED / "0.4.0/too-few-replicas.kept.gz").read_bytes())
    page = visit("exercise/too-few-replicas", kept, course="class-8", shared=pack_step(file))
    script = "cat note; for pod in $(kubectl get po -o name); do kubectl exec $pod -- cat /tmp/note 2> /dev/null; done"
    assert page.type(script).split() == ["hi", "mine"]
    assert replay(decode_journal(page.ask("journal").encode(), ""), file).sheet["solved"]
