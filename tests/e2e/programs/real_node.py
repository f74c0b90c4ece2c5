"""A real kubelet, kube-proxy and containerd join a served cluster, with the files that `kubesim start` writes.

`make kubelet` runs this in tools/own_node.sh; pytest does not collect it otherwise. No registry is needed: the images
are made of this machine's static busybox.
"""

import hashlib
import io
import json
import os
import re
import shlex
import shutil
import subprocess
import tarfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served
from tests.e2e.programs.test_real_kubelet import running

pytestmark = pytest.mark.timeout(900)

PROGRAMS = ("kubelet", "kube-proxy", "kubectl", "containerd", "ctr", "runc", "busybox", "iptables", "curl")
CNI_FOLDERS = ("/opt/cni/bin", "/usr/lib/cni")
PAUSE, BUSYBOX = "localhost/pause:1", "localhost/busybox:1"
TRIES_MAX = 300
CONTAINERD = """
version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
restrict_oom_score_adj = true  # A test's Pods shall not outlive the machine's other programs when memory runs out.
cni = {{bin_dir = "{plugins}", conf_dir = "/run/cni"}}
"""
BRIDGE = {"type": "bridge", "isGateway": True, "hairpinMode": True}
ADDRESSES = {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}
WEB = f"""
apiVersion: v1
kind: ConfigMap
metadata: {{name: web}}
data: {{index.html: hello}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web}}
spec:
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec:
      terminationGracePeriodSeconds: 2
      volumes: [{{name: pages, configMap: {{name: web}}}}]
      containers:
        - name: web
          image: {BUSYBOX}
          command: [sh, -c, 'httpd -h /pages; echo one; echo two; while read line; do echo "got $line"; done']
          stdin: true
          volumeMounts: [{{name: pages, mountPath: /pages}}]
          readinessProbe: {{httpGet: {{port: 80}}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {{name: web}}
spec: {{selector: {{app: web}}, ports: [{{port: 8080, targetPort: 80}}]}}
"""


class Laptop:
    """The programs of the node. Each writes NAME.log beside the cluster."""

    def __init__(self, served: Served) -> None:
        self.served = served
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, *command: str, folder: Path | None = None) -> None:
        with (self.served.home / f"{command[0]}.log").open("a") as log:
            self._running[command[0]] = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)

    def start_as_printed(self, name: str, printed: str, *more: str) -> None:
        """Follows the instructions of `kubesim start`."""
        (folder,), (command,) = re.findall(r"^ *cd (.*)", printed, re.M), re.findall(rf"sudo ({name} .*)", printed)
        self.start(*shlex.split(command), *more, folder=Path(shlex.split(folder)[0]))

    def start_containerd(self) -> None:
        """With a network for Pods, and both images."""
        home, plugins = self.served.home, next(each for each in CNI_FOLDERS if Path(each, "bridge").exists())
        (home / "containerd.toml").write_text(CONTAINERD.format(pause=PAUSE, plugins=plugins))
        Path("/run/cni").mkdir(exist_ok=True)
        network = {"cniVersion": "0.4.0", "name": "pods", "plugins": [{**BRIDGE, "ipam": ADDRESSES}]}
        Path("/run/cni/pods.conflist").write_text(json.dumps(network))
        self.start("containerd", "--config", str(home / "containerd.toml"))
        until(lambda: self.served.try_("ctr", "version").code == 0)
        (home / "images.tar").write_bytes(images())
        self.served.run("ctr", "--namespace=k8s.io", "images", "import", str(home / "images.tar"))

    def kill(self, *names: str) -> None:
        """Kills these programs; by default all."""
        for name in names or list(self._running):
            process = self._running.pop(name)
            process.kill()
            process.wait()


def archive(files: dict[str, bytes], links: dict[str, str] | None = None) -> bytes:
    """A tar file."""
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), 0o755
            tar.addfile(entry, io.BytesIO(data))
        for name, target in (links or {}).items():
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, target
            tar.addfile(entry)
    return content.getvalue()


