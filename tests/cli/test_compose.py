"""`kubesim compose convert`, as somebody with a Compose file uses it."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.cli.conftest import Call


def test_objects_go_to_standard_output_and_remarks_elsewhere(call: Call, tmp_path: Path) -> None:
    """Teaches: `kubesim compose convert FILE | kubectl apply -f -` works whatever there is to say."""
    (tmp_path / "compose.yaml").write_text("services: {web: {build: ., ports: ['80:80'], init: true, pids_limit: 5}}")
    code, out, err = call("compose", "convert", str(tmp_path / "compose.yaml"))
    assert code == 0
    assert [each["kind"] for each in yaml.safe_load_all(out)] == ["Deployment", "Service"]
    assert err.splitlines() == [
        "web: pids_limit is lost: it is a kubelet setting",
        f"web: its image is not built here: `docker build -t {tmp_path.name.replace('_', '-')}-web .`",
        "web: port 80 is not published on your machine: `kubectl port-forward service/web 8080:80`",
    ]


def test_the_file_of_the_current_folder_is_the_default(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Teaches: as with `docker compose`."""
    monkeypatch.chdir(tmp_path)
    assert call("compose", "convert") == (2, "", "Error: .: there is no compose.yaml and no docker-compose.yml here\n")
    (tmp_path / "docker-compose.yml").write_text("services: {web: {image: nginx}}")
    assert "name: web" in call("compose", "convert").out


def test_a_mistake_is_told_with_its_line_and_without_its_escape_sequences(call: Call, tmp_path: Path) -> None:
    """Teaches: text from a file cannot steer a terminal."""
    path = tmp_path / "compose.yaml"
    path.write_text('services:\n  web: {image: x, depends_on: ["\\e[2Jdb"]}')
    told = f'Error: {path}, line 2: services.web.depends_on: there is no service "^[[2Jdb"\n'
    assert call("compose", "convert", str(path)) == (2, "", told)
