"""Checks the files that a create passes through against the list in ARCHITECTURE.md."""

from __future__ import annotations

import asyncio
import json
import re
import subprocess
import sys
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, JOBS, SERVICES, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate, Request
from kubesim.apiserver import ApiServer
from kubesim.etcd import Member
from kubesim.sim import Simulation, run

ROOT = Path(__file__).parents[2]
PACKAGES = (f"{ROOT / 'kubesim' / 'apiserver'}/", f"{ROOT / 'kubesim'}/")  # What names in the page are relative to.
API = f"{ROOT / 'kubesim' / 'api'}/"
VASES = Resource("example.com", "v1", "Vase", "vases", custom=True)
SCHEMA = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"size": {"type": "integer"}}}}}
DEFINITION: Object = {
    "metadata": {"name": "vases.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "vases", "kind": "Vase"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA}}],
    },
}
POD = {"restartPolicy": "Never", "containers": [{"name": "c", "image": "i"}]}
OBJECTS: tuple[tuple[Resource, Object], ...] = (
    (JOBS, {"spec": {"template": {"spec": POD}}}),
    (SERVICES, {"spec": {"ports": [{"port": 80}]}}),
    (VASES, {"apiVersion": "example.com/v1", "kind": "Vase", "spec": {"size": 1}}),
)


async def passed() -> dict[str, list[str]]:
    """The files of apiserver/ and api/ whose code runs while a second object of a kind is created."""
    sim = Simulation()
    server = ApiServer(sim, Member(sim))
    await server.start()

    async def create(resource: Resource, obj: Object, name: str) -> None:
        body = {**obj, "metadata": {"name": name}}
        namespace = "" if resource == CUSTOM_RESOURCE_DEFINITIONS else "default"
        admin = ClientCertificate("kubernetes-admin", ("system:masters",))
        await server.handle(Request("create", resource, namespace, body=body, credential=admin))

    await create(CUSTOM_RESOURCE_DEFINITIONS, DEFINITION, "vases.example.com")
    await asyncio.sleep(5)
    found: dict[str, list[str]] = {}
    for resource, obj in OBJECTS:
        await create(resource, obj, f"first-{resource.singular}")
        files: set[str] = set()

        def called(frame: FrameType, event: str, _argument: Any, files: set[str] = files) -> None:
            name = frame.f_code.co_filename
            if event == "call" and name.startswith((PACKAGES[0], API)):
                files.add(name.removeprefix(PACKAGES[0]).removeprefix(PACKAGES[1]))

        name = f"second-{resource.singular}"
        sys.setprofile(called)
        await create(resource, obj, name)
        sys.setprofile(None)
        found[resource.kind] = sorted(files)
    await server.stop()
    return found


@pytest.fixture(scope="module")
def files() -> dict[str, list[str]]:
    """Counted in a process of its own, since what this one remembers of other tests is not done again."""
    command = [sys.executable, __file__]
    return json.loads(subprocess.run(command, capture_output=True, text=True, check=True, cwd=ROOT).stdout)


@pytest.mark.parametrize(
    ("kind", "rows"),
    [
        ("Job", ("every create", "a built-in kind", "a Job")),
        ("Service", ("every create", "a built-in kind", "a Service")),
        ("Vase", ("every create", "a custom object")),
    ],
)
def test_a_create_passes_the_files_that_the_architecture_names(
    files: dict[str, list[str]], kind: str, rows: tuple[str, ...]
) -> None:
    """If the files or their order change, update ARCHITECTURE.md."""
    page = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
    named = [re.search(rf"^\| {row} \|(.*)$", page, re.MULTILINE) for row in rows]
    assert files[kind] == sorted(name for row in named if row for name in re.findall(r"`([\w/]+\.py)`", row[1]))
    assert f"{len(files[kind])} for {rows[-1]}".removesuffix(" object") in page


if __name__ == "__main__":
    print(json.dumps(run(passed)))
