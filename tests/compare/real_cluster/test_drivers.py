"""Faults as commands: what each driver supports, and that the real programs would accept the commands."""

import asyncio
from collections.abc import Callable
from pathlib import Path

import pytest

from kubesim.cli.cluster.minikube_env.programs import FIRST, write_programs
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.drivers import CommandFailedError, Operation, choose, operations, undo_of
from kubesim.compare.real_cluster.drivers.driver import KUBELET, LINK, NODE, run_command
from kubesim.compare.real_cluster.drivers.programs import program_needed
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.scenario.spec.schema import Fault
from kubesim.sim import Simulation
from kubesim.sim.real_time import run_in_wall_time

Asked = Callable[[], list[str]]


def access(context: str, **fields: str) -> Access:
    return Access(context, "c", "u", "https://127.0.0.1:1", **fields)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ({"crash": "node-2"}, [Operation(NODE, "crash", "node-2")]),
        ({"stop": "kubelet/node-2"}, [Operation(KUBELET, "stop", "node-2")]),
        ({"partition": ("node-2", "control-plane")}, [Operation(LINK, "partition", "node-2")]),
        ({"repair": ("apiserver", "kubelet/node-2")}, [Operation(LINK, "repair", "node-2")]),
        ({"partition": ("node-1", "node-2")}, None),
        ({"partition": ("node-1", "control-plane"), "oneWay": True}, None),
        ({"crash": "scheduler"}, [Operation("scheduler", "crash", "control-plane")]),
        ({"crash": "apiserver"}, None),
        ({"crash": "control-plane"}, None),
        ({"skew": "node-1", "seconds": 5}, None),
        ({"slow": ("node-1", "control-plane"), "latency": "1s"}, None),
    ],
)
def test_a_fault_maps_to_node_operations_or_is_unsupported(
    fault: dict[str, object], expected: list[Operation] | None
) -> None:
    """A real node can be powered off, paused or partitioned, but its clock cannot be changed."""
    assert operations(Fault.model_validate(fault)) == expected


def test_unrepaired_faults_are_undone_in_reverse_order() -> None:
    crash, restart = Operation(NODE, "crash", "a"), Operation(NODE, "restart", "a")
    assert undo_of([crash, restart]) == []
    assert undo_of([Operation("static-pods", "write", "a")] * 2) == [Operation("static-pods", "remove", "a")]
    pause, partition = Operation(NODE, "pause", "b"), Operation(LINK, "partition", "c")
    assert undo_of([crash, pause, partition, crash]) == [
        Operation(LINK, "repair", "c"), Operation(NODE, "resume", "b"), restart,
    ]  # fmt: skip


def kubeadm_commands(on_node: str, quote: str) -> dict[tuple[str, str], str]:
    verbs = {"crash": "stop", "stop": "stop", "restart": "start"}
    commands = {("runtime", verb): f"{on_node} systemctl {word} containerd" for verb, word in verbs.items()}
    for name in ("scheduler", "controller-manager"):
        paths = [f"/etc/kubernetes/manifests/kube-{name}.yaml", f"/etc/kubernetes/kube-{name}.yaml.stopped"]
        commands[name, "crash"] = commands[name, "stop"] = f"{on_node} mv {paths[0]} {paths[1]}"
        commands[name, "restart"] = f"{on_node} sh -c {quote}test -e {paths[0]} || mv {paths[1]} {paths[0]}{quote}"
    file = "/etc/kubernetes/manifests/kubesim-replay"
    commands["static-pods", "write"] = f"{on_node} sh -c {quote}echo e30= | base64 -d >{file}.run.0.json{quote}"
    commands["static-pods", "remove"] = f"{on_node} sh -c {quote}rm -f {file}.run.*.json{quote}"
    return commands


