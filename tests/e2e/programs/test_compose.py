"""The Compose file of the first class, on a served cluster and with the unmodified kubectl."""

import sys
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

FILE = Path(__file__).parents[3] / "examples" / "compose" / "docker-compose.yml"


def test_a_compose_file_starts_a_cluster_and_comes_up_on_it(unstarted: Served) -> None:
    printed = unstarted.kubesim("compose", "up", str(FILE), seconds=200)
    assert "frontend is ready\n" in printed
    assert "to reach frontend: kubectl port-forward service/frontend 3000\n" in printed
    command = (sys.executable, "-m", "kubesim.cli.main", "compose", "convert", str(FILE))
    objects = unstarted.run("sh", "-c", f"{' '.join(command)} 2>/dev/null")
    applied = unstarted.kubectl("apply", "-f", "-", stdin=objects).splitlines()
    assert len(applied) == 9
    assert [line for line in applied if not line.endswith(" unchanged")] == [
        "secret/backend configured",  # kubectl compares stringData with data.
        "secret/db configured",
    ]
    answer = unstarted.kubectl("exec", "deployment/frontend", "--", "wget", "-qO-", "http://backend:5000")
    assert sorted(line[:8] for line in answer.splitlines()) == ["backend-", "kubesim:"]
