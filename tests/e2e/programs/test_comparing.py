"""`compare`, `import` and `what-if`, with a served cluster in the role of an external cluster."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Served]:
    served = Served(tmp_path)
    try:
        yield served
    finally:
        for profile in json.loads(served.kubesim("list", "-o", "json")):
            served.kubesim("delete", "-p", profile["name"])


@pytest.mark.full("real-time")
def test_compare_runs_a_scenario_on_both_clusters_and_finds_no_differences(cluster: Served) -> None:
    cluster.kubesim("start", "-p", "demo")
    cluster.kubesim("speed", "5", "-p", "demo")
    page, runs = cluster.home / "report.html", cluster.home / "runs"
    options = ("scenario", "scale-up-and-down", "--context", "demo", "--keep", str(runs), "--report", str(page))
    done = cluster.try_(*KUBESIM, "compare", *options, "--tolerance", "6s", seconds=200)
    assert done.code == 0, done.output
    assert "✔ the cluster and kubesim agree." in done.output
    assert [path.name for path in sorted(runs.rglob("*.gz"))] == ["1.jsonl.gz", "1.jsonl.gz"]
    assert "cluster and kubesim agree." in page.read_text()


@pytest.mark.full("real-time")
def test_a_random_scenario_is_compared_and_a_missing_controller_is_found(cluster: Served) -> None:
    """The "real" cluster has no StatefulSet controller. The smallest scenario that shows it has one step."""
    cluster.kubesim("start", "-p", "demo", "--nodes", "1", "--without", "statefulset-controller")
    cluster.kubesim("speed", "10", "-p", "demo")
    kept = cluster.home / "differences"
    options = ("random", "2", "--seed", "6", "--context", "demo", "--keep", str(kept), "--tolerance", "30s")
    done = cluster.try_(*KUBESIM, "compare", *options, seconds=280)
    assert done.code == 1, done.output
    assert "seed 7:\n  kubectl apply -f manifests/db.yaml\n  ✘ step 0: number of controllerrevisions" in done.output
    assert "✘ 1 of 2 scenarios differ" in done.output
    assert cluster.try_(*KUBESIM, "run", str(kept / "random-7")).code == 1
    assert "kubesim-random" not in cluster.kubectl("get", "namespaces")


def test_import_and_what_if_do_not_change_a_live_cluster_or_copy_its_secrets(cluster: Served) -> None:
    cluster.kubesim("start", "-p", "demo")
    cluster.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    cluster.kubectl("create", "secret", "generic", "login", "--from-literal=password=hunter2")
    cluster.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
    folder = cluster.home / "copy"
    cluster.kubesim("import", "--context", "demo", "-o", str(folder))
    assert not [path for path in folder.rglob("*.yaml") if "hunter2" in path.read_text() or "login" in path.read_text()]
    before = cluster.kubectl("get", "pods", "-o", "wide", "--no-headers")
    for place in (("--on", str(folder)), ("-p", "demo"), ("--context", "demo")):
        told = json.loads(cluster.kubesim("what-if", "drain", "node-2", *place, "-o", "json"))
        assert told["ok"] is True
        assert {move["node"] for move in told["moves"]} == {"node-2"}
    assert [line.split()[0] for line in cluster.kubectl("get", "pods", "-o", "wide", "--no-headers").splitlines()] == [
        line.split()[0] for line in before.splitlines()
    ]
