"""The images that `kubesim test app` reports, and the storage of an `--on` cluster."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.api import json_codec
from kubesim.cli.main import kubesim
from tests.testing.applications.test_examples import EXAMPLES
from tests.testing.applications.test_upgrade import DEPLOYMENT, HOOK, WEB

SMALL = ("--nodes=1", "--max-downtime=1h")
SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: cluster}
spec: {title: A cluster, cluster: %s, until: 30s, steps: [%s]}
"""


@pytest.fixture(autouse=True)
def in_temporary_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def written(name: str, text: str) -> str:
    Path(name).write_text(text, encoding="utf-8")
    return name


def findings(*arguments: str) -> list[dict]:
    command = ["test", "app", *arguments, "--depth=1", "-ojson"]
    result = CliRunner().invoke(kubesim, command, standalone_mode=False, catch_exceptions=False)
    found = json_codec.loads(result.stdout)["findings"]
    assert result.return_value == (1 if found else 0)
    return found


def web(image: str, name: str = "new.yaml") -> str:
    return written(name, WEB.replace("web:1", image))


@pytest.mark.parametrize(("image", "reason"), [("nginx:1.161", "no such tag"), ("ngnix:1.27", "misspells")])
def test_an_impossible_tag_or_a_typo_is_a_finding(image: str, reason: str) -> None:
    (finding,) = findings(web(image), *SMALL)
    assert (finding["kind"], finding["subject"]) == ("not-started", DEPLOYMENT)
    assert image in finding["cause"][0]
    assert reason in finding["cause"][0]


def test_a_placeholder_passes_and_so_does_any_image_without_strict_images() -> None:
    assert findings(web("controller:latest"), *SMALL) == []
    assert findings(web("nginx:1.161"), *SMALL, "--no-strict-images") == []


@pytest.mark.parametrize(("old", "count"), [("nginx:1.27", 1), ("nginx:1.160", 1), ("nginx:1.161", 0)])
def test_an_upgrade_to_a_missing_tag_is_one_finding(old: str, count: int) -> None:
    found = findings(web("nginx:1.161"), "--from", web(old, "old.yaml"), *SMALL)
    assert [each["subject"] for each in found] == [DEPLOYMENT] * count


def test_the_image_of_a_hook_that_runs_only_in_an_upgrade_is_checked() -> None:
    hook = HOOK.replace("pre-install,", "").replace("web:1", "busybox:v1")
    (finding,) = findings(written("new.yaml", WEB + hook), "--from", web("web:1", "old.yaml"), *SMALL)
    assert finding["summary"] == "New Pods of Job default/migrate cannot pull their image after the upgrade"


def test_an_image_that_the_cluster_describes_exists() -> None:
    cluster = written("on.yaml", SCENARIO % ("{nodes: 1, images: {'nginx:custom': {}}}", "{say: Empty.}"))
    assert findings(web("nginx:custom"), "--on", cluster, "--max-downtime=1h") == []


@pytest.mark.parametrize("section", ["{nodes: 3}", "{nodes: 3, defaultStorage: true}"])
def test_the_default_storage_of_a_scenario_hides_no_read_write_once_volume(section: str) -> None:
    cluster = written("on.yaml", SCENARIO % (section, "{say: Empty.}"))
    (finding,) = findings(str(EXAMPLES / "read-write-once/broken.yaml"), "--on", cluster)
    assert "access mode allows only one node" in " ".join(finding["cause"])


def test_the_workloads_of_a_scenario_keep_its_default_storage() -> None:
    written("app.yaml", (EXAMPLES / "read-write-once/broken.yaml").read_text(encoding="utf-8"))
    assert findings("--on", written("on.yaml", SCENARIO % ("{nodes: 1}", "{kubectl: apply -f app.yaml}"))) == []
