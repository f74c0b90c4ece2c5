"""Advice to run more replicas says when that alone would give separate databases."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.testing.applications.model.replication import HAS_DATA, SHARED_CLAIM, with_caveats

SERVICE = "{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 6379}]}}"
POD = "metadata: {name: db, labels: {app: db}}, spec: {containers: [{name: db, image: redis}]}"
SELECTOR = "selector: {matchLabels: {app: db}}"
DEPLOYMENT = (
    f"{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: db}}, spec: {{{SELECTOR}, template: {{{POD}}}}}}}"
)
PDB_SPEC = f"spec: {{{SELECTOR}, minAvailable: 1}}"
PDB = f"{{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {{name: db}}, {PDB_SPEC}}}"


@pytest.mark.parametrize(
    ("image", "port", "has_data"),
    [
        ("mongo:7", 27017, True),
        ("docker.io/bitnamilegacy/postgresql:16", 5432, True),
        ("rabbitmq:3-management", 15672, True),
        ("weaveworksdemos/catalogue-db", 3306, True),
        ("example.com/shop/orders-store:1", 3306, True),
        ("example.com/shop/orders:1", 8080, False),
        ("bitnami/pgpool", 5432, False),
        ("mongo-express", 8081, False),
        ("fluentd", 24224, False),
    ],
)
def test_a_database_or_broker_is_recognized_by_its_image_or_else_its_port(
    image: str, port: int, has_data: bool
) -> None:
    pod = {"kind": "Pod", "spec": {"containers": [{"image": image, "ports": [{"containerPort": port}]}]}}
    assert with_caveats("Add one.", pod) == (f"Add one. {HAS_DATA}" if has_data else "Add one.")


def test_any_program_with_a_pvc_gets_both_caveats() -> None:
    pod = {"kind": "Pod", "spec": {"containers": [{"image": "nginx"}], "volumes": [{"persistentVolumeClaim": {}}]}}
    assert with_caveats("Add one.", pod) == f"Add one. {SHARED_CLAIM} {HAS_DATA}"


@pytest.mark.parametrize(
    ("objects", "advice"),
    [
        ([DEPLOYMENT], "Run at least 2 replicas."),
        ([f"{{apiVersion: v1, kind: Pod, {POD}}}"], "Use a Deployment with at least 2 replicas."),
        ([DEPLOYMENT, PDB], "run more replicas than minAvailable."),
    ],
)
def test_all_advice_to_run_more_replicas_has_the_caveat(
    objects: list[str], advice: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("db.yaml").write_text("\n---\n".join([SERVICE, *objects]), encoding="utf-8")
    output = CliRunner().invoke(kubesim, ["test", "app", "db.yaml"]).stdout
    assert f"{advice} {HAS_DATA}" in " ".join(output.split())
