"""`simulate` fails a test only for what the operator did, and passes it only after it has really tried."""

import asyncio
import re
import sys
from contextlib import nullcontext, suppress
from itertools import count
from pathlib import Path

import pytest
import yaml

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, NODES, SERVICES, Resource
from kubesim.api.wire import APPLY_PATCH, Options
from kubesim.testing import always, crd, eventually, faults, leads_to, never, simulate
from kubesim.testing.operators.custom_kind import install_crd
from kubesim.testing.operators.fault_search.coverage import Tried, coverage_of
from kubesim.testing.operators.fault_search.failure_file import DIFFERENCE, FailureFile
from kubesim.testing.operators.fault_search.operator_command import OperatorCommand
from kubesim.testing.operators.fault_search.operator_process import is_counted, is_over
from kubesim.testing.operators.fault_search.play import OperatorTest, Runner
from kubesim.testing.operators.fault_search.search import Search, may_be_intended
from kubesim.testing.operators.injection.final_state import compare, left_behind, plain
from kubesim.testing.operators.injection.injection_points import (
    AGAIN,
    CONFLICT,
    CRASH,
    DELETE,
    GROWN,
    NODE,
    REPLICA,
    Fault,
    InjectionPoints,
    Write,
)
from kubesim.testing.operators.injection.other_components import RecoveringCluster
from kubesim.testing.operators.injection.steps import Steps
from kubesim.testing.operators.injection.varying_values import VaryingValues, find_random_values
from kubesim.testing.test_run.errors import MistakeError
from tests.testing.operators.sites import DEFINITION, SITES, SiteController, site

OPTIONS = {"nodes": 1, "behavior": "hollow", "without": ["leader-election"]}
SHOPS = {
    **DEFINITION,
    "metadata": {"name": "shops.example.com"},
    "spec": {**DEFINITION["spec"], "names": {"kind": "Shop", "plural": "shops"}},
}


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


async def one_site(cluster):
    await cluster.apply(site("blog"))
    await cluster.run_for(10)


