"""`kubesim new scenario|experiment --from` with a user's application."""

import os
import re
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.api.resources import DEPLOYMENTS
from kubesim.cli.teach.new import new
from kubesim.drafts.trial import check_lesson
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.outcomes import run_experiment
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.teaching.live_stops import LiveStops
from kubesim.sim import run
from tests.drafts.applications import POSTGRES, compose_file, database, manifests_file, tier

ROOT = Path(__file__).parents[3]
EXAMPLE = ROOT / "examples" / "compose" / "docker-compose.yml"
WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {}}
    spec:
      containers:
        - {name: web, image: shop/web, ports: [{containerPort: 80}], envFrom: [{secretRef: {name: missing}}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, namespace: shop}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec: {containers: [{name: cache, image: "redis:7"}]}
---
apiVersion: v1
kind: Service
metadata: {name: cache, namespace: shop}
spec: {clusterIP: None, selector: {app: cache}, ports: [{port: 6379}]}
"""
BEHIND_NGINX = """\
services:
  admin: {build: ., ports: ["8081:80"]}
  proxy: {image: "nginx:1.27", ports: ["80:80"], volumes: ["./default.conf:/etc/nginx/conf.d/default.conf:ro"]}
  api: {image: shop/api, expose: [3000], depends_on: [cache]}
  cache: {image: "redis:7"}
"""


def create(kind, folder, source):
    return CliRunner().invoke(new, [kind, str(folder), "--from", str(source)])


def sentences_of(folder):
    loaded = load_scenario(folder / "scenario.yaml")
    stops = LiveStops(loaded)

    async def play():
        scenario_run = ScenarioRun(loaded, lambda _: None)
        scenario_run.viewer = stops
        async with scenario_run.cluster:
            assert (await scenario_run.play()).ok

    run(play)
    lines = stops.take_lines(is_complete=True)
    assert not stops.storyboard.omissions
    return " ".join(line.text for line in lines).replace("**", "")


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    folder = tmp_path_factory.mktemp("drafts") / "shop"
    result = create("scenario", folder, EXAMPLE)
    assert result.exit_code == 0, result.output
    return folder


def test_requests_fail_while_the_node_of_the_database_is_down(shop):
    said = sentences_of(shop)
    assert (
        "simulated request needs db, which ran only on the failed node. Of the last 20 requests, 20 have failed."
        in said
    )
    assert "A new Pod of db runs on another node" in said


def test_only_the_user_can_read_the_manifests(shop):
    assert os.name == "nt" or (shop / "app.yaml").stat().st_mode & 0o077 == 0


def test_the_stops_of_the_guide_fit_the_lesson(shop):
    guide = (ROOT / "docs" / "own-application.md").read_text("utf-8")
    (step,) = re.findall(r"```yaml\n(    - at: .*?)```", guide, re.DOTALL)
    files = {name: (shop / name).read_text("utf-8") for name in ("scenario.yaml", "app.yaml")}
    scenario = files["scenario.yaml"].replace("until: 8m", "until: 9m").replace("  expect:", f"{step}  expect:")
    check_lesson(files | {"scenario.yaml": scenario})


def test_load_on_the_frontend_scales_the_backend(tmp_path):
    assert create("experiment", tmp_path / "rush", EXAMPLE).exit_code == 0
    loaded = load_scenario(tmp_path / "rush" / "scenario.yaml")
    assert loaded.scenario.spec.traffic[0].to == "http://frontend:3000"
    assert run_experiment(loaded, ["maxReplicas=8", "cpuTarget=50"]).is_solution

    async def replicas():
        scenario_run = ScenarioRun(load_scenario(loaded.path, ["maxReplicas=8"]), lambda _: None)
        async with scenario_run.cluster:
            await scenario_run.play()
            return scenario_run.cluster.get(DEPLOYMENTS, "default/backend").object["spec"]["replicas"]

    assert run(replicas) >= 4


def test_without_calls_the_lesson_is_about_the_first_tier(tmp_path):
    (tmp_path / "web.yaml").write_text(WEB, "utf-8")
    result = create("scenario", tmp_path / "shop", tmp_path / "web.yaml")
    assert """kubesim.dev/behavior: '{"calls": ["SERVICE:PORT"]}'""" in result.output
    assert "only the other Pods get connections" in sentences_of(tmp_path / "shop")


def test_the_node_of_the_database_fails_before_that_of_a_broker_and_its_data_is_gone(tmp_path):
    web = "web: {image: shop/web, ports: ['80:80'], depends_on: [db, queue]}"
    path = compose_file(tmp_path, web, f"db: {POSTGRES}", "queue: {image: 'rabbitmq:4'}", "jobs: {image: shop/jobs}")
    output = create("scenario", tmp_path / "shop", path).output
    said = sentences_of(tmp_path / "shop")
    assert "powers off the node of db." in output
    assert "The data is gone: db has no volume for it" in said
    for text in (output, said):
        assert "the requests do not reach jobs. No long-running service lists jobs in" in text


def test_copies_behind_a_gateway_are_not_all_required(tmp_path):
    gateway = "gateway: {image: shop/gateway, ports: ['80:80'], depends_on: [app1, app2]}"
    path = compose_file(tmp_path, gateway, *(f"app{n}: {{image: shop/app, expose: [80]}}" for n in (1, 2)))
    assert "powers off the node of gateway." in create("scenario", tmp_path / "shop", path).output
    assert "A request needs only one of app1 and app2." in sentences_of(tmp_path / "shop")


def test_the_lesson_says_that_its_requests_bypass_an_entry_without_known_calls(tmp_path):
    api = tier("api", 80, variables={"DB_HOST": "db"})
    path = manifests_file(tmp_path, *tier("web", 80, exposed=True), *api, *database())
    assert "api calls db:5432, because DB_HOST names it." in create("scenario", tmp_path / "shop", path).output
    assert "Users send requests to web. In this lesson, a client sends requests directly to api." in sentences_of(
        tmp_path / "shop"
    )


def test_a_stateful_set_recovers_only_with_its_node(tmp_path):
    calling = WEB.replace("annotations: {}", """annotations: {kubesim.dev/behavior: '{"calls": ["cache:6379"]}'}""")
    (tmp_path / "web.yaml").write_text(calling, "utf-8")
    assert create("scenario", tmp_path / "shop", tmp_path / "web.yaml").exit_code == 0
    scenario = (tmp_path / "shop" / "scenario.yaml").read_text("utf-8")
    assert "restart: node of statefulset/shop/cache" in scenario
    assert "Only when the node returns, right: true" in scenario


def test_the_traffic_goes_to_the_address_with_the_most_tiers(tmp_path):
    (tmp_path / "compose.yaml").write_text(BEHIND_NGINX, "utf-8")
    (tmp_path / "default.conf").write_text("server { location /api/ { proxy_pass http://api:3000; } }", "utf-8")
    result = create("scenario", tmp_path / "shop", tmp_path)
    assert "sends requests to http://proxy/api/, and powers off the node of cache" in result.output


@pytest.mark.parametrize(
    ("services", "url", "shown"),
    [
        (
            "{web: {build: ., ports: ['80:80'], expose: [3306], depends_on: [cache]}, cache: {image: 'redis:7'}}",
            "http://web",
            "service/web, service/cache",
        ),
        ("{logs: {build: ., expose: [5044, 9600]}, web: {build: ., expose: [80]}}", "http://web", "service/web"),
    ],
    ids=["a database's port", "several ports"],
)
def test_further_ports_do_not_hide_the_web_server(tmp_path, services, url, shown):
    (tmp_path / "compose.yaml").write_text(f"services: {services}", "utf-8")
    assert f"sends requests to {url}," in create("scenario", tmp_path / "shop", tmp_path).output
    assert (tmp_path / "shop" / "scenario.yaml").read_text("utf-8").count(f"show: [{shown}]") == 2


@pytest.mark.parametrize(
    ("db", "cause"),
    [
        ("{image: postgres}", "superuser password is not specified"),
        ("""{image: busybox, command: [sh, -c, 'echo "error: {a} b_c"; exit 1']}""", "error: {a} b_c"),
    ],
)
def test_the_lesson_explains_a_tier_that_never_starts(tmp_path, db, cause):
    (tmp_path / "compose.yaml").write_text(f"services: {{web: {{build: ., expose: [80]}}, db: {db}}}", "utf-8")
    assert create("scenario", tmp_path / "shop", tmp_path).exit_code == 0
    said = sentences_of(tmp_path / "shop")
    assert "Pods of db do not become ready" in said
    assert cause in said
    assert "Pod db-" not in said


def test_a_called_service_without_a_port_is_named(tmp_path):
    (tmp_path / "compose.yaml").write_text(re.sub(r"expose: \S+ |  admin.*\n", "", BEHIND_NGINX), "utf-8")
    (tmp_path / "default.conf").write_text("server { location / { proxy_pass http://api:3000; } }", "utf-8")
    assert "No port is declared for api." in create("scenario", tmp_path / "shop", tmp_path).output


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("services: {cache: {image: 'redis:7'}, worker: {build: .}}", "has no web server"),
        ("services: {web: {build: ., expose: [80], depends_on: [db]}, db: {image: postgres}}", "password is not"),
        ("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}", "has no Deployment"),
        (WEB.replace("replicas: 2", "replicas: -1"), "must be greater than or equal to 0"),
    ],
    ids=["no server", "crashing database", "no workload", "invalid"],
)
def test_an_unsuitable_application_gets_the_reason_and_no_files(tmp_path, text, problem):
    (tmp_path / "app.yaml").write_text(text, "utf-8")
    result = create("scenario", tmp_path / "shop", tmp_path / "app.yaml")
    assert result.exit_code == 1
    assert problem in result.output
    assert not (tmp_path / "shop").exists()


def test_a_built_in_name_takes_precedence_and_no_file_is_overwritten(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copytree(EXAMPLE.parent, "node-failure")
    assert create("scenario", "copy", "node-failure").exit_code == 0
    assert Path("copy/lesson.md").exists()
    assert "is not empty" in create("scenario", "node-failure", EXAMPLE).output
    assert "compose.yml does not exist" in create("scenario", "other", "compose.yml").output
