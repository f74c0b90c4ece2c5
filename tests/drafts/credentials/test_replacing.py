"""Example values in place of credentials. Each made-up credential contains `hush`."""

import json
import re
from base64 import b64decode, b64encode
from urllib.parse import quote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.certificates import curl_name_problem
from kubesim.api.key_pair import key_pair_error
from kubesim.api.services import LAST_APPLIED
from kubesim.drafts.credentials import replace_credentials
from kubesim.drafts.errors import DraftError
from kubesim.drafts.source import read_source
from kubesim.importing.compose.origins import Origins
from kubesim.kubelet.image.pull_secrets import docker_config

SERVICES = [
    {"kind": "Service", "metadata": {"name": name}, "spec": {"ports": [{"port": 8080}]}}
    for name in ("db", "api", "auth", "postgres")
]
KEY = "-----BEGIN PRIVATE KEY-----\nhush\n-----END PRIVATE KEY-----\n"


def replaced(*objects):
    return replace_credentials([*objects, *SERVICES], Origins()).objects[: len(objects)]


def named(kind, **fields):
    return {"kind": kind, "metadata": {"name": "own"}, **fields}


def pod(variables, **container):
    env = [{"name": name, "value": value} for name, value in variables.items()]
    return named("Pod", spec={"containers": [{"name": "main", "env": env, **container}]})


def from_secret(**variables):
    return replaced(named("Secret", stringData=variables), pod({}, envFrom=[{"secretRef": {"name": "own"}}]))[0][
        "stringData"
    ]


def encoded(text):
    return b64encode(text.encode()).decode()


def compose_containers(folder, text, dot_env):
    (folder / "compose.yaml").write_text(text, "utf-8")
    (folder / ".env").write_text(dot_env, "utf-8")
    source = read_source(folder, {"FROM_SHELL": "hush"})
    objects = replace_credentials(source.objects, source.origins).objects
    assert "hush" not in json.dumps(objects)
    templates = [obj["spec"]["template"] for obj in objects if obj["kind"] == "Deployment"]
    return [each["spec"]["containers"][0] for each in templates]


ENCODED_FORMS = (
    "postgres://root:{}@db:5432/shop?sslmode=disable",
    "redis://:{}@db.default.svc.cluster.local:6379/0",
    "mongodb://root:{}@db-0.db:27017,db-1.db:27017/shop",
    "jdbc:mysql://db/shop?user=root&password={}&useSSL=false",
    "jdbc:sqlserver://db:1433;user=sa;password={};encrypt=true",
    "http://api/orders?access_token={}",
)
RAW_FORMS = (
    "amqp://root:{}@db/",
    "root:{}@tcp(db:3306)/shop?parseTime=true",
    "Server=db,1433;User Id=sa;Password={};Encrypt=false",
    "host=db user=postgres password={} sslmode=disable",
    "db:6379,password={},ssl=false",
)
PASSWORDS = st.text(min_size=1).map("hush{}hush".format)
RAW_PASSWORDS = st.text("aZ9@:/?#%&=+!$()*-_.~").map("hush{}hush".format).filter(lambda text: "://" not in text)


@given(st.sampled_from(ENCODED_FORMS), PASSWORDS)
def test_an_encoded_password_gets_the_example_of_its_server(form, password):
    values = from_secret(DB_PASSWORD=password, TARGET=form.format(quote(password, safe="")))
    assert values["TARGET"] == form.format("example1")
    assert values["DB_PASSWORD"].removeprefix("# ") == "example1"


@given(st.sampled_from(RAW_FORMS), RAW_PASSWORDS)
def test_only_the_password_of_an_internal_connection_string_changes(form, password):
    assert from_secret(TARGET=form.format(password)) == {"TARGET": form.format("example1")}


@given(st.sampled_from(ENCODED_FORMS[:5] + RAW_FORMS), RAW_PASSWORDS)
def test_an_external_connection_string_is_replaced_whole(form, password):
    value = re.sub(r"\bdb\b(.default.svc.cluster.local)?", "db.hush.com", form)
    assert "hush" not in json.dumps(replaced(pod({"TARGET": value.format(password)})))


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("DB_PASSWORD", "$(FROM_SECRET)"),
        ("DATABASE_URL", "postgres://$(USER):$(PASSWORD)@$(HOST):5432/shop"),
        ("POSTGRES_PASSWORD_FILE", "/run/secrets/db"),
        ("MYSQL_ALLOW_EMPTY_PASSWORD", "yes"),
        ("TOKEN_TTL", "3600"),
        ("TOKEN_SERVICE", "auth:8080"),
        ("AUTH", "http://auth:8080/login"),
        ("SERVICE_AUTH", "auth:8080"),
        ("TLS_KEY", "/certs/serverKey.pem"),
        ("JWT_PRIVATE_KEY", "./keys/private.pem"),
        ("OPTIONS", "--tls-key=/tls.key"),
        ("CACHE_BYPASS", "always"),
        ("proxy_pass", "http://example.com"),
        ("VALKEY", "cache"),
        ("RSA_KEY_BITS", "2048"),
        ("WEBHOOK", "http://api/hook"),
        ("HOMEPAGE", "https://example.com/docs?page=2"),
    ],
)
def test_a_variable_without_a_credential_stays(name, value):
    assert replaced(pod({name: value})) == [pod({name: value})]


