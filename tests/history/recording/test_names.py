"""Generated names are replaced with placeholders."""

from typing import Any

from kubesim.history.recording import Names
from kubesim.history.user_objects import cron_job_of


def owned(kind: str, name: str, owner_kind: str, owner: str, generate: str = "") -> dict[str, Any]:
    reference = {"kind": owner_kind, "name": owner, "controller": True, "uid": "u"}
    metadata = {"name": name, "ownerReferences": [reference]} | ({"generateName": generate} if generate else {})
    return {"kind": kind, "metadata": metadata}


def test_a_pod_of_a_replica_set_is_numbered_within_it() -> None:
    names = Names()
    assert names.see("ReplicaSet", owned("ReplicaSet", "web-7887448d46", "Deployment", "web")) == "web-<rs1>"
    pod = owned("Pod", "web-7887448d46-9b5gw", "ReplicaSet", "web-7887448d46", "web-7887448d46-")
    assert names.see("Pod", pod) == "web-<rs1>-<p1>"
    names.finish()
    assert names.text("Created pod: web-7887448d46-9b5gw") == "Created pod: web-<rs1>-<p1>"
    assert names.text("hash 7887448d46 again") == "hash <rs1> again"


def test_a_name_that_was_not_generated_is_kept() -> None:
    names = Names()
    assert names.see("Pod", owned("Pod", "db-0", "StatefulSet", "db", "db-")) == "db-0"
    assert names.see("Pod", {"metadata": {"name": "bare"}}) == "bare"


def test_uids_addresses_and_dates_in_messages_are_replaced() -> None:
    names = Names()
    names.finish()
    text = "pod 0b1de3c4-0000-4000-8000-000000000000 at 10.244.1.5 since 2026-11-22T19:02:58Z"
    assert names.text(text) == "pod <uid> at <ip> since <time>"


def test_names_from_generate_name_and_names_derived_from_them_are_replaced() -> None:
    names = Names()
    assert names.see("Job", {"metadata": {"name": "run-x7k2p", "generateName": "run-"}}) == "run-<job1>"
    names.see("Pod", owned("Pod", "run-x7k2p-9b5gw", "Job", "run-x7k2p", "run-x7k2p-"))
    claim = owned("PersistentVolumeClaim", "run-x7k2p-9b5gw-data", "Pod", "run-x7k2p-9b5gw")
    assert names.see("PersistentVolumeClaim", claim) == "run-<job1>-<p1>-data"


def test_a_job_with_a_date_in_its_name_does_not_belong_to_a_cron_job() -> None:
    assert cron_job_of("backup-28418940") == "backup"
    assert cron_job_of("backup-20260131") == ""
