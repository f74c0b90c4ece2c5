"""Reading a project: several files, `extends`, `include`, profiles, and everything that can be wrong."""

import pytest

from kubesim.cli.cluster.compose import convert_files
from kubesim.importing.compose import ComposeError, default_files, load_project


def test_a_later_file_overrides_an_earlier_one(load):
    """Mappings and lists are merged. Commands, and ports or volumes with the same target, are replaced."""
    first = """
services:
  web:
    image: nginx:1.26
    command: [nginx, -g, daemon off;]
    environment: [A=1, B=2]
    ports: ["8080:80"]
    volumes: ["./a:/data", "/cache"]
"""
    second = """
services:
  web:
    image: nginx:1.27
    command: sleep 1h
    environment: {B: 3, C: yes}
    ports: ["8080:80", "443:443"]
    volumes: ["logs:/data"]
volumes: {logs: }
"""
    web = load(first, second).services["web"]
    assert (web.image, web.command) == ("nginx:1.27", ["sleep", "1h"])
    assert web.environment == {"A": "1", "B": "3", "C": "yes"}
    assert [port.target for port in web.ports] == [80, 443]
    assert [(mount.type, mount.source, mount.target) for mount in web.volumes] == [
        ("volume", "logs", "/data"),
        ("volume", "", "/cache"),
    ]


def test_the_reset_and_override_tags_remove_or_replace_a_field(load):
    first = "services: {web: {image: nginx, ports: ['80:80'], expose: ['1', '2'], environment: {A: 1, B: 2}}}"
    second = "services: {web: {ports: !reset [], expose: !override ['3'], environment: {A: !reset null}}}"
    web = load(first, second).services["web"]
    assert (web.ports, [port.target for port in web.expose], web.environment) == ([], [3], {"B": "2"})


def test_a_service_can_extend_a_service_in_any_file(load, tmp_path):
    """Paths are relative to the file that contains them."""
    (tmp_path / "common").mkdir()
    (tmp_path / "common" / "base.yaml").write_text(
        "services:\n  base: {image: nginx, env_file: base.env, labels: {a: 1}}\n"
        "  more: {extends: base, labels: {b: 2}}\n"
    )
    web = load("services: {web: {extends: {file: common/base.yaml, service: more}, labels: {a: 3}}}").services["web"]
    assert (web.image, web.labels) == ("nginx", {"a": "3", "b": "2"})
    assert [file.path for file in web.env_file] == [str(tmp_path / "common" / "base.env")]


def test_services_that_extend_each_other_are_rejected(load, tmp_path):
    for name, other in (("a", "b"), ("b", "a")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "x.yaml").write_text(
            f"services: {{s: {{extends: {{file: ../{other}/x.yaml, service: s}}}}}}"
        )
    with pytest.raises(ComposeError, match='"s" extends itself'):
        load("services: {web: {extends: {file: a/x.yaml, service: s}}}")


def test_an_included_file_uses_its_own_env_file(load, tmp_path):
    (tmp_path / "db").mkdir()
    (tmp_path / "db" / ".env").write_text("TAG=16\n")
    (tmp_path / "db" / "compose.yaml").write_text("services: {db: {image: 'postgres:${TAG}'}}")
    project = load("include: [db/compose.yaml]\nservices: {web: {image: 'nginx:${TAG:-1}', depends_on: [db]}}")
    assert {name: service.image for name, service in project.services.items()} == {
        "web": "nginx:1",
        "db": "postgres:16",
    }


def test_only_services_of_chosen_profiles_run(load):
    text = "services: {web: {image: nginx}, debug: {image: busybox, profiles: [dev]}}"
    assert list(load(text).services) == ["web"]
    assert list(load(text, profiles=("dev",)).services) == ["web", "debug"]
    assert list(load(text, COMPOSE_PROFILES="dev").services) == ["web", "debug"]


def test_the_environment_overrides_the_env_file_of_the_project(load, tmp_path):
    (tmp_path / ".env").write_text("TAG=1\nNAME=web\n")
    text = "services: {web: {image: '$NAME:$TAG$NONE'}}"
    assert load(text).services["web"].image == "web:1"
    project = load(text, TAG="2")
    assert (project.services["web"].image, project.unset) == ("web:2", ["NONE"])


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("services:\n  web:\n    imgae: nginx",
         'line 3: services.web.imgae: there is no such field; did you mean "image"?'),
        ("services:\n  a: {image: x, depends_on: [b]}\n  b: {image: x, depends_on: [a]}",
         "line 2: services.a.depends_on: the services depend on each other in a cycle: a → b → a"),
        ("services:\n  a:\n    image: x\n    depends_on: [b]",
         'line 4: services.a.depends_on: there is no service "b"'),
        ("services:\n  a:\n    ports: []", "line 2: services.a: a service needs an image or a build section"),
        ("services:\n  a:\n    image: x\n    volumes: ['data:/data']",
         'line 4: services.a.volumes: "data" is not defined in the top-level volumes'),
        ("services:\n  a:\n    image: x\n    ports: ['80:x']",
         'line 4: services.a.ports: "80:x" is not a valid port; write "8080:80" '
         "to publish container port 80 on port 8080"),
        ("services:\n  a:\n    image: ${TAG:?which}", "line 3: services.a.image: the variable TAG is required: which"),
        ("services:\n  a: {extends: a}", 'line 2: services.a.extends: "a" extends itself'),
        ("services:\n  a: {image: x, secrets: [s]}\nsecrets:\n  s:\n    file: /no/file",
         "line 5: secrets.s.file: there is no file /no/file"),
        ("services:\n  a: {image: x, expose: [http]}",
         'line 2: services.a.expose: "http" is not a valid port; write "8080:80" '
         "to publish container port 80 on port 8080"),
        ("services:\n\ta: {}",
         "line 2: this is not valid YAML: this line is indented with a tab; YAML requires spaces"),
        ("services:\n  a: {image: x, profiles: [p]}", "line 1: services: there is no service to run; "
         "choose a profile: --compose-profile p"),
    ],
)  # fmt: skip
def test_an_error_is_one_sentence_with_a_line_number(load, text, told):
    with pytest.raises(ComposeError) as refused:
        load(text)
    assert str(refused.value).endswith(f"compose-0.yaml, {told}")


