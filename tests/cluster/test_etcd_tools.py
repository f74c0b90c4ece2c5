"""etcdctl and etcdutl in the etcd Pod use the cluster's etcd."""

import json
import re
from contextlib import asynccontextmanager

from kubesim.api.session import session_pair
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import ControlPlanePods, data_directory
from kubesim.cluster.node_shell import run_shell
from kubesim.kubelet import default_nodes
from kubesim.kubelet.node.node_files import MANIFESTS


@asynccontextmanager
async def cluster_with_etcd_pod(members: int = 1):
    pods = ControlPlanePods(default_nodes(1)[0])
    async with SimCluster((pods.node,), seed=1, behavior="plausible", etcd_members=members) as cluster:
        pods.follow(cluster)
        await cluster.run_for(15)
        yield cluster


async def in_pod(cluster: SimCluster, command: str):
    return await cluster.client.execute("etcd-node-1", command.split(), namespace="kube-system")


async def on_node(cluster: SimCluster, script: str) -> str:
    theirs, ours = session_pair()
    await run_shell(cluster, cluster.nodes[0], ["sh", "-c", script], ours, tty=False)
    printed = b""
    while (frame := await theirs.receive()) is not None:
        printed += frame.data
    return printed.decode()


async def test_the_etcd_pod_reads_keys_and_saves_a_snapshot_on_its_node() -> None:
    async with cluster_with_etcd_pod() as cluster:
        await cluster.kubectl.run("create configmap a --from-literal=k=v")
        keys = await in_pod(cluster, "etcdctl get /registry/configmaps/default/a --prefix --keys-only")
        assert keys.stdout == "/registry/configmaps/default/a\n\n"
        value = await in_pod(cluster, "etcdctl --cacert=ca.crt get /registry/configmaps/default/a --print-value-only")
        assert json.loads(value.stdout)["data"] == {"k": "v"}
        assert "they are stored as JSON" in value.stderr

        saved = await in_pod(cluster, "etcdctl snapshot save /var/lib/etcd/backup.db")
        assert (saved.stdout, saved.code) == ("Snapshot saved at /var/lib/etcd/backup.db\n", 0)
        status = await on_node(cluster, "etcdutl snapshot status /var/lib/etcd/backup.db")
        assert int(status.split(", ")[2]) == len(cluster.etcd.store.current_kvs())

        for command in (
            "etcdctl defrag",
            "etcdctl get a --sort-by=KEY",
            "etcdutl snapshot restore var/lib/etcd/backup.db",
        ):
            ended = await in_pod(cluster, command)
            assert (ended.stderr[:9], ended.code) == ("kubesim: ", 2)


async def test_etcd_is_unhealthy_without_a_quorum() -> None:
    async with cluster_with_etcd_pod(members=3) as cluster:
        members = await in_pod(cluster, "etcdctl member list")
        assert [line.split(", ")[2] for line in members.stdout.splitlines()] == ["etcd-0", "etcd-1", "etcd-2"]
        assert "127.0.0.1:2379 is healthy" in (await in_pod(cluster, "etcdctl endpoint health")).stdout
        for name in ("etcd/etcd-1", "etcd/etcd-2"):
            cluster.faults.crash(name)
        await cluster.run_for(10)
        assert "is unhealthy: failed to commit proposal" in await on_node(cluster, "etcdctl endpoint health")
        assert "Error: context deadline exceeded" in await on_node(cluster, "etcdctl get a")
        for name in ("etcd/etcd-1", "etcd/etcd-2"):
            cluster.faults.restart(name)
        await cluster.run_for(30)


async def test_the_programs_of_a_node_report_what_they_do_not_simulate() -> None:
    async with cluster_with_etcd_pod() as cluster:
        programs = ("crictl", "etcdctl", "etcdutl", "journalctl", "sudo", "systemctl")
        others = ("systemctl status containerd", "journalctl -u containerd", "crictl rm a")
        for script in (*(f"{name} --no-such-option" for name in programs), *others):
            assert (await on_node(cluster, script)).startswith(f"kubesim: {script.split()[0]}: ")


