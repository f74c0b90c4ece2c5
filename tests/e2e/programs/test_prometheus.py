"""A real Prometheus scrapes a served cluster, and the queries of the usual dashboards find data."""

import base64
import json
import subprocess
import time
import urllib.parse
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import SECONDS_MAX, Served

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]

Ask = Callable[[str], list[Any]]
KUBELET = "/api/v1/nodes/node-1/proxy/metrics"
JOBS = {
    "apiserver": "/metrics",
    "kubelet": KUBELET,
    "cadvisor": f"{KUBELET}/cadvisor",
    "resource": f"{KUBELET}/resource",
}
# What the dashboards of each component draw.
QUERIES = {
    "apiserver": (
        'sum by (verb, code) (rate(apiserver_request_total{verb=~"POST|PUT|PATCH|DELETE"}[10s])) > 0',
        "histogram_quantile(0.99, sum by (le, resource) (rate(apiserver_request_duration_seconds_bucket[10s])))",
        'sum(rate(apiserver_request_sli_duration_seconds_bucket{verb=~"LIST|GET", scope="resource", le="1"}[10s])) > 0',
        "rate(process_cpu_seconds_total[10s]) > 0",
        "process_resident_memory_bytes > 0",
        "sum by (verb) (apiserver_longrunning_requests)",
        'apiserver_storage_objects{resource="pods"} > 0',
    ),
    "controller manager": (
        'sum by (name) (rate(workqueue_adds_total{name="deployment"}[10s])) > 0',
        "sum by (name) (workqueue_depth)",
        "histogram_quantile(0.99, sum by (name, le) (rate(workqueue_queue_duration_seconds_bucket[10s]))) >= 0",
    ),
    "scheduler": (
        'sum(rate(scheduler_schedule_attempts_total{result="scheduled"}[10s])) > 0',
        "histogram_quantile(0.99, sum by (le) (rate(scheduler_scheduling_attempt_duration_seconds_bucket[10s])))",
        'scheduler_pending_pods{queue="unschedulable"}',
    ),
    "kubelet": ("sum(kubelet_node_name) == 1", "sum(kubelet_running_pods) > 0", "sum(kubelet_running_containers) > 0"),
    "compute resources": (
        'sum by (namespace, pod) (rate(container_cpu_usage_seconds_total{image!="", container!=""}[10s])) > 0',
        'sum by (pod) (container_memory_working_set_bytes{job="cadvisor", container!=""}) > 0',
        'pod_memory_working_set_bytes{namespace="default"} > 0',
        "rate(node_cpu_usage_seconds_total[10s]) > 0",
    ),
}


@pytest.fixture
def prometheus(served: Served, tmp_path: Path, unused_ports: int) -> Iterator[Ask]:
    """Asks a Prometheus that scrapes the cluster."""
    config = json.loads(served.kubectl("config", "view", "--raw", "-o", "json"))
    user, server = config["users"][0]["user"], config["clusters"][0]["cluster"]["server"]
    tls: dict[str, Any] = {"insecure_skip_verify": True}
    for name in ("cert", "key"):
        (tmp_path / name).write_bytes(base64.b64decode(user[f"client-{name.replace('cert', 'certificate')}-data"]))
        tls[f"{name}_file"] = str(tmp_path / name)
    access = {"scheme": "https", "tls_config": tls, "static_configs": [{"targets": [server.removeprefix("https://")]}]}
    jobs = [{"job_name": name, "metrics_path": path, **access} for name, path in JOBS.items()]
    file = tmp_path / "prometheus.yml"
    file.write_text(json.dumps({"global": {"scrape_interval": "1s"}, "scrape_configs": jobs}))
    address = f"127.0.0.1:{unused_ports}"
    command = ("prometheus", f"--config.file={file}", f"--storage.tsdb.path={tmp_path / 'data'}",
               f"--web.listen-address={address}", "--log.level=error")  # fmt: skip

    def ask(query: str) -> list[Any]:
        url = f"http://{address}/api/v1/query?query={urllib.parse.quote(query)}"
        done = served.try_("curl", "-s", url)
        return list(json.loads(done.output)["data"]["result"]) if done.code == 0 and "data" in done.output else []

    with subprocess.Popen(command) as process:
        try:
            yield ask
        finally:
            process.terminate()
            process.wait(SECONDS_MAX)


def test_dashboards_show_data(served: Served, prometheus: Ask) -> None:
    deadline = time.monotonic() + SECONDS_MAX
    missing = {query: component for component, queries in QUERIES.items() for query in queries}
    number = 0
    while missing:
        assert time.monotonic() < deadline, f"no data for {missing}"
        number += 1
        served.kubectl("create", "deployment", f"web-{number}", "--image=nginx", "--replicas=2")
        served.kubectl("get", "deployment", f"web-{number}")  # Components read from caches, and only rarely get.
        missing = {query: component for query, component in missing.items() if not prometheus(query)}