EXPECTED = {
    "minikube": {
        (NODE, "crash"): "minikube node stop m02 -p minikube",
        (NODE, "stop"): "minikube node stop m02 -p minikube",
        (NODE, "restart"): "minikube node start m02 -p minikube",
        (NODE, "add"): "minikube node add -p minikube",
        (NODE, "delete"): "minikube node delete m02 -p minikube",
        (KUBELET, "crash"): "minikube ssh -p minikube -n m02 -- sudo systemctl stop kubelet",
        (KUBELET, "stop"): "minikube ssh -p minikube -n m02 -- sudo systemctl stop kubelet",
        (KUBELET, "restart"): "minikube ssh -p minikube -n m02 -- sudo systemctl start kubelet",
        **kubeadm_commands("minikube ssh -p minikube -n m02 -- sudo", "'"),
        (NODE, "pause"): "docker pause m02",
        (NODE, "resume"): "docker unpause m02",
    },
    "kind-lab": {
        (NODE, "crash"): "docker stop -t 0 m02",
        (NODE, "stop"): "docker stop m02",
        (NODE, "restart"): "docker start m02",
        (NODE, "pause"): "docker pause m02",
        (NODE, "resume"): "docker unpause m02",
        (LINK, "partition"): "docker network disconnect kind m02",
        (LINK, "repair"): "docker network connect kind m02",
        (KUBELET, "crash"): "docker exec m02 systemctl stop kubelet",
        (KUBELET, "stop"): "docker exec m02 systemctl stop kubelet",
        (KUBELET, "restart"): "docker exec m02 systemctl start kubelet",
        **kubeadm_commands("docker exec m02", ""),
    },
    "k3d-lab": {
        (LINK, "partition"): "docker network disconnect k3d-lab m02",
        (LINK, "repair"): "docker network connect k3d-lab m02",
    },
}


@pytest.mark.parametrize("context", list(EXPECTED))
def test_every_command_of_a_driver_is_one_that_its_program_documents(
    context: str, stand_ins: Asked, minikube: Callable[[str], None]
) -> None:
    """The fake programs reject every subcommand and flag that is not in the documentation."""
    minikube("docker")
    driver = choose("auto", access(context)).with_fields(base64="e30=", namespace="run", number="0")
    expected = EXPECTED[context]
    if not context.startswith("k3d"):
        assert list(driver.templates) == list(expected)

    async def main(_: Simulation) -> None:
        for what, verb in expected:
            for command in driver.commands(Operation(what, verb, "node-2"), "m02") or ():
                await run_command(command)

    run_in_wall_time(main)
    assert stand_ins() == list(expected.values())


@pytest.mark.parametrize(
    ("machines", "command"), [("docker", "docker pause m02"), ("podman", "sudo -n podman pause m02"), ("kvm2", "")]
)
def test_a_minikube_node_is_paused_through_its_container_engine(
    machines: str, command: str, minikube: Callable[[str], None]
) -> None:
    """There is no such command for a VM, so a dry run reports the step as impossible."""
    freeze = Operation(NODE, "pause", "node-2")
    assert choose("auto", access("minikube")).commands(freeze, "m02") is None, "nobody knows its machines"
    minikube(machines)
    assert choose("auto", access("minikube")).commands(freeze, "m02") == ([command.split()] if command else None)


def command_for(context: str, what: str, verb: str) -> str:
    commands = choose("auto", access(context)).commands(Operation(what, verb, "node-2"), "m02")
    return " ".join(commands[0]) if commands else ""


