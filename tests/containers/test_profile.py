"""Where a container's behaviour comes from."""

import msgspec
import pytest

from kubesim.api.quantity import value
from kubesim.api.views import Container
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.entrypoint import MainProcess
from kubesim.containers.known_images import known_image
from kubesim.containers.prediction import StartContext
from kubesim.containers.profile import HOLLOW, PLAUSIBLE, BehaviourError, annotated_behaviours, behaviour_of


def test_well_known_images_have_a_default_behavior() -> None:
    assert PLAUSIBLE.behaviour("postgres:16", (), ()).ready_after_seconds > 1
    assert PLAUSIBLE.behaviour("busybox", (), ()).run_seconds == 0.0
    assert PLAUSIBLE.behaviour("example.com/team/unheard-of:1", (), ()) == Behaviour(cpu_milli=1)


def test_a_behavior_from_the_scenario_overrides_the_built_in_one() -> None:
    slow = Behaviour(start_seconds=9.0)
    for name in ("nginx:1.27", "docker.io/library/nginx", "nginx"):
        profile = msgspec.structs.replace(PLAUSIBLE, behaviours={name: slow})
        assert profile.behaviour("nginx:1.27", ("sleep", "1"), ()) is slow
        assert profile.behaviour("httpd", (), ()) is not slow


def test_hollow_containers_keep_running_regardless_of_their_command() -> None:
    behaviour = HOLLOW.behaviour("busybox", ("false",), ())
    assert behaviour.run_seconds is None
    assert (behaviour.stop_seconds or 0) < 1


def test_the_behavior_annotation_applies_to_all_containers_or_to_each() -> None:
    assert annotated_behaviours('{"runSeconds": 5, "exitCode": 2}') == {"": Behaviour(run_seconds=5, exit_code=2)}
    each = annotated_behaviours('{"web": {"readyAfterSeconds": 3}, "": {"exitCode": 1}}')
    assert each == {"web": Behaviour(ready_after_seconds=3), "": Behaviour(exit_code=1)}


@pytest.mark.parametrize("text", ["nonsense", "[]", '{"runSecond": 5}', '{"exitCode": "x"}', '{"web": {"a": 1}}'])
def test_an_invalid_behavior_annotation_is_reported(text: str) -> None:
    with pytest.raises(BehaviourError, match=r"annotation kubesim\.dev/behavior: "):
        annotated_behaviours(text)


def test_failures_makes_only_the_first_starts_fail() -> None:
    flaky = Behaviour(run_seconds=1, exit_code=1, failures=2)
    assert [flaky.exits_by_itself(attempt) for attempt in range(4)] == [True, True, False, False]


def test_a_misspelled_field_is_reported_with_a_suggestion() -> None:
    with pytest.raises(BehaviourError, match=r'unknown field "runSecond"; did you mean "runSeconds"\?'):
        annotated_behaviours('{"runSecond": 5}')
    with pytest.raises(BehaviourError, match="an exit code must be between 0 and 255"):
        annotated_behaviours('{"exitCode": 300}')
    with pytest.raises(BehaviourError, match="runSeconds must not be negative"):
        annotated_behaviours('{"runSeconds": -1}')


@pytest.mark.parametrize(
    ("image", "variables", "limit", "fits"),
    [
        ("cassandra:4", {"MAX_HEAP_SIZE": "512M"}, "1Gi", True),
        ("elasticsearch:8.15.0", {"ES_JAVA_OPTS": "-Xms512m -Xmx512m"}, "1Gi", True),
        ("elasticsearch:8.15.0", {"ES_JAVA_OPTS": "-Xms2g -Xmx2g"}, "1Gi", False),
        ("elasticsearch:8.15.0", {}, "1Gi", True),
        ("elasticsearch:8.15.0", {}, "128Mi", False),
        ("jenkins/jenkins:lts", {"JAVA_OPTS": "-Xmx256m"}, "512Mi", True),
    ],
)
def test_a_java_heap_follows_its_options_or_the_memory_limit(
    image: str, variables: dict[str, str], limit: str, fits: bool
) -> None:
    resources = {"limits": {"memory": limit}}
    spec = msgspec.convert({"name": "c", "image": image, "resources": resources}, Container)
    behaviour = behaviour_of(spec, MainProcess(known_image(image)), PLAUSIBLE, StartContext(variables))
    assert (behaviour.memory_bytes <= value(limit)) is fits


def test_the_annotation_accepts_the_documented_fields() -> None:
    documented = """{"readyAfter": "1m", "memory": "1Ki", "ignoresSigterm": true, "needs": [{"service": "db"}],
                     "log": [{"text": "x", "every": "2s", "stderr": true}], "usage": [{"after": 5, "cpu": 1}]}"""
    released = """{"readyAfterSeconds": 60, "memoryBytes": 1024, "stopSeconds": null, "dependsOn": [{"service": "db"}],
                   "log": [{"text": "x", "everySeconds": 2, "stream": 2}],
                   "usage": [{"afterSeconds": 5, "cpuMilli": 1000}]}"""
    assert annotated_behaviours(documented) == annotated_behaviours(released)
    assert annotated_behaviours('{"web": {"runsFor": "5s"}}') == {"web": Behaviour(run_seconds=5)}
    assert list(annotated_behaviours('{"image": {"ports": [80]}}')) == [""]
    with pytest.raises(BehaviourError, match="readyAfter: expected a duration"):
        annotated_behaviours('{"readyAfter": "soon"}')
