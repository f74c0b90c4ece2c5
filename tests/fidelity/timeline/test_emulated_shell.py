"""The emulated shell that replays recorded steps: what it supports, and its errors for everything else."""

import asyncio
from pathlib import Path

import pytest

from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.kubectl.command import KubectlError
from kubesim_fidelity.timeline.emulated_shell import Shell, ShellError, commands, flag, without_namespace

HOLLOW = pytest.mark.cluster(nodes=1, behavior="hollow")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("a; b", ["a", "b"]),
        ("a\nb;", ["a", "b"]),
        ("a 'x;y' \"z;\"; b", ["a 'x;y' \"z;\"", "b"]),
        ("p=($(a; b)); c", ["p=($(a; b))", "c"]),
        ("", []),
    ],
)
def test_a_line_is_split_as_a_shell_would(line: str, expected: list[str]) -> None:
    assert list(commands(line)) == expected


def test_a_flag_value_follows_an_equals_sign_or_a_space() -> None:
    assert flag(["get", "-l", "a=b", "--field-selector=c"], "-l") == "a=b"
    assert flag(["get", "--field-selector=c"], "--field-selector") == "c"
    assert flag(["get"], "-l") == ""
    assert without_namespace(["-n", "other", "get", "pods"]) == ["get", "pods"]


async def three_pods(cluster: SimCluster) -> Shell:
    shell = Shell(cluster.kubectl)
    for name in ("a", "b", "c"):
        await shell.run(f"$KUBECTL run {name} --image=nginx --labels=app=x")
    await cluster.settle()
    return shell


@HOLLOW
async def test_names_that_a_command_prints_can_be_used_in_another(cluster: SimCluster) -> None:
    shell = await three_pods(cluster)
    await shell.run("$KUBECTL delete $($KUBECTL get pods -l app=x -o name --sort-by=.metadata.name | head -1)")
    await shell.run("$KUBECTL label $($KUBECTL get pods -o name | tail -1) last=yes")
    await asyncio.sleep(1)
    assert {pod.name: pod.object["metadata"]["labels"].get("last") for pod in cluster.all(PODS)} == {
        "b": None,
        "c": "yes",
    }


@HOLLOW
async def test_arrays_hold_names(cluster: SimCluster) -> None:
    shell = await three_pods(cluster)
    await shell.run("p=($($KUBECTL get pods -o name --sort-by=.metadata.name)); $KUBECTL annotate ${p[1]} cost=5")
    await shell.run("$KUBECTL annotate ${p[2]} cost=7")
    await asyncio.sleep(1)
    costs = [(pod.object["metadata"].get("annotations") or {}).get("cost") for pod in cluster.all(PODS)]
    assert costs == [None, "5", "7"]


@HOLLOW
async def test_a_script_is_a_loop_over_names(cluster: SimCluster, tmp_path: Path) -> None:
    script = 'for p in $2; do $KUBECTL patch $p -p \'{"metadata":{"labels":{"gate":"\'$1\'"}}}\'; done\n'
    (tmp_path / "gate.sh").write_text(script)
    cluster.kubectl.folder = tmp_path
    shell = await three_pods(cluster)
    await shell.run('bash gate.sh True "$($KUBECTL get pods -o name)"')
    await asyncio.sleep(1)
    assert [pod.object["metadata"]["labels"].get("gate") for pod in cluster.all(PODS)] == ["True"] * 3


@HOLLOW
async def test_read_only_commands_are_skipped_and_an_api_error_does_not_stop_the_line(cluster: SimCluster) -> None:
    shell = Shell(cluster.kubectl)
    line = "$KUBECTL get pods -o wide; $KUBECTL delete pod nobody; true; $KUBECTL rollout history deployment/x"
    await shell.run(f"{line}; $KUBECTL -n default create configmap late --from-literal=a=b")
    stored = await cluster.client.get(CONFIG_MAPS, "late", "default")
    assert stored.object["data"] == {"a": "b"}


@HOLLOW
async def test_set_resources_changes_the_template(cluster: SimCluster) -> None:
    shell = Shell(cluster.kubectl)
    await shell.run(
        "$KUBECTL create deployment web --image=nginx; $KUBECTL set resources deployment/web --requests=cpu=5"
    )
    stored = await cluster.client.get(DEPLOYMENTS, "web", "default")
    assert stored.object["spec"]["template"]["spec"]["containers"][0]["resources"] == {"requests": {"cpu": "5"}}


@HOLLOW
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("echo hello", "unsupported shell command: echo hello"),
        ("$KUBECTL delete $(cat n)", "cannot emulate the output of this command: cat n"),
        ("$KUBECTL delete $($KUBECTL get pods -o name | wc)", "unsupported filter: wc"),
    ],
)
async def test_unsupported_shell_input_is_an_error(cluster: SimCluster, line: str, words: str) -> None:
    with pytest.raises(ShellError, match=words):
        await Shell(cluster.kubectl).run(line)


@HOLLOW
async def test_an_unsupported_kubectl_command_is_an_error(cluster: SimCluster) -> None:
    with pytest.raises(KubectlError):
        await Shell(cluster.kubectl).run("$KUBECTL dance")


@HOLLOW
async def test_a_file_keeps_a_name_for_later_commands(cluster: SimCluster, tmp_path: Path) -> None:
    cluster.kubectl.folder = tmp_path
    shell = Shell(cluster.kubectl)
    await shell.run("$KUBECTL get nodes -o jsonpath='{.items[0].metadata.name}' > n; $KUBECTL cordon $(cat n)")
    assert (await cluster.client.get(NODES, "node-1")).object["spec"]["unschedulable"] is True
