"""ComponentStatus: the health of the other control plane components."""

from typing import Any

STATUSES = "/api/v1/componentstatuses"


def test_component_statuses_are_computed_for_every_request(served: Any) -> None:
    """The scheduler is reported healthy only while its Lease is held."""

    async def test(http: Any) -> None:
        found = {item["metadata"]["name"]: item["conditions"][0] for item in (await http.get(STATUSES))["items"]}
        assert found["etcd-0"] == {"type": "Healthy", "status": "True", "message": "ok"}
        assert found["scheduler"]["status"] == "False"
        assert found["scheduler"]["message"].endswith("dial tcp 127.0.0.1:10259: connect: connection refused")
        assert (await http.get(f"{STATUSES}/etcd-0"))["kind"] == "ComponentStatus"
        code, answer = await http.call("GET", f"{STATUSES}/nosuch")
        assert (code, answer["message"]) == (404, 'componentstatus "nosuch" not found')
        lease = {
            "metadata": {"name": "kube-scheduler"},
            "spec": {"holderIdentity": "a", "leaseDurationSeconds": 15, "acquireTime": "2024-01-01T00:00:00.000000Z",
                     "renewTime": f"{http.sim.clock.timestamp()[:-1]}.000000Z"},
        }  # fmt: skip
        path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
        assert (await http.call("POST", path, lease))[0] == 201
        assert (await http.get(f"{STATUSES}/scheduler"))["conditions"][0]["message"] == "ok"

    served(test)