def config_map(name, namespace="default", **data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": namespace}, "data": data}


def search_of(operator, explore, *, seconds=0, runs=None, **options):
    return Search(OperatorTest(one_site, operator, [crd(DEFINITION)], OPTIONS), explore, seconds, runs, **options)


# -- conditions ---------------------------------------------------------------------------------------------


def test_conditions_end_before_simulate_deletes_anything(capsys):
    async def stays_available(cluster):
        leads_to(lambda c: not c.all(SITES), lambda c: c.all(SITES), within=5)
        await cluster.apply(site("blog"))
        await eventually(lambda c: c.all_ready(DEPLOYMENTS))
        always(lambda c: c.all_ready(DEPLOYMENTS))
        never(lambda c: not c.get(SERVICES, "default/blog"))

    simulate(operator=SiteController, explore=faults.deleted_objects(), runs=3, kinds=[DEFINITION])(stays_available)()
    assert "faults at 1 of" in capsys.readouterr().out


def test_a_condition_is_checked_until_the_cluster_has_settled():
    async def has_no_pods(cluster):
        never(lambda c: c.pods())
        await cluster.apply(site("blog"))

    with pytest.raises(AssertionError, match=r"never c\.pods"):
        simulate(operator=SiteController, kinds=[DEFINITION])(has_no_pods)()


def test_an_effect_that_is_still_due_after_the_body_is_awaited():
    async def expects_a_config_map(cluster):
        leads_to(lambda c: c.all(SITES), lambda c: c.get(CONFIG_MAPS, "default/blog"), within=200)
        await cluster.apply(site("blog"))

    with pytest.raises(AssertionError, match="not within 200 s"):
        simulate(operator=SiteController, kinds=[DEFINITION], nodes=1)(expects_a_config_map)()


# -- operators that only change existing objects ------------------------------------------------------------


async def label_nodes(client):
    with suppress(ApiError, TransportError):
        for node in (await client.list(NODES)).items:
            await client.merge_patch(NODES, node.name, {"metadata": {"labels": {"rack": "a"}}})


async def labels_periodically(client):
    while True:
        await label_nodes(client)
        await asyncio.sleep(10)


async def labels_once(client):
    await label_nodes(client)
    await asyncio.Event().wait()


async def does_nothing(client):
    await asyncio.Event().wait()


async def empty(cluster):
    """Has no steps."""


async def waits_for_labels(cluster):
    await eventually(lambda c: "rack" in c.all(NODES)[0].object["metadata"]["labels"], within=30)


async def cordons(cluster):
    await cluster.kubectl.run("cordon node-1")


@pytest.mark.parametrize("test", [empty, waits_for_labels, cordons])
def test_an_operator_may_work_only_on_existing_objects(test, capsys):
    simulate(operator=labels_periodically, explore=faults.refused_writes(), runs=3, nodes=1)(test)()
    assert "faults at 1 of" in capsys.readouterr().out


def test_its_changes_to_existing_objects_are_compared():
    with pytest.raises(AssertionError, match=r"Node node-1: metadata\.labels\.rack is missing instead of a"):
        simulate(operator=labels_once, explore=faults.refused_writes(), runs=3, nodes=1)(empty)()


def test_an_operator_that_ignores_existing_objects_is_not_a_setup_error():
    with pytest.raises(AssertionError, match=r"^timed out after 30 virtual seconds"):
        simulate(operator=does_nothing, nodes=1)(waits_for_labels)()


def test_a_test_in_which_nothing_happens_is_a_setup_error():
    with pytest.raises(MistakeError, match="the test does nothing, and the operator makes no writes"):
        simulate(operator=does_nothing, nodes=1)(empty)()


# -- the limits of a search ---------------------------------------------------------------------------------


@pytest.mark.parametrize("limit", [{"seconds": 0}, {"runs": 1}])
def test_a_search_passes_only_after_a_fault_has_hit_a_write_to_another_object(limit):
    progress = []
    search = search_of(SiteController, faults.everything(), on_progress=progress.append, **limit)
    assert search.find([{}]) is None
    assert search.coverage("test").writes_hit == 1
    assert [each.runs for each in progress] == [1, 2, 3]
    (fault,) = progress[-1].faults
    assert (fault.verb, fault.number) == (CRASH, 2), "write 1 adds the finalizer, and write 2 creates the Deployment"


def test_the_first_run_does_not_count_against_the_time_limit(monkeypatch):
    """The clock advances by a minute in the first run, as with slow imports, and by a second in each other."""
    now = [0]

    def advance(progress):
        now[0] += 60 if progress.runs == 1 else 1

    monkeypatch.setattr("kubesim.testing.operators.fault_search.search.computing_seconds", lambda: now[0])
    search = search_of(SiteController, faults.refused_writes(), seconds=2, on_progress=advance)
    assert search.find([{}]) is None
    assert search.runs == 4


def test_a_search_does_not_pass_if_no_fault_reaches_a_write():
    starts = count()

    async def writes_only_in_the_first_run(client):
        if next(starts) == 0:
            await client.create(CONFIG_MAPS, config_map("once"))
            await client.delete(CONFIG_MAPS, "once", "default")
        await asyncio.Event().wait()

    explore = faults.Exploration(lambda _: [faults.Fault(CRASH, 2, 1)])
    with pytest.raises(MistakeError, match="no fault hit a write"):
        search_of(writes_only_in_the_first_run, explore).find([{}])


# -- findings -----------------------------------------------------------------------------------------------


class HasTwoBugs(SiteController):
    """Does not retry a failed write, and creates a second ConfigMap after a restart."""

    is_started = False

    async def reconcile(self, key):
        site = self.sites.get(key)
        if site is None or self.is_started:
            return
        self.is_started = True
        with suppress(ApiError):
            await self.client.create(SERVICES, self.made(site, "v1", "Service", spec={"ports": [{"port": 80}]}))
        metadata = {"generateName": "lock-", "namespace": "kube-public"}
        await self.client.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})


def test_each_distinct_finding_is_reported_once_with_its_namespace():
    explore = faults.refused_writes().first(1) | faults.away_during_each_step() | faults.crash_after_each_write()
    with pytest.raises(AssertionError) as caught:
        simulate(operator=HasTwoBugs, explore=explore, runs=9, kinds=[DEFINITION], nodes=1)(one_site)()
    first, second = str(caught.value).split("\n\n")
    assert "Service default/blog: there are 0 instead of 1\nwith server error at write 1, found in run 3" in first
    assert re.match(r"finding 2 of 2:\n.*\n +ConfigMap kube-public/lock-…: there are 2 instead of 1", second)
    assert len(list(Path(".kubesim").iterdir())) == 2


