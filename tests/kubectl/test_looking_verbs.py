"""`describe` and the verbs that connect to containers, in process and in virtual time.

tests/e2e/programs/test_both_kubectls.py compares their output with that of the real kubectl.
"""

import json
import tarfile
from io import BytesIO
from pathlib import Path
from random import Random
from unittest.mock import AsyncMock, Mock

import pytest

from kubesim.addons import Addons
from kubesim.api.connection import Reply
from kubesim.api.errors import InvalidError
from kubesim.api.resources import CERTIFICATE_SIGNING_REQUESTS, CRON_JOBS, JOBS, SERVICES, Resource
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.kubectl.builder import Info
from kubesim.kubectl.command import parse_words
from kubesim.kubectl.cp import unpack
from kubesim.kubectl.pods import pods_of
from kubesim.kubectl.printing import aligned
from kubesim.kubectl.session import Session
from kubesim.kubectl.shell import StudentShell
from kubesim.kubectl.terminal import Terminal
from kubesim.kubectl.wait import has_condition
from tests.kubectl.random_objects import KINDS, LEAST, create_random


def test_a_line_without_a_tab_ends_a_column() -> None:
    """This is why the values in one description are not all aligned."""
    assert aligned("a:\t1\nlong:\t2\nTitle:\nb:\t3") == "a:     1\nlong:  2\nTitle:\nb:  3\n"


async def test_every_kind_can_be_described_without_terminal_escape_sequences() -> None:
    assert sorted(LEAST) == sorted(KINDS)
    async with SimCluster(0, without=("scheduler", "controller-manager")) as cluster:
        await cluster.kubectl("create serviceaccount default")
        for row in (KINDS[kind] for kind in LEAST):
            name = (await create_random(cluster.client, row, 1, Random(row.kind), tries=8))["metadata"]["name"]
            text = await cluster.kubectl(f"describe {row.qualified} {name}")
            assert (text.split()[:2], "\x1b" in text, "Fields object" in text) == (["Name:", name], False, False)


async def test_logs_are_followed_in_virtual_time(cluster: SimCluster) -> None:
    await cluster.kubectl("create job count --image=busybox -- sh -c 'for n in 1 2; do echo $n; sleep 100; done'")
    await cluster.run_for(0.1)
    began = cluster.sim.clock.now()
    followed = await cluster.kubectl("logs job/count -f")
    assert (followed, "waiting to start" in followed.stderr) == ("1\n2\n", True)
    assert int(cluster.sim.clock.now() - began) == 200


async def test_debug_reaches_a_pod_and_a_node(cluster: SimCluster) -> None:
    await cluster.kubectl("run web --image=nginx:1.27")
    await cluster.kubectl("wait pod/web --for=condition=Ready")
    for _ in range(2):
        assert await cluster.kubectl("debug web -qi --image=busybox -- sh", stdin="hostname\nexit\n") == "web\n"
    assert (await cluster.kubectl("describe pod web")).count("\n  debugger-") == 2
    assert (
        await cluster.kubectl("debug node/node-2 -qi --image=busybox -- sh", stdin="cat /host/etc/hostname; exit\n")
        == "node-2\n"
    )


async def test_cp_copies_a_directory_to_and_from_a_container(cluster: SimCluster) -> None:
    shell = StudentShell(cluster.kubectl, files={"site/a/b": bytes(range(256)) * 999})
    await shell.run("k run web --image=nginx:1.27; k wait pod/web --for=condition=Ready; mkdir site/empty")
    ended = await shell.run("k cp site web:/tmp && k cp default/web:tmp/site back && cmp site/a/b back/a/b && ls back")
    assert ended[:3] == ("a\nempty\n", "", 0)


async def test_an_archive_cannot_write_outside_its_target(cluster: SimCluster, tmp_path: Path) -> None:
    """The container controls the file names in the archive."""
    packed, link = BytesIO(), tarfile.TarInfo("data/link")
    link.type, link.linkname = tarfile.SYMTYPE, ".."
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for entry in (link, *map(tarfile.TarInfo, ("data/a", "data/../b", "data/link/c"))):
            archive.addfile(entry)
    unpack(Session(cluster.kubectl, parse_words(["cp"]), Terminal(tmp_path)), packed.getvalue(), "/data", "to")
    assert [Terminal(tmp_path).list_folder(path) for path in (".", "to", "to/link")] == [["to"], ["a", "link"], ["c"]]


async def test_an_approved_csr_cannot_be_denied(cluster: SimCluster) -> None:
    await create_random(cluster.client, CERTIFICATE_SIGNING_REQUESTS, 0, Random(0), tries=0)
    assert (
        await cluster.kubectl("certificate approve a0") == "certificatesigningrequest.certificates.k8s.io/a0 approved\n"
    )
    denied = await cluster.kubectl("certificate deny a0", check=False)
    assert denied.stderr == 'error: certificate signing request "a0" is already Approved\n'


async def test_a_context_with_a_token_is_another_user(cluster: SimCluster) -> None:
    """With two kubeconfig files, an entry is changed in the file that contains it."""
    shell = StudentShell(cluster.kubectl)
    # The client certificate of the default user takes precedence over a token.
    assert (await shell.run("k auth can-i list pods --token=$(k create token default)")).stdout == "yes\n"
    await shell.run(
        """touch mine; export KUBECONFIG=mine:$HOME/.kube/config
        k config set-credentials robot --token=$(k create token default); k config set-context kubesim --user=robot"""
    )
    assert (await shell.run("k auth whoami -o jsonpath={..username}")).stdout == "system:serviceaccount:default:default"
    assert (await shell.run("k auth can-i list pods"))[:3] == ("no\n", "", 1)
    assert ("contexts: null" in shell.read("mine"), "user: robot" in shell.read(".kube/config")) == (True, True)