def test_a_secret_keeps_only_the_settings_among_its_variables():
    settings = {"PORT": "5432", "PGDATA": "/var/lib/data", "HOST": "db", "HEAP": "512m", "DB_USER": "postgres"}
    others = {"PASSWORD": "postgres", "PIN": "1234", "CODE": "48291", "PARTNER": "api.hush.com"}
    assert from_secret(**others, **settings) == settings | dict(
        zip(others, ("example1", "2", "3", "example4"), strict=True)
    )


@pytest.mark.parametrize(
    "command",
    [
        "redis-server|--requirepass|{}|--port|6379",
        "redis-cli|-a|{}|ping",
        "sh|-c|mysqladmin ping -uroot -p{} && echo root",
        "sh|-c|PGPASSWORD='{}' psql -h postgres -U postgres",
        "server|--api-key={}|--secret-name=own",
        "curl|-fu|root:{}|http://localhost/",
        "sh|-c|curl -H 'Authorization: Bearer {}' api",
    ],
)
@pytest.mark.parametrize("password", ["postgres", "root", "hush+1"])
def test_a_command_changes_only_where_it_has_the_password(command, password):
    def with_password(value):
        return pod({"PASSWORD": value}, image="postgres:16", command=command.format(value).split("|"))

    assert replaced(with_password(password)) == [with_password("example1")]


def test_a_private_user_changes_in_its_clients_too():
    def application(user):
        variables = [{"name": "POSTGRES_USER", "valueFrom": {"secretKeyRef": {"name": "own", "key": "u"}}}]
        command = ["sh", "-c", f"cd /shop; echo shop; psql -U {user} -d {user} postgres://{user}@db/{user}"]
        return [named("Secret", data={"u": encoded(user)}), pod({}, env=variables, command=command)]

    assert replaced(*application("shop")) == application("example1")


def test_mounted_files_lose_their_credentials():
    nginx = "server {\n  server_tokens off;\n  ssl_certificate_key /etc/tls/a.key;\n  proxy_pass http://auth:80;\n}\n"
    files = {
        "nginx.conf": nginx,
        ".env": "# hush\nPORT=80\nPARTNER=hush\n",
        "server.pem": KEY,
        "master.key": "hush",
        "app.yaml": "db:\n  password: hush # The password was hushed.\n",
        "app.json": '{"apiKey": "hush", "dsn": "https://hush@hush.com/1"}',
        "redis.conf": "requirepass hush\n",
        "init.sql": "CREATE USER a WITH PASSWORD 'hush';",
        "app.py": 'password = os.getenv("PASSWORD")\n',
    }
    (new,) = replaced(named("ConfigMap", data=files, binaryData={"store.p12": encoded("hush")}))
    assert "hush" not in json.dumps(new)
    assert b64decode(new["binaryData"]["store.p12"]).startswith(b"example")
    assert [new["data"][name] for name in ("nginx.conf", "app.py")] == [nginx, files["app.py"]]
    assert new["data"][".env"].startswith("PORT=80\nPARTNER=example")


@pytest.mark.parametrize(
    "name",
    [
        "DBPASS",
        "proxy_password",
        "PGPASS",
        "DB_PASS_PROD",
        "STRIPE_KEY_LIVE",
        "JWT_KEY_BASE64",
        "APPKEY",
        "GITHUB_PAT",
        "SLACK_WEBHOOK",
        "AWS_ACCESS_KEY_ID",
    ],
)
@pytest.mark.parametrize("value", ["hush", "https://chat.example.com/hush"])
def test_a_name_counts_in_a_variable_a_config_map_and_a_file(name, value):
    for obj in (
        pod({name: value}),
        *(named("ConfigMap", data=data) for data in ({name: value}, {"a": f"{name}={value}"})),
    ):
        assert "hush" not in json.dumps(replaced(obj))


@pytest.mark.parametrize(
    "value",
    ["/var/lib/PostgreSQL/PGDATA", "./Uploads", "http://+:81", "*:81", "http://api/v1/customer-orders-v2", "8080", "1"],
)
def test_a_private_path_or_port_stays(value):
    assert from_secret(VALUE=value) == {"VALUE": value}


