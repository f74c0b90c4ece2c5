"""`kubesim watch` while kubectl works on the same cluster."""

import json
import signal
import subprocess
import sys

import pytest

from tests.e2e.conftest import SECONDS_MAX, Served

pytestmark = pytest.mark.e2e


def test_watch_shows_the_effects_of_kubectl_commands(served: Served) -> None:
    command = [sys.executable, "-m", "kubesim.cli.main", "watch", "--output", "json"]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    told: list[str] = []
    with subprocess.Popen(command, env=served.environment, text=True, **pipes) as watch:
        assert watch.stdout is not None
        assert watch.stderr is not None
        try:
            assert watch.stderr.readline().startswith("Watching")
            served.kubectl("create", "deployment", "watched", "--image=nginx")
            while not told or "Running and ready" not in told[-1]:
                line = json.loads(watch.stdout.readline())
                told.append(f"{line['actor'].partition('/')[0]}: {line['text']}")
            watch.send_signal(signal.SIGINT)
            assert watch.wait(SECONDS_MAX) == 130
        finally:
            watch.kill()
    assert told[0] == "kubectl: Deployment watched is created with 1 replica"
    assert [each.partition(":")[0] for each in told[1:4]] == [
        "deployment-controller", "replicaset-controller", "scheduler",
    ]  # fmt: skip
    assert "Deployment watched was created because you requested it with kubectl." in served.kubesim(
        "why", "watched", "--verbose"
    )
