"""What curl and browsers get: indented JSON, errors in the requested format with all reasons, and ETags."""

import json
from typing import Any

import pytest

MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.mark.parametrize("count", [0, 1, 4, 5])
def test_json_is_indented_for_people(served: Any, count: int) -> None:
    async def test(http: Any) -> None:
        async def text(path: str, agent: str) -> str:
            async with http.session.get(http.base + path, headers={"User-Agent": agent}) as answer:
                return str(await answer.text())

        for number in range(count):
            await http.call("POST", MAPS, {"metadata": {"name": f"m{number}"}, "data": {"a": "]}" * 40_000}})
        for path in (MAPS, f"{MAPS}/m0", "/api"):
            plain = await text(path, "kubectl")
            assert plain == await text(f"{path}?pretty=false", "curl/8")
            pretty = json.dumps(json.loads(plain), indent=2)
            assert pretty == await text(path, "curl/8") == await text(f"{path}?pretty=true", "kubectl") != plain
        assert (await text("/version", "kubectl")).startswith('{\n  "major": "1",')

    served(test)


def test_an_error_has_the_requested_format_and_every_reason(served: Any) -> None:
    async def test(http: Any) -> None:
        assert (
            "\nreason: NotFound\n" in (await http.call("GET", f"{MAPS}/a", headers={"Accept": "application/yaml"}))[1]
        )
        _, status = await http.call("POST", f"{MAPS}?dryRun=some", {"metadata": {"name": "a"}})
        assert 'Unsupported value: ["some"]' in status["message"]
        _, status = await http.call("GET", f"{MAPS}?watch=1&resourceVersionMatch=Exact&continue=x")
        reasons = [cause["reason"].removeprefix("FieldValue") for cause in status["details"]["causes"]]
        assert reasons == ["Forbidden", "NotSupported", "Forbidden"]

    served(test)


def test_discovery_is_not_sent_again_for_a_matching_etag(served: Any) -> None:
    async def test(http: Any) -> None:
        headers = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}
        async with http.session.get(f"{http.base}/apis", headers=headers) as first:
            headers["If-None-Match"] = first.headers["ETag"]
        for path, code in (("/apis", 304), ("/api", 200)):
            async with http.session.get(http.base + path, headers=headers) as again:
                assert again.status == code

    served(test)
