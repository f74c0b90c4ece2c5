"""The service of an exercise is reset without starting a new process."""

from pathlib import Path

from kubesim.lessons.exercise import exercises
from kubesim.serve.control.client import ask
from kubesim.serve.courses.exercise import read_exercise
from kubesim.serve.courses.exercise_cluster import renew, settings_of
from kubesim.serve.profiles import daemon
from kubesim.serve.profiles.profile import Profile


def test_another_exercise_replaces_the_first_in_the_same_process(tmp_path: Path) -> None:
    profile = Profile(tmp_path, "exercise")
    assert not daemon.reset_exercise_cluster(profile)
    try:
        seen = []
        for name in ("service-without-an-answer", "impatient-probe"):
            exercise = read_exercise(exercises()[name])
            assert renew(profile, exercise, settings_of(exercise, tmp_path, seed=7)) == []
            seen.append((profile.pid(), profile.settings().port, ask(profile, "GET", "exercise")["title"]))
        (first, port, title), (second, same_port, other_title) = seen
        assert (first, port) == (second, same_port)
        assert title != other_title
        assert daemon.reset_exercise_cluster(profile)
        assert profile.pid() == first
    finally:
        daemon.stop(profile)
    assert not daemon.reset_exercise_cluster(profile)
