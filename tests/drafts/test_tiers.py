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


@pytest.mark.parametrize("name", ["flower-shop", "badminton"])
def test_a_name_does_not_demote_the_only_published_server(tmp_path, name):
    web = f"{name}: {{image: shop/web, ports: ['80:80'], depends_on: [api]}}"
    tiers = tiers_of(compose_file(tmp_path, web, "api: {image: shop/api, expose: [80], depends_on: [db]}", DB))
    assert names(tiers.workloads) == [name, "api", "db"]


def test_of_two_published_servers_neither_is_said_to_be_the_users_entry(tmp_path):
    api = tier("api", 80, variables={"DB_HOST": "db"}, exposed=True)
    tiers = tiers_of(manifests_file(tmp_path, *tier("web", 80, exposed=True), *api, *database()))
    assert (tiers.front, names(tiers.workloads)) == (None, ["api", "db"])
    assert explain_gaps(tiers.gaps).endswith("do not reach web. A separate port is published for web.")


def test_a_tool_is_no_entry_and_is_explained_once(tmp_path):
    route = "traefik.http.routers.app.rule: 'Host(`shop`)'"

    def written(labels):
        console = "console: {image: adminer, ports: ['8080:8080'], depends_on: [db]}"
        app = f"app: {{image: shop/app, restart: always, labels: {{{labels}}}, depends_on: [db, console]}}"
        return compose_file(tmp_path, console, app, DB)

    with pytest.raises(DraftError, match="No port is declared for app"):
        tiers_of(written(route))
    tiers = tiers_of(written(f"{route}, traefik.http.services.app.loadbalancer.server.port: '8000'"))
    assert (tiers.url, names(tiers.workloads)) == ("http://app:8000", ["app", "db"])
    assert explain_gaps(tiers.gaps) == (
        "In this simulation, the requests do not reach console. "
        "A request rarely waits for a tool such as console, so the draft does not call it."
    )


@pytest.mark.parametrize("name", ["flower", "adminer", "pgadmin"])
def test_a_published_console_with_an_unknown_image_is_no_entry(tmp_path, name):
    console = f"{name}: {{image: shop/console, ports: ['81:81'], depends_on: [db]}}"
    tiers = tiers_of(compose_file(tmp_path, console, "web: {image: shop/web, expose: [80], depends_on: [db]}", DB))
    assert names(tiers.workloads) == ["web", "db"]


def test_an_application_of_tools_is_entered_at_one(tmp_path):
    grafana = "grafana: {image: grafana/grafana, ports: ['3000:3000']}"
    path = compose_file(tmp_path, "speed-exporter: {image: shop/speed, expose: [9798]}", grafana)
    assert names(tiers_of(path).workloads) == ["grafana"]


def test_the_tier_behind_a_proxy_that_fails_receives_the_requests(tmp_path):
    (tmp_path / "empty").mkdir()
    proxy = "proxy: {image: nginx, ports: ['80:80'], volumes: ['./empty:/usr/share/nginx/html'], depends_on: [api]}"
    tiers = tiers_of(compose_file(tmp_path, proxy, "api: {image: shop/api, expose: [80], depends_on: [db]}", DB))
    assert (tiers.front.name, names(tiers.workloads)) == ("proxy", ["api", "db"])
    assert "do not reach proxy. http://proxy gives: HTTP 403" in explain_gaps(tiers.gaps)
    assert "without calls" not in explain_gaps(tiers.gaps)


def test_a_bypassed_entry_gets_the_real_reason(tmp_path):
    web = tier("web", 80, variables={"API_URL": "http://api:8080"}, exposed=True)
    tiers = tiers_of(manifests_file(tmp_path, *web, *tier("api", 80, variables={"DB_HOST": "db"}), *database()))
    assert explain_gaps(tiers.gaps).endswith("reach web. web names a port that the Service of api does not have.")


def test_an_error_names_the_assumed_call_that_fails(tmp_path):
    web = tier("web", 80, variables={"DB_HOST": "db"}, exposed=True)
    with pytest.raises(DraftError, match=r"web calls db:5432, because DB_HOST names it\. To choose other calls"):
        tiers_of(manifests_file(tmp_path, *web, *tier("db", 5432, "postgres:17")))


def test_an_unrelated_tier_does_not_replace_an_entry_that_fails(tmp_path):
    web = "web: {image: shop/web, ports: ['80:80'], depends_on: [db]}"
    with pytest.raises(DraftError, match="http://web gives: HTTP 502"):
        tiers_of(compose_file(tmp_path, web, "api: {image: shop/api, expose: [80]}", "db: {image: postgres}"))


@pytest.mark.parametrize(
    ("web", "api", "reason", "advice", "followed"),
    [
        (
            "image: shop/web, depends_on: [api]",
            "",
            "api and db. No port is declared for api. kubesim finds references to db only in api.",
            "give api `expose: [PORT]`",
            ("", ", expose: [3000]"),
        ),
        (
            "image: nginx, depends_on: [api]",
            ", expose: [3000]",
            "web. kubesim knows the program of web, and simulates it without calls to api.",
            """give web the label kubesim.dev/behavior: '{"calls": ["api:3000"]}'""",
            (""", labels: {kubesim.dev/behavior: '{"calls": ["api:3000"]}'}""", ""),
        ),
        (
            "image: shop/web, environment: {API_URL: 'http://api:3000'}",
            ", expose: [3000]",
            "web. web does not list api in `depends_on`.",
            "add api to the `depends_on` of web",
            (", depends_on: [api]", ""),
        ),
        (
            "image: shop/web, depends_on: [api], networks: [front]",
            ", expose: [3000]",
            "web. web shares no network with api.",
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
    assert f"the requests do not reach {reason}" in explain_gaps(gaps)
    assert advice in advise_on_gaps(gaps, Application(read_source(written(), {}).objects))
    assert names(tiers_of(written(*followed)).workloads) == ["web", "api", "db"]
