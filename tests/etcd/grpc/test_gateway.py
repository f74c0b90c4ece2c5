"""The JSON gateway, on the port of gRPC."""

import json

from aiohttp import ClientSession

from kubesim.etcd import PutRequest
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.server import LOOPBACK

KEY = "YQ=="


async def test_curl_reads_keys_and_sees_a_watch(serve, sim) -> None:
    """Bytes are base64, 64-bit numbers are strings, and zero values are omitted."""
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        await client.put(PutRequest(b"a", b"1"))
        async with http.post("/v3/kv/range", data=json.dumps({"key": KEY})) as answer:
            kv = {"key": KEY, "value": "MQ==", "create_revision": "2", "mod_revision": "2", "version": "1"}
            found = await answer.json()
            assert (found["kvs"], found["count"]) == ([kv], "1")
        create = {"create_request": {"key": KEY, "start_revision": "2"}}
        async with http.post("/v3/watch", data=json.dumps(create)) as stream:
            assert json.loads(await stream.content.readline())["result"]["created"]
            assert json.loads(await stream.content.readline())["result"]["events"] == [{"kv": kv}]


async def test_an_error_is_returned_as_json_with_grpc_and_http_codes(serve, sim) -> None:
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        told = {}
        for path, body in (("kv/range", "{}"), ("kv/range", "no"), ("lease/revoke", '{"ID": 7}'), ("no", "")):
            async with http.post(f"/v3/{path}", data=body) as answer:
                told[path, body] = answer.status, (await answer.text()).partition('"code":')[2][:1]
        assert list(told.values()) == [(400, "3"), (400, "3"), (404, "5"), (404, "")]


async def test_a_cross_origin_request_is_rejected(serve, sim) -> None:
    """Any web page in a browser on this machine could otherwise reach the port."""
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        own = f"http://{LOOPBACK}:{client.port}"
        renamed = f"example.com:{client.port}"  # A site whose name has come to mean this machine.
        for headers, status in (
            ({"Origin": own}, 200),
            ({"Origin": "https://example.com"}, 403),
            ({"Origin": "null"}, 403),
            ({"Origin": f"http://{renamed}", "Host": renamed}, 403),
        ):
            async with http.get("/version", headers=headers) as answer:
                assert answer.status == status, headers


async def test_health_and_metrics_report_the_member_status(serve, sim) -> None:
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        await client.put(PutRequest(b"a", b"1"))
        async with http.get("/health") as answer:
            assert await answer.json() == {"health": "true", "reason": ""}
        member = (await client.call("Status", pb.StatusRequest())).header.member_id
        await client.call("Alarm", pb.AlarmRequest(action="ACTIVATE", memberID=member, alarm="NOSPACE"))
        async with http.get("/health") as answer:
            assert (answer.status, await answer.json()) == (503, {"health": "false", "reason": "ALARM NOSPACE"})
        async with http.get("/metrics") as answer:
            text = await answer.text()
        assert "\netcd_debugging_mvcc_current_revision 2.0\n" in text
        put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1.0'
        assert f"grpc_server_started_total{{{put}" in text
        assert f'grpc_server_handled_total{{grpc_code="OK",{put}' in text


async def test_a_full_member_is_alive_and_ready_but_not_healthy(serve, sim) -> None:
    """A probe must not restart etcd because it is out of space, so it excludes the NOSPACE alarm."""
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        member = (await client.call("Status", pb.StatusRequest())).header.member_id
        await client.call("Alarm", pb.AlarmRequest(action=1, memberID=member, alarm=1))
        for path, code in (("/health", 503), ("/health?exclude=NOSPACE", 200), ("/livez", 200), ("/readyz", 200)):
            async with http.get(path) as answer:
                assert answer.status == code, path


async def test_the_body_of_a_stream_can_have_several_messages(serve, sim) -> None:
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        answer = await http.post("/v3/lease/keepalive", data='{"ID": 1}\n{"ID": 2} {"ID": 3}\n')
        assert [json.loads(line)["result"]["ID"] async for line in answer.content] == ["1", "2", "3"]


async def test_the_paths_of_older_and_newer_clients_are_served(serve, sim) -> None:
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        paths = ("/v3beta/maintenance/status", "/v3beta/kv/lease/leases", "/v3/maintenance/hashkv")
        assert [(await http.post(path)).status for path in paths] == [200] * 3


async def test_health_reports_one_alarm_and_each_check_has_a_path(serve, sim) -> None:
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        member = (await client.call("Status", pb.StatusRequest())).header.member_id
        for alarm in (1, 2, 7):
            await client.call("Alarm", pb.AlarmRequest(action=1, memberID=member, alarm=alarm))
        assert (await (await http.get("/health")).json())["reason"] == "ALARM NOSPACE"
        paths = ("/readyz/data_corruption", "/readyz/non_learner", "/livez/serializable_read", "/livez/non_learner")
        assert [(await http.get(path)).status for path in paths] == [503, 200, 200, 404]


async def test_a_value_that_is_not_base64_is_rejected(serve, sim) -> None:
    async with serve(sim) as client, ClientSession(f"http://{LOOPBACK}:{client.port}") as http:
        for value, message in (("MQ==\n", None), ("10.0.0.1:80", "illegal base64 data at input byte 2")):
            put = {"key": KEY, "value": value, "unknown": "a b"}
            for path, body in (("put", put), ("txn", {"success": [{"requestPut": put}]})):
                answer = await http.post(f"/v3/kv/{path}", json=body)
                assert (await answer.json()).get("message") == message
