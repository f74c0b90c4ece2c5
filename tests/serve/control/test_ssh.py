"""A shell on the simulated machine of a node."""

import pytest

from kubesim.api.errors import ConflictError, NotFoundError
from kubesim.api.resources import PODS
from kubesim.api.session import ERROR, session_pair
from kubesim.cluster import SimCluster
from kubesim.cluster.node_shell import run_shell
from kubesim.serve.control.ssh import machine_named

pytestmark = pytest.mark.cluster(nodes=2, behavior="plausible")


async def ssh(cluster: SimCluster, script: str, node: str = "node-1") -> str:
    """What a script prints on a machine, and its exit code if that is not 0."""
    theirs, ours = session_pair()
    await run_shell(cluster, machine_named(cluster, node), ["sh", "-c", script], ours, tty=False)
    printed = b""
    while (frame := await theirs.receive()) is not None:
        printed += frame.data if frame.channel != ERROR else b""
        if frame.channel == ERROR and b"NonZeroExitCode" in frame.data:
            printed += frame.data.split(b'"ExitCode","message":"')[1].split(b'"')[0]
    return printed.decode()


async def run_pod(cluster: SimCluster, script: str) -> None:
    """A Pod of node-1 that ends."""
    container = {"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", script]}
    spec = {"nodeName": "node-1", "restartPolicy": "Never", "containers": [container]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": spec})
    await cluster.run_for(125)


async def test_crictl_lists_the_sandboxes_and_containers_of_the_runtime(cluster: SimCluster) -> None:
    await run_pod(cluster, "echo hello")
    head = "CONTAINER IMAGE CREATED STATE NAME ATTEMPT POD ID POD NAMESPACE"
    assert " ".join((await ssh(cluster, "crictl ps")).split()) == head
    row = (await ssh(cluster, "sudo crictl ps -a | tail -1")).split()
    assert row[2:8] == ["2", "minutes", "ago", "Exited", "c", "0"]
    assert row[9:] == ["a", "default"]
    assert (await ssh(cluster, "crictl pods | tail -1")).split()[4:] == ["NotReady", "a", "default", "0", "(default)"]
    assert (await ssh(cluster, "crictl images | grep busybox")).split()[:2] == ["docker.io/library/busybox", "1.36"]
    assert await ssh(cluster, "crictl logs $(crictl ps -aq)") == "hello\n"


async def test_the_journal_has_the_log_of_the_kubelet(cluster: SimCluster) -> None:
    assert "Active: active (running)" in await ssh(cluster, "systemctl status kubelet")
    await run_pod(cluster, "true")
    assert 'reason="Started" message="Container started"' in await ssh(cluster, "journalctl -u kubelet -n 1")
    await cluster.faults.stop("kubelet/node-1")
    await cluster.run_for(3700)
    status = await ssh(cluster, "systemctl status kubelet")
    assert "Active: inactive (dead)" in status
    assert "; 1h 1min ago" in status
    assert status.endswith("systemd[1]: Stopped kubelet.service - kubelet: The Kubernetes Node Agent.\n3")
    assert await ssh(cluster, "systemctl is-active kubelet") == "inactive\n3"


async def test_container_logs_are_files_on_the_node(cluster: SimCluster) -> None:
    assert await ssh(cluster, "hostname; grep ^ID /etc/os-release; ls /usr/bin/kubelet /etc/kubernetes") == (
        "node-1\nID=debian\n/usr/bin/kubelet\n\n/etc/kubernetes:\nmanifests\n"
    )
    await run_pod(cluster, "echo hello; echo no >&2")
    lines = (await ssh(cluster, "cat /var/log/pods/default_a_*/c/0.log")).splitlines()
    assert [line.partition(" ")[2] for line in lines] == ["stdout F hello", "stderr F no"]
    assert (await ssh(cluster, "cat /var/log/containers/a_default_c-*.log")).splitlines() == lines


async def test_a_debug_pod_sees_the_same_node_filesystem(cluster: SimCluster) -> None:
    assert await ssh(cluster, "echo written > /tmp/note") == ""
    script = "chroot /host cat /etc/hostname /tmp/note; chroot /host crictl pods | tail -1; chroot /nowhere"
    container = {"name": "debugger", "image": "busybox", "command": ["sh", "-c", script],
                 "volumeMounts": [{"name": "host-root", "mountPath": "/host"}]}  # fmt: skip
    spec = {"nodeName": "node-1", "restartPolicy": "Never", "containers": [container],
            "volumes": [{"name": "host-root", "hostPath": {"path": "/"}}]}  # fmt: skip
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "debugger"}, "spec": spec})
    await cluster.run_for(20)
    name, note, pod, problem = (await cluster.client.logs("debugger")).splitlines()
    assert (name, note) == ("node-1", "written")
    assert " Ready               debugger " in pod
    assert problem == "chroot: can't change root directory to '/nowhere': No such file or directory"