def test_an_earlier_failure_file_matches_a_difference_that_now_has_a_namespace():
    difference = f"{DIFFERENCE}  Site {{}}blog: metadata.labels.example.com/a is x/y instead of 1"
    recorded = FailureFile(test="test", faults=(), arguments={}, reason=difference.format(""), format=2)
    assert recorded.has_reason(difference.format("default/"))
    recorded = FailureFile(test="test", faults=(), arguments={}, reason="a is missing instead of 1", format=3)
    assert recorded.has_reason("a is 0 or missing instead of 1")


# -- updates without a resourceVersion ----------------------------------------------------------------------


class ReplacesTheSite(SiteController):
    async def set_finalizers(self, site, finalizers):
        metadata = {"name": site.name, "namespace": site.namespace, "finalizers": finalizers}
        await self.client.update(SITES, {**site.object, "metadata": metadata})


def test_an_update_that_the_api_server_always_rejects_fails_the_test():
    with pytest.raises(AssertionError, match=r"\(update site blog\): .*resourceVersion.*must be specified"):
        simulate(operator=ReplacesTheSite, kinds=[DEFINITION], nodes=0)(one_site)()


@pytest.mark.parametrize("creator", ["test", "operator"])
def test_a_blind_update_is_a_lost_update_unless_the_operator_created_the_object(creator):
    async def replaces(client):
        await asyncio.sleep(5)
        if creator == "operator":
            await client.create(CONFIG_MAPS, config_map("shared"))
        await client.update(CONFIG_MAPS, config_map("shared", owner="operator"))
        await asyncio.Event().wait()

    async def creates(cluster):
        await cluster.apply(config_map("shared" if creator == "test" else "other"))

    test = simulate(operator=replaces, explore=faults.conflicts(), nodes=0)(creates)
    with pytest.raises(AssertionError, match=r"^lost update") if creator == "test" else nullcontext():
        test()


# -- kinds --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kinds", [["crds/all.yaml", DEFINITION], "crds"], ids=["file", "directory"])
def test_kinds_come_from_a_file_with_several_definitions(kinds):
    Path("crds").mkdir()
    Path("crds/all.yaml").write_text(yaml.safe_dump_all([DEFINITION, config_map("other"), SHOPS]))
    Path("crds/kustomization.yaml").write_text("resources: [all.yaml]")
    Path("crds/disabled.yaml").write_text("# kind: CustomResourceDefinition")
    shop = crd("crds/all.yaml", kind="Shop")

    async def uses_both(cluster):
        await cluster.apply(site("blog"), shop.example("books"))
        await eventually(lambda c: c.count(SITES) == c.count(shop) == 1, within=1)

    simulate(operator=does_nothing, kinds=kinds, nodes=0)(uses_both)()
    with pytest.raises(ValueError, match="found 2; select one with kind=: Site, Shop"):
        crd("crds/all.yaml")


def test_init_containers_complete_but_sidecars_and_jobs_keep_running():
    @simulate(nodes=1)
    async def test(cluster):
        init = [{"name": "setup", "image": "setup"}, {"name": "proxy", "image": "proxy", "restartPolicy": "Always"}]
        spec = {"initContainers": init, "containers": [{"name": "main", "image": "main"}], "restartPolicy": "Never"}
        job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a"}, "spec": {"template": {"spec": spec}}}
        await cluster.apply(job)
        await cluster.run_for(30)
        status = cluster.pods("a")[0].object["status"]
        states = [next(iter(each["state"])) for each in status["initContainerStatuses"] + status["containerStatuses"]]
        assert states == ["terminated", "running", "running"]

    test()


# -- unusual operators and tests ----------------------------------------------------------------------------

BARE = {"nodes": 0, "without": ["leader-election", "controller-manager", "scheduler"]}
OWNER = {"apiVersion": "v1", "kind": "Namespace", "name": "default", "uid": "1"}


def run_of(operator, *planned, test=one_site, kinds=(DEFINITION,), **settings):
    return Runner(OperatorTest(test, operator, list(map(crd, kinds)), BARE, **settings), planned, {}).run()


def creates(resource, body):
    async def operator(client):
        await client.create(resource, body)
        await asyncio.Event().wait()

    return operator


