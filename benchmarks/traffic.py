"""The cost of a scenario's request: the lookup, kube-proxy's rules, the route and the container."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

from benchmarks.measure import Figure
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run

REPLICAS = 6
RATE = 500
BEGIN_SECONDS = 30  # The Pods are ready by then.


def traffic(seconds: int = 10) -> list[Figure]:
    """A client on a node sends requests to a Service."""
    cpu_seconds_with_traffic(1)  # The first run imports modules.
    # The difference of two runs leaves out the start of the cluster.
    cost = cpu_seconds_with_traffic(seconds + 1) - cpu_seconds_with_traffic(1)
    return [Figure(f"a request to a Service with {REPLICAS} Pods", cost * 1000 / (RATE * seconds), "CPU ms")]


def cpu_seconds_with_traffic(seconds: int) -> float:
    end = BEGIN_SECONDS + seconds
    commands = [f"create deployment web --image=nginx --replicas={REPLICAS}", "expose deployment web --port=80"]
    users = {"name": "users", "to": "web", "rate": RATE, "at": BEGIN_SECONDS, "until": end, "failed": {"max": 0}}
    spec = {"title": "Traffic", "until": end + 1, "steps": [{"kubectl": commands}], "traffic": [users]}
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "traffic"}, "spec": spec}
    with TemporaryDirectory() as directory:
        file = Path(directory, "scenario.yaml")
        file.write_text(json.dumps(scenario), encoding="utf-8")
        loaded = load_scenario(file)
        began = process_time()
        assert run(lambda: run_scenario(loaded, lambda _: None)).ok
        return process_time() - began
