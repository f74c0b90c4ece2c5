"""What the browser version of earlier releases has stored, and its downloads. Never regenerate them."""

import gzip
import re

import pytest

from kubesim.grading.journal_replay import OTHER_BUILD, read_journal, replay
from kubesim.site.browser.links import pack_step
from tests.site.browser.test_replay import Visit
from tests.stored import EARLIER_DOWNLOAD, RELEASE_0_8, STORED, use_later_version


@pytest.mark.parametrize("from_snapshot", [False, True])
def test_a_stored_sandbox_keeps_its_objects_and_the_pods_of_kube_proxy(
    visit: Visit, monkeypatch: pytest.MonkeyPatch, from_snapshot: bool
) -> None:
    if from_snapshot:
        monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    page = visit(kept=gzip.decompress((STORED / "0.5.0/sandbox.kept.gz").read_bytes()))
    page.wait(5)
    assert page.type("kubectl get configmap mine -o name") == "configmap/mine"
    pods = page.type("kubectl get pods -n kube-system -l k8s-app=kube-proxy -o name").split()
    assert pods == page.type("cat proxies").split()
    assert pods == ["pod/kube-proxy-d4csq", "pod/kube-proxy-hz9q5", "pod/kube-proxy-vldp9"]


def test_the_stored_download_of_a_sandbox_replays_with_the_pods_of_kube_proxy() -> None:
    replayed = replay(read_journal(STORED / "0.5.0/sandbox.tab.json", None))
    assert len(re.findall("pod/kube-proxy-", replayed.terminal)) == 3
    assert "configmap/mine created" in replayed.terminal
    assert replayed.notes() == EARLIER_DOWNLOAD


def test_a_stored_download_with_storage_an_egress_policy_and_many_pods_has_the_same_objects() -> None:
    replayed = replay(read_journal(STORED / "0.6.0/claim-without-a-volume.tab.json", None))
    assert "standard (default)" in replayed.terminal
    assert 'deployment "many" successfully rolled out' in replayed.terminal
    assert re.search(r"persistentvolumeclaim/zdata +Bound +pvc-a85735dd-", replayed.terminal)
    assert re.search(r"unpushed +1/1 +Running", replayed.terminal)
    assert "<!DOCTYPE html>" in replayed.terminal
    assert not replayed.sheet["solved"]


def test_a_stored_download_replays_with_its_rate_limits_and_strict_images() -> None:
    """It counts the Pods of 60 replicas after half a second."""
    replayed = replay(read_journal(STORED / "0.7.0/sandbox.tab.json", None))
    assert "Pods: 41" in replayed.terminal
    assert "ImagePullBackOff" in replayed.terminal
    assert replayed.notes() == EARLIER_DOWNLOAD


def test_a_stored_exercise_keeps_the_terminal_of_the_download_that_it_was_opened_from(visit: Visit) -> None:
    """The download had two segments, and only a snapshot has the output of the first one."""
    kept = gzip.decompress((STORED / "0.7.0/no-database.kept.gz").read_bytes())
    shared = pack_step(STORED / "0.7.0/class-10/no-database/exercise.yaml")
    page = visit("exercise/no-database", kept, course="class-10", shared=shared)
    assert "configmap/first created" in page.screen
    assert page.type("kubectl get configmap first second -o name") == "configmap/first\nconfigmap/second"
    assert "502 Bad Gateway" in page.type("kubectl exec client -- wget -qO- http://api")


def test_a_tab_of_an_earlier_release_keeps_its_terminal_and_its_files_at_every_reload(visit: Visit) -> None:
    page = visit(kept=gzip.decompress((STORED / "0.5.0/sandbox.kept.gz").read_bytes()))
    assert "configmap/mine created" in page.screen
    assert "This work is from kubesim 0.7.0 or earlier, for Kubernetes v1.36." in page.screen
    again = visit(kept=page.tab.kept())
    assert again.screen.count("configmap/mine created") == 1
    assert "This work is from" not in again.screen
    assert "kube-proxy" in again.type("cat proxies")


def test_a_stored_download_keeps_its_undecided_goal_and_names_its_releases_if_the_replay_differs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    use_later_version(monkeypatch)
    journal = read_journal(STORED / "0.8.0/report.tab.json", STORED / "0.8.0/class-11")
    journal.segments[0].digest = journal.segments[0].build = "another"
    replayed = replay(journal)
    assert [goal["undecided"] for goal in replayed.sheet["goals"]] == [True]
    assert replayed.notes()[:2] == [OTHER_BUILD, f"the download is from {RELEASE_0_8}"]


def test_a_tab_that_continues_from_its_snapshot_keeps_its_undecided_goal_and_names_its_releases(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The Job's Pod has been deleted, so only the snapshot shows that its code was not run."""
    use_later_version(monkeypatch)
    monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    kept = gzip.decompress((STORED / "0.8.0/report.kept.gz").read_bytes())
    shared = pack_step(STORED / "0.8.0/class-11/report/exercise.yaml")
    page = visit("exercise/report", kept, course="class-11", shared=shared)
    assert f"This work is from {RELEASE_0_8}." in page.screen
    assert [goal["undecided"] for goal in page.ask("do/exercise")["goals"]] == [True]
