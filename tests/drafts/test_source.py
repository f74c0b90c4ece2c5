"""What a draft takes from an application's files, and which calls it assumes."""

import base64

import pytest

from kubesim.drafts.errors import DraftError
from kubesim.drafts.source import read_source
from tests.drafts.applications import POSTGRES, calls_in, compose_file, database, manifest, manifests_file, tier


@pytest.mark.parametrize(
    ("settings", "call"),
    [
        ({"variables": {"DATABASE_URL": "postgres://app:p@ss@db:5432/shop"}}, "db:5432"),
        ({"variables": {"PGHOST": "db"}}, "db:5432"),
        ({"variables": {"STORE": "db.default.svc.cluster.local"}}, "db.default.svc.cluster.local:5432"),
        ({"variables": {"CONNECTION": "Server=db;Database=shop"}}, "db:5432"),
        ({"variables": {"DSN": "app:secret@tcp(db:5432)/shop"}}, "db:5432"),
        ({"args": ["--db-host", "db"]}, "db:5432"),
        ({"args": ["--store=db:5432"]}, "db:5432"),
        ({"variables": {"DATABASE_NAME": "db"}}, None),
        ({"variables": {"DATABASE_URL": "postgres://db.example.com/shop"}}, None),
        ({"variables": {"DATABASE_URL": "postgres://db:6543/shop"}}, None),
        ({"variables": {"CORS_ORIGINS": "http://db:5432"}}, None),
        ({"variables": {"MEMBERS": "db:5432,other:5432"}}, None),
        ({"args": ["db.tasks:broker"]}, None),
        ({"image": "prom/prometheus", "args": ["--target=db:5432"]}, None),
    ],
)
def test_a_service_is_called_only_if_it_is_the_host_of_a_setting(tmp_path, settings, call):
    path = manifests_file(tmp_path, *tier("web", 80, **settings), *database(), *database("other"))
    assert calls_in(path) == ({"web": [call]} if call else {})


def test_a_note_names_the_variable_of_a_call_but_not_its_value(tmp_path):
    secret = manifest("Secret", "web", data={"DATABASE_URL": base64.b64encode(b"pg://a:hunter2@db/x").decode()})
    path = manifests_file(tmp_path, secret, *tier("web", 80, envFrom=[{"secretRef": {"name": "web"}}]), *database())
    assert read_source(path, {}).notes == ["web calls db:5432, because DATABASE_URL names it."]


def test_a_mounted_config_map_gives_no_call(tmp_path):
    web = tier("web", 80, volumeMounts=[{"name": "notes", "mountPath": "/notes"}])
    web[0]["spec"]["template"]["spec"]["volumes"] = [{"name": "notes", "configMap": {"name": "notes"}}]
    notes = manifest("ConfigMap", "notes", data={"DATABASE_URL": "postgres://db:5432"})
    assert calls_in(manifests_file(tmp_path, notes, *web, *database())) == {}


def test_of_two_opposite_calls_the_one_from_the_entry_is_kept(tmp_path):
    api = tier("api", 8080, variables={"SITE_URL": "http://web"})
    web = tier("web", 80, variables={"API_URL": "http://api:8080"}, exposed=True)
    assert calls_in(manifests_file(tmp_path, *api, *web)) == {"web": ["api:8080"]}


def test_programs_that_share_a_list_of_addresses_do_not_call_each_other(tmp_path):
    addresses = manifest(
        "ConfigMap", "all", data={"CART_URL": "http://cart", "USER_URL": "http://user", "DB_HOST": "db"}
    )
    shared = {"envFrom": [{"configMapRef": {"name": "all"}}]}
    tiers = [*tier("web", 80, exposed=True, **shared), *tier("cart", 80, **shared), *tier("user", 80, **shared)]
    assert calls_in(manifests_file(tmp_path, addresses, *tiers, *database())) == {
        "web": ["cart:80", "user:80", "db:5432"],
        "cart": ["db:5432"],
        "user": ["db:5432"],
    }


def test_the_members_of_one_set_are_one_call(tmp_path):
    db = database()
    db[1]["spec"]["clusterIP"] = "None"
    web = tier("web", 80, variables={"DATABASE_URL": "postgres://db-0.db:5432,db-1.db:5432/shop"})
    assert calls_in(manifests_file(tmp_path, *web, *db)) == {"web": ["db:5432"]}


def test_a_workload_without_replicas_is_not_called(tmp_path):
    mailer = tier("mailer", 80)
    mailer[0]["spec"]["replicas"] = 0
    assert calls_in(manifests_file(tmp_path, *tier("web", 80, variables={"MAIL_HOST": "mailer"}), *mailer)) == {}


def test_a_note_says_that_a_bare_pod_is_not_called(tmp_path):
    pod = manifest("Pod", "db", spec={"containers": [{"name": "db", "image": "postgres:17"}]})
    (note,) = read_source(manifests_file(tmp_path, *tier("web", 80), pod), {}).notes
    assert note == "A draft calls no Pod without a controller. To include db, use a Deployment."


