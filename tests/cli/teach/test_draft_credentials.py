"""No credential reaches a draft or what is published of it. Each made-up one contains `hush`."""

import pytest
from click.testing import CliRunner

from kubesim.cli.teach.new import new
from kubesim.cli.teach.site import share
from kubesim.site.browser.links import files_of
from kubesim.site.builder.secrets_notice import warn_about_secrets
from kubesim.site.builder.steps import publish_step

COMPOSE = """\
services:
  web:
    image: shop/web
    ports: ["8000:8000"]
    env_file: .env
    environment: [FROM_SHELL, "DATABASE_URL=mysql://${DB_USER}:${DB_PASSWORD}@db/${DB_NAME}"]
    depends_on:
      cache: {condition: service_healthy}
      db: {condition: service_healthy}
  cache:
    image: redis:7
    command: redis-server --requirepass ${CACHE} --maxmemory ${MEMORY}
    healthcheck: {test: "redis-cli -a ${CACHE} ping | grep PONG", interval: 5s}
  db:
    image: mysql:8.4
    environment:
      MYSQL_ROOT_PASSWORD: mysql
      MYSQL_USER: ${DB_USER}
      MYSQL_PASSWORD: ${DB_PASSWORD}
      MYSQL_DATABASE: ${DB_NAME}
    healthcheck:
      test: mysql -uroot -pmysql -e 'select 1' && mysql -uhushuser -p${DB_PASSWORD} -D hushshop -e 'select 1'
      interval: 5s
"""
DOT_ENV = "DB_USER=hushuser\nDB_NAME=hushshop\nDB_PASSWORD=hush\nCACHE=hushcache\nMEMORY=64mb\n"
WARNING = "anyone can read the values of the Secrets in shop/app.yaml; publish only example values"


def draft(directory, kind):
    (directory / "compose.yaml").write_text(COMPOSE, "utf-8")
    (directory / ".env").write_text(DOT_ENV, "utf-8")
    result = CliRunner().invoke(
        new, [kind, str(directory / "shop"), "--from", str(directory)], env={"FROM_SHELL": "hush"}
    )
    assert result.exit_code == 0, result.output
    assert "hush" not in result.output + "".join(path.read_text("utf-8") for path in (directory / "shop").iterdir())
    return result.output


def test_a_lesson_passes_and_is_published_with_example_values(tmp_path):
    assert "The draft has example values in place of yours in DB_USER, " in draft(tmp_path, "scenario")
    result = CliRunner().invoke(share, [str(tmp_path / "shop")])
    assert WARNING in result.stderr
    manifests = files_of(result.stdout.partition("#shared=")[2].partition("&")[0])["shop/app.yaml"]
    assert "mysql://example1:example4@db/example2" in manifests
    assert "image: mysql:8.4" in manifests
    warnings = []
    publish_step("lesson/shop", tmp_path / "shop" / "scenario.yaml", tmp_path / "site", warnings.append)
    assert warnings == [WARNING]


def test_a_refusal_names_what_was_replaced(tmp_path):
    text = """\
services:
  web:
    image: nginx:1.27
    ports: ["80:80"]
    secrets: [{source: site, target: /etc/nginx/conf.d/default.conf}]
secrets:
  site: {file: site.conf}
"""
    (tmp_path / "compose.yaml").write_text(text, "utf-8")
    (tmp_path / "site.conf").write_text("server {\n  listen 80;\n}\n", "utf-8")
    result = CliRunner().invoke(new, ["scenario", str(tmp_path / "shop"), "--from", str(tmp_path)])
    assert result.exit_code != 0
    assert "ran the application with example values in site" in result.output
    assert "put a configuration file into a ConfigMap" in result.output


def test_an_experiment_has_example_values(tmp_path):
    assert "FROM_SHELL" in draft(tmp_path, "experiment")


@pytest.mark.parametrize(
    ("text", "warnings"),
    [
        ("kind: List\nitems: [{kind: Secret, data: {a: YQ==}}]", [WARNING]),
        ("steps: [{kubectl: create secret generic db --from-literal=a=b}]", [WARNING]),
        ("kind: Secret\nmetadata: {name: empty}", []),
        ("steps: [{kubectl: get secret db}]", []),
    ],
)
def test_only_a_secret_with_values_causes_the_warning(text, warnings):
    found = []
    warn_about_secrets({"shop/app.yaml": text}, found.append)
    assert found == warnings
