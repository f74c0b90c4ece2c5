"""Loads the files of a course's step in a process that cannot ask for consent. They may have changed at any time."""

from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from kubesim.api.consent import Consent
from kubesim.lessons.course import Catalog
from kubesim.lessons.course.catalog import course_directory
from kubesim.lessons.course.consent import granted_consent
from kubesim.lessons.course.versions import step_version
from kubesim.scenario import ScenarioError
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings


def step_consent(catalog: Catalog, step: str) -> Consent:
    """What the user has allowed a step to do. Raises ScenarioError for an unknown step or a refused link."""
    return granted_consent(catalog.file_of(step), catalog.directory, catalog.granted)


def current_version(catalog: Catalog, step: str) -> str:
    """The version of a step's files. Raises ScenarioError if it cannot be loaded."""
    return step_version(catalog.file_of(step), step_consent(catalog, step))


def cluster_consent(settings: Settings) -> Consent:
    """`step_consent` for the step of a cluster, which course.yaml may no longer list."""
    assert settings.course is not None, "the cluster belongs to a teacher's course"
    file = Path(settings.exercise or settings.scenario)
    return granted_consent(file, Path(settings.course.directory), settings.course.granted)


def checked_settings(settings: Settings) -> Settings:
    """Raises ServiceError if a cluster's step can no longer be loaded. A new cluster gets the step's version."""
    course = settings.course
    if course is None or not course.step:
        return settings
    settings = _with_current_file(settings)
    file = Path(settings.exercise or settings.scenario)
    subject = f"{course.step} of the course {course.name}"
    if not file.exists():
        advice = "restore it, or continue with `kubesim course start DIRECTORY --replace`"
        raise ServiceError(f"{subject} cannot be loaded: {file} no longer exists; {advice}")
    try:
        version = step_version(file, cluster_consent(settings))
    except ScenarioError as error:
        raise ServiceError(f"{subject} cannot be loaded:\n{error}") from None
    return replace(settings, course=replace(course, version=course.version or version))


def has_failed_to_start(settings: Settings) -> bool:
    """Whether the stopped cluster of a teacher's step was never served. Its version is stored when it is."""
    course = settings.course
    if course is None or course.version:
        return False
    return Path(settings.exercise or settings.scenario).parent.parent == Path(course.directory)


def _with_current_file(settings: Settings) -> Settings:
    """Finds a step's file again after its directory was renumbered, or its course was moved."""
    if settings.course and not Path(settings.exercise or settings.scenario).exists():
        with suppress(ScenarioError):  # The caller reports the missing file.
            if file := Catalog(Path(settings.course.directory)).own().get(settings.course.step):
                field = "exercise" if settings.exercise else "scenario"
                return replace(settings, **{field: str(file)})
    return settings


def is_edited(settings: Settings) -> bool:
    """Whether a cluster's step has changed since the cluster was created. Raises ServiceError if it is now invalid."""
    assert settings.course is not None, "the cluster belongs to a teacher's course"
    unversioned = replace(settings, course=replace(settings.course, version=""))
    return checked_settings(unversioned) != settings


def update_consent(profile: Profile, catalog: Catalog) -> None:
    """Replaces what was granted to a cluster's course before the student continues, and follows a moved course."""
    settings = profile.settings()
    if settings.course is None or settings.course.name != catalog.name:
        return
    directory = Path(settings.course.directory)
    if directory == catalog.directory or course_directory(directory) is None:
        course = replace(settings.course, directory=str(catalog.directory), granted=catalog.granted)
        profile.save(replace(settings, course=course))