def test_a_fault_is_injected_only_where_it_is_possible():
    """Another fault can change the numbers of the writes."""
    run = run_of(
        creates(CONFIG_MAPS, config_map("a")), Fault(CONFLICT, 1), Fault(DELETE, 1), Fault(NODE, 1), Fault(GROWN, 1)
    )
    assert (run.failure, run.injected) == (None, [])


def test_an_object_from_server_side_apply_can_be_deleted_by_a_fault():
    async def applies(client):
        await client.watch(CONFIG_MAPS)
        body = with_fields(config_map("a"), {"ownerReferences": [OWNER]}, "metadata")
        for _ in range(2):
            await client.patch(
                CONFIG_MAPS, "a", body, "default", patch_type=APPLY_PATCH, options=Options(field_manager="mine")
            )
        await asyncio.Event().wait()

    assert [write.creates_owned_object for write in run_of(applies).seen.writes] == [True, False]


def test_a_custom_kind_may_be_named_event():
    assert is_counted(Resource("example.com", "v1", "Event", "events", custom=True))


def test_a_custom_status_may_have_any_form():
    for status in ("ok", {"conditions": ["ok", {"status": "True"}]}, {"conditions": {"Ready": True}}):
        assert not is_over({"spec": "text", "status": status})


def test_a_custom_kind_can_be_kept():
    assert run_of(creates(SITES, site("blog-backup")), keeps=[crd(DEFINITION)]).failure is None


def test_the_fault_partitions_the_replica_that_writes():
    async def second_leads(client):
        if client.name.endswith("-2"):
            await client.create(CONFIG_MAPS, config_map("a"))
        await asyncio.Event().wait()

    async def checks(cluster):
        await one_site(cluster)
        assert cluster.sim.network.is_cut("second-leads-2", "apiserver")

    assert run_of(second_leads, Fault(REPLICA, 1, 60), test=checks).failure is None


def test_a_built_in_component_gets_no_second_replica():
    simulate(operator="kubelet/node-1", explore=faults.second_replica(), runs=3, **{**BARE, "nodes": 1})(cordons)()


def test_an_operator_does_not_take_the_name_of_a_running_component():
    operator = type("Scheduler", (), {})
    assert [OperatorTest(empty, operator, [], each).name for each in ({}, BARE)] == ["external-scheduler", "scheduler"]


def test_a_test_may_change_its_generated_arguments():
    async def scales(cluster, sites):
        sites[0]["spec"]["replicas"] += 1
        await cluster.run_for(1)

    arguments = {"sites": [site("blog")]}
    assert Runner(OperatorTest(scales, does_nothing, [], BARE), (), arguments).run().failure is None
    assert arguments == {"sites": [site("blog")]}


def test_a_kind_can_be_kept_by_its_name():
    simulate(operator=creates(SITES, site("blog-backup")), keeps=["Site"], kinds=[DEFINITION], **BARE)(one_site)()


@pytest.mark.parametrize("end", [pytest.skip, pytest.exit])
def test_a_test_can_end_itself(end):
    async def skips(cluster):
        end("not today")

    with pytest.raises(end.Exception):
        run_of(does_nothing, test=skips)


def test_a_failure_in_the_second_run_without_faults_is_reported():
    starts = count()

    async def fails_later(client):
        assert next(starts) != 1, "unlucky"
        await asyncio.Event().wait()

    with pytest.raises(AssertionError, match=r"(?s)^unlucky.*1\. different random numbers"):
        simulate(operator=fails_later, explore=faults.conflicts(), kinds=[DEFINITION], **BARE)(one_site)()


def test_a_forbidden_request_is_not_intended_after_a_detour():
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
    run = run_of(creates(CONFIG_MAPS, config_map("a")), rules=rules)
    assert "is not allowed to create" in str(run.failure)
    assert not may_be_intended((Fault(AGAIN, 1),), run, run)


def test_a_failure_is_not_shrunk_to_arguments_that_fail_without_faults():
    async def never_retries(client):
        with suppress(ApiError):
            await client.create(CONFIG_MAPS, config_map("a"))
        await asyncio.Event().wait()

    async def needs_two(cluster, names):
        await cluster.run_for(1)
        assert len(names) == 2
        assert cluster.get(CONFIG_MAPS, "default/a")

    search = Search(OperatorTest(needs_two, never_retries, [], BARE), faults.refused_writes(), 0, 3)
    assert search.find([{"names": ["a", "b"]}]).faults