def images() -> bytes:
    """Both images, as `docker save` writes them."""
    applets = subprocess.run(("busybox", "--list"), capture_output=True, text=True, check=True).stdout.split()
    links = {f"bin/{name}": "busybox" for name in applets if name != "busybox"}
    layer = archive({"bin/busybox": Path(str(shutil.which("busybox"))).read_bytes(), "tmp/.keep": b""}, links)
    config = {
        "os": "linux",
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine],
        "config": {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000000"]},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    manifest = [{"Config": "config.json", "RepoTags": [PAUSE, BUSYBOX], "Layers": ["layer.tar"]}]
    return archive(
        {"layer.tar": layer, "config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    )


def until(holds: Callable[[], object]) -> None:
    """Asks again until it holds."""
    for _ in range(TRIES_MAX):
        if holds():
            return
        time.sleep(0.5)
    pytest.fail("it never happened; the logs of the programs are in the test's folder")


@pytest.fixture
def laptop(unstarted: Served) -> Iterator[Laptop]:
    """A machine on which containerd runs."""
    assert os.environ.get("KUBESIM_OWN_NODE"), "a kubelet changes its machine: run `make kubelet`"
    assert [name for name in PROGRAMS if shutil.which(name) is None] == [], "CONTRIBUTING.md lists the packages"
    laptop = Laptop(unstarted)
    try:
        laptop.start_containerd()
        yield laptop
    finally:
        laptop.kill()


def test_a_real_node_joins_runs_pods_fails_recovers_and_is_drained(laptop: Laptop) -> None:
    served = laptop.served
    printed = served.kubesim("start", "--without", "kubelet,proxy")
    laptop.start_as_printed("kubelet", printed)
    # The size of the table of connections is a setting of the whole machine.
    laptop.start_as_printed("kube-proxy", printed, "--conntrack-max-per-core=0")
    until(lambda: " Ready " in served.try_("kubectl", "get", "node", "laptop").output)

    served.kubesim("pause")
    served.kubectl("apply", "-f", "-", stdin=WEB)
    until(lambda: "is bound to laptop" in served.kubesim("step", "--event"))
    until(lambda: "1/1" in served.kubectl("get", "pods"))  # The kubelet does not pause.
    served.kubesim("resume")
    pod = served.kubectl("get", "pods", "-o", "jsonpath={.items[0].metadata.name}")
    assert "is Running and ready on laptop" in served.kubesim("why", f"pod/{pod}")
    service = served.kubectl("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
    until(lambda: page(served, f"{service}:8080") == "hello")
    check_streams(served, pod)

    served.kubesim("stop")
    served.kubesim("start")
    assert served.kubectl("exec", pod, "--", "cat", "/pages/index.html") == "hello"

    laptop.kill("kubelet")
    assert "connection refused" in served.try_("kubectl", "logs", pod).output
    until(lambda: "node.kubernetes.io/unreachable" in served.kubectl("describe", "node", "laptop"))
    until(lambda: page(served, f"{service}:8080") == "")  # Its container still runs, but is no endpoint.
    laptop.start_as_printed("kubelet", printed)
    until(lambda: page(served, f"{service}:8080") == "hello")
    assert re.search(r" 1/1 +Running +0 ", served.kubectl("get", "pod", pod))

    assert "node/laptop drained" in served.kubectl("drain", "laptop")
    until(lambda: served.run("ctr", "--namespace=k8s.io", "tasks", "list", "--quiet") == "")


def page(served: Served, address: str) -> str:
    """What a web server says; "" if it cannot be reached."""
    done = served.try_("curl", "--silent", "--noproxy", "*", "--max-time", "5", address)
    return "" if done.code else done.output


def check_streams(served: Served, pod: str) -> None:
    """logs, exec, cp, attach and port-forward."""
    assert served.kubectl("logs", pod, "--tail=1") == "two\n"
    assert "previous terminated container" in served.try_("kubectl", "logs", pod, "--previous").output
    assert served.try_("kubectl", "exec", pod, "--", "sh", "-c", "exit 3").code == 3
    assert served.kubectl("exec", "-i", pod, "--", "cat", stdin="typed\n") == "typed\n"
    assert served.try_("kubectl", "exec", "-i", pod, "--", "sh", stdin="echo no >&2; exit 4\n").code == 4
    there, back = served.home / "there", served.home / "back"
    there.write_bytes(bytes(range(256)) * 20_000)
    served.kubectl("cp", str(there), f"{pod}:/tmp/file")
    served.kubectl("cp", f"{pod}:/tmp/file", str(back))
    assert back.read_bytes() == there.read_bytes()
    served.kubectl("attach", "-i", pod, stdin="three\n")
    until(lambda: served.kubectl("logs", pod, "--tail=1") == "got three\n")
    with running(served, "kubectl", "port-forward", pod, ":80") as line:
        assert page(served, line.split()[2]) == "hello"