@pytest.mark.parametrize(
    ("script", "printed"),
    [
        ("nothing", "sh: 1: nothing: not found\nkubesim: nothing: only some programs of a node are simulated.\n127"),
        ("journalctl -n x", "Failed to parse lines 'x'\n1"),
    ],
)
async def test_invalid_commands_print_an_error_and_return_their_exit_code(
    cluster: SimCluster, script: str, printed: str
) -> None:
    assert await ssh(cluster, script) == printed


async def test_ssh_to_a_powered_off_node_fails(cluster: SimCluster) -> None:
    theirs, ours = session_pair()
    shell = cluster.sim.loop.create_task(
        run_shell(cluster, machine_named(cluster, "node-2"), ["sleep", "1000"], ours, tty=False)
    )
    await cluster.run_for(1)
    cluster.faults.crash("node-2")
    await shell
    assert theirs.incoming.is_closed
    with pytest.raises(ConflictError, match="node-2 is powered off; `kubesim node start node-2` powers it on"):
        machine_named(cluster, "node-2")
    with pytest.raises(NotFoundError, match='there is no node "node-3"; available: node-1, node-2'):
        machine_named(cluster, "node-3")


async def test_systemctl_controls_the_kubelet(cluster: SimCluster) -> None:
    verbs = ("stop", "enable", "start", "restart")
    script = "; ".join(f"sudo systemctl {verb} kubelet; systemctl is-active kubelet" for verb in verbs)
    assert (await ssh(cluster, script)).split() == ["inactive", "inactive", "active", "active"]


async def test_systemctl_takes_no_virtual_time(cluster: SimCluster) -> None:
    before_ns = cluster.sim.clock.now_ns()
    script = "systemctl restart kubelet; systemctl stop kubelet; systemctl is-active kubelet"
    assert await ssh(cluster, script) == "inactive\n3"
    assert cluster.sim.clock.now_ns() == before_ns
    await ssh(cluster, "systemctl start kubelet")


async def test_the_kubelet_runs_the_static_pods_in_its_manifest_directory(cluster: SimCluster) -> None:
    file = "/etc/kubernetes/manifests/a.yaml"
    pod = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: c, image: 'nginx:1.27'}]}}"

    async def running_after(*scripts: str) -> list[str]:
        for script in scripts:
            assert await ssh(cluster, script) == ""
        await cluster.run_for(40)
        pods = [each.object for each in cluster.all(PODS)]
        return [each["spec"]["containers"][0]["image"] for each in pods if each["status"]["phase"] == "Running"]

    assert await running_after(f'echo "{pod}" > {file}') == ["nginx:1.27"]
    assert await running_after(f"sed -i s/1.27/1.28/ {file}") == ["nginx:1.28"]
    assert await running_after(f"mv {file} /tmp", f"mv /tmp/a.yaml {file}") == ["nginx:1.28"]
    assert await running_after(f"sed -i s/containers/container/ {file}") == []
    assert "Could not process manifest file" in await ssh(cluster, "journalctl -u kubelet")


