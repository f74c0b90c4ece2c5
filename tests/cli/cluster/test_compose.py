"""`kubesim compose convert` from the command line."""

from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest
import yaml

from kubesim.api.errors import TransportError
from kubesim.cli.cluster import compose_up
from kubesim.serve.errors import ServiceError
from tests.cli.conftest import Call


def test_objects_go_to_stdout_and_remarks_to_stderr(call: Call, tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text("services: {web: {build: ., ports: ['80:80'], init: true, pids_limit: 5}}")
    code, out, err = call("compose", "convert", str(tmp_path / "compose.yaml"))
    assert code == 0
    assert [each["kind"] for each in yaml.safe_load_all(out)] == ["Deployment", "Service"]
    assert err.splitlines() == [
        "web: pids_limit is lost: it is a kubelet setting",
        f"web: its image is not built here: `docker build -t {tmp_path.name.replace('_', '-')}-web .`",
        "web: port 80 is not published on your machine: `kubectl port-forward service/web 8080:80`",
    ]


def test_the_compose_file_in_the_current_directory_is_the_default(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert call("compose", "convert") == (2, "", "Error: .: there is no compose.yaml and no docker-compose.yml here\n")
    (tmp_path / "docker-compose.yml").write_text("services: {web: {image: nginx}}")
    assert "name: web" in call("compose", "convert").out


def test_an_error_has_its_line_and_no_escape_sequences(call: Call, tmp_path: Path) -> None:
    path = tmp_path / "compose.yaml"
    path.write_text('services:\n  web: {image: x, depends_on: ["\\e[2Jdb"]}')
    told = f'Error: {path}, line 2: services.web.depends_on: there is no service "^[[2Jdb"\n'
    assert call("compose", "convert", str(path)) == (2, "", told)


def test_up_reports_a_stopped_api_server(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("own_kubeconfig", "load", "access_of", "HttpTransport"):
        monkeypatch.setattr(compose_up, name, lambda _: AsyncMock())
    monkeypatch.setattr(compose_up, "bring_up", Mock(side_effect=TransportError("refused", definite=True)))
    with pytest.raises(ServiceError, match="refused"):
        compose_up.run(Mock(), Mock())