@pytest.mark.parametrize("value", ["/hush9Xk2/aB3dE/f7Gh", "/hushQxZpLm", "http://api/hush-4f9a1c77e2b04d", "4821377"])
def test_a_private_value_that_resembles_a_path_or_a_port_is_replaced(value):
    assert "example1" in from_secret(VALUE=value)["VALUE"]


@pytest.mark.parametrize("value", ["db:5432", "http://api:8080/orders", "/var/lib/data"])
def test_a_setting_in_an_unused_secret_stays_in_other_places(value):
    secret, client = replaced(named("Secret", stringData={"endpoint": value}), pod({"TARGET": value}))
    assert secret["stringData"] != {"endpoint": value}
    assert client == pod({"TARGET": value})


def test_the_calls_of_a_behavior_stay():
    def with_behavior(password):
        behavior = json.dumps({"main": {"calls": ["other:5000"], "logs": [password]}})
        return pod({"PASSWORD": password}) | {"metadata": {"annotations": {"kubesim.dev/behavior": behavior}}}

    assert replaced(with_behavior("other:5000")) == [with_behavior("example1")]


def test_a_password_that_is_also_the_user_changes_in_both():
    def application(word):
        command = ["sh", "-c", f"npm run admin && psql -U {word}"]
        return pod({"ROOT_USER": word, "ROOT_PASSWORD": word, "TITLE": "admin"}, command=command)

    assert replaced(application("admin")) == [application("example1")]


def test_a_name_that_only_mentions_a_key_does_not_change_other_places():
    nginx = named("ConfigMap", data={"a.conf": "set $cache_key $uri$args;\nproxy_pass http://backend:80$uri$args;\n"})
    assert replaced(nginx, pod({"REDIS_KEY_PREFIX": "backend:"}))[0] == nginx


def test_another_word_of_a_secret_stays_in_a_command():
    client = pod({"ROUTING_KEY": "worker"}, command=["celery", "worker", "--loglevel", "warning"])
    new = replaced(named("Secret", stringData={"level": "warning"}), client)[1]
    assert new["spec"]["containers"][0]["command"] == ["celery", "worker", "--loglevel", "warning"]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("password: ${DB_PW_X:%s}\n", "hush"),
        ("url: a ${DB_PASSWORD:-%s}\n", "hush"),
        ('SECRET_KEY = os.environ.get("SECRET_KEY", "%s")\n', "hush"),
        ('A = {"PASSWORD": os.getenv("DB_PASS", "%s")}\n', "hush"),
        ('SECRET_KEY_BASE = "%s"\n', "hush"),
        ("jwt:\n  secret: %s\n  header: a\n", ">-\n    hush\n\n    hush"),
        ("users:\n- password: %s\n  name: a\n", "a hush # hush"),
        ("credentials:\n  port: 81\n  alice: %s\nmode: a\n", "hush"),
        ("tokens:\n  - %s\n", "hush"),
        ("password %s\n", "text-hush"),
        ("# Mail\nSMTP_PASS=%s\n", "abc/Hush.pw1"),
        ("INSERT INTO a (name, data) VALUES ('smtp_password', '%s');", "hush"),
        ('{"Jwt": {"Key": "%s", "Issuer": "a"}}', "hush"),
        ('{\n  "password": "%s", "port": 81\n}', "a hush"),
        ("db.password=%s\r\nport=81\r\n", "!a;hush hush"),
        ("#!/bin/sh\nPGPASSWORD=%s psql -h db\n", "hush"),
        ("location / { proxy_set_header X-Api-Key %s; }", "hush"),
        ('set $api_token "%s";\nset $auth auth;\nproxy_set_header Authorization $http_authorization;\n', "hush"),
    ],
)
def test_a_file_loses_the_whole_value_and_nothing_else(text, value):
    (new,) = replaced(named("ConfigMap", data={"file": text % value}))
    assert new["data"] == {"file": text % "example1"}


@pytest.mark.parametrize(
    "text",
    [
        "INSERT INTO `a` (`id`, `password`, `city`) VALUES\n(1, '%s', 'Oslo'),\n(2, '%s', 'Rome');\n",
        """insert into public.a("token", "city") values ('%s', 'Oslo'), (NULL, ''), ('', 'a'), ('%s', 'Rome')""",
        "INSERT INTO a (b, pwd) VALUES (f(1, 'a'), MD5('%s')), -- It's (2).\n('a''), (;', '%s') RETURNING (1, 'a');",
        'REPLACE INTO a (b, password_hash) VALUES ("a\\"", "%s");\nINSERT INTO a (api_key) VALUES (\'%s\');',
        "INSERT INTO a (name, value) VALUES ('smtp_password', '%s'), ('city', 'Oslo'), ('url', 'a?token=%s');",
        "INSERT INTO a (k, v) VALUES ('smtp_password', '%s'), ('api_key', '%s'), (1, 'secret'), (2, 'Oslo');",
    ],
)
@pytest.mark.parametrize("password", ["hush", "hush_pass1"])
def test_an_insert_loses_the_strings_of_its_credential_columns(text, password):
    (new,) = replaced(named("ConfigMap", data={"seed.sql": text % (password, "quiet")}))
    assert new["data"] == {"seed.sql": text % ("example1", "example2")}


