"""Unusual but correct operators pass. Behavior that depends on an operator's purpose is reported as a question."""

import asyncio
import json
import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, SECRETS, Resource
from kubesim.sim import Tasks
from kubesim.testing import eventually, faults, simulate
from kubesim.testing.operators.injection.injection_points import OTHER_AWAY, Fault
from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.workloads import made
from tests.seeding import SEED, scaled
from tests.testing.operators.sites import DEFINITION, SITES, SiteController, site

pytestmark = [pytest.mark.timeout(600), pytest.mark.full("searches")]

RUNS = 26


def config_map(name, **data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}, "data": data}


class Quiet(SiteController):
    async def tell_status(self, site):
        return


class KeepsABackup(SiteController):
    """What it has saved is meant to outlive the Site."""

    async def clean_up(self, site):
        await self.create(CONFIG_MAPS, config_map(f"backup-{site.name}"))


class OnlyOnce(Quiet):
    """A Site is a request: it is carried out as it was first seen, whatever becomes of its spec."""

    async def ensure(self, site):
        data = {"copies": str(site.object["spec"]["replicas"])}
        await self.create(CONFIG_MAPS, self.made(site, "v1", "ConfigMap", data=data))


class KeepsRevisions(Quiet):
    """A ConfigMap for each generation."""

    async def ensure(self, site):
        obj = self.made(site, "v1", "ConfigMap")
        obj["metadata"]["name"] += f"-{site.object['metadata']['generation']}"
        await self.create(CONFIG_MAPS, obj)


class RetriesAfterMinutes(SiteController):
    def retry(self, key):
        self.queue.add_after(key, 300)


class DrawsAPassword(Quiet):
    async def ensure(self, site):
        data = {"password": self.sim.chance.uid()[:8], "since": str(self.sim.clock.unix_seconds())}
        await self.create(SECRETS, self.made(site, "v1", "Secret", stringData=data))


class WithoutFinalizer(SiteController):
    """Creates what is missing, also while its cache does not know yet that the Site is gone."""

    async def reconcile(self, key):
        if site := self.sites.get(key):
            await self.ensure(site)


class Polls(SiteController):
    """Watches nothing."""

    period = 120

    async def run(self):
        while True:
            with suppress(ApiError, TransportError):
                await self.look((await self.client.list(SITES)).items)
            await asyncio.sleep(self.period)

    async def look(self, sites):
        for each in sites:
            await self.create(CONFIG_MAPS, self.made(each, "v1", "ConfigMap"))


class BacksUpEveryMinute(Polls):
    period = 60

    async def look(self, sites):
        for each in sites:
            await self.create(CONFIG_MAPS, config_map(f"{each.name}-{self.sim.clock.now() // 60:.0f}"))


class CountsItsChecks(Polls):
    period = 10

    async def look(self, sites):
        for each in sites:
            checks = each.object.get("status", {}).get("checks", 0)
            await self.client.update_status(SITES, {**each.object, "status": {"checks": checks + 1}})


class SweepsOrphans(Polls):
    """Has neither owners nor finalizers."""

    async def look(self, sites):
        wanted = [f"dns-{each.name}" for each in sites]
        for name in wanted:
            await self.create(CONFIG_MAPS, config_map(name))
        for each in (await self.client.list(CONFIG_MAPS, "default")).items:
            if each.name.startswith("dns-") and each.name not in wanted:
                await self.delete(CONFIG_MAPS, each.name, "default")


class RendersInThreads(SiteController):
    async def work(self):
        async with Tasks("workers") as tasks:
            tasks.spawn(super().work(), "second")
            await super().work()

    async def ensure(self, site):
        await asyncio.to_thread(json.dumps, site.object)
        await super().ensure(site)


ASKED = {
    KeepsABackup: "Should ConfigMap default/backup-blog, created for Site blog, be kept? If not, set keeps=[]",
    OnlyOnce: "If not, set explore=faults.everything() | faults.detours()",
    KeepsRevisions: "If not, set explore=faults.everything() | faults.detours()",
    BacksUpEveryMinute: "If not, set rests=True",
    CountsItsChecks: "If not, set rests=True",
}


async def nothing(cluster):
    """The usual life of two Sites."""


def play(operator, test=nothing, **options):
    simulate(operator=operator, findings=1, **{"explore": "all", "runs": RUNS, "kinds": [DEFINITION], **options})(
        test
    )()


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.property
@pytest.mark.parametrize(
    "operator", [*ASKED, RetriesAfterMinutes, DrawsAPassword, WithoutFinalizer, Polls, SweepsOrphans, RendersInThreads]
)
def test_a_correct_operator_passes_with_the_defaults(operator, capsys):
    play(operator, runs=scaled(RUNS), seed=7 + SEED)
    assert ASKED.get(operator, " runs, ") in capsys.readouterr().out


@pytest.mark.parametrize(
    ("operator", "line", "said"),
    [
        (KeepsABackup, {"keeps": []}, "leaves behind ConfigMap default/backup-"),
        (OnlyOnce, {"explore": faults.everything() | faults.detours()}, r"data.copies is \d instead of 2"),
        (BacksUpEveryMinute, {"rests": True}, "the operator does not become idle"),
        (CountsItsChecks, {"rests": True}, "the cluster is never quiet"),
    ],
)
def test_the_option_that_a_question_suggests_turns_it_into_a_failure(operator, line, said):
    with pytest.raises(AssertionError, match=said):
        play(operator, **line)


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_creating_what_the_garbage_collector_deletes_is_no_hot_loop(seed):
    """The loop ends when the watch of the owner recovers."""
    play(WithoutFinalizer, explore=faults.missed_events(), seed=seed)


