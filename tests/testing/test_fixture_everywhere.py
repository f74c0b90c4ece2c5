"""The `cluster` fixture with different styles of tests, and the report of a failure."""

import pytest

from tests.testing.test_plugin import outcomes

pytest_plugins = ["pytester"]


def test_a_test_that_is_not_async_has_a_cluster_too(pytester: pytest.Pytester) -> None:
    text = """
        import asyncio
        import pytest
        from kubesim.api.resources import NODES, PODS

        def test_sync(cluster):
            assert len(cluster.all(NODES)) == 3
            cluster.run(cluster.kubectl.run("run hello --image=nginx"))
            cluster.run(cluster.run_until(lambda: cluster.count(PODS, phase="Running") == 1))

        async def test_async(cluster):
            with pytest.raises(RuntimeError, match="await this instead"):
                cluster.run(cluster.run_for(1))
    """
    assert outcomes(pytester, text)[0] == {"passed": 2}


def test_fixtures_may_build_on_the_cluster(pytester: pytest.Pytester) -> None:
    text = """
        import pytest
        from kubesim.api.resources import CONFIG_MAPS

        ended = []

        @pytest.fixture
        def prepared(cluster):
            return cluster

        @pytest.fixture
        async def late(cluster):
            await cluster.run_for(5)
            return cluster

        @pytest.fixture
        async def elsewhere():
            import asyncio
            return asyncio.get_running_loop()

        class TestInstalled:
            @pytest.fixture
            async def installed(self, late):
                self.mine = True
                await late.kubectl.run("create configmap app")
                await late.run_for(1)
                yield late
                await late.kubectl.run("delete configmap app")
                ended.append(late.sim.clock.now())

            async def test_it(self, elsewhere, installed, prepared, sim):
                assert self.mine
                assert prepared is installed
                assert sim is prepared.sim
                assert elsewhere is sim.loop
                assert installed.get(CONFIG_MAPS, "default/app")

        async def test_only_the_fixture(late):
            assert late.sim.clock.now() == 15

        def test_the_end():
            assert len(ended) == 1
    """
    assert outcomes(pytester, text)[0] == {"passed": 3}


def test_a_projects_own_cluster_fixture_is_not_overridden(pytester: pytest.Pytester) -> None:
    """Dask also has a fixture with that name."""
    text = """
        import pytest

        @pytest.fixture
        def cluster():
            return "mine"

        def test_mine(cluster):
            assert cluster == "mine"
    """
    assert outcomes(pytester, text)[0] == {"passed": 1}


def test_every_hypothesis_example_gets_a_new_cluster(pytester: pytest.Pytester) -> None:
    text = """
        import pytest
        from hypothesis import given, settings, strategies as st

        @settings(max_examples=3, database=None)
        @given(replicas=st.integers(0, 3))
        async def test_async(cluster, replicas):
            assert cluster.sim.clock.now() == 10
            await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
            await cluster.run_until(lambda: len(cluster.pods(owner="web")) == replicas)

        @settings(max_examples=2, database=None)
        @given(st.integers(0, 3))
        def test_sync(sim, number):
            assert sim.clock.now() == 0

        @pytest.fixture
        def prepared(cluster):
            return cluster

        @pytest.mark.parametrize("case", [1, 2])
        @given(number=st.integers())
        def test_prepared(prepared, case, number):
            pass
    """
    found, printed = outcomes(pytester, text, "-p", "hypothesispytest")
    assert found == {"passed": 2, "errors": 2}
    assert printed.count("so the fixture prepared cannot depend on it: move its code into the test") >= 2
    assert "AssertionError" not in printed


