"""A container's environment variables, and their expansion in its arguments."""

from typing import Any

import pytest

from kubesim.api.errors import TransportError
from kubesim.api.resources import CONFIG_MAPS, SERVICES
from kubesim.kubelet.container.container_environment import expand_variables
from kubesim.kubelet.container.downward_api import field_of
from kubesim.kubelet.container.env_files import EnvFileError, value_from_file
from kubesim.runtime.cri import File
from kubesim.sim import Simulation
from tests.kubelet.volume.test_volumes import NewWorld, put, shell


async def start(world: Any, container: dict[str, Any], **spec: Any) -> Any:
    """Runs a Pod, and returns its container in the runtime, or None if it was not created."""
    world.bind(containers=[{"name": "c", "image": "busybox:1.36", "command": ["echo"], **container}], **spec)
    await world.run_until(2)
    return world.runtime.pod_status(world.pod()["metadata"]["uid"]).latest("c")


def variable_from(**source: Any) -> dict[str, Any]:
    return {"env": [{"name": "A", "valueFrom": source}]}


async def test_a_value_from_another_object_is_not_expanded(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "db", data={"password": "pa$$word"})
    container = await start(world, variable_from(configMapKeyRef={"name": "db", "key": "password"}))
    assert container.environment["A"] == "pa$$word"


@pytest.mark.parametrize(
    ("text", "has_links", "expanded"),
    [
        ("$(PATH) $(HOSTNAME) $(HOME)", True, "$(PATH) $(HOSTNAME) $(HOME)"),
        ("$(DB_SERVICE_HOST) $(DB_PORT)", True, "10.96.0.20 tcp://10.96.0.20:80"),
        ("$(DB_SERVICE_HOST) $(KUBERNETES_SERVICE_HOST)", False, "$(DB_SERVICE_HOST) 10.96.0.1"),
    ],
)
async def test_the_variables_of_services_are_expanded_but_not_those_of_the_runtime(
    sim: Simulation, new_world: NewWorld, text: str, has_links: bool, expanded: str
) -> None:
    world = new_world(sim)
    put(world, SERVICES, "db", spec={"clusterIP": "10.96.0.20", "ports": [{"port": 80}]})
    container = await start(
        world, {"args": [text], "env": [{"name": "A", "value": text}]}, enableServiceLinks=has_links
    )
    assert container.environment["A"] == container.spec.args[0] == expanded


async def test_a_container_keeps_the_variables_of_a_deleted_service_until_it_restarts(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    put(world, SERVICES, "db", spec={"clusterIP": "10.96.0.20", "ports": [{"port": 80}]})
    container = await start(world, {"command": ["sleep", "999"]})
    assert await shell(world, "echo $DB_SERVICE_HOST") == "10.96.0.20"
    world.api.remove(SERVICES, "default/db")
    assert await shell(world, "echo $DB_SERVICE_HOST") == "10.96.0.20"
    world.runtime.kill(container, 137, "Error")
    await world.run_until(10)
    assert await shell(world, "echo $DB_SERVICE_HOST") == ""


def test_a_reference_extends_to_the_next_closing_parenthesis() -> None:
    text = "$(1st) $$(A) $(echo $$ $(A)) $(A"
    assert expand_variables(text, {"1st": "x", "A": "y"}) == "x $(A) $(echo $$ $(A)) $(A"


async def test_binary_data_is_not_in_the_environment(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    put(world, CONFIG_MAPS, "db", data={"A": "x"}, binaryData={"B": "eA=="})
    container = await start(world, {"envFrom": [{"configMapRef": {"name": "db"}}]})
    assert container.environment.keys() & {"A", "B"} == {"A"}


async def test_an_optional_source_that_cannot_be_read_blocks_the_start(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.api.failing = lambda request: (
        TransportError("refused", definite=True) if request.resource is CONFIG_MAPS else None
    )
    assert await start(world, {"envFrom": [{"configMapRef": {"name": "db", "optional": True}}]}) is None


@pytest.mark.parametrize(("user", "home"), [(0, "/root"), (1234, "/")])
async def test_home_depends_on_the_user(sim: Simulation, new_world: NewWorld, user: int, home: str) -> None:
    container = await start(new_world(sim), {}, securityContext={"runAsUser": user})
    assert container.environment["HOME"] == home


@pytest.mark.parametrize(
    ("own", "of_pod", "expected"), [({}, {}, "2"), ({"cpu": "0"}, {}, "2"), ({}, {"cpu": "1"}, "1")]
)
async def test_a_missing_limit_defaults_to_that_of_the_pod_or_the_node(
    sim: Simulation, new_world: NewWorld, own: dict[str, str], of_pod: dict[str, str], expected: str
) -> None:
    spec = variable_from(resourceFieldRef={"resource": "limits.cpu"}) | {"resources": {"limits": own}}
    container = await start(new_world(sim), spec, resources={"limits": of_pod})
    assert container.environment["A"] == expected


async def test_the_resources_of_an_unknown_container_are_an_error(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    await start(world, variable_from(resourceFieldRef={"resource": "limits.cpu", "containerName": "x"}))
    assert world.container()["state"] == {
        "waiting": {"reason": "CreateContainerConfigError", "message": "container x not found"}
    }


def test_annotations_are_quoted_as_in_go() -> None:
    pod = {"metadata": {"annotations": {"a": "\x1b\n"}}, "spec": {}}
    assert field_of(pod, {}, "metadata.annotations") == r'a="\x1b\n"'


def test_the_file_of_an_optional_key_must_exist() -> None:
    reference = {"path": "./env", "key": "A", "optional": True}
    with pytest.raises(EnvFileError):
        value_from_file(reference, {}, "uid")
    assert value_from_file(reference, {"env": File(b"A='x'")}, "uid") == "x"


@pytest.mark.parametrize(("name", "code"), [("$DB_SERVICE_HOST", 0), ("${DB_PORT}", 0), ("$WEB_SERVICE_HOST", 1)])
async def test_the_exit_code_of_a_script_depends_on_the_variables_of_services(
    sim: Simulation, new_world: NewWorld, name: str, code: int
) -> None:
    world = new_world(sim)
    put(world, SERVICES, "db", spec={"clusterIP": "10.96.0.20", "ports": [{"port": 80}]})
    await start(world, {"command": ["sh", "-c", f'test -n "{name}"']}, restartPolicy="Never")
    assert world.container()["state"]["terminated"]["exitCode"] == code


async def test_the_node_image_has_the_user_node(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    await start(world, {"image": "node:22"}, securityContext={"runAsUser": 1000})
    await world.run_until(30)
    assert world.runtime.pod_status(world.pod()["metadata"]["uid"]).latest("c").environment["HOME"] == "/home/node"
    assert world.pod()["status"]["containerStatuses"][0]["user"]["linux"]["gid"] == 1000
