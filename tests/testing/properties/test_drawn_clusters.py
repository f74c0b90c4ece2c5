"""A property draws its cluster with `cluster_options`."""

from kubesim.testing.sweeps.runs import SWEEP

pytest_plugins = ["pytester"]


def test_each_example_gets_its_drawn_options_beside_those_of_the_marker(results, pytester):
    failures, _ = results("""
few = settings(max_examples=3, database=None, derandomize=True)
nodes = st.fixed_dictionaries({"nodes": st.integers(1, 3)})

@few
@given(cluster_options=nodes)
async def test_drawn(cluster, cluster_options):
    assert len(cluster.nodes) == cluster_options["nodes"]
    assert "leader-election" in cluster.without

@few
@given(cluster_options=nodes)
async def test_false(cluster, cluster_options):
    await cluster.kubectl("create deployment web --image=nginx")
    assert len(cluster.nodes) == 1

@pytest.mark.cluster(nodes=st.integers(1, 3))
@few
@given(st.none())
async def test_strategy_in_the_marker(cluster, _):
    pass

@few
@given(cluster_options=st.integers(1, 3))
async def test_no_dictionary(cluster, cluster_options):
    pass

@few
@given(cluster_options=st.just({"races": False}))
async def test_races(cluster, cluster_options):
    pass

@few
@given(cluster_options=st.just({"node": 2}))
async def test_typo(cluster, cluster_options):
    pass
""")
    assert failures["test_drawn"] == ""
    assert "counterexample is saved" in failures["test_false"]
    assert "nodes cannot be a strategy" in failures["test_strategy_in_the_marker"]
    assert "cluster_options" in failures["test_strategy_in_the_marker"]
    assert "cluster_options must be a dictionary" in failures["test_no_dictionary"]
    assert "move it from cluster_options to @pytest.mark.cluster" in failures["test_races"]
    assert "cluster option 'node'" in failures["test_typo"]


def test_the_values_of_a_sweep_override_the_drawn_ones(results, monkeypatch):
    monkeypatch.setenv(SWEEP, '{"nodes": 2}')
    failures, _ = results("""
@settings(max_examples=1, database=None)
@given(cluster_options=st.just({"nodes": 3}))
async def test_drawn(cluster, cluster_options):
    assert len(cluster.nodes) == 2
""")
    assert failures == {"test_drawn": ""}
