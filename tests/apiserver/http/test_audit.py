"""The audit log: one line a request."""

import aiohttp

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate, Credential
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http import HttpServer
from kubesim.etcd import Member
from kubesim.sim import Simulation

ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))


async def test_every_request_logs_the_user_the_outcome_and_the_authorization_reason() -> None:
    sim, lines = Simulation(7), list[Object]()
    server = ApiServer(sim, Member(sim))
    await server.start()
    sim.loop.pace(1.0)
    credential: list[Credential] = [ADMIN]
    http_server = HttpServer(
        server, credentials=lambda _: credential[0], audit=lambda line: lines.append(json_codec.loads(line))
    )
    url = f"http://127.0.0.1:{await http_server.start()}"
    try:
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None)) as session:
            headers = {"Impersonate-User": "joe", "Impersonate-Uid": "77", "Impersonate-Extra-Scopes": "a"}
            async with session.get(f"{url}/api/v1/namespaces/a/secrets", headers=headers) as answer:
                assert answer.status == 403
            credential[0] = None
            async with session.get(f"{url}/api") as answer:
                assert (await answer.json())["message"] == 'forbidden: User "system:anonymous" cannot get path "/api"'
            async with session.get(f"{url}/version") as answer:
                assert answer.status == 200
            async with session.get(f"{url}/version", headers=headers) as answer:
                assert answer.status == 403
            credential[0] = ADMIN
            async with session.post(f"{url}/api/v1/namespaces", json={"metadata": {"name": "new"}}) as answer:
                assert answer.status == 201
            credential[0] = ClientCertificate("system:node:n1", ("system:nodes",))
            for path in ("pods?fieldSelector=spec.nodeName=n1", "nodes?fieldSelector=metadata.name=n1"):
                async with session.get(f"{url}/api/v1/{path}") as answer:
                    assert answer.status == 200
            async with session.get(f"{url}/apis/example.com/v1/cats") as answer:
                assert answer.status == 403
    finally:
        await http_server.stop()
        await server.stop()
    first, second, third, denied_impersonation, created, *selected, unknown = lines
    assert (unknown["verb"], unknown["annotations"]["authorization.k8s.io/decision"]) == ("list", "forbid")
    assert unknown["objectRef"]["resource"] == "cats"
    assert not {"impersonatedUser", "annotations"} & denied_impersonation.keys()
    assert created["objectRef"]["name"] == "new"
    assert [event["annotations"]["authorization.k8s.io/decision"] for event in selected] == ["allow", "allow"]
    assert first["user"]["username"] == "kubernetes-admin"
    assert first["impersonatedUser"] == {
        "username": "joe", "uid": "77", "groups": ["system:authenticated"], "extra": {"scopes": ["a"]},
    }  # fmt: skip
    assert first["objectRef"] == {"resource": "secrets", "namespace": "a", "apiVersion": "v1"}
    assert (first["verb"], first["responseStatus"]["code"]) == ("list", 403)
    assert first["annotations"]["authorization.k8s.io/decision"] == "forbid"
    assert second["user"]["username"] == "system:anonymous"
    assert third["annotations"]["authorization.k8s.io/reason"] == (
        'RBAC: allowed by ClusterRoleBinding "system:public-info-viewer" of ClusterRole "system:public-info-viewer" '
        'to Group "system:unauthenticated"'
    )