def test_rules_that_would_not_be_checked_are_a_setup_error():
    Path("rbac").mkdir()
    Path("rbac/kustomization.yaml").write_text("resources: []")
    Path("rbac/other.yaml").write_text(yaml.safe_dump(config_map("a")))
    for path in ("rbac/other.yaml", "rbac"):
        with pytest.raises(MistakeError, match="`rules` expects a Role"):
            simulate(rules=path)


def test_the_default_life_cycle_allows_that_the_operator_deletes_an_object():
    async def deletes(client):
        await asyncio.sleep(5)
        await client.delete(SITES, "blog", "default")
        await asyncio.Event().wait()

    assert run_of(deletes, test=empty).failure is None


def test_a_default_object_that_the_operator_creates_too_is_a_setup_error():
    with pytest.raises(MistakeError, match="the test must create"):
        run_of(creates(SITES, site("shop")), test=empty)


@pytest.mark.parametrize(("name", "namespace", "text"), [("IN VALID", "default", "IN VALID"), ("a", "prod", '"prod"')])
def test_an_invalid_sample_is_a_setup_error_even_after_a_write(name, namespace, text):
    Path("first.yaml").write_text(yaml.safe_dump(config_map("first")))
    Path("second.yaml").write_text(yaml.safe_dump(config_map(name, namespace)))
    unused = dict.fromkeys(("crd", "rbac", "keep", "fail_on", "skip"), ())
    files = [Path("first.yaml"), Path("second.yaml")]
    subject = OperatorCommand(command=[sys.executable], apply=files, speed=1, **unused, **BARE).subject()
    with pytest.raises(MistakeError, match=text):
        Runner(subject._replace(operator=creates(CONFIG_MAPS, config_map("a"))), (), {}).run()


def test_the_plan_ends_if_only_pairs_with_a_skipped_family_remain(monkeypatch):
    pair = (Fault(REPLICA, 1), Fault(CRASH, 1))
    pairs = iter([pair] * 2)  # The real ones never end.
    monkeypatch.setattr(faults, "pairs", lambda *_: pairs)
    search = search_of(does_nothing, faults.second_replica() | faults.repeated_events())
    search.skipped = "its port is in use"
    seen = InjectionPoints((Write(1, "", False),), (), elects=True)
    assert len(list(search._plan({}, Tried(seen, [], [])))) == 1
    assert next(pairs, None)


# -- final states and steps ---------------------------------------------------------------------------------


def state(name="blog", **status):
    return {f"Site default/{name}": [plain({"status": {"phase": "Ready", **status}})]}


def members(*ids):
    return state(members=[{"id": each, "rank": rank} for rank, each in enumerate(ids, 1)])


@pytest.mark.parametrize(
    ("first", "second", "with_faults"),
    [
        (state("key-a1f"), state("key-a27"), state("key-03c")),
        (state(at=1700.5), state(at=1707.5), state(at=1701.5)),
        (members("a", "b"), members("c", "d"), members("f", "e")),
        (*[state(x=[{"a": 1, "b": 1}, {"a": 2}])] * 2, state(x=[{"b": 1, "a": 1}, {"a": 2}])),
    ],
)
def test_random_values_times_and_the_order_of_keys_are_no_difference(first, second, with_faults):
    assert not compare(first, with_faults, find_random_values(first, second))


@pytest.mark.parametrize(("args", "differs"), [(["redis", "z9"], False), (["sh", "z9"], True), (["redis"], True)])
def test_only_the_random_item_of_a_list_is_ignored_wherever_it_sorts(args, differs):
    first = state(args=["redis", "a1"])
    varying = find_random_values(first, state(args=["redis", "b2"]))
    assert bool(compare(first, state(args=args), varying)) == differs


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        (state(runtime="go"), state(runtime="java"), "is java instead of go"),
        (state(GZIP="on"), state(GZIP="off"), "is off instead of on"),
        (state(ready=True), state(ready=False), "is False or missing instead of True"),
        (state(replicas=0), state(replicas=2), "is 2 instead of 0 or missing"),
    ],
)
def test_a_difference_is_described(old, new, text):
    assert compare(old, new, VaryingValues()).endswith(text)