def test_an_annotation_replaces_the_assumed_calls(tmp_path):
    web = tier("web", 80, variables={"DB_HOST": "db"})
    web[0]["spec"]["template"]["metadata"]["annotations"] = {"kubesim.dev/behavior": '{"calls": []}'}
    assert calls_in(manifests_file(tmp_path, *web, *database())) == {}


def test_a_variable_in_a_compose_file_gives_no_call(tmp_path):
    web = "web: {image: shop/web, ports: ['80:80'], environment: {DB_HOST: db}}"
    assert calls_in(compose_file(tmp_path, web, f"db: {POSTGRES}")) == {}


def test_a_gateway_calls_one_copy_of_a_program_every_database_and_no_tool(tmp_path):
    path = compose_file(
        tmp_path,
        "gateway: {image: shop/gateway, ports: ['80:80'], depends_on: [app1, app2, db1, db2, mail]}",
        "app1: {build: ., expose: [80], environment: {ID: 1}}",
        "app2: {build: ., expose: [80], environment: {ID: 2}}",
        f"db1: {POSTGRES}",
        f"db2: {POSTGRES}",
        "mail: {image: axllent/mailpit}",
    )
    assert calls_in(path) == {"gateway": ["app1:80", "db1:5432", "db2:5432"]}
    assert [each for each in read_source(path, {}).notes if "gateway calls" in each] == [
        f"gateway calls {each}, because depends_on names it." for each in ("app1:80", "db1:5432", "db2:5432")
    ]


def test_programs_with_different_databases_are_no_copies(tmp_path):
    path = compose_file(
        tmp_path,
        "gateway: {image: shop/gateway, ports: ['80:80'], depends_on: [shard1, shard2]}",
        *(f"shard{n}: {{image: shop/app, expose: [80], depends_on: [db{n}]}}" for n in (1, 2)),
        *(f"db{n}: {POSTGRES}" for n in (1, 2)),
    )
    assert calls_in(path)["gateway"] == ["shard1:80", "shard2:80"]


@pytest.mark.parametrize(("layers", "width", "limit"), [(19, 1, "16 tiers"), (7, 3, "500 calls")])
def test_calls_that_exceed_a_limit_are_refused_before_any_run(tmp_path, layers, width, limit):
    names = [[f"s{layer}-{place}" for place in range(width)] for layer in range(layers)]
    services = [
        f"{name}: {{image: shop/{name}, expose: [80], depends_on: {called}}}"
        for own, called in zip(names, [*names[1:], []], strict=True)
        for name in own
    ]
    with pytest.raises(DraftError, match=f"one request to s0-0 exceeds kubesim's limit of {limit}"):
        read_source(compose_file(tmp_path, *services), {})


@pytest.mark.parametrize(
    "text",
    [
        "grafana: {enabled: true}",
        "apiVersion: 1\ndatasources: []",
        "- {hosts: all}",
        "{apiVersion: skaffold/v4beta1, kind: Config, metadata: {name: shop}}",
    ],
)
def test_a_file_that_is_no_manifest_is_left_out(tmp_path, text):
    manifests_file(tmp_path, *tier("web", 80))
    (tmp_path / "values.yaml").write_text(text, "utf-8")
    assert read_source(tmp_path, {}).notes == [f"{tmp_path / 'values.yaml'} is not a manifest, so it is left out."]


def test_a_manifest_with_a_mistake_is_not_left_out(tmp_path):
    manifests_file(tmp_path, *tier("web", 80))
    (tmp_path / "other.yaml").write_text("{kind: Service, metadata: {name: other}}", "utf-8")
    with pytest.raises(DraftError, match="apiVersion is missing"):
        read_source(tmp_path, {})


def test_an_ingress_of_a_removed_api_is_left_out_but_marks_the_entry(tmp_path):
    ingress = manifest("Ingress", "web", "extensions/v1beta1", spec={"backend": {"serviceName": "web"}})
    source = read_source(manifests_file(tmp_path, *tier("web", 80), *database(), ingress), {})
    assert ingress not in source.objects
    assert [each.name for each, exposure in source.wiring.exposure.items() if exposure] == ["web"]


@pytest.mark.parametrize(
    ("image", "assumed"), [("library-web:latest", "library-web:latest"), ("${IMAGE}", "own-web:1")]
)
def test_the_users_own_image_is_assumed(tmp_path, image, assumed):
    source = read_source(manifests_file(tmp_path, *tier("web", 80, image)), {})
    (container,) = source.objects[0]["spec"]["template"]["spec"]["containers"]
    assert (container["image"], container["imagePullPolicy"]) == (assumed, "IfNotPresent")
    assert assumed in source.notes[0]


def test_a_missing_env_file_gets_advice(tmp_path):
    with pytest.raises(DraftError, match=r"\.env: the env_file of web does not exist; .* create it"):
        read_source(compose_file(tmp_path, "web: {image: shop/web, env_file: [.env]}"), {})
