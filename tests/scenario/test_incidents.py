"""Whole scenarios: traffic during faults of the control plane, and the manual's example of a webhook."""

import json
import re
from pathlib import Path

import pytest

from kubesim.cli.main import main

HEAD = "apiVersion: kubesim.dev/v1alpha1\nkind: Scenario\nmetadata: {name: test}\nspec:\n  title: Test\n  until: 2m\n"
MANUAL = Path(__file__).parents[2] / "docs/reference/containers.md"
SERVERS = ("apiserver-0", "apiserver-1", "apiserver-2")


def run_scenario(directory, spec):
    (directory / "scenario.yaml").write_text(HEAD + re.sub(r"(?m)^", "  ", spec))
    with pytest.raises(SystemExit) as ended:
        main(["run", str(directory)])
    assert ended.value.code == 0


@pytest.mark.parametrize(
    ("servers", "faults"),
    [
        (3, [{"slow": [name, "*"], "latency": 40} for name in SERVERS]),
        (3, [{"crash": name} for name in SERVERS[:2]]),
        (1, [{"slow": ["apiserver", "*"], "latency": 40}]),
        (1, [{"drop": ["apiserver", "*"], "probability": 0.9}]),
        (1, [{"stop": "etcd-0"}]),
    ],
)
@pytest.mark.parametrize("first_request", [20, 31])
def test_coredns_answers_during_a_fault_of_the_control_plane(tmp_path, servers, faults, first_request):
    spec = f"""cluster: {{apiservers: {servers}, addons: [dns]}}
steps:
  - kubectl: [create deployment web --image=nginx:1.27 --replicas=3, expose deployment web --port=80]
  - {{at: 30s, fault: {json.dumps(faults)}}}
traffic: [{{name: users, to: web, at: {first_request}, until: 60, rate: 1, failed: {{max: 0}}}}]"""
    run_scenario(tmp_path, spec)


def test_the_webhook_of_the_manual_works(tmp_path, capsys):
    section = MANUAL.read_text(encoding="utf-8").partition("### A working webhook")[2]
    configuration, steps = re.findall(r"(?s)```yaml\n(.*?)```", section)[:2]
    (tmp_path / "webhook.yaml").write_text(configuration)
    run_scenario(tmp_path, steps)
    assert "configmap/checked created" in capsys.readouterr().out
