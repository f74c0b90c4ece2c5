"""Where the requests of a draft enter, what they need, and why they do not reach a tier."""

from functools import partial

import pytest

from kubesim.drafts.application import Application
from kubesim.drafts.errors import DraftError
from kubesim.drafts.gaps import advise_on_gaps, explain_gaps
from kubesim.drafts.setup import set_up
from kubesim.drafts.source import read_source
from kubesim.drafts.tiers import find_tiers
from kubesim.sim import run
from tests.drafts.applications import POSTGRES, compose_file, database, manifest, manifests_file, tier

DB = f"db: {POSTGRES}"


def tiers_of(path):
    source = read_source(path, {})
    return run(partial(find_tiers, set_up(source.objects), source.wiring))


def names(workloads):
    return [each.name for each in workloads]


def test_users_enter_at_the_published_port_and_not_at_a_worker_or_a_tool(tmp_path):
    path = compose_file(
        tmp_path,
        "console: {image: adminer, ports: ['8080:8080'], depends_on: [db]}",
        "flower: {image: shop/flower, ports: ['5555:5555'], depends_on: [app]}",
        "app: {image: shop/app, ports: ['127.0.0.1:8000:8000'], depends_on: [db]}",
        "scheduler: {image: shop/scheduler, expose: [8000], depends_on: [db, app]}",
        DB,
    )
    assert names(tiers_of(path).workloads) == ["app", "db"]


def test_a_tier_with_its_own_ingress_route_is_explained(tmp_path):
    paths = [
        {"path": path, "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
        for path, name in (("/", "web"), ("/api", "api"))
    ]
    ingress = manifest("Ingress", "shop", "networking.k8s.io/v1", spec={"rules": [{"http": {"paths": paths}}]})
    api = tier("api", 80, variables={"DB_HOST": "db"})
    tiers = tiers_of(manifests_file(tmp_path, *tier("web", 80), *api, *database(), ingress))
    assert names(tiers.workloads) == ["api", "db"]
    assert explain_gaps(tiers.gaps).endswith("do not reach web. Users have a separate route to web.")


def test_workloads_behind_one_service_are_alternatives(tmp_path):
    web = tier("web", 80, variables={"API_URL": "http://api"}, exposed=True)
    tiers = tiers_of(manifests_file(tmp_path, *web, *tier("blue", 80, app="api"), *tier("green", 80, app="api")))
    assert [names(tiers.alternatives[each]) for each in tiers.workloads] == [["web"], ["blue", "green"]]
    assert not tiers.gaps.workloads


def test_an_inner_tier_does_not_replace_an_entry_that_fails(tmp_path):
    web = "web: {image: shop/web, ports: ['80:80'], depends_on: [db]}"
    with pytest.raises(DraftError, match="http://web gives: HTTP 502"):
        tiers_of(compose_file(tmp_path, web, "api: {image: shop/api, expose: [80]}", "db: {image: postgres}"))


@pytest.mark.parametrize(
    ("web", "api", "reason", "advice", "followed"),
    [
        (
            "image: shop/web, depends_on: [api]",
            "",
            "No port is declared for api. kubesim finds references to db only in api.",
            "give api `expose: [PORT]`",
            ("", ", expose: [3000]"),
        ),
        (
            "image: nginx, depends_on: [api]",
            ", expose: [3000]",
            "kubesim knows the program of web, and simulates it without calls to api.",
            """give web the label kubesim.dev/behavior: '{"calls": ["api:3000"]}'""",
            (""", labels: {kubesim.dev/behavior: '{"calls": ["api:3000"]}'}""", ""),
        ),
        (
            "image: shop/web, environment: {API_URL: 'http://api:3000'}",
            ", expose: [3000]",
            "web does not list api in `depends_on`.",
            "add api to the `depends_on` of web",
            (", depends_on: [api]", ""),
        ),
        (
            "image: shop/web, depends_on: [api], networks: [front]",
            ", expose: [3000]",
            "web shares no network with api.",
            "add web to a network of api",
            ("", ", networks: [default, front]"),
        ),
    ],
    ids=["no port", "known caller", "no depends_on", "no network"],
)
def test_a_tier_that_is_not_reached_gets_its_reason_and_advice_that_works(tmp_path, web, api, reason, advice, followed):
    def written(for_web="", for_api=""):
        return compose_file(
            tmp_path,
            f"web: {{ports: ['80:80'], {web}{for_web}}}",
            f"api: {{image: shop/api, depends_on: [db]{api}{for_api}}}",
            DB,
            rest="networks: {front: {}}",
        )

    gaps = tiers_of(written()).gaps
    assert f"the requests do not reach api and db. {reason}" in explain_gaps(gaps)
    assert advice in advise_on_gaps(gaps, Application(read_source(written(), {}).objects))
    assert names(tiers_of(written(*followed)).workloads) == ["web", "api", "db"]
