"""Profiles: their directory, lock and settings."""

import os
from pathlib import Path

import pytest

from kubesim.lessons.course import file_of
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.home import home_folder
from kubesim.serve.profiles.profile import Profile, Settings, all_profiles, existing_profile


def test_profile_directories_follow_the_xdg_specification(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert home_folder(None) == home / ".local" / "state" / "kubesim"
    monkeypatch.setenv("XDG_STATE_HOME", "/var/state")
    assert home_folder(None) == Path("/var/state/kubesim")
    monkeypatch.setenv("XDG_STATE_HOME", "relative")  # The specification: such a value is ignored.
    assert home_folder(None) == home / ".local" / "state" / "kubesim"
    assert home_folder(Path("/data")) == Path("/data")


@pytest.mark.parametrize("name", ["", "UPPER", "a/b", "..", "-a", "a" * 64, "a\n"])
def test_a_name_that_is_not_a_valid_directory_or_host_name_is_rejected(home: Path, name: str) -> None:
    with pytest.raises(ServiceError, match="is not a valid profile name"):
        Profile(home, name)


def test_settings_are_saved_and_loaded(profile: Profile) -> None:
    assert not profile.exists()
    assert profile.settings() == Settings()
    settings = Settings(nodes=("node-1", "gpu"), port=4321, speed=10.0, without=("scheduler",))
    profile.save(settings)
    assert profile.exists()
    assert profile.settings() == settings
    assert profile.folder.stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize(
    ("field", "file", "step"),
    [
        ("scenario", "scenarios/04-crash-loop/scenario.yaml", "lesson/crash-loop"),
        ("exercise", "exercises/02-service-without-an-answer/exercise.yaml", "exercise/service-without-an-answer"),
        ("exercise", "courses/practice/image.yaml", "practice/image"),
    ],
)
@pytest.mark.parametrize("installation", ["/venv/lib/python3.11/site-packages/kubesim/_", "/home/ada/clone/"])
def test_a_built_in_file_is_found_after_its_installation_has_moved(
    profile: Profile, installation: str, field: str, file: str, step: str
) -> None:
    stored = Settings(**{field: installation + file})
    current = Settings(**{field: str(file_of(step))})
    profile.save(stored)
    assert profile.settings() == current
    profile.save_exercise(stored)
    profile.begin_exercise()
    assert profile.settings() == current


@pytest.mark.parametrize(
    "file",
    [
        "/home/ada/kubesim/exercises/02-mine/exercise.yaml",
        "/venv/lib/python3.11/site-packages/kubesim/_exercises/99-removed/exercise.yaml",
    ],
)
def test_the_path_of_any_other_file_is_kept(profile: Profile, file: str) -> None:
    profile.save(Settings(exercise=file))
    assert profile.settings().exercise == file


def test_broken_settings_are_reported_and_can_still_be_deleted(profile: Profile) -> None:
    profile.save(Settings())
    profile.settings_file.write_text("{")
    with pytest.raises(ServiceError, match="kubesim delete -p lesson"):
        profile.settings()
    assert profile.readable_settings() == Settings()


def test_a_running_service_is_detected_by_its_lock(profile: Profile) -> None:
    assert profile.pid() is None
    lock = profile.lock()
    assert lock is not None
    profile.write_pid(4242)
    assert profile.pid() == 4242
    assert profile.lock() is None
    os.close(lock)
    assert profile.pid() is None


def test_a_stale_pid_is_cleaned_up_silently(profile: Profile) -> None:
    profile.make_folder()
    profile.pid_file.write_text(f"{os.getpid()}\n")
    assert profile.pid() is None
    assert not profile.pid_file.exists()


def test_the_error_for_an_unknown_profile_lists_the_existing_ones(home: Path) -> None:
    with pytest.raises(ServiceError, match='there is no profile "lesson"; `kubesim start` creates one'):
        existing_profile(home, "lesson")
    Profile(home, "other").save(Settings())
    with pytest.raises(ServiceError, match='there is no profile "lesson"; available: other'):
        existing_profile(home, "lesson")
    assert [profile.name for profile in all_profiles(home)] == ["other"]


def test_a_directory_with_other_files_does_not_become_a_profile(profile: Profile) -> None:
    profile.check_folder()
    profile.etcd_folder.mkdir(parents=True)
    (profile.etcd_folder / "notes.txt").touch()
    with pytest.raises(ServiceError, match="is not empty"):
        profile.check_folder()
    (profile.etcd_folder / "0.snap").touch()
    profile.check_folder()