def test_a_value_of_an_insert_does_not_name_the_next_one():
    seed = named("ConfigMap", data={"seed.sql": "INSERT INTO films (title, city) VALUES ('The secret', 'Oslo');"})
    assert replaced(seed) == [seed]


@pytest.mark.parametrize(
    "text", ["CREATE TABLE a (\n  password TEXT,\n  b TEXT\n);\n", "set FOREIGN_KEY_CHECKS = 0;\n"]
)
def test_sql_without_a_credential_stays(text):
    schema = named("ConfigMap", data={"init.sql": text})
    assert replaced(schema) == [schema]


def test_a_note_names_the_place_of_a_dollar_sign_in_a_password(tmp_path):
    (tmp_path / "a.env").write_text("PASSWORD=a$hush1\n", "utf-8")
    service = "{image: redis, env_file: a.env, command: a -p a$hush2, environment: [A=a$hush3, 'B=${b}$c', C=$HOST]}"
    (tmp_path / "compose.yaml").write_text(f"services:\n  db: {service}\n", "utf-8")
    notes = "\n".join(read_source(tmp_path, {}).notes)
    assert "hush" not in notes
    for part in ("a.env has", "the field `command` has", "the value of A has", "variable b is", "variable HOST is"):
        assert part in notes


def test_no_annotation_keeps_a_copy_or_a_hash():
    annotations = {LAST_APPLIED: "hush", "checksum/secret": "0a1b", "example.com/auth-secret": "own"}
    (new,) = replaced({"kind": "Pod", "metadata": {"name": "own", "annotations": annotations}})
    assert new["metadata"]["annotations"] == {"checksum/secret": "example1", "example.com/auth-secret": "own"}


def test_a_secret_has_the_form_of_its_type():
    tls, _, registry, ssh, basic = replaced(
        named("Secret", type="kubernetes.io/tls", stringData={"tls.crt": "hush", "tls.key": KEY}),
        named("Ingress", spec={"tls": [{"secretName": "own", "hosts": ["shop.test"]}]}),
        named("Secret", type="kubernetes.io/dockerconfigjson", data={".dockerconfigjson": encoded("hush")}),
        named("Secret", type="kubernetes.io/ssh-auth", stringData={"ssh-privatekey": KEY}),
        named("Secret", type="kubernetes.io/basic-auth", stringData={"username": "hush", "password": "hush2"}),
    )
    assert "hush" not in json.dumps([tls, ssh, basic])
    assert key_pair_error(*(each.encode() for each in tls["stringData"].values())) == ""
    assert curl_name_problem(tls["stringData"]["tls.crt"], "shop.test") == ""
    assert list(docker_config(registry)) == ["registry.example.com"]
    assert ssh["stringData"]["ssh-privatekey"].startswith("-----BEGIN PRIVATE KEY-----\n")


def test_compose_values_change_only_where_they_are_substituted(tmp_path):
    text = """\
services:
  db:
    image: postgres:${TAG}
    command: postgres --login ${WORD} -p ${PORT} -D /data/${WORD} ${OPTIONS}
    expose: ["${PORT}"]
    environment: [FROM_SHELL, "GREETING=Hello ${FROM_SHELL}", "PGDATA=${DATA}", "MODE=${MODE:-fast}"]
    labels: {note: "${FROM_SHELL}"}
    healthcheck: {test: [CMD, check, "${FROM_SHELL}", "${UNSET_TOKEN:-hush}"]}
"""
    dot_env = "TAG=alpine\nWORD=shop\nPORT=5433\nDATA=/data/pg\nOPTIONS=--fsync off --partner=Hush1"
    (db,) = compose_containers(tmp_path, text, dot_env)
    assert db["image"] == "postgres:alpine"
    assert " ".join(db["args"]) == "postgres --login example2 -p 5433 -D /data/shop --fsync off --partner=example3"
    assert [each["value"] for each in db["env"]] == ["example1", "Hello example1", "/data/pg", "fast"]


@pytest.mark.parametrize(
    ("field", "dot_env"),
    [("tty: true", "A hush"), ("tty: true", "A=hush${"), ("tty: $A", "A=hush"), ("command: hush${", "")],
)
def test_an_error_names_the_line_but_not_the_value(tmp_path, field, dot_env):
    with pytest.raises(DraftError, match=r"line \d") as caught:
        compose_containers(tmp_path, f"services:\n  db:\n    image: redis\n    {field}\n", dot_env)
    assert "hush" not in str(caught.value)
