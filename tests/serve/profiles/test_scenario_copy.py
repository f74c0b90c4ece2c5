"""A profile finds its scenario or exercise after the directory has moved."""

import shutil
from pathlib import Path

import pytest

from kubesim.api.consent import TRUSTED, Consent
from kubesim.scenario import ScenarioError, find_scenario
from kubesim.serve.daemon.description import Description, describe_and_copy
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import scenario_copy
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.shared.test_trust import PLUGIN

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: First
  until: 10s
  cluster: {nodes: 1, schedulerConfig: config/scheduler.yaml}
  steps: [{kubectl: apply -f ../shared.yaml -f manifests}]
"""
SCHEDULER = """\
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles: [{plugins: {multiPoint: {enabled: [{name: "mine.py:Mine"}]}}}]
"""
CONFIG_MAP = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n"
FILES = {
    "mine/scenario.yaml": SCENARIO,
    "mine/lesson.md": "# Mine\n",
    "mine/manifests/a.yaml": CONFIG_MAP,
    "mine/config/scheduler.yaml": SCHEDULER,
    "mine/config/mine.py": PLUGIN,
    "mine/.git/config": "",
    "mine/.env": "",
    "shared.yaml": CONFIG_MAP,
    "private.yaml": CONFIG_MAP,
}


@pytest.fixture
def source(tmp_path: Path) -> Path:
    for name, text in FILES.items():
        (tmp_path / "source" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "source" / name).write_text(text)
    return tmp_path / "source"


@pytest.fixture
def profile(tmp_path: Path, source: Path) -> Profile:
    profile = Profile(tmp_path / "home")
    profile.save(Settings(scenario=str(source / "mine" / "scenario.yaml")))
    return profile


def start(profile: Profile, consent: Consent = TRUSTED) -> Description:
    profile.save(profile.settings())
    return describe_and_copy(profile.settings(), profile, consent)


def copied_names(profile: Profile) -> set[str]:
    return {file.name for file in (profile.folder / "scenario").rglob("*") if file.is_file() and file.suffix != ".pyc"}


def test_a_cluster_uses_the_original_again_when_it_returns(profile: Profile, source: Path) -> None:
    start(profile)
    moved = source.rename(source.with_name("moved"))
    start(profile)
    (moved / "mine" / "scenario.yaml").write_text(SCENARIO.replace("First", "Second"))
    moved.rename(source)
    assert start(profile).scenario.scenario.spec.title == "Second"


def test_a_cluster_starts_from_the_files_of_its_last_start(profile: Profile, source: Path) -> None:
    start(profile)
    (source / "mine" / "scenario.yaml").write_text(SCENARIO.replace("First", "Second"))
    start(profile)
    shutil.rmtree(source)
    assert [start(profile).scenario.scenario.spec.title for _ in range(2)] == ["Second", "Second"]
    assert copied_names(profile) == {"scenario.yaml", "lesson.md", "a.yaml", "scheduler.yaml", "mine.py", "shared.yaml"}


@pytest.mark.parametrize("limit", ["FILES_MAX", "BYTES_MAX"])
def test_only_the_inputs_of_a_large_directory_are_copied(
    profile: Profile, source: Path, monkeypatch: pytest.MonkeyPatch, limit: str
) -> None:
    monkeypatch.setattr(scenario_copy, limit, 2)
    start(profile)
    shutil.rmtree(source)
    assert start(profile).scenario.scenario.spec.title == "First"
    assert "lesson.md" not in copied_names(profile)


def test_a_data_directory_inside_the_scenario_is_not_copied(source: Path) -> None:
    profile = Profile(source / "mine" / "home")
    profile.save(Settings(scenario=str(source / "mine" / "scenario.yaml")))
    start(profile)
    assert "profile.json" not in copied_names(profile)


def test_a_refused_scenario_is_not_copied(profile: Profile, source: Path) -> None:
    def refuse(action: str, _subject: str) -> None:
        raise ScenarioError(action)

    with pytest.raises(ServiceError, match="runs Python"):
        start(profile, Consent(source, refuse))
    assert copied_names(profile) == set()


def test_an_edited_copy_of_a_built_in_scenario_is_not_replaced_by_the_original(profile: Profile, source: Path) -> None:
    built_in = find_scenario("crash-loop")
    file = shutil.copytree(built_in.parent, source / "scenarios" / built_in.parent.name) / built_in.name
    profile.save(Settings(scenario=str(file)))
    start(profile)
    shutil.rmtree(source)
    assert Path(profile.settings().scenario).is_relative_to(profile.folder)
    profile.save(Settings(scenario=str(built_in)))
    start(profile)
    assert copied_names(profile) == set()