class TrustsTwoCaches(SiteController):
    """Notes the Pods once, when the Deployment is ready: as if the cache of Pods knew as much."""

    def __init__(self, sim, client):
        super().__init__(sim, client)
        self.pods = self.informers.of(PODS)

    async def tell_status(self, site):
        deployment = self.deployments.get(site.key)
        if deployment and deployment.object["status"].get("readyReplicas") and "status" not in site.object:
            pods = sum(pod.name.startswith(site.name) for pod in self.pods.list())
            await self.client.update_status(SITES, {**site.object, "status": {"pods": pods}})


class CountsOnOthers(SiteController):
    """Looks once, after ten seconds."""

    async def tell_status(self, site):
        if "status" not in site.object:
            await asyncio.sleep(10)
            ready = (await self.client.get(DEPLOYMENTS, site.name, "default")).object["status"].get("readyReplicas")
            await self.client.update_status(SITES, {**site.object, "status": {"phase": "Up" if ready else "Failed"}})


@pytest.mark.parametrize(
    ("operator", "family", "said"),
    [
        (TrustsTwoCaches, faults.each_resource_late(), r"with events of pods \d+ s late, all others on time"),
        (CountsOnOthers, faults.others_away(), "with controller-manager down for 35 s after test step 1"),
    ],
)
def test_an_operator_that_depends_on_the_timing_of_caches_or_components_fails(operator, family, said):
    with pytest.raises(AssertionError, match=said):
        play(operator, explore=family)


def test_the_deadlines_of_a_test_wait_for_other_components(capsys):
    async def quickly(cluster):
        await cluster.apply(site("blog"))
        await eventually(lambda c: c.all_ready(SITES), within=10)

    play(SiteController, quickly, explore=faults.others_away() | faults.others_slow(), runs=14)
    assert "every single fault" in capsys.readouterr().out


async def only_waits(cluster):
    await eventually(lambda c: c.count(SITES) == 1)


async def misspells(cluster):
    await cluster.apply({**site("blog"), "kind": "Sight"})


async def has_no_cluster():
    """It cannot be called."""


class WatchesSights(SiteController):
    def __init__(self, sim, client):
        super().__init__(sim, client)
        self.informers.of(Resource("example.com", "v1", "Sight", "sights", custom=True))


@pytest.mark.parametrize(
    ("operator", "test", "said"),
    [
        (SiteController, only_waits, "the test created nothing"),
        (SiteController, misspells, "Sight"),
        (SiteController, has_no_cluster, "no `cluster` parameter"),
        (SiteController, lambda cluster: None, "the test is not async"),
        (WatchesSights, nothing, "waits for sights.example.com, which this cluster does not serve"),
        (lambda sim, client, config: None, nothing, "missing a required argument: 'config'"),
        ("python missing.py", nothing, "there is no file"),
        ("go run .", nothing, "would compile at every start"),
        ("schedular", nothing, "neither a command nor a process"),
    ],
)
def test_a_mistake_in_the_test_is_reported_as_a_setup_error(operator, test, said):
    with pytest.raises(MistakeError, match=f"^test setup error: .*{said}"):
        play(operator, test)


def test_a_passing_run_reports_its_coverage():
    Path("test_site.py").write_text(
        "from kubesim.testing import faults, simulate\n"
        "from tests.testing.operators.sites import DEFINITION, SiteController\n"
        "explore = faults.everything() - faults.late_events()\n"
        "@simulate(operator=SiteController, explore=explore, runs=4, kinds=[DEFINITION])\n"
        "async def test_site(cluster): ...\n"
    )
    command = [sys.executable, "-m", "pytest", "--kubesim-report=covered.json"]
    environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[3])}
    said = subprocess.run(command, env=environment, capture_output=True, text=True, check=True).stdout
    assert "test_site.py::test_site: 4 runs, 1 of 17 families, faults at 1 of " in said
    (covered,) = json.loads(Path("covered.json").read_text())["tests"]
    assert "late_events" not in covered["families"]
    assert covered["families"]["crash_after_each_write"] == {"tried": 2, "left": 2 * covered["writes"] - 2}


def test_faults_of_other_components_include_webhooks():
    """While a webhook is down, the writes that it has to admit time out."""
    refusals = []

    class Notes(SiteController):
        async def create(self, resource, obj):
            try:
                await super().create(resource, obj)
            except ApiError as error:
                refusals.append(error.message)
                raise

    async def with_a_webhook(cluster):
        await cluster.kubectl.run("run hook --image=example.com/hook --port=443")
        await cluster.apply(made("v1", "Service", "hook", {"selector": {"run": "hook"}, "ports": [{"port": 443}]}))
        await cluster.run_for(20)
        rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["deployments"]}
        hook = {"name": "hook.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"], "rules": [rule]}
        hook["clientConfig"] = {"service": {"name": "hook", "namespace": "default"}}
        kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
        await cluster.apply({**kind, "metadata": {"name": "hook"}, "webhooks": [hook]}, site("blog"))

    last = faults.Exploration(lambda seen: [Fault(OTHER_AWAY, 4, 35, seen.others[-1])])
    play(Notes, with_a_webhook, explore=last, behavior="plausible")
    assert any("context deadline exceeded" in message for message in refusals)