async def test_version_completion_top_and_cluster_info_query_the_server(cluster: SimCluster) -> None:
    assert (await cluster.kubectl("version")).endswith("Server Version: v1.37.0\n")
    assert await cluster.kubectl("__complete drain node-") == "node-1\nnode-2\nnode-3\n:4\n"
    assert (await cluster.kubectl("top nodes", check=False)).stderr == "error: Metrics API not available\n"
    shell = StudentShell(cluster.kubectl)
    await shell.run("k cluster-info dump --output-directory=state")
    assert len(json.loads(shell.read("state/nodes.json"))["items"]) == 3


async def test_the_server_defaults_and_validates_fields_that_describe_relies_on(cluster: SimCluster) -> None:
    """The real kubectl relies on defaulted fields and valid selectors."""
    disk = {"name": "a", "azureDisk": {"diskName": "a", "diskURI": "https://a"}}
    job = {
        "template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}], "volumes": [disk]}}
    }
    await cluster.client.create(JOBS, {"metadata": {"name": "a"}, "spec": job | {"suspend": True}}, "default")
    assert await cluster.kubectl("get job a -o jsonpath={..cachingMode}") == "ReadWrite"
    job["selector"] = {"matchLabels": {"a b": "c"}}
    cron = {"schedule": "@daily", "jobTemplate": {"spec": job}}
    for row, spec, words in ((JOBS, job, "spec.selector.matchLabels"), (CRON_JOBS, cron, "will be auto-generated")):
        with pytest.raises(InvalidError, match=words):
            await cluster.client.create(row, {"metadata": {"name": "b"}, "spec": spec}, "default")


@pytest.mark.cluster(nodes=1)
async def test_run_prints_the_output_from_before_it_attached(cluster: SimCluster) -> None:
    line = "run a --image=busybox --restart=Never -qi -- sh -c 'echo one; sleep 3; echo two'"
    assert await cluster.kubectl(line) == "one\ntwo\n"


@pytest.mark.cluster(nodes=1)
async def test_logs_ignores_a_default_container_that_does_not_exist(cluster: SimCluster) -> None:
    await cluster.kubectl("run a --image=nginx --annotations=kubectl.kubernetes.io/default-container=b")
    await cluster.kubectl("wait pod/a --for=condition=Ready")
    assert (await cluster.kubectl("logs a")).stderr == 'Default container name "b" not found in pod a\n'


async def test_exec_prefers_a_running_pod_and_logs_the_one_with_most_restarts() -> None:
    async with SimCluster(0, without=("scheduler", "controller-manager")) as cluster:
        await cluster.kubectl("create serviceaccount default")
        service = (await cluster.kubectl("create service clusterip web --tcp=80")).objects[0]
        for name, phase, restarts in (("a", "Failed", 0), ("b", "Running", 1), ("c", "Running", 5)):
            await cluster.kubectl(f"run {name} --image=nginx --labels=app=web")
            status = {"phase": phase, "containerStatuses": [{"name": name, "restartCount": restarts}]}
            await cluster.kubectl(f"patch pod {name} --subresource=status -p '{json.dumps({'status': status})}'")
        for verb, order in (("exec", "bca"), ("logs", "cba")):
            session = Session(cluster.kubectl, parse_words([verb]), Terminal())
            pods = await pods_of(session, Info(SERVICES, "default", "web", service), "")
            assert "".join(pod["metadata"]["name"] for pod in pods) == order
        custom = Info(Resource("x.io", "v1", "Job", "jobs", True, custom=True), "default", "a", {"spec": 1})
        with pytest.raises(KubectlError, match='no kind "Job" is registered'):
            await pods_of(session, custom, "")


async def test_top_names_a_pod_that_still_has_no_metrics_after_two_minutes() -> None:
    async with SimCluster(1) as cluster:
        await Addons(cluster).enable("metrics-server")
        await cluster.kubectl("run a --image=busybox --restart=Never -- true")
        await cluster.run_for(100)
        assert (await cluster.kubectl("top pods", check=False)).stderr == "error: metrics not available yet\n"
        for arguments, error in (("pod/a", "may not contain '/'"), ("a -A", "an empty namespace may not be set")):
            assert error in (await cluster.kubectl(f"top pod {arguments}", check=False)).stderr
        assert "metrics-server" in await cluster.kubectl("top pods '' -A")
        await cluster.run_for(30)
        with pytest.raises(KubectlError, match="Metrics not available for pod default/a, age: 2m10"):
            await cluster.kubectl("top pods")


async def test_a_reply_that_is_not_from_an_api_server_is_logged_and_reported() -> None:
    connection = AsyncMock(now_ns=lambda: 0)
    connection.open.return_value = Reply(Terminal(stdin=b"<html>").read, lambda: None, code=299)
    kubectl = Kubectl(Mock(make_connection=lambda _: connection))
    with pytest.raises(KubectlError, match=r'status="299 "\n.*the response is not JSON'):
        await kubectl("version -v6")


def test_conditions_that_are_not_a_list_are_an_error() -> None:
    with pytest.raises(KubectlError, match="accessor error: 3 is of the type int64"):
        has_condition("ready", "true", {"status": {"conditions": 3}})