async def test_the_certificates_that_the_manifests_name_exist_and_other_paths_get_a_notice() -> None:
    async with cluster_with_etcd_pod() as cluster:
        paths = re.findall(r"=(/etc/kubernetes/pki/\S+)", await on_node(cluster, "cat /etc/kubernetes/manifests/*"))
        assert "No such file" not in await on_node(cluster, f"ls {' '.join(paths)}")
        flags = "--cacert={0}/ca.crt --cert={0}/server.crt --key={0}/server.key"
        for directory, missing in (("/etc/kubernetes/pki/etcd", 0), ("/var/lib/minikube/certs/etcd", 3)):
            ended = await in_pod(cluster, f"etcdctl {flags.format(directory)} endpoint health")
            assert (ended.code, ended.stderr.count("does not exist")) == (0, missing)


async def test_an_edited_flag_gets_a_notice_in_the_shell_and_in_the_log() -> None:
    async with cluster_with_etcd_pod() as cluster:
        notice = "kubesim: these flags of etcd are not simulated, so changes have no effect: --key-file.\n"
        assert notice in await on_node(cluster, "sed -i s/server.key/other.key/ /etc/kubernetes/manifests/etcd.yaml")
        assert "kubesim" not in await on_node(cluster, "true")
        await cluster.run_for(60)
        assert (await cluster.client.logs("etcd-node-1", "kube-system")).count(notice) == 1


async def test_the_commands_that_moved_to_etcdutl_name_it() -> None:
    async with cluster_with_etcd_pod() as cluster:
        for words in ("snapshot restore a --data-dir b", "--data-dir=b snapshot restore a", "snapshot status a"):
            ended = await in_pod(cluster, f"etcdctl {words}")
            assert (ended.code, "; use `etcdutl snapshot " in ended.stderr) == (1, True)


async def test_a_restart_of_the_kubelet_names_the_settings_that_have_no_effect() -> None:
    async with cluster_with_etcd_pod() as cluster:
        config, restart = "/var/lib/kubelet/config.yaml", "systemctl restart kubelet"
        assert "kubesim" not in await on_node(cluster, f"echo '# a comment' >> {config}; {restart}")
        for edit, named in (
            (f"echo 'staticPodURL: a' >> {config}", f"{config} (staticPodURL)"),
            (f"echo '[' >> {config}", f"{config} (not a valid configuration)"),
            ("mkdir -p /etc/default; echo A=--max-pods=5 > /etc/default/kubelet", "/etc/default/kubelet (--max-pods)"),
        ):
            assert f"the changes to {named} have no effect" in await on_node(cluster, f"{edit}; {restart}")


async def test_etcdctl_fails_while_a_single_member_is_stopped() -> None:
    async with cluster_with_etcd_pod() as cluster:
        cluster.faults.switch_single_etcd(is_on=False)
        for command in ("endpoint health", "get a", "member list", "snapshot save /tmp/a"):
            assert "context deadline exceeded" in await on_node(cluster, f"etcdctl {command}")


async def test_the_endpoint_of_a_crashed_member_is_unhealthy() -> None:
    async with cluster_with_etcd_pod(members=3) as cluster:
        cluster.faults.crash("etcd-2")
        await cluster.run_for(5)
        for name, state in (("etcd-1", "is healthy"), ("etcd-2", "is unhealthy")):
            address = cluster.faults.hosts[name].address
            assert state in await on_node(cluster, f"etcdctl --endpoints=https://{address}:2379 endpoint health")


async def test_etcd_stops_while_its_manifest_is_missing() -> None:
    async with cluster_with_etcd_pod() as cluster:
        await on_node(cluster, f"mv {MANIFESTS}/etcd.yaml /root/; sleep 5")
        assert cluster.sim.network.is_down(cluster.etcd.name)
        await on_node(cluster, f"mv /root/etcd.yaml {MANIFESTS}/; sleep 30")
        await cluster.kubectl.run("create configmap a")


