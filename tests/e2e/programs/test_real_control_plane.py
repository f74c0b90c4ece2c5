"""`kubesim component kubelet` on a real control plane, whose context is not that of a test cluster."""

import shlex
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tools.real_control_plane import CONTEXT, real_control_plane

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
GUIDE = Path(__file__).parents[3] / "docs" / "mixing-components.md"


def guide_command(kubeconfig: Path) -> list[str]:
    lines = GUIDE.read_text(encoding="utf-8").replace("\\\n", "").splitlines()
    (line,) = (each for each in lines if each.startswith("kubesim component kubelet"))
    return [{"FILE": str(kubeconfig), "CONTEXT": CONTEXT}.get(word, word) for word in shlex.split(line)[1:]]


@contextmanager
def running(*arguments: str) -> Iterator[None]:
    with subprocess.Popen([*KUBESIM, *arguments], stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


def test_a_kubelet_takes_real_work_only_with_the_recipe_of_the_guide(tmp_path: Path) -> None:
    with real_control_plane() as plane:
        access = f"--kubeconfig={plane.kubeconfig}"

        def kubectl(command: str) -> str:
            return subprocess.check_output(["kubectl", access, f"--cache-dir={tmp_path}", *command.split()], text=True)

        replay, kubelet = (
            subprocess.run([*KUBESIM, *command, access], capture_output=True, text=True, check=False, timeout=120)
            for command in (("replay", "node-failure"), ("component", "kubelet"))
        )
        assert (kubelet.returncode, kubelet.stderr) == (2, replay.stderr)
        assert f"--allow-context {CONTEXT}" in kubelet.stderr
        assert kubectl("get nodes -o name") == ""

        with running("component", "kubelet", access, f"--allow-context={CONTEXT}", "--node-name=tainted"):
            kubectl("wait node/tainted --for=create --timeout=120s")
            kubectl("wait node/tainted --for=condition=Ready --timeout=120s")
            assert "kubesim.dev/simulated" in kubectl("get node/tainted -o jsonpath={.spec.taints}")
            kubectl("run backup --image=busybox --restart=Never -- true")
            kubectl("wait pod/backup --for=condition=PodScheduled=False --timeout=120s")
            with running(*guide_command(plane.kubeconfig)):
                kubectl("wait pod/backup --for=jsonpath={.status.phase}=Succeeded --timeout=120s")
            assert kubectl("get pod/backup -o jsonpath={.spec.nodeName}").startswith("node-")
