"""What the dashboard's shell still has after a profile's cluster was reset or replaced."""

from base64 import b64decode
from io import BytesIO
from zipfile import ZipFile

import msgspec
import pytest

from kubesim.serve.courses.course import settings_for
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import CourseStep, Settings
from tests.serve.daemon.service import serve
from tests.serve.daemon.test_restart import PLAIN, SLOW_START, begin, output_of, try_lesson


def open_step(profile, step):
    if step.startswith("lesson/"):
        return try_lesson(profile, step.removeprefix("lesson/"), 1)
    profile.save_exercise(settings_for(step, Settings(exercise_files=str(profile.folder))) if step else PLAIN)
    return profile.begin_exercise()


def test_each_kind_of_step_has_its_files_after_the_others(profile):
    steps = ["exercise/who-eats-the-memory", "practice/pod", "lesson/scale-up-and-down", ""]
    for step in steps:
        open_step(profile, step)
        output_of(profile, f"mkdir mine && echo in {step} > mine/.note")
    for step in steps:
        open_step(profile, step)
        assert output_of(profile, "cat mine/.note") == f"in {step}".strip()


def test_two_courses_have_separate_files_for_steps_with_the_same_name(profile):
    files = set()
    for name in ("one", "two"):
        profile.save(Settings(course=CourseStep("/course", name, "exercise/a")))
        files.add(profile.home_file())
    assert len(files) == 2


def test_a_kept_answer_counts_without_a_page_and_can_be_downloaded(profile):
    async def check(running):
        assert (await running.ask("GET exercise"))["solved"]
        return (await running.ask("POST terminal/zip", name="memory"))["archive"]

    open_step(profile, "exercise/who-eats-the-memory")
    output_of(profile, "echo greeter > hungry.txt")
    profile.begin_exercise()
    profile.begin_exercise()  # As after a failed start.
    with ZipFile(BytesIO(b64decode(serve(profile, check)))) as archive:
        assert {name: archive.read(name) for name in archive.namelist()} == {"memory/hungry.txt": b"greeter\n"}


def test_a_new_cluster_replaces_only_the_provided_files_that_were_not_edited(profile, tmp_path):
    async def look(running):
        assert "edited has your earlier changes" in (await running.ask("POST terminal"))["text"]
        return await running.type("cat edited deleted untouched; grep -c mine .kube/config .kube/config.1.bak")

    file = tmp_path / "slow" / "exercise.yaml"
    file.parent.mkdir()
    file.write_text(SLOW_START + "  gives: {edited: 'old ', deleted: 'old ', untouched: 'old '}\n")
    begin(profile, file)
    output_of(profile, "echo mine > edited; rm deleted; kubectl config set-context --current --namespace=mine")
    file.write_text(file.read_text().replace("'old '", "'new '"))
    begin(profile, file)
    assert serve(profile, look) == "mine\nnew new .kube/config:0\n.kube/config.1.bak:1"


def test_a_cluster_is_not_replaced_if_its_files_cannot_be_kept(profile):
    open_step(profile, "")
    output_of(profile, "echo mine > note")
    (profile.folder / "homes").touch()
    with pytest.raises(ServiceError, match="your files cannot be saved"):
        profile.begin_exercise()
    assert output_of(profile, "cat note") == "mine"


def test_the_files_of_a_checkpoint_from_an_earlier_release_are_kept(profile):
    open_step(profile, "")
    output_of(profile, "echo mine > note")
    checkpoint = msgspec.msgpack.decode(profile.checkpoint_file.read_bytes())
    del checkpoint["shell"]["unchanged"]
    profile.checkpoint_file.write_bytes(msgspec.msgpack.encode(checkpoint))
    profile.begin_exercise()
    assert output_of(profile, "cat note") == "mine"