def test_podman_runs_without_sudo_if_it_is_rootless_or_not_on_linux(
    minikube: Callable[[str], None], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    minikube("podman")
    with monkeypatch.context() as patch:
        patch.setattr("sys.platform", "darwin")
        assert command_for("minikube", NODE, "pause") == "podman pause m02"
    (tmp_path / ".minikube" / "config").mkdir()
    (tmp_path / ".minikube" / "config" / "config.json").write_text('{"rootless": true}')
    assert command_for("minikube", NODE, "pause") == "podman pause m02"
    monkeypatch.setenv("MINIKUBE_ROOTLESS", "false")
    assert command_for("minikube", NODE, "pause") == "sudo -n podman pause m02"


def test_the_kind_driver_uses_the_same_container_engine_as_kind(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("KIND_EXPERIMENTAL_PROVIDER", raising=False)
    for engine in ("podman", "nerdctl", "docker"):
        (tmp_path / engine).touch(0o755)
        assert command_for("kind-lab", NODE, "crash") == f"{engine} stop -t 0 m02"
        assert bool(command_for("kind-lab", LINK, "partition")) == (engine != "nerdctl")
    monkeypatch.setenv("KIND_EXPERIMENTAL_PROVIDER", "podman")
    assert command_for("kind-lab", KUBELET, "stop") == "podman exec m02 systemctl stop kubelet"


def test_a_failing_or_missing_program_is_quoted_in_the_error(stand_ins: Asked) -> None:
    async def main(_: Simulation) -> None:
        with pytest.raises(CommandFailedError, match=r"^`docker kill m02` failed with exit code 64: unknown command"):
            await run_command(["docker", "kill", "m02"])
        with pytest.raises(
            CommandFailedError, match=r"^`vagrant halt m02` cannot be run \(No such file or directory\)"
        ):
            await run_command(["vagrant", "halt", "m02"])

    run_in_wall_time(main)


def test_the_driver_is_chosen_by_the_context_unless_specified() -> None:
    """docker-desktop gets the driver none, because its only node cannot be powered off."""
    assert choose("auto", access("minikube")).name == "minikube"
    assert choose("kind", access("mine")).fields == {"network": "kind"}
    assert choose("auto", access("docker-desktop")).name == "none"
    assert choose("auto", access("allowed-by-name")).name == "none"
    ours = choose("auto", access("demo", profile="/state/kubesim/demo"))
    (command,) = ours.commands(Operation(NODE, "crash", "node-2"), "node-2") or ()
    assert " ".join(command[1:]) == "-P -m kubesim.cli.main node stop node-2 -p demo --data-dir /state/kubesim"
    with pytest.raises(RealClusterError, match=r"was not created by `kubesim start`"):
        choose("kubesim", access("minikube"))
    with pytest.raises(
        RealClusterError, match=r'^there is no driver "vagrant"; available drivers: auto, minikube, kind, k3d'
    ):
        choose("vagrant", access("minikube"))


def test_commands_from_a_driver_file_work_for_any_cluster(tmp_path: Path) -> None:
    """Arguments that contain spaces are not split, whatever the node's name."""
    file = tmp_path / "driver.yaml"
    file.write_text(
        "node:\n  crash: ssh root@{node} 'echo o > /proc/sysrq-trigger'\n"
        "  restart:\n  - ipmi {node} on\n  - sleep 1\nlink:\n  partition: cut {node} {context}\n"
    )
    driver = choose(f"exec:{file}", access("lab"))
    assert driver.commands(Operation(NODE, "crash", "node-1"), "w 1") == [
        ["ssh", "root@w 1", "echo o > /proc/sysrq-trigger"]
    ]
    assert driver.commands(Operation(NODE, "restart", "node-1"), "w1") == [["ipmi", "w1", "on"], ["sleep", "1"]]
    assert driver.commands(Operation(LINK, "partition", "node-1"), "w1") == [["cut", "w1", "lab"]]
    assert driver.commands(Operation(NODE, "pause", "node-1"), "w1") is None


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "is not a driver file"),
        ("a: [", "line 2 is not valid YAML"),
        ("nodes: {}", '"nodes" is unknown; a driver file has node, kubelet, runtime, link'),
        ("node: {explode: x}", 'node has no verb "explode"; valid verbs: crash, stop'),
        ("node: {crash: []}", "node.crash: a command must be a string"),
        ("node: {crash: 'a {node.name}'}", "available placeholders"),
        ("node: {crash: 5}", "node.crash: a command must be a string"),
        (
            "node: {crash: 'a {nodes}'}",
            r"cannot be used \(KeyError\('nodes'\)\); available placeholders: \{node\}, \{context\}",
        ),
        ('node: {crash: "a \'b"}', "No closing quotation"),
    ],
)
def test_an_invalid_driver_file_is_rejected(text: str, words: str, tmp_path: Path) -> None:
    file = tmp_path / "driver.yaml"
    file.write_text(text + "\n")
    with pytest.raises(RealClusterError, match=words):
        choose(f"exec:{file}", access("lab"))
    with pytest.raises(RealClusterError, match=r"cannot be read \(No such file or directory\)"):
        choose("exec:/no/file", access("lab"))


def test_a_command_that_is_cancelled_while_it_starts_runs_to_its_end(tmp_path: Path) -> None:
    async def main() -> None:
        running = asyncio.ensure_future(run_command(["sh", "-c", f"sleep 0.05; touch {tmp_path}/done"]))
        await asyncio.sleep(0)
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running

    asyncio.run(main())
    assert (tmp_path / "done").exists()


def test_the_minikube_of_minikube_env_is_never_run(
    stand_ins: Asked, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert program_needed("minikube") == ""
    write_programs(tmp_path, "python")
    monkeypatch.setenv("PATH", str(tmp_path / FIRST), prepend=":")
    assert "use a terminal without `kubesim minikube-env`" in program_needed("minikube")
    with pytest.raises(CommandFailedError, match="needs the real minikube"):
        asyncio.run(run_command(["minikube", "node", "start", "m02"]))


def test_a_command_uses_the_docker_daemon_from_before_docker_env(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DOCKER_HOST", "inside")
    monkeypatch.setenv("DOCKER_TLS_VERIFY", "1")
    command = ["sh", "-c", "echo $DOCKER_HOST,$DOCKER_TLS_VERIFY"]
    assert asyncio.run(run_command(command)) == "inside,1"
    monkeypatch.setenv("MINIKUBE_ACTIVE_DOCKERD", "minikube")
    monkeypatch.setenv("MINIKUBE_EXISTING_DOCKER_HOST", "host")
    assert asyncio.run(run_command(command)) == "host,"
