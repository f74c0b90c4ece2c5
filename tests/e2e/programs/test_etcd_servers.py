"""A cluster whose objects are in a real etcd: `kubesim start --etcd-servers`."""

from typing import Any

import pytest

THEIRS = """{
    "kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "theirs", "namespace": "default"},
    "data": {"from": "etcdctl"}
}"""
pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]


def test_a_cluster_stores_its_objects_in_a_real_etcd_across_restarts(unstarted: Any, real_etcd: Any) -> None:
    unstarted.kubesim("start", "--nodes=1", f"--etcd-servers=http://{real_etcd.address}")
    unstarted.kubectl("run", "web", "--image=nginx")
    unstarted.kubectl("wait", "--for=condition=Ready", "pod/web", "--timeout=60s")
    assert '"phase":"Running"' in real_etcd.ctl("get", "/registry/pods/default/web")
    real_etcd.stop()
    assert "request timed out" in unstarted.try_("kubectl", "get", "pods").output
    real_etcd.start()
    unstarted.kubectl("label", "pod", "web", "is=old")
    unstarted.kubesim("stop")
    real_etcd.ctl("put", "/registry/configmaps/default/theirs", THEIRS)
    unstarted.kubesim("start")
    assert unstarted.kubectl("get", "pod", "web", "-o", "jsonpath={.metadata.labels.is}") == "old"
    assert unstarted.kubectl("get", "configmap", "theirs", "-o", "jsonpath={.data.from}") == "etcdctl"