def test_under_given_a_fixture_may_extend_the_cluster_if_it_neither_uses_nor_replaces_it(
    pytester: pytest.Pytester,
) -> None:
    text = """
        import os
        import pytest
        from hypothesis import given, strategies as st

        pytestmark = pytest.mark.cluster(nodes=0, settle=False)

        @pytest.fixture
        def cluster(cluster, monkeypatch):
            monkeypatch.setenv("LEVEL", "debug")
            return cluster

        @pytest.mark.filterwarnings("error")
        @given(value=st.none())
        async def test_extended(cluster, value):
            assert (os.environ["LEVEL"], len(cluster.nodes)) == ("debug", 0)

        class Example:
            @given(value=st.none())
            def test_it(self, sim, value):
                assert sim.clock.now() == 0

        @pytest.mark.filterwarnings("default")
        class TestReplaced(Example):
            @pytest.fixture
            def sim(self, sim):
                return "another"

        class TestUsed(Example):
            @pytest.fixture
            def sim(self, sim):
                return sim.clock

        class TestAsync(Example):
            @pytest.fixture
            async def sim(self, sim):
                return sim

            def test_without_given(self, sim):
                assert sim.clock.now() == 0

        class TestOverridden:
            @pytest.fixture
            def prepared(self, cluster, monkeypatch):
                monkeypatch.setenv("LEVEL", "info")
                return "outer"

            class TestInner:
                @pytest.fixture
                def prepared(self, prepared):
                    return prepared

                @pytest.mark.filterwarnings("error")
                @given(value=st.none())
                def test_it(self, prepared, value):
                    assert (prepared, os.environ["LEVEL"]) == ("outer", "info")

        class TestUnrelated:
            @pytest.fixture
            def cluster(self):
                return "mine"

            @pytest.fixture(autouse=True)
            def prepared(self, cluster):
                assert cluster == "mine"

            @given(value=st.none())
            def test_it(self, value):
                pass
    """
    found, printed = outcomes(pytester, text)
    assert found == {"passed": 5, "errors": 2}
    assert "so the fixture sim cannot depend on it" in printed
    assert "so the fixture sim cannot replace it: its result is ignored" in printed
    assert "so the fixture sim cannot use it, and gets None" in printed


def test_anyio_tests_and_virtual_time_tests_can_be_mixed(pytester: pytest.Pytester) -> None:
    text = """
        import asyncio
        import pytest

        pytestmark = pytest.mark.anyio

        @pytest.fixture
        def anyio_backend():
            return "asyncio"

        async def test_theirs():
            assert type(asyncio.get_running_loop()).__name__ != "SimLoop"

        async def test_ours(cluster):
            await cluster.run_for(3600)
    """
    assert outcomes(pytester, text)[0] == {"passed": 2}


def test_workers_of_xdist_have_clusters(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("async def test_it(cluster):\n    await cluster.run_for(1)\n")
    pytester.runpytest_subprocess("-n", "1", "-p", "no:cacheprovider").assert_outcomes(passed=1)


def test_a_failure_reports_the_seed_the_timeline_and_earlier_faults(pytester: pytest.Pytester) -> None:
    text = """
        async def test_seven(cluster):
            await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
            cluster.faults.crash("node-2")
            await cluster.run_until(lambda: len(cluster.pods()) == 7, timeout_seconds=60, what="seven Pods")

        async def test_at_once(cluster):
            await cluster.kubectl.run("create deployment app --image=nginx")
            assert False
    """
    found, printed = outcomes(pytester, text)
    assert found == {"failed": 2}
    assert "timed out after 60 virtual seconds waiting for seven Pods" in printed
    story = printed.partition("seed 7; last events:\n")[2].splitlines()[:12]
    assert story[0].split() == ["0:00.000", "fault", "crash", "node-2"]
    assert "in 300 s Pod web-" in story[-1]
    assert "Deployment app is created" in printed, "though the instant was not over"


def test_an_unhandled_error_in_an_operator_fails_the_test(pytester: pytest.Pytester) -> None:
    text = """
        from kubesim.client.informer import Informers

        class Raises:
            def __init__(self, sim, client):
                self.informers = Informers(sim, client)

            async def run(self):
                raise KeyError("spec")

        async def test_it(cluster):
            cluster.add("mine", lambda client: Raises(cluster.sim, client))
            await cluster.run_for(5)
    """
    found, printed = outcomes(pytester, text)
    assert found == {"failed": 1}
    assert "KeyError: 'spec'" in printed


def test_a_hot_loop_is_reported_after_a_few_rounds(pytester: pytest.Pytester) -> None:
    """Virtual time never advances if each write of a controller triggers its next write."""
    text = """
        from kubesim.api.resources import CONFIG_MAPS
        from kubesim.client.informer import Informers

        class CountsItself:
            def __init__(self, sim, client):
                self.client = client
                self.informers = Informers(sim, client)

            async def run(self):
                made = {"metadata": {"name": "count", "namespace": "default"}, "data": {"n": "0"}}
                stored = await self.client.create(CONFIG_MAPS, made)
                while True:
                    data = {"n": str(int(stored.object["data"]["n"]) + 1)}
                    stored = await self.client.update(CONFIG_MAPS, {**stored.object, "data": data})

        async def test_it(cluster):
            cluster.add("mine", lambda client: CountsItself(cluster.sim, client))
            await cluster.run_for(5)
    """
    found, printed = outcomes(pytester, text)
    assert found == {"failed": 1}
    assert "hot loop: mine wrote ConfigMap default/count 40 times" in printed
    assert "(data.n is 40 instead of 39)" in printed


@pytest.fixture(params=[3])
async def replicas(sim, request):
    return request.param


async def test_an_async_fixture_can_use_request(replicas):
    assert replicas == 3
