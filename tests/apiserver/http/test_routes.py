"""Every operation in upstream's OpenAPI document for the served API versions reaches a handler."""

import re
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from kubesim.api.resources import API_GROUPS
from kubesim.apiserver.server import UNKNOWN_METHOD, UNKNOWN_RESOURCE

PREFIXES = tuple(f"/apis/{group}/{one}/" if group else "/api/v1/" for group, many in API_GROUPS for one in many)
OPERATION = re.compile(r"method='(\w+)',\s+resource_path='([^']+)'")


def upstream_operations() -> list[tuple[str, str]]:
    """Reads the methods and paths from the official Python client, which is generated from that document."""
    package = find_spec("kubernetes")
    assert package is not None
    assert package.origin is not None
    modules = (Path(package.origin).parent / "client" / "api").glob("*_v[0-9]_api.py")
    found = {match for module in modules for match in OPERATION.findall(module.read_text(encoding="utf-8"))}
    return sorted((method, path) for method, path in found if path.startswith(PREFIXES))


async def is_routed(http: Any, method: str, template: str) -> bool:
    path = template.format(namespace="default", name="absent", path="a")
    content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    options: dict[str, Any] = {"headers": {"Content-Type": content_type}}
    if method in ("POST", "PUT", "PATCH", "DELETE"):
        options |= {"data": "{}", "params": {"dryRun": "All"}}
    async with http.session.request(method, http.base + path, **options) as response:
        if response.status not in (404, 405):
            return response.status < 500
        if method == "HEAD":  # The response has no body that could tell a missing object from a missing route.
            return response.status == 404
        is_status = response.content_type == "application/json"
        return is_status and (await response.json())["message"] not in (UNKNOWN_RESOURCE, UNKNOWN_METHOD)


def test_every_path_and_verb_of_the_served_versions_is_routed(served: Any) -> None:
    async def test(http: Any) -> None:
        operations = upstream_operations()
        assert ("POST", "/api/v1/namespaces/{namespace}/bindings") in operations
        assert not await is_routed(http, "PUT", "/api/v1/namespaces/{namespace}/bindings/{name}")
        assert [each for each in operations if not await is_routed(http, *each)] == []

    served(test)
