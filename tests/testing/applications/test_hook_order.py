"""The order in which Helm creates and deletes hooks decides whether Pods find a Secret."""

import pytest

from kubesim.api.stored import Object
from kubesim.testing.applications.installing.assumptions import plan_installation
from kubesim.testing.applications.installing.upgrade_plan import missing_prerequisites, plan_upgrade
from kubesim.testing.applications.model.findings import Mistake

BOTH = "pre-install,pre-upgrade"
INSTALL = "pre-install"
UPGRADE = "pre-upgrade"
TEMPORARY = {"helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded"}
KEEP = {"helm.sh/resource-policy": "keep"}
LATE = {"helm.sh/hook-weight": "1"}
ARGO = {"argocd.argoproj.io/hook": "PreSync"}


def metadata(name: str, phases: str, annotations: Object | None) -> Object:
    return {"name": name, "annotations": ({"helm.sh/hook": phases} if phases else {}) | (annotations or {})}


def secret(phases: str = "", annotations: Object | None = None, keys: str = "ab") -> Object:
    data = dict.fromkeys(keys, "x")
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata("db", phases, annotations), "stringData": data}


def external_secret(phases: str = "", **target: str) -> Object:
    head = {"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret"}
    return head | {"metadata": metadata("db", phases, None), "spec": {"target": target}}


def template(key: str = "b") -> Object:
    variable = {"name": "URL", "valueFrom": {"secretKeyRef": {"name": "db", "key": key}}}
    return {"spec": {"containers": [{"name": "app", "image": "app", "env": [variable]}]}}


def job(phases: str = BOTH, annotations: Object | None = None, name: str = "migrate", key: str = "b") -> Object:
    head = {"apiVersion": "batch/v1", "kind": "Job"}
    return head | {"metadata": metadata(name, phases, annotations), "spec": {"template": template(key)}}


def web(key: str = "b") -> Object:
    head = {"apiVersion": "apps/v1", "kind": "Deployment"}
    return head | {"metadata": {"name": "web"}, "spec": {"template": template(key)}}


def unmounted_volume() -> Object:
    spec = {
        "containers": [{"name": "app", "image": "app"}],
        "volumes": [{"name": "db", "secret": {"secretName": "db"}}],
    }
    return job() | {"spec": {"template": {"spec": spec}}}


def check(mistakes: list[Mistake], expected: str) -> None:
    texts = [f"{each.summary}. {each.cause} {each.fix.advice}" for each in mistakes]
    assert len(texts) == bool(expected), texts
    assert all(expected in text for text in texts), texts


INSTALLATIONS = {
    "a regular Secret": ([job(), secret()], f"copies of these objects that are {BOTH} hooks"),
    "an earlier name": ([job(), secret(BOTH)], ""),
    "a later name": ([job(name="alter"), secret(BOTH)], "equal weight in the order of their names"),
    "the same name": ([job(name="db"), secret(BOTH)], ""),
    "a signed weight": ([job(BOTH, {"helm.sh/hook-weight": "+2"}), secret(BOTH, LATE)], ""),
    "capital letters": ([job("Pre-Install"), secret()], "blocks the first installation"),
    "a SealedSecret": ([job(), external_secret() | {"kind": "SealedSecret"}], "blocks the first installation"),
    "a higher weight": ([job(), secret(BOTH, LATE)], "Give it a higher helm.sh/hook-weight"),
    "a late copy": ([job(), secret(), secret(BOTH, LATE)], "Give it a higher helm.sh/hook-weight"),
    "one wave of Argo CD": ([job("", ARGO, "alter"), secret("", ARGO)], ""),
    "a regular Secret in Argo CD": ([job("", ARGO), secret()], "replace PreSync with Sync or PostSync"),
    "deleted in an earlier phase": ([job("post-install"), secret(INSTALL, TEMPORARY)], "Add post-install to"),
    "deleted, and with a higher weight": ([job("post-install"), secret(INSTALL, TEMPORARY | LATE)], "Use a lower"),
    "kept from an earlier phase": ([job("post-install"), secret(INSTALL)], ""),
    "a hook of the upgrade": ([job(), secret(UPGRADE)], "Add pre-install to"),
    "an ExternalSecret": ([job(), external_secret()], "blocks the first installation"),
    "an ExternalSecret that is a hook": ([job(), external_secret(BOTH)], ""),
    "an ExternalSecret that merges": ([job(), external_secret(creationPolicy="Merge")], ""),
    "outside the release": ([job(), web()], ""),
    "an unmounted volume": ([unmounted_volume(), secret()], ""),
    "a deleted hook": ([web(), secret(BOTH, TEMPORARY)], "Remove hook-succeeded"),
    "a deleted copy": ([web(), secret(), secret(BOTH, TEMPORARY)], ""),
    "a key of the deleted copy": ([web(), secret(keys="a"), secret(BOTH, TEMPORARY)], "Add the key to both"),
    "a key of the copy that remains": ([web(), secret(keys="a"), secret(BOTH)], ""),
}
UPGRADES = {
    "becomes a hook": ([secret()], [web(), secret(BOTH)], "It has become a hook"),
    "becomes a hook of the upgrade": ([secret()], [web(), secret(UPGRADE)], "It has become a hook"),
    "loses its resource policy": ([secret("", KEEP)], [web(), secret(BOTH)], "It has become a hook"),
    "keeps its resource policy": ([secret()], [web(), secret(UPGRADE, KEEP)], ""),
    "gets a copy": ([secret()], [web(), secret(), secret(BOTH)], ""),
    "gets a deleted copy": ([secret()], [web(), secret(), secret(BOTH, TEMPORARY)], ""),
    "stays a hook": ([secret(BOTH)], [web(), secret(BOTH)], ""),
    "becomes a deleted hook": ([secret(BOTH)], [web(), secret(BOTH, TEMPORARY)], "a hook that Helm deletes"),
    "becomes regular": ([secret(BOTH)], [web(), secret()], "invalid ownership metadata"),
    "was deleted and becomes regular": ([secret(BOTH, TEMPORARY)], [web(), secret()], ""),
    "becomes an ExternalSecret": ([secret()], [job(), external_secret()], ""),
    "is new": ([], [job(UPGRADE), secret()], "blocks the upgrade"),
    "was outside the release": ([job(UPGRADE)], [job(UPGRADE), secret()], ""),
    "stays outside the release": ([web("a")], [web(), job()], ""),
    "has a new key": ([secret(keys="a")], [job(), secret()], "the key b of Secret default/db, which will be added"),
    "has an old key": ([secret()], [job(), secret()], ""),
    "has no such key": ([secret()], [job(UPGRADE, key="c"), secret()], "which the release does not define"),
    "is filled by a program": ([secret(keys="")], [job(UPGRADE), secret(keys="")], ""),
    "is a new hook of the installation": ([], [web(), secret(INSTALL)], "Add pre-upgrade to"),
    "has a key that is not upgraded": ([secret(INSTALL, keys="a")], [web(), secret(INSTALL)], "Add pre-upgrade to"),
    "remains from the installation": ([secret(INSTALL)], [web(), job(), secret(INSTALL)], ""),
    "was deleted after the installation": (
        [secret(INSTALL, TEMPORARY)], [job(), secret(INSTALL, TEMPORARY)], "will not exist during pre-upgrade",
    ),
}  # fmt: skip