@pytest.mark.parametrize("value", ["a", ""])
def test_the_labels_of_the_tests_objects_are_compared(value):
    async def labels(client):
        await asyncio.sleep(1)
        with suppress(ApiError):
            await client.merge_patch(SITES, "blog", {"metadata": {"labels": {"team": value}}}, "default")
        await asyncio.Event().wait()

    with pytest.raises(AssertionError, match=r"labels\.team is missing"):
        simulate(operator=labels, explore=faults.refused_writes(), runs=3, kinds=[DEFINITION], nodes=0)(one_site)()


def test_the_labels_of_the_tests_namespaces_are_in_the_final_state():
    async def creates_namespace(cluster):
        await cluster.kubectl.run("create namespace team")
        await cluster.kubectl.run("label namespace team tier=gold")

    [namespace] = run_of(does_nothing, test=creates_namespace, kinds=()).ending["Namespace team"]
    assert namespace["metadata"]["labels"]["tier"] == "gold"


@pytest.mark.parametrize("name", ["blog-settings", "settings"])
def test_a_leak_is_found_whatever_the_name_of_the_object_is(name):
    class IgnoresErrors(SiteController):
        async def ensure(self, site):
            await self.create(CONFIG_MAPS, config_map(name))

        async def clean_up(self, site):
            with suppress(ApiError):
                await self.delete(CONFIG_MAPS, name, "default")

    options = {"explore": faults.refused_writes(), "runs": 12, "findings": 1, "kinds": [DEFINITION], "nodes": 0}
    with pytest.raises(AssertionError, match=f"leaves behind ConfigMap default/{name}"):
        simulate(operator=IgnoresErrors, **options)(one_site)()


@pytest.mark.cluster(nodes=0)
async def test_a_leftover_belongs_to_the_object_with_the_longest_matching_name(cluster):
    names = ("blog", "blog-2", "blog-2-dns")
    *roots, made = [await cluster.client.create(CONFIG_MAPS, config_map(name)) for name in names]
    await cluster.run_for(1)
    [left] = left_behind(cluster, {(CONFIG_MAPS, made.key): made}, roots)
    assert left.text.endswith("created for ConfigMap blog-2")


def test_a_terminating_pod_on_a_crashed_node_is_not_left_behind():
    async def crashes_node(cluster):
        await cluster.kubectl.run("create deployment web --image=nginx")
        await cluster.kubectl.run("run bare --image=nginx")
        await cluster.run_for(10)
        cluster.faults.crash("node-1")

    simulate(nodes=1)(crashes_node)()


def test_a_limited_exploration_has_the_same_questions():
    assert faults.everything().first(1).asking == faults.everything().asking


def test_the_coverage_says_that_no_fault_applied():
    assert "none of the selected faults applies" in str(coverage_of("test", 2, faults.second_replica(), [], []))


@pytest.fixture
async def cluster(sim):
    async with RecoveringCluster(nodes=0) as started:
        yield started


async def test_the_tests_objects_are_those_that_it_has_stored(cluster):
    steps = Steps(cluster, lambda _: nullcontext(), lambda *_: None)
    Path("applied.yaml").write_text(yaml.safe_dump(config_map("applied")))  # noqa: ASYNC240
    await cluster.kubectl("apply --server-side -f applied.yaml")
    await cluster.kubectl("create configmap tried --dry-run=server")
    await cluster.kubectl("auth can-i get pods")
    await cluster.kubectl("create configmap created")
    assert [key for _, key in steps.roots] == ["default/applied", "default/created"]


async def test_a_detour_keeps_the_namespace_and_names_a_blocking_finalizer(cluster, monkeypatch):
    monkeypatch.setattr("kubesim.testing.operators.injection.steps.GONE_SECONDS_MAX", 1)
    kind = crd(DEFINITION)
    await install_crd(cluster, DEFINITION)
    await cluster.run_for(1)
    steps = Steps(cluster, lambda _: nullcontext(), lambda verb, *_: Fault(GROWN) if verb == GROWN else None)
    stored = await cluster.client.create(kind, {**kind.example("a"), "metadata": {"name": "a"}}, "kube-public")
    await cluster.client.merge_patch(kind, "a", {"metadata": {"finalizers": ["a.io/b"]}}, "kube-public")
    with pytest.raises(AssertionError, match=r"finalizers: a\.io/b"):
        await steps.delete(kind, stored)