@pytest.mark.parametrize(
    ("script", "notice"),
    [
        ("ps aux | grep kube-proxy", "the processes of a node are not simulated."),
        ("sudo iptables-save", "iptables-save: only some programs of a node are simulated. `kubesim proxy rules`"),
        ("iptables -t nat -L", "iptables: only some programs of a node are simulated. `kubesim proxy rules`"),
        ("nano /etc/hosts", "nano: only some programs of a node are simulated. Edit files with"),
        ("ls /etc/cni/net.d", "/etc/cni/net.d: only some files of a node are simulated."),
        ("apt install kubelet=1.18.6-00", "apt: changing the Kubernetes software of a node is not simulated."),
        ("rm -rf /var/lib/etcd", "etcd does not store its data in /var/lib/etcd here"),
        ("curl -s localhost:10249/metrics", "only /proxyMode is simulated"),
        ("crictl stop abc", "crictl: the command stop is not simulated."),
    ],
)
async def test_what_a_real_node_has_gets_a_notice(cluster: SimCluster, script: str, notice: str) -> None:
    assert f"kubesim: {notice}" in await ssh(cluster, script)


async def test_the_notice_for_docker_names_the_crictl_command(cluster: SimCluster) -> None:
    hints = {
        "docker ps": "Use `crictl ps`.",
        "sudo docker ps -a | grep web": "Use `crictl ps -a`.",
        "docker container ls": "Use `crictl ps`.",
        "docker images": "Use `crictl images`.",
        "docker image ls": "Use `crictl images`.",
        "sudo ctr -n k8s.io images ls": "Use `crictl images`.",
        "docker logs -f abc": "Use `crictl logs CONTAINER_ID`, with",
        "docker container logs abc": "Use `crictl logs CONTAINER_ID`, with",
        "docker exec abc ps": "Use `kubectl exec`",
        "docker image rm nginx": "Use `crictl ps`, `crictl pods`,",
        "docker run --name logs nginx": "Use `crictl ps`, `crictl pods`,",
        "docker rm ps": "Use `crictl ps`, `crictl pods`,",
        "docker --debug logs images": "Use `crictl logs CONTAINER_ID`, with",
        "docker": "Use `crictl ps`, `crictl pods`,",
    }
    for script, hint in hints.items():
        assert f"only some programs of a node are simulated. {hint}" in await ssh(cluster, script), script


async def test_kube_proxy_and_node_ports_are_reachable_on_localhost(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run("create service nodeport web --tcp=80 --node-port=30080")
    await cluster.run_for(30)
    assert await ssh(cluster, "curl -s localhost:10249/proxyMode") == "iptables"
    assert "nodeEligible" in await ssh(cluster, "curl -s localhost:10256/healthz")
    for node in ("node-1", "node-2"):
        assert "Welcome to nginx" in await ssh(cluster, "curl -s localhost:30080", node)


async def test_sudo_sets_variables(cluster: SimCluster) -> None:
    assert await ssh(cluster, "sudo ETCDCTL_API=3 printenv ETCDCTL_API") == "3\n"


async def test_crictl_logs_keeps_the_order_of_both_streams(cluster: SimCluster) -> None:
    await run_pod(cluster, "echo 1; echo 2 >&2; echo 3")
    assert await ssh(cluster, "crictl logs $(crictl ps -aq)") == "1\n2\n3\n"
    assert await ssh(cluster, "crictl logs --tail=1 $(crictl ps -aq)") == "3\n"
    assert "the option -p is not simulated" in await ssh(cluster, "crictl logs -p $(crictl ps -aq)")


async def test_crictl_lists_an_image_without_a_tag(cluster: SimCluster) -> None:
    digest = f"sha256:{'a' * 64}"
    cluster.runtimes["node-1"].images.add_unseen(f"localhost:5000/app@{digest}")
    assert (await ssh(cluster, "crictl images | grep localhost")).split()[:2] == ["localhost:5000/app", "<none>"]
    assert digest in (await ssh(cluster, "crictl images -q")).split()
    assert "localhost" not in await ssh(cluster, "crictl images nginx || true")
