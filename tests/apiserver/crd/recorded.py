"""Replays the requests of tests/golden/custom-resources.json.gz."""

import asyncio
import gzip
import json
from pathlib import Path
from typing import Any

from kubesim.api.errors import ApiError
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH

RECORDING = Path(__file__).parents[2] / "golden" / "custom-resources.json.gz"


def recorded_requests() -> list[Object]:
    requests: list[Object] = json.loads(gzip.decompress(RECORDING.read_bytes()))
    return requests


def summary(obj: Object) -> Object:
    """The part of a response that is the same in every run."""
    if obj["kind"] == "Status":
        causes = (obj.get("details") or {}).get("causes") or ()
        errors = sorted({f"{cause.get('field')}: {cause['message']}" for cause in causes})
        return {"code": obj["code"], "errors": errors or [obj["message"]]}
    result = {name: value for name, value in obj.items() if name not in ("apiVersion", "kind", "metadata")}
    if obj["kind"] in ("CustomResourceDefinition", "APIService"):
        result = dict(obj["status"])
        result["conditions"] = {
            condition["type"]: [condition.get(name) for name in ("status", "reason", "observedGeneration")]
            for condition in result.get("conditions") or ()
        }
    return result | {name: obj["metadata"].get(name) for name in ("generation", "labels")}


async def replay(api: Any, request: Object) -> tuple[Object, list[str]]:
    """Sends a request, and returns the summary of the response and its warnings."""
    await asyncio.sleep(0.01)
    group, version, plural, *rest = request["path"].split("/")
    name, subresource = [*rest, "", ""][:2]
    resource = api.server.catalogue.find(f"{group}/{version}", plural)
    verb = request["verb"]
    if verb == "watch":
        events = await (await api.watch(resource)).next()
        return summary(events[0].stored.object), []
    options = {"subresource": subresource, "field_manager": "test", "dry_run": request["dryRun"]}
    if verb == "patch":
        options["patch_type"] = JSON_PATCH if isinstance(request["body"], list) else MERGE_PATCH
    if verb == "apply":
        verb = "patch"
        options["patch_type"] = APPLY_PATCH
    try:
        response = await api.call(verb, resource, name, request["body"], **options)
    except ApiError as error:
        status = {"kind": "Status", "code": error.code, "message": error.message, "details": error.details}
        return summary(status), list(error.warnings)
    return summary(response.stored.object), list(response.warnings)