def test_all_mistakes_are_reported_at_once(load):
    with pytest.raises(ComposeError) as refused:
        load("services:\n  a:\n    image: x\n    scale: many\n    tty: 7\n  b:\n    port: 80")
    assert [line.partition("yaml, ")[2] for line in str(refused.value).splitlines()] == [
        "line 4: services.a.scale: expected a whole number, found 'many'",
        "line 5: services.a.tty: expected true or false, found 7",
        'line 7: services.b.port: there is no such field; did you mean "ports"?',
    ]


def test_the_compose_file_and_its_override_file_are_found_in_a_directory(tmp_path):
    with pytest.raises(ComposeError, match="there is no compose"):
        default_files(tmp_path)
    for name, text in (("docker-compose.yml", "image: nginx"), ("docker-compose.override.yml", "hostname: mine")):
        (tmp_path / name).write_text(f"services: {{web: {{{text}}}}}")
    web = load_project(default_files(tmp_path), {}).services["web"]
    assert (web.image, web.hostname) == ("nginx", "mine")


def test_an_override_keeps_the_build_context(load, tmp_path):
    services = load("services: {a: {build: app}, b: {build: {}}}", "services: {a: {build: {target: dev}}}").services
    assert [each.build.context for each in services.values()] == [str(tmp_path / "app"), str(tmp_path)]


def test_a_git_address_is_not_a_directory(load):
    assert load("services: {a: {build: 'git@example.com:a'}}").services["a"].build.context == "git@example.com:a"


def test_null_overrides_a_command_and_a_variable(load):
    first = "services: {a: {image: a, command: a, environment: {A: 1}}}"
    service = load(first, "services: {a: {command: null, environment: [A]}}").services["a"]
    assert (service.command, service.environment) == (None, {"A": None})


@pytest.mark.parametrize("override", ["# Nothing.", "services: {a: }", "services: {a: {deploy: }}"])
def test_an_override_can_be_empty(load, override):
    assert load("services: {a: {image: a}}", override).services["a"].image == "a"


@pytest.mark.parametrize("port", ["'53:53/UDP'", "'::1:53:53/udp'", "':53:53/udp'", "{target: 53, protocol: UDP}"])
def test_a_port_has_several_forms(load, port):
    [found] = load(f"services: {{a: {{image: a, ports: [{port}]}}}}").services["a"].ports
    assert (found.target, found.protocol) == (53, "udp")


@pytest.mark.parametrize(
    ("field", "message"),
    [
        ("environment: [A: b]", "write NAME=value"),
        ("ports: ['90-80']", "is not a valid range"),
        ("volumes: [{type: bind, target: /a}]", "a bind mount needs a source"),
        ("extra_hosts: [db]", "write HOST=ADDRESS"),
    ],
)
def test_a_value_that_compose_rejects_is_an_error(load, field, message):
    with pytest.raises(ComposeError, match=message):
        load(f"services: {{a: {{image: a, {field}}}}}")


def test_an_included_file_passes_on_its_variables_but_not_its_name(load, tmp_path):
    (tmp_path / "db").mkdir()
    (tmp_path / "db/.env").write_text("A=1")
    (tmp_path / "db/compose.yaml").write_text("name: other\nservices: {db: {image: a, environment: [A]}}")
    project = load("include: [db/compose.yaml]")
    assert (project.name, project.services["db"].environment) == (tmp_path.name, {"A": "1"})


def test_the_profile_option_overrides_the_variable(load):
    text = "services: {a: {image: a, profiles: [a]}, b: {image: a, profiles: [b]}}"
    assert list(load(text, COMPOSE_PROFILES="a, b").services) == ["a", "b"]
    assert list(load(text, profiles=["b"], COMPOSE_PROFILES="a").services) == ["b"]


def test_the_env_file_that_names_the_compose_file_also_sets_variables(tmp_path, monkeypatch):
    (tmp_path / ".env").write_text("COMPOSE_FILE=docker/compose.yaml\nWEB_TAG=2\n")
    (tmp_path / "docker").mkdir()
    (tmp_path / "docker/.env").write_text("WEB_IMAGE=shop\nWEB_TAG=1\n")
    (tmp_path / "docker/compose.yaml").write_text("services: {web: {image: '$WEB_IMAGE:$WEB_TAG'}}")
    monkeypatch.chdir(tmp_path)
    assert "image: shop:2" in convert_files((), (), ()).text()