@pytest.mark.parametrize(("objects", "expected"), INSTALLATIONS.values(), ids=INSTALLATIONS)
def test_a_secret_must_exist_when_an_installation_starts_its_pods(objects, expected) -> None:
    check(list(plan_installation(objects).mistakes), expected)


@pytest.mark.parametrize(("old", "new", "expected"), UPGRADES.values(), ids=UPGRADES)
def test_a_secret_must_exist_when_an_upgrade_starts_its_pods(old, new, expected) -> None:
    custom = [obj for obj in new if obj["kind"] == "ExternalSecret"]
    check(list(missing_prerequisites(plan_upgrade(plan_installation(old), plan_installation(new), custom))), expected)


@pytest.mark.parametrize("step", [1, -1])
def test_a_regular_object_is_installed_with_the_keys_of_its_hook_copy(step) -> None:
    [installed] = plan_installation([secret(keys="a"), secret(BOTH, TEMPORARY, keys="b")][::step]).objects
    assert installed["metadata"]["annotations"] == {}
    assert sorted(installed["stringData"]) == ["a", "b"]


@pytest.mark.parametrize(
    ("command", "is_deleted"),
    [
        ("control-plane delete-completed-job -namespace=default migrate", True),
        ("kubectl delete job/migrate", True),
        ("kubectl delete job \\\n migrate", True),
        ("kubectl delete job migrate-old", False),
        ("kubectl delete job old\nkubectl logs job/migrate", False),
        ("kubectl wait --for=condition=Complete job/migrate", False),
    ],
)
def test_a_job_that_a_hook_deletes_is_created_again(command, is_deleted) -> None:
    container = {"name": "app", "image": "app", "args": command.split(" ")}
    cleanup = job("post-install,post-upgrade", name="cleanup")
    cleanup["spec"]["template"]["spec"]["containers"] = [container]
    old, new = (plan_installation([job("", key=key), cleanup]) for key in "ab")
    assert plan_upgrade(old, new, ()).recreated == ("Job default/migrate",) * is_deleted


@pytest.mark.parametrize(
    ("phases", "kind", "spec", "is_lost"),
    [
        ("", "ServiceMonitor", {"selector": {"app": "db"}}, True),
        ("", "SecretStore", {}, True),
        ("", "ExternalSecret", {"target": {"name": "other"}}, True),
        ("", "SealedSecret", {}, False),
        ("", "Certificate", {"secretName": "db"}, False),
        ("", "MongoDBCommunity", {"users": [{"connectionStringSecretName": "db"}]}, False),
        ("", "MariaDB", {"passwordSecretKeyRef": {"name": "db", "generate": True}}, False),
        ("", "MariaDB", {"passwordSecretKeyRef": {"name": "db"}}, True),
        ("", "Bundle", {"target": {"secret": {"key": "ca.crt"}}}, False),
        ("post-upgrade", "ServiceMonitor", {}, True),
        ("post-upgrade", "SealedSecret", {}, False),
    ],
)
def test_a_deleted_secret_is_lost_unless_a_custom_resource_creates_it(phases, kind, spec, is_lost) -> None:
    custom = {"apiVersion": "example.com/v1", "kind": kind, "metadata": {"name": "db"}, "spec": spec}
    plan = plan_upgrade(plan_installation([secret()]), plan_installation([job(phases), custom]), [custom])
    assert [each.subject for each in missing_prerequisites(plan)] == ["Job default/migrate"] * is_lost


@pytest.mark.parametrize(("phase", "count"), [("PostSync", 1), ("SyncFail", 0), ("PostDelete", 0)])
def test_an_argo_cd_hook_is_installed_only_if_a_successful_sync_runs_it(phase: str, count: int) -> None:
    metadata = {"name": "a", "annotations": {"argocd.argoproj.io/hook": phase}}
    assert len(plan_installation([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}]).manifests) == count
