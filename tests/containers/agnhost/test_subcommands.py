"""agnhost as a program: its entry point, its subcommands and their flags."""

from typing import Any

import pytest

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")


@pytest.mark.parametrize(
    ("container", "printed"),
    [
        ({"args": ["entrypoint-tester", "a", "b"]}, "[/agnhost entrypoint-tester a b]"),
        ({"command": ["/agnhost-2", "entrypoint-tester"]}, "[/agnhost-2 entrypoint-tester]"),
        ({"command": ["/agnhost-2"], "args": ["entrypoint-tester", "a"]}, "[/agnhost-2 entrypoint-tester a]"),
        (
            {"args": ["entrypoint-tester", "$(A)"], "env": [{"name": "A", "value": "x"}]},
            "[/agnhost entrypoint-tester x]",
        ),
    ],
)
async def test_command_and_args_override_those_of_the_image(
    agnhost: Any, container: dict[str, Any], printed: str
) -> None:
    await agnhost.start("web", container=container)
    assert (await agnhost.log("web"), agnhost.terminated("web")["exitCode"]) == ([printed], 0)


async def test_agnhost_without_arguments_pauses_until_it_is_stopped(agnhost: Any) -> None:
    await agnhost.start("web", container={"args": []})
    assert (await agnhost.log("web"))[0] == "Paused"
    assert agnhost.terminated("web") == {}


async def test_an_invalid_flag_makes_the_container_fail(agnhost: Any) -> None:
    await agnhost.start("web", "netexec", "--http-prot=80")
    assert (await agnhost.log("web"), agnhost.terminated("web")["exitCode"]) == (
        ["kubesim: agnhost: the flag --http-prot does not exist, or is not simulated"],
        1,
    )
