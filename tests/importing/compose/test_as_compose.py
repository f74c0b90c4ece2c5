"""File discovery and variable interpolation match Compose. tests/e2e runs the real Compose."""

from pathlib import Path

import pytest

from kubesim.importing.compose import default_files, load_project


def says(value: str) -> str:
    return f"services: {{web: {{image: nginx, hostname: '{value}'}}}}\n"


# The files, the environment, and the hostname that comes out in the folder My.Shop.
CASES = [
    ({"compose.yaml": says('${J:-{"a":1}}!')}, {"J": "x"}, "x!"),
    ({"compose.yaml": says('${J:-{"a":1}}!')}, {}, '{"a":1}!'),
    ({"compose.yaml": says("${O:-{}}")}, {"O": "x"}, "x"),
    ({"compose.yaml": says("${O:-{a}")}, {}, "{a"),
    ({"compose.yaml": says("no"), "a.yml": says("a"), "b.yml": says("b")}, {"COMPOSE_FILE": "a.yml:b.yml"}, "b"),
    ({"compose.yaml": says("no"), "a.yml": says("a"), ".env": "COMPOSE_FILE=a.yml"}, {}, "a"),
    ({"compose.yaml": says("${COMPOSE_PROJECT_NAME}-x")}, {}, "myshop-x"),
    ({"compose.yaml": "name: ${N}\n" + says("${COMPOSE_PROJECT_NAME}")}, {"N": "named"}, "named"),
    ({"compose.yaml": "name: no\n" + says("${COMPOSE_PROJECT_NAME}")}, {"COMPOSE_PROJECT_NAME": "given"}, "given"),
    ({"compose.yaml": says("no"), "docker-compose.override.yml": says("over")}, {}, "over"),
    ({"compose.yaml": says("no"), "compose.override.yaml": says("a"), "compose.override.yml": says("b")}, {}, "b"),
    ({"compose.yaml": says("no") + "---\n" + says("second")}, {}, "second"),
    ({"../compose.yaml": says("above")}, {}, "above"),
]


def written(folder: Path, files: dict[str, str]) -> Path:
    (folder := folder / "My.Shop").mkdir()
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder


@pytest.mark.parametrize(("files", "environment", "hostname"), CASES)
def test_a_project_is_read_as_compose_reads_it(
    tmp_path: Path, files: dict[str, str], environment: dict[str, str], hostname: str
) -> None:
    found = default_files(written(tmp_path, files), environment)
    assert load_project(found, environment).services["web"].hostname == hostname
