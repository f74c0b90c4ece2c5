"""porter: a page at every port that a variable names."""

from typing import Any

import pytest


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_porter_listens_on_the_ports_in_its_environment_variables(agnhost: Any) -> None:
    env = [{"name": "SERVE_PORT_80", "value": "foo"}, {"name": "SERVE_TLS_PORT_443", "value": "bar"}]
    await agnhost.start("web", "porter", container={"env": env})
    assert [await agnhost.get("web", "/", port) for port in (80, 443, 81)] == [(200, "foo"), (200, "bar"), (0, "")]
