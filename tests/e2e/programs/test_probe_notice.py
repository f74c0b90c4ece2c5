"""Which kubectl is warned about HTTP probes that always pass."""

import json
import sys
from pathlib import Path

import pytest

from kubesim.cli.shared.output import MINIKUBE_ENV
from tests.apiserver.test_omissions import probed
from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

NOTICE = "its HTTP probes always pass"
APPLY = ("apply", "--warnings-as-errors", "-f", "-")


def test_a_real_kubectl_gets_an_event_and_the_built_in_one_a_warning(unstarted: Served) -> None:
    unstarted.kubesim("start", "--nodes", "1")
    real = unstarted.try_("kubectl", *APPLY, stdin=json.dumps(probed("real")))
    assert (real.code, real.output.strip()) == (0, "deployment.apps/real created")
    kubesim = str(Path(sys.executable).with_name("kubesim"))
    built_in = unstarted.try_(kubesim, "kubectl", "--builtin", *APPLY, stdin=json.dumps(probed("built-in")))
    assert (built_in.code, NOTICE in built_in.output) == (0, True)
    unstarted.kubectl("rollout", "status", "deployment/real")
    unstarted.kubesim("pause")
    unstarted.kubesim("step", "5s")
    assert NOTICE in unstarted.kubectl("describe", "pod", "-l", "app=real")


def test_a_real_kubectl_is_warned_in_the_minikube_environment(unstarted: Served, tmp_path: Path) -> None:
    minikube = tmp_path / "minikube"
    minikube.symlink_to(Path(sys.executable).with_name("kubesim"))
    unstarted.environment[MINIKUBE_ENV] = str(tmp_path)
    unstarted.run(str(minikube), "start", "-p", "kubesim", "--port", "0")
    assert NOTICE in unstarted.try_("kubectl", "apply", "-f", "-", stdin=json.dumps(probed("web"))).output
