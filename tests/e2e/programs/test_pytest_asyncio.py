"""The fixture `cluster` in a project that has pytest-asyncio, in both of its modes."""

import importlib.util

import pytest

from tests.e2e.conftest import without

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]
pytest_plugins = ["pytester"]

TESTS = """
    import asyncio
    import pytest
    from kubesim.api.resources import NODES

    async def test_plain(cluster):
        assert len(cluster.all(NODES)) == 3

    @pytest.mark.asyncio
    async def test_marked(cluster):
        await cluster.run_for(3600)

    @pytest.mark.asyncio
    async def test_theirs():
        assert type(asyncio.get_running_loop()).__name__ != "SimLoop"

    @pytest.fixture
    async def app(cluster):
        await cluster.run_for(1)
        yield cluster
        await cluster.run_for(1)

    async def test_fixture(app):
        await app.run_for(1)

    class TestClass:
        async def test_method(self, cluster, app):
            assert app is cluster
"""


@pytest.mark.parametrize("mode", ["strict", "auto"])
def test_clusters_work_beside_pytest_asyncio(pytester: pytest.Pytester, mode: str) -> None:
    """Only tests that use a cluster run in virtual time. pytest-asyncio runs all other coroutine tests."""
    if importlib.util.find_spec("pytest_asyncio") is None:
        without("pytest-asyncio is not installed; `make test` installs it")
    pytester.makepyfile(TESTS)
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider", "-o", f"asyncio_mode={mode}")
    result.assert_outcomes(passed=5)