async def test_a_snapshot_can_be_restored_into_the_same_directory_again() -> None:
    async with cluster_with_etcd_pod(members=3) as cluster:
        await on_node(cluster, "etcdctl snapshot save /root/a")
        restore = "rm -rf /var/lib/etcd; etcdutl snapshot restore /root/a --data-dir /var/lib/etcd"
        for script, restores in ((restore, 1), ("true", 1), (restore, 2)):
            await on_node(cluster, f"mv {MANIFESTS}/etcd.yaml /root/; sleep 5; {script}")
            await on_node(cluster, f"mv /root/etcd.yaml {MANIFESTS}/; sleep 30")
            assert sum(record.event == "etcd_restored" for record in cluster.sim.trace.records) == restores


def test_the_data_directory_can_be_anywhere_in_a_volume() -> None:
    for flag, expected in (
        ("--data-dir=/data", "/host"),
        ("--data-dir=/data/restored", "/host/restored"),
        ("--data-dir=/data/", "/host"),
        ("--data-dir /data", "/host"),
        ("--data-dir=/database", ""),
    ):
        container = {"command": ["etcd", *flag.split()], "volumeMounts": [{"name": "a", "mountPath": "/data"}]}
        spec = {"containers": [container], "volumes": [{"name": "a", "hostPath": {"path": "/host"}}]}
        assert data_directory({"spec": spec}) == expected


async def test_another_container_with_the_name_of_a_component_does_not_stop_it() -> None:
    async with cluster_with_etcd_pod() as cluster:
        await on_node(cluster, f"sed -i s/v=3/v=4/ {MANIFESTS}/kube-scheduler.yaml; sleep 30")
        assert cluster.running("scheduler")
        await cluster.kubectl.run("run kube-scheduler --image=busybox --restart=Never -- true")
        await cluster.run_for(20)
        assert cluster.running("scheduler")


async def test_a_component_restarts_if_the_kubelet_is_restarted_directly_after_an_edit() -> None:
    async with cluster_with_etcd_pod() as cluster:
        before = cluster.apiserver
        await on_node(cluster, f"sed -i s/250m/200m/ {MANIFESTS}/kube-apiserver.yaml; systemctl restart kubelet")
        await cluster.run_for(60)
        await cluster.kubectl.run("create configmap a")
        assert cluster.apiserver is not before


async def test_a_copy_of_the_schedulers_manifest_does_not_affect_the_scheduler() -> None:
    async with cluster_with_etcd_pod() as cluster:
        await on_node(cluster, f"sed -i s/v=3/v=4/ {MANIFESTS}/kube-scheduler.yaml; sleep 30")
        before = cluster.running("scheduler")
        copy = "sed 's/^  name: kube-scheduler/  name: my-scheduler/' kube-scheduler.yaml > my.yaml"
        await on_node(cluster, f"cd {MANIFESTS}; {copy}; sleep 10; rm my.yaml; sleep 40")
        assert cluster.running("scheduler") is before is not None


async def test_etcd_stops_while_its_container_cannot_start() -> None:
    async with cluster_with_etcd_pod() as cluster:
        await on_node(cluster, f"sed -i 's/- etcd$/- etcdd/' {MANIFESTS}/etcd.yaml; sleep 30")
        assert cluster.sim.network.is_down(cluster.etcd.name)
        await on_node(cluster, f"sed -i s/etcdd/etcd/ {MANIFESTS}/etcd.yaml; sleep 30")
        await cluster.kubectl.run("create configmap a")


async def test_idle_time_is_skipped_while_a_shell_is_open() -> None:
    async with cluster_with_etcd_pod() as cluster:
        await on_node(cluster, "sleep 300")
        assert cluster.sim.loop.idle.skips


async def test_systemctl_reports_a_disabled_kubelet() -> None:
    async with SimCluster(1, without=["kubelet"]) as cluster:
        assert "Unit kubelet.service not found" in await on_node(cluster, "systemctl start kubelet")
