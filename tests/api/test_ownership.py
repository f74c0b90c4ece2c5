"""Which workload owns a Pod."""

from kubesim.api.meta import owner_reference
from kubesim.api.ownership import CONTROLLERS_MAX, Find, controllers_of, workload_of
from kubesim.api.stored import Stored


def create(kind: str, owner: Stored | None = None, *, uid: str = "", namespace: str = "shop") -> Stored:
    metadata = {"name": "web", "namespace": namespace, "uid": uid or kind}
    references = {"ownerReferences": [owner_reference(owner.object)]} if owner else {}
    return Stored(1, {"apiVersion": "v1", "kind": kind, "metadata": metadata | references})


def among(*objects: Stored) -> Find:
    by_name = {(each.object["kind"], each.key): each for each in objects}
    return lambda kind, key: by_name.get((kind, key))


def chain(stored: Stored, find: Find) -> list[tuple[str, Stored | None]]:
    return [(each.kind, each.found) for each in controllers_of(stored.object, find)]


DEPLOYMENT = create("Deployment")
REPLICA_SET = create("ReplicaSet", DEPLOYMENT)
POD = create("Pod", REPLICA_SET)


def test_a_pod_belongs_to_the_controller_of_its_controller() -> None:
    find = among(DEPLOYMENT, REPLICA_SET)
    assert chain(POD, find) == [("ReplicaSet", REPLICA_SET), ("Deployment", DEPLOYMENT)]
    assert [workload_of(each, find) for each in (POD, REPLICA_SET, DEPLOYMENT)] == [DEPLOYMENT] * 3


def test_an_owner_that_is_not_a_controller_is_ignored() -> None:
    pod = create("Pod", REPLICA_SET)
    del pod.object["metadata"]["ownerReferences"][0]["controller"]
    assert chain(pod, among(REPLICA_SET)) == []
    assert workload_of(pod, among(REPLICA_SET)) is pod


def test_the_caller_chooses_between_a_job_and_its_cron_job() -> None:
    cron_job = create("CronJob")
    job = create("Job", cron_job)
    assert workload_of(create("Pod", job), among(job, cron_job)) is cron_job
    assert workload_of(create("Pod", job), among(job)) is job


def test_a_missing_controller_is_named_but_is_no_workload() -> None:
    assert chain(POD, among(DEPLOYMENT)) == [("ReplicaSet", None)]
    assert workload_of(POD, among(DEPLOYMENT)) is POD
    assert workload_of(POD, among(REPLICA_SET)) is REPLICA_SET


def test_a_recreated_controller_is_found_but_is_no_workload() -> None:
    recreated = create("ReplicaSet", DEPLOYMENT, uid="new")
    find = among(DEPLOYMENT, recreated)
    assert chain(POD, find) == [("ReplicaSet", recreated), ("Deployment", DEPLOYMENT)]
    assert workload_of(POD, find) is POD


def test_a_controller_is_in_the_same_namespace() -> None:
    assert chain(POD, among(create("ReplicaSet", namespace="other"))) == [("ReplicaSet", None)]


def test_a_custom_resource_is_the_workload_of_its_replica_set_but_not_of_its_deployment() -> None:
    custom = create("Rollout")
    assert workload_of(POD, among(create("ReplicaSet", custom), custom)) is custom
    deployment = create("Deployment", custom)
    assert workload_of(POD, among(REPLICA_SET, deployment, custom)) is deployment


def test_a_cycle_of_references_ends() -> None:
    own_controller = create("ReplicaSet", REPLICA_SET)
    assert chain(POD, among(own_controller)) == [("ReplicaSet", own_controller)] * CONTROLLERS_MAX
