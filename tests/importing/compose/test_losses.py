"""Every key of a Compose file is either converted or reported."""

import re
from pathlib import Path
from typing import get_args

import pytest
import yaml

from kubesim.importing.compose import ComposeError, convert
from kubesim.importing.compose.objects.losses import children
from kubesim.importing.compose.schema import Project
from kubesim.importing.compose.schema.part import Part

EVERY_KEY = Path(__file__).with_name("every_key.yaml").read_text()
# Applied while the files are loaded, which test_project.py checks. `version` is obsolete, and Compose ignores it too.
LOADER_KEYS = r"version|name|include.*|services\.(extends.*|profiles|depends_on\.required|env_file\.required)"
NOT_IN_THE_SPECIFICATION = r"services\.expose\.(published|host_ip|app_protocol|name)"


@pytest.fixture
def project(load, tmp_path):
    (tmp_path / "values.env").write_text('QUOTED="text"\n')
    return load(EVERY_KEY, VALUE="text")


def schema_keys(annotation, prefix=""):
    if isinstance(annotation, type) and issubclass(annotation, Part):
        for name, field in annotation.model_fields.items():
            yield prefix + name
            yield from schema_keys(field.annotation, f"{prefix}{name}.")
    for argument in get_args(annotation):
        yield from schema_keys(argument, prefix)


def keys_in(part, prefix=""):
    """Each key that is set: its path, the mapping that has it, and its name there."""
    for name in sorted(part.model_fields_set):
        yield prefix + name, part, name
        for child in children(getattr(part, name)):
            yield from keys_in(child, f"{prefix}{name}.")


def test_the_example_has_every_key_of_the_schema(project):
    """A key that is added to the schema must also be covered by the next test."""
    missing = set(schema_keys(Project)) - {key for key, _, _ in keys_in(project.project)}
    assert [key for key in sorted(missing) if not re.fullmatch(f"{LOADER_KEYS}|{NOT_IN_THE_SPECIFICATION}", key)] == []


def test_every_key_is_converted_or_reported(project):
    """For each workload kind, a note names the key or its parent, or the result differs without the key."""
    complete = convert(project)
    silent = []
    for owner, root in [("", project.project.model_copy(update={"services": {}})), *project.services.items()]:
        reported = [note.partition(" is lost")[0] for note in complete.notes.get(owner, ())]
        for key, part, name in keys_in(root):
            field = type(part).model_fields[name]
            value = getattr(part, name)
            default = field.get_default(call_default_factory=True)
            if field.is_required() or value == default or any(f"{key}.".startswith(f"{each}.") for each in reported):
                continue
            if not children(value) and convert_with(project, part, name, default) == complete:
                silent.append(f"{owner}: {key}")
    assert not silent, ", ".join(silent)


def convert_with(project, part, name, value):
    """The conversion while one key has another value; None if the project is then invalid."""
    original = getattr(part, name)
    vars(part)[name] = value  # The models are frozen, and loading the file again for each key is slow.
    try:
        return convert(project)
    except ComposeError, OSError, KeyError:
        return None
    finally:
        vars(part)[name] = original


@pytest.mark.parametrize(
    ("service", "note"),
    [
        ("volumes: ['/etc/a:/a:ro,z']", "volumes.bind is lost"),
        ("tmpfs: ['/run:size=1m']", '/run: the tmpfs options "size=1m" are lost'),
        ("group_add: [audio]", 'group_add "audio" is lost'),
        ("pull_policy: daily", 'pull_policy "daily" is lost'),
        ("entrypoint: []", "the empty entrypoint is lost"),
        ("restart: on-failure, expose: [80]", 'the restart policy "on-failure" is lost'),
        ("deploy: {mode: global-job}", 'deploy.mode "global-job" is lost'),
        ("healthcheck: {interval: 1s}", "healthcheck is lost"),
        ("platform: linux/arm/v7", 'the platform variant "v7" is lost'),
        ("depends_on: [db]", "it does not wait for db"),
        ("container_name: my_web", 'the name "my_web" is now "my-web"'),
        ("container_name: 1st", 'the DNS name "1st" is lost'),
        ("hostname: db", 'the DNS name "db" is lost'),
    ],
)
def test_a_value_that_cannot_be_converted_is_reported(converted, service, note):
    _, notes = converted(f"services: {{web: {{image: a, {service}}}, db: {{image: a}}}}")
    assert note in "\n".join(notes["web"])


def test_names_ports_and_build_options_are_kept(load, tmp_path):
    (tmp_path / "web").mkdir()
    (tmp_path / "web" / "Dev").write_text("FROM a AS base\nEXPOSE 81\nFROM base AS small\nFROM small\nEXPOSE 82\n")
    services = {
        "left": {"image": "left", "build": {"context": "web", "dockerfile": "Dev", "target": "small"}},
        "right": {"image": "nginx", "hostname": "right", "container_name": "front", "ports": ["8080:80", "80:81"]},
    }
    conversion = convert(load(yaml.safe_dump({"services": services})))
    objects = {f"{each['kind']}/{each['metadata']['name']}": each["spec"] for each in conversion.objects}
    assert "`docker build -t left -f ./web/Dev --target small ./web`" in conversion.notes["left"][0]
    assert objects["Service/left"]["ports"] == [{"port": 81}]
    assert objects["Deployment/right"]["template"]["spec"]["hostname"] == "right"
    assert objects["Service/front"]["selector"] == {"app": "right"}
    assert [command for _, command in conversion.port_forwards] == [
        "kubectl port-forward service/right 8080:80",
        "kubectl port-forward service/right 8081:81",
    ]
