"""The outcomes of an experiment for a site and for a link, and their cache."""

import gzip
import json
import shutil
from base64 import urlsafe_b64decode
from pathlib import Path

import msgspec
import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.outcomes import Outcome
from kubesim.sim.doubts import Doubt
from kubesim.site.builder.experiments import (
    all_outcomes,
    cached_outcomes,
    combinations_of,
    compute_outcome,
    page_data,
    version_of,
    warning_about,
)
from tests.serve.tiny_experiment import SCENARIO, store_outcome
from tests.serve.tiny_experiment import tiny as tiny

REJECTED = Outcome(rejection="invalid")


def test_a_link_has_all_outcomes_and_the_cache_gives_the_same_bytes(
    tiny: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.site.builder.experiments.WORKERS_MAX", 1)
    shared = CliRunner().invoke(kubesim, ["share", str(tiny)])
    assert shared.stderr.splitlines() == [f"running tiny: {done} of 3 combinations" for done in range(4)]
    content = gzip.decompress(urlsafe_b64decode(shared.stdout.strip().partition("&results=")[2] + "=="))
    data = json.loads(content)
    assert {key: each["results"][0]["value"] for key, each in data["outcomes"].items()} == {"0": 1, "1": 2, "2": 3}
    assert "strong" in str(data["experiment"]["conclusion"])
    assert msgspec.json.encode(page_data(load_scenario(tiny), all_outcomes(tiny, pytest.fail))) == content


def test_share_prints_the_error_if_every_combination_is_rejected(tiny: Path) -> None:
    for key in "012":
        store_outcome(tiny, key, REJECTED)
    shared = CliRunner().invoke(kubesim, ["share", str(tiny)])
    assert (shared.exit_code, shared.stdout) == (2, "")
    assert "Kubernetes rejects every combination of the settings: invalid" in shared.stderr


def test_a_preview_has_no_token_and_prints_each_warning_of_the_runs_once(tiny: Path) -> None:
    doubtful = Outcome(doubts=[Doubt("no requests", "send some")])
    for key, outcome in {"0": REJECTED, "1": doubtful, "2": doubtful}.items():
        store_outcome(tiny, key, outcome)
    shared = CliRunner().invoke(kubesim, ["share", str(tiny), "--site", "http://127.0.0.1:8036/?token=abc&start"])
    assert (shared.stdout.partition("#")[0], shared.stderr) == (
        "http://127.0.0.1:8036/",
        "Warning: no requests; send some\n",
    )


def test_share_names_the_combination_that_cannot_run(tiny: Path) -> None:
    tiny.write_text(SCENARIO.replace("at: 0s", "at: ${replicas}s").replace("until: 5s", "until: 2500ms"))
    shared = CliRunner().invoke(kubesim, ["share", str(tiny)])
    assert (shared.exit_code, shared.stdout) == (2, "")
    assert "cannot run with --set replicas=3: tiny/scenario.yaml, line 11" in shared.stderr


def test_only_missing_outcomes_are_computed(tiny: Path) -> None:
    store_outcome(tiny, "1", REJECTED)
    assert [each.rejection for each in all_outcomes(tiny).values()] == ["", "invalid", ""]


@pytest.mark.parametrize(("solved", "words"), [("", "no combination"), ("02", "the initial settings"), ("2", "")])
def test_an_experiment_with_nothing_to_find_gets_a_warning(tiny: Path, solved: str, words: str) -> None:
    warning = warning_about(load_scenario(tiny), {key: Outcome() if key in solved else REJECTED for key in "012"})
    assert warning.startswith(words) if words else not warning


def test_the_version_depends_on_the_files_but_not_on_their_place(tiny: Path, tmp_path: Path) -> None:
    assert version_of(shutil.copytree(tiny.parent, tmp_path / "copy") / tiny.name) == version_of(tiny)
    relevant = ["tiny/scenario.yaml", "tiny/web/pod.yaml"]
    for name in [*relevant, "tiny/.scenario.yaml.swp", "tiny/#scenario.yaml#", "tiny/__pycache__/a.pyc"]:
        before = version_of(tiny)
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("changed")
        assert (version_of(tiny) != before) == (name in relevant), name


def test_an_outcome_is_not_stored_if_a_file_has_changed_since_its_request(tiny: Path) -> None:
    combination = combinations_of(load_scenario(tiny))["0"]
    tiny.write_text(SCENARIO.replace("atLeast: 3", "atLeast: 1"))
    assert compute_outcome(combination).is_solution
    assert cached_outcomes([combination]) == {}


def test_the_version_covers_a_shared_file(tiny: Path, tmp_path: Path) -> None:
    (tmp_path / "team.yaml").write_text("apiVersion: v1\nkind: Namespace\nmetadata: {name: team}\n")
    tiny.write_text(SCENARIO.replace("  steps:\n", "  steps:\n    - {at: 0s, kubectl: apply -f ../team.yaml}\n"))
    combination = combinations_of(load_scenario(tiny))["0"]
    assert not compute_outcome(combination).rejection
    assert cached_outcomes([combination])
    (tmp_path / "team.yaml").write_text("apiVersion: v1\nkind: Namespace\nmetadata: {name: other}\n")
    assert combinations_of(load_scenario(tiny))["0"].version != combination.version


def test_the_version_covers_a_backup_file_that_the_experiment_reads(tiny: Path) -> None:
    tiny.write_text(SCENARIO.replace("  steps:\n", "  steps:\n    - kubectl: create configmap all --from-file=.\n"))
    before = version_of(tiny)
    tiny.with_name("data.swp").touch()
    assert version_of(tiny) != before


def test_an_edit_of_a_shared_file_that_a_number_selects_gives_no_stale_outcome(tiny: Path, tmp_path: Path) -> None:
    for number in "123":
        (tmp_path / f"{number}.yaml").write_text("apiVersion: v1\nkind: Namespace\nmetadata: {name: team}\n")
    tiny.write_text(SCENARIO.replace("  steps:\n", "  steps:\n    - kubectl: apply -f ../${replicas}.yaml\n"))
    compute_outcome(combinations_of(load_scenario(tiny))["1"])
    assert list(cached_outcomes(combinations_of(load_scenario(tiny)).values())) == ["1"]
    (tmp_path / "2.yaml").write_text("apiVersion: v1\nkind: Namespace\nmetadata: {name: other}\n")
    assert cached_outcomes(combinations_of(load_scenario(tiny)).values()) == {}


def test_an_outcome_is_not_stored_if_its_version_lacks_a_file_that_it_has_read(tiny: Path, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.lessons.course.shared_files._settings_of", lambda _: set())
    for number in (1, 2):
        (tiny.parents[1] / f"{number}.yaml").write_text("apiVersion: v1\nkind: Namespace\nmetadata: {name: team}\n")
    tiny.write_text(SCENARIO.replace("  steps:\n", "  steps:\n    - kubectl: apply -f ../${replicas}.yaml\n"))
    compute_outcome(combinations_of(load_scenario(tiny))["1"])
    assert cached_outcomes(combinations_of(load_scenario(tiny)).values()) == {}
