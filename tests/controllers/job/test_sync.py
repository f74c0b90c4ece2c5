"""Single syncs and the event handlers of the Job controller."""

import asyncio

import pytest

from kubesim.api.errors import ForbiddenError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.controllers.controller import StaleCacheError
from kubesim.controllers.job.controller import JobController
from kubesim.controllers.job.indexes import COMPLETION_INDEX, FAILURE_COUNT, IGNORED_FAILURE_COUNT
from kubesim.controllers.job.state import FINALIZER
from kubesim.sim import Tasks
from tests.controllers.harness import KEY, Harness, ago, make, pod, template, workload
from tests.decided import deciding

JOB = workload("Job")
SUBJECT = f"Job {KEY}"
INDEXED = {"completionMode": "Indexed", "completions": 3, "parallelism": 3}
PER_INDEX = INDEXED | {"backoffLimitPerIndex": 1}
ON_FAILURE = {"template": template(restartPolicy="OnFailure")}
WAITS = {"podReplacementPolicy": "Failed"}


def job(**spec):
    return workload("Job", **({"parallelism": 1, "backoffLimit": 6} | spec))


def policy(action):
    return {"podFailurePolicy": {"rules": [{"action": action, "onExitCodes": {"operator": "In", "values": [1]}}]}}


def condition(type_, reason="Earlier", status="True"):
    return {"type": type_, "status": status, "reason": reason, "message": "earlier"}


def running(name, index=None, *, failures=None, ignored=None, restarts=0, is_tracked=True, owner=JOB, **options):
    numbers = {COMPLETION_INDEX: index, FAILURE_COUNT: failures, IGNORED_FAILURE_COUNT: ignored}
    annotations = {key: str(number) for key, number in numbers.items() if number is not None}
    metadata = {"annotations": annotations, "finalizers": [FINALIZER] if is_tracked else []}
    options.setdefault("status", {"containerStatuses": [{"name": "c", "restartCount": restarts}]})
    return pod(name, owner, metadata=metadata, **options)


def ended(name, index, code, seconds, **options):
    statuses = [{"name": "c", "state": {"terminated": {"exitCode": code, "finishedAt": ago(seconds)}}}]
    return running(
        name, index, phase="Failed" if code else "Succeeded", status={"containerStatuses": statuses}, **options
    )


def failed(name, index=None, seconds=900, **options):
    return ended(name, index, 1, seconds, **options)


def succeeded(name, index=None, seconds=900, **options):
    return ended(name, index, 0, seconds, **options)


def harness(sim, spec, *pods):
    return Harness(sim, JobController, job(**spec), *pods)


def counts(test):
    return {name: count for name, count in test.status.items() if isinstance(count, int) and count}


def conditions(test):
    return " ".join(f"{each['type']}/{each['reason']}" for each in test.status.get("conditions", ()))


@pytest.mark.parametrize(
    ("spec", "pods", "created", "deleted", "status", "rule"),
    [
        ({"parallelism": 3}, [running("a")], 2, "", {"active": 3, "ready": 1}, "create-pods"),
        ({"parallelism": 0}, [], 0, "", {}, "zero-parallelism"),
        (
            {"parallelism": 3},
            [succeeded("a"), running("b", ready=None)],
            0,
            "",
            {"active": 1, "succeeded": 1},
            "running",
        ),
        ({"parallelism": 2, "completions": 5}, [], 2, "", {"active": 2}, "create-pods"),
        (
            {"parallelism": 9, "completions": 5, "status": {"succeeded": 2}},
            [succeeded("a")],
            2,
            "",
            {"active": 2, "succeeded": 3},
            "create-pods",
        ),
        (
            {"completions": 2},
            [succeeded("a", is_tracked=False), failed("b", is_tracked=False)],
            1,
            "",
            {"active": 1},
            "create-pods",
        ),
        (
            {},
            [running("a"), running("b", ready=5)],
            0,
            "b",
            {"active": 1, "ready": 1, "terminating": 1},
            "delete-surplus",
        ),
        ({"suspend": True}, [running("a"), running("b", ready=None)], 0, "a b", {"terminating": 2}, "suspended"),
        ({"deleted": True}, [], 0, "", {}, "being-deleted"),
        ({}, [running("a", deleted=True)], 0, "", {"terminating": 1, "failed": 1}, "back-off"),
        ({}, [running("a", deleted=True, is_tracked=False)], 1, "", {"active": 1, "terminating": 1}, "create-pods"),
        (WAITS, [running("a", deleted=True)], 0, "", {"terminating": 1}, "replacement-waits"),
        (
            WAITS | {"parallelism": 2},
            [running("a", deleted=True)],
            1,
            "",
            {"active": 1, "terminating": 1},
            "create-pods",
        ),
        (policy("Count"), [running("a", deleted=True)], 0, "", {"terminating": 1}, "replacement-waits"),
        (policy("Count"), [failed("a")], 1, "", {"active": 1, "failed": 1}, "create-pods"),
        (policy("Ignore") | {"backoffLimit": 0}, [failed("a")], 1, "", {"active": 1}, "create-pods"),
        ({"completions": 2}, [succeeded("a", deleted=True)], 1, "", {"active": 1, "succeeded": 1}, "create-pods"),
        (
            INDEXED,
            [running("a", 0), running("b", 3), running("c"), failed("d", 3)],
            0,
            "c b",
            {"active": 1, "ready": 1, "terminating": 2},
            "delete-surplus",
        ),
        (
            INDEXED,
            [running("a", 0, ready=None), running("b", 0), running("c", 0, ready=5)],
            0,
            "a c",
            {"active": 1, "ready": 1, "terminating": 2},
            "delete-surplus",
        ),
        (
            INDEXED | {"parallelism": 1},
            [running("a", 0), running("b", 1, ready=5), running("c", 3)],
            0,
            "c b",
            {"active": 1, "ready": 1, "terminating": 2},
            "delete-surplus",
        ),
    ],
)
async def test_a_sync_creates_and_deletes_pods(sim, spec, pods, created, deleted, status, rule):
    test = harness(sim, spec, *pods)
    await test.sync()
    assert test.error is None
    assert (len(test.sent("create")), test.names("delete"), counts(test)) == (created, deleted.split(), status)
    for name in deleted.split():  # Without the finalizer, the deletion does not count as a failure.
        assert test.writes.index(f"patch Pod {name}") < test.writes.index(f"delete Pod {name}")
    deciding(sim, SUBJECT, f"job.{rule}")


def fails(reason):
    return f"FailureTarget/{reason} Failed/{reason}"


def succeeds(reason="CompletionsReached"):
    return f"SuccessCriteriaMet/{reason} Complete/{reason}"


STARTED = {"startTime": ago(60)}
INIT_RESTART = {"initContainerStatuses": [{"name": "i", "restartCount": 1}]}
LEADER = INDEXED | {"successPolicy": {"rules": [{"succeededIndexes": "0"}]}}


@pytest.mark.parametrize(
    ("spec", "pods", "expected"),
    [
        ({}, [succeeded("a")], succeeds()),
        ({"completions": 0}, [], succeeds()),
        ({"completions": 2}, [succeeded("a")], ""),
        ({"completions": 1}, [succeeded("a"), running("b")], "SuccessCriteriaMet/CompletionsReached"),
        (
            {"completions": 2, "status": {"uncountedTerminatedPods": {"succeeded": ["gone"]}}},
            [succeeded("a")],
            succeeds(),
        ),
        ({"completions": 2, "status": {"uncountedTerminatedPods": {"succeeded": ["Pod-a"]}}}, [succeeded("a")], ""),
        ({"backoffLimit": 1}, [failed("a")], ""),
        ({"backoffLimit": 1, "status": {"failed": 1}}, [failed("a")], fails("BackoffLimitExceeded")),
        (
            {"backoffLimit": 1, "status": {"uncountedTerminatedPods": {"failed": ["gone"]}}},
            [failed("a")],
            fails("BackoffLimitExceeded"),
        ),
        ({"backoffLimit": 1, "status": {"uncountedTerminatedPods": {"failed": ["Pod-a"]}}}, [failed("a")], ""),
        ({"backoffLimit": 0}, [failed("a"), succeeded("b")], fails("BackoffLimitExceeded")),
        ({"backoffLimit": 0}, [running("a", restarts=5)], ""),
        (ON_FAILURE | {"backoffLimit": 0}, [running("a")], ""),
        (ON_FAILURE | {"backoffLimit": 2}, [running("a", restarts=1), running("b", restarts=5, phase="Failed")], ""),
        (
            ON_FAILURE | {"backoffLimit": 2},
            [running("a", restarts=1), running("b", phase="Pending", status=INIT_RESTART)],
            "FailureTarget/BackoffLimitExceeded",
        ),
        ({"activeDeadlineSeconds": 61, "status": STARTED}, [], ""),
        ({"activeDeadlineSeconds": 60, "status": STARTED}, [], fails("DeadlineExceeded")),
        ({"activeDeadlineSeconds": 60, "status": STARTED, "suspend": True}, [], "Suspended/JobSuspended"),
        (
            {"activeDeadlineSeconds": 60, "status": STARTED, "backoffLimit": 0},
            [failed("a")],
            fails("BackoffLimitExceeded"),
        ),
        (policy("FailJob") | {"backoffLimit": 0}, [failed("a")], fails("PodFailurePolicy")),
        (policy("FailJob"), [with_fields(failed("a"), {"phase": "Running"}, "status")], ""),
        ({"status": {"conditions": [condition("FailureTarget")]}}, [succeeded("a")], fails("Earlier")),
        ({"status": {"conditions": [condition("FailureTarget", status="False")]}}, [], "FailureTarget/Earlier"),
        (
            {"backoffLimit": 0, "status": {"conditions": [condition("SuccessCriteriaMet")]}},
            [failed("a")],
            succeeds("Earlier"),
        ),
        (INDEXED, [succeeded("a", 0), succeeded("b", 0), succeeded("c", 1), succeeded("d", 3)], ""),
        (INDEXED | {"status": {"completedIndexes": "0,1"}}, [succeeded("a", 2)], succeeds()),
        (LEADER, [succeeded("a", 1)], ""),
        (LEADER, [succeeded("a", 0)], succeeds("SuccessPolicy")),
        (LEADER | {"backoffLimit": 0}, [succeeded("a", 0), failed("b", 1)], fails("BackoffLimitExceeded")),
        (PER_INDEX | {"maxFailedIndexes": 1}, [failed("a", 0, failures=1)], ""),
        (PER_INDEX | {"maxFailedIndexes": 0}, [failed("a", 0, failures=1)], fails("MaxFailedIndexesExceeded")),
        (
            PER_INDEX | {"status": {"completedIndexes": "0", "failedIndexes": "1"}},
            [succeeded("a", 2)],
            fails("FailedIndexes"),
        ),
        (PER_INDEX | {"status": {"completedIndexes": "0,1"}}, [succeeded("a", 2)], succeeds()),
    ],
)
async def test_the_conditions_report_the_outcome(sim, spec, pods, expected):
    test = harness(sim, spec, *pods)
    await test.sync()
    assert conditions(test) == expected
    assert test.status.get("completionTime") == (ago(0) if "Complete/" in expected else None)
    assert "Warning TooManySucceededPods" not in test.reasons
    assert ("Normal Completed" in test.reasons) == ("Complete/" in expected)
    assert (f"Warning {expected.split('/')[-1]}" in test.reasons) == ("Failed/" in expected)


async def test_a_terminated_pod_is_listed_then_released_then_counted(sim):
    test = harness(sim, {"completions": 9, "parallelism": 0}, succeeded("a"), failed("b"))
    assert await test.sync() == ["status", "patch Pod a", "patch Pod b", "status"]
    listed = test.bodies[0]["status"]
    assert listed["uncountedTerminatedPods"] == {"succeeded": ["Pod-a"], "failed": ["Pod-b"]}
    assert not {"active", "succeeded", "failed"} & listed.keys()
    assert (counts(test), test.status["uncountedTerminatedPods"]) == ({"succeeded": 1, "failed": 1}, {})
    assert (await test.sync(), type(test.error)) == ([], StaleCacheError)
    test.put(succeeded("a"))  # The Pod is not counted again, although the cache still shows its finalizer.
    assert await test.sync() == []


async def test_a_pod_is_not_counted_until_its_finalizer_is_removed(sim):
    test = harness(sim, {"completions": 2}, succeeded("a"), succeeded("b"), succeeded("c"))
    test.errors["patch Pod a"] = ForbiddenError("no")
    await test.sync()
    assert (counts(test), test.status["uncountedTerminatedPods"]) == ({"succeeded": 2}, {"succeeded": ["Pod-a"]})
    assert (conditions(test), str(test.error)) == ("SuccessCriteriaMet/CompletionsReached", "no")
    test.errors.clear()
    test.deliver()
    assert await test.sync() == ["patch Pod a", "status"]
    assert (counts(test), conditions(test)) == ({"succeeded": 3}, succeeds())
    assert test.reasons == ["Warning TooManySucceededPods", "Normal Completed"]
    test.deliver()
    assert await test.sync() == []


async def test_a_pod_that_was_listed_as_failed_stays_failed(sim):
    spec = {"completions": 2, "parallelism": 0, "status": {"uncountedTerminatedPods": {"failed": ["Pod-a"]}}}
    test = harness(sim, spec, succeeded("a"))
    await test.sync()
    assert counts(test) == {"failed": 1}


async def test_one_sync_counts_creates_or_deletes_at_most_500_pods(sim):
    test = harness(sim, {"completions": 501}, *(succeeded(str(number)) for number in range(501)))
    await test.sync()
    assert (counts(test), conditions(test)) == ({"succeeded": 500}, "SuccessCriteriaMet/CompletionsReached")
    test = harness(sim, {"parallelism": 501})
    await test.sync()
    assert len(test.sent("create")) == 500
    test.put(job(parallelism=0), running("a"))
    await test.sync()
    assert len(test.sent("delete")) == 500


@pytest.mark.parametrize(("type_", "failures"), [("FailureTarget", {"failed": 1}), ("SuccessCriteriaMet", {})])
async def test_the_active_pods_of_a_finished_job_are_deleted_and_fail_with_it(sim, type_, failures):
    test = harness(sim, WAITS | {"status": {"conditions": [condition(type_)]}}, running("a"))
    test.errors["patch"] = NotFoundError("gone")
    assert (await test.sync())[:3] == ["delete Pod a", "status", "patch Pod a"]
    assert (counts(test), conditions(test)) == ({"terminating": 1, **failures}, f"{type_}/Earlier")
    deciding(sim, SUBJECT, "job.finishing")


async def test_the_outcome_waits_for_failed_deletions_and_for_expectations(sim):
    test = harness(sim, {"backoffLimit": 0}, failed("a"), running("b"))
    test.errors["delete"] = ForbiddenError("no")
    await test.sync()
    assert (conditions(test), counts(test)["active"], test.error is None) == ("", 1, False)
    test = harness(sim, {"activeDeadlineSeconds": 5})
    await test.sync()
    assert (test.status["startTime"], test.requeues) == (ago(0), {5})
    del test.live["Pod", "default/web-1"]  # The watch missed this Pod.
    test.deliver()
    assert await test.sync() == ["status"]
    await asyncio.sleep(5)
    test.deliver()
    assert await test.sync() == []


@pytest.mark.parametrize(
    ("spec", "request_", "error", "requests", "active"),
    [
        ({"parallelism": 9}, "create", ForbiddenError("no"), 1, 1),
        ({"parallelism": 0}, "delete", ForbiddenError("no"), 1, 1),
        ({"parallelism": 0}, "patch", ForbiddenError("no"), 1, 1),
        ({"parallelism": 0}, "delete", NotFoundError("gone"), 1, 0),
    ],
)
async def test_a_failed_request_is_retried_and_does_not_change_the_count(sim, spec, request_, error, requests, active):
    test = harness(sim, spec, running("a"))
    test.errors[request_] = error
    for _ in range(2):
        await test.sync()
        assert len(test.sent(request_)) == requests
        assert (test.error is None) == isinstance(error, NotFoundError)
        assert test.live["Job", KEY].object["status"].get("active", 0) == active
        test.deliver()


async def test_no_pod_is_deleted_until_the_previous_deletion_is_observed(sim):
    test = harness(sim, {"parallelism": 0}, running("a"))
    await test.sync()
    test.put(running("a"), running("b"))
    assert await test.sync() == ["status"]
    test.put(running("a", deleted=True, is_tracked=False))
    await test.sync()
    assert test.names("delete") == ["b"]


@pytest.mark.parametrize(
    ("pods", "delay"),
    [
        ([failed("a", seconds=3)], 7),
        ([failed("a", seconds=3), failed("b", seconds=5)], 17),
        ([failed("a", seconds=10)], None),
        ([failed("a", seconds=3), failed("b", seconds=5), succeeded("c", seconds=4)], 7),
        ([failed("a", seconds=3), succeeded("b", seconds=3), succeeded("c")], None),
    ],
)
async def test_failures_since_the_last_success_delay_the_next_pod(sim, pods, delay):
    test = harness(sim, {"completions": 9}, *pods)
    for _ in range(2):  # The second sync no longer tracks these Pods.
        await test.sync()
        assert test.requeues == ({delay} if delay else set())
        test.deliver()
    assert len(test.live) == 1 + len(pods) + (0 if delay else 1)


async def test_the_backoff_lasts_at_least_a_second_and_ends_with_the_job(sim):
    test = harness(sim, {}, failed("a", seconds=9))
    await asyncio.sleep(0.5)
    await test.sync()
    assert test.requeues == {1}
    test.put(job(metadata={"uid": "second"}))
    assert await test.sync() == ["create Pod web-", "status"]
    assert test.bodies[0]["metadata"]["finalizers"] == [FINALIZER]


@pytest.mark.parametrize(
    ("spec", "pods", "created", "released", "failed_indexes", "delay"),
    [
        (INDEXED, [running("a", 1)], "0 2", "", None, None),
        (INDEXED | {"parallelism": 1}, [succeeded("a", 0)], "1", "a", None, None),
        (INDEXED | WAITS, [running("a", 0, deleted=True)], "1 2", "", None, None),
        (INDEXED, [running("a", 0, deleted=True, is_tracked=False)], "0 1 2", "", None, None),
        (PER_INDEX, [failed("a", 0)], "0:1 1:0 2:0", "", "", None),
        (PER_INDEX, [failed("a", 0), running("b", 0)], "1:0 2:0", "a", "", None),
        (PER_INDEX, [failed("a", 0), succeeded("b", 0)], "1:0 2:0", "a b", "", None),
        (PER_INDEX, [failed("a", 0, failures=1)], "1:0 2:0", "a", "0", None),
        (PER_INDEX, [failed("a", 0, failures=1), running("b", 1), running("c", 2)], "", "a", "0", None),
        (PER_INDEX, [failed("a", 0, 3)], "1:0 2:0", "", "", None),
        (PER_INDEX, [failed("a", 0, 3, ignored=1), failed("b", 1, 1), running("c", 2)], "", "", "", 9),
        (PER_INDEX, [failed("a", 0, 3, ignored=1), running("b", 1), running("c", 2)], "", "", "", 17),
        (PER_INDEX, [failed("a", 0), failed("b", 0, ignored=1)], "0:1+1 1:0 2:0", "a", "", None),
        (PER_INDEX, [failed("a", 0, ignored=1), failed("b", 0)], "0:1+1 1:0 2:0", "b", "", None),
        (PER_INDEX, [failed("a", 0, 800), failed("b", 0, 900)], "0:1 1:0 2:0", "b", "", None),
        (PER_INDEX | policy("FailIndex"), [failed("a", 0)], "1:0 2:0", "a", "0", None),
        (PER_INDEX | policy("Ignore"), [failed("a", 0, failures=1)], "0:1+1 1:0 2:0", "", "", None),
    ],
)
async def test_each_index_has_its_own_pod_and_failure_count(sim, spec, pods, created, released, failed_indexes, delay):
    test = harness(sim, spec, *pods)
    await test.sync()
    marks = {COMPLETION_INDEX: "", FAILURE_COUNT: ":", IGNORED_FAILURE_COUNT: "+"}
    annotations = [each["metadata"]["annotations"] for each in test.sent("create")]
    assert ["".join(marks[name] + text for name, text in each.items()) for each in annotations] == created.split()
    assert (test.names("patch"), test.status.get("failedIndexes")) == (released.split(), failed_indexes)
    assert test.requeues == ({delay} if delay else set())


@pytest.mark.parametrize(("before", "after", "count"), [("0-4", "0,1", 2), ("3", None, None)])
async def test_completed_indexes_beyond_a_lowered_completions_are_dropped(sim, before, after, count):
    status = {"completedIndexes": before, "succeeded": 5, "ready": 0, "terminating": 0}
    test = harness(sim, INDEXED | {"completions": 2, "deleted": True, "status": status})
    await test.sync()
    assert (test.status.get("completedIndexes"), test.status.get("succeeded")) == (after, count)


async def test_an_indexed_job_records_indexes_instead_of_uids_and_the_lowest_first(sim):
    test = harness(sim, INDEXED | {"parallelism": 1}, succeeded("b", 1), succeeded("a", 0))
    assert await test.sync() == ["create Pod web-2-", "status", "patch Pod a", "patch Pod b"]
    assert test.bodies[0]["metadata"]["labels"] == {"app": "web", COMPLETION_INDEX: "2"}
    assert (test.status["completedIndexes"], test.status["uncountedTerminatedPods"]) == ("0,1", {})
    assert counts(test) == {"active": 1, "succeeded": 2}


async def test_a_pod_is_tracked_again_only_after_its_finalizer_was_seen_to_be_gone(sim):
    terminating = succeeded("a", deleted=True)
    test = harness(sim, {"completions": 9, "parallelism": 0}, terminating)
    await test.sync()
    test.put(terminating)
    assert await test.sync() == []
    test.put(succeeded("a", is_tracked=False))
    test.put(succeeded("a"))
    assert "patch Pod a" in await test.sync()


KILLED_SIDECAR = {"initContainerStatuses": [{"name": "sidecar", "state": {"terminated": {"exitCode": 137}}}]}


@pytest.mark.parametrize(
    ("last", "description"),
    [
        (with_fields(failed("b", seconds=1), KILLED_SIDECAR, "status"), "container c of Pod b exited with code 1"),
        (failed("b", seconds=1), "container c of Pod b exited with code 1"),
        (running("b", deleted=True), "Pod b was deleted before it succeeded, which counts as a failure"),
        (running("b", phase="Failed", age=1, status={"reason": "Evicted"}), "Pod b failed with the reason Evicted"),
        (running("b", phase="Failed", age=1), "Pod b failed"),
    ],
)
async def test_the_backoff_names_the_last_failure(sim, last, description):
    earlier = failed("a")
    test = harness(sim, {"activeDeadlineSeconds": 99}, earlier, last)
    await test.sync()
    deciding(sim, SUBJECT, "job.back-off", failures=2, last_failure=description)
    deciding(sim, SUBJECT, "job.deadline.running", limit=99)
    for deleted in (last, earlier):
        test.remove(deleted)
        await test.sync()
        deciding(sim, SUBJECT, "job.back-off", last_failure="a Pod that no longer exists")


async def test_the_backoff_of_an_index_names_the_failure_of_that_index(sim):
    await harness(sim, PER_INDEX, failed("a", 0, 3), failed("b", 1, 1), running("c", 2)).sync()
    deciding(sim, SUBJECT, "job.index-back-off", index=0, last_failure="container c of Pod a exited with code 1")


@pytest.mark.parametrize("finalizers", [["a/b"], ["a/b", FINALIZER]])
async def test_a_pod_has_the_templates_finalizers_and_the_tracking_finalizer_once(sim, finalizers):
    test = harness(sim, {"template": with_fields(template(), {"finalizers": finalizers}, "metadata")})
    await test.sync()
    assert test.bodies[0]["metadata"]["finalizers"] == ["a/b", FINALIZER]


async def test_the_failed_indexes_are_written_only_if_they_have_changed(sim):
    test = harness(sim, PER_INDEX | {"parallelism": 0}, failed("a", 0, failures=1))
    await test.sync()
    test.deliver()
    assert await test.sync() == []


async def test_suspending_clears_the_start_time_and_resuming_sets_it(sim):
    test = harness(sim, {"suspend": True, "status": STARTED})
    await test.sync()
    assert (test.status["startTime"], test.events) == (None, ["Normal Suspended: Job suspended"])
    status = test.status
    test.deliver()
    assert await test.sync() == []
    test.put(job(status=status | STARTED, parallelism=0))
    await test.sync()
    assert (test.status["startTime"], test.events) == (ago(0), ["Normal Resumed: Job resumed"])
    assert (conditions(test), test.status["conditions"][0]["status"]) == ("Suspended/JobResumed", "False")


async def test_a_job_that_is_being_deleted_releases_its_running_pods(sim):
    test = harness(sim, {"deleted": True}, running("a"))
    assert await test.sync() == ["status", "patch Pod a"]
    assert counts(test) == {"active": 1, "ready": 1}


@pytest.mark.parametrize(("manager", "writes"), [("example.com/other", 0), ("kubernetes.io/job-controller", 2)])
async def test_only_the_built_in_manager_is_reconciled(sim, manager, writes):
    assert len(await harness(sim, {"managedBy": manager}).sync()) == writes


async def test_a_terminated_orphan_is_adopted_with_the_finalizer_and_counted(sim):
    test = harness(sim, {}, succeeded("a", owner=None, is_tracked=False), running("b", labels={"app": "x"}))
    await test.sync()
    release, adoption = test.sent("patch")[:2]
    assert (
        release["metadata"]["$deleteFromPrimitiveList/finalizers"] == adoption["metadata"]["finalizers"] == [FINALIZER]
    )
    assert conditions(test) == succeeds()


ORPHAN = running("a", owner=None)
FINISHED = job(status={"conditions": [condition("Complete")]})
DEADLINE = {"activeDeadlineSeconds": 100, "status": STARTED}


@pytest.mark.parametrize(
    ("before", "after", "delays"),
    [
        (None, running("a"), {1}),
        (None, running("a", deleted=True), {1}),
        (None, ORPHAN, {1}),
        (None, running("a", owner=None, labels={"app": "x"}), None),
        (None, running("a", owner=make("ReplicaSet")), None),
        (running("a"), running("a"), {1}),
        (running("a"), running("a", owner=make("ReplicaSet")), {1}),
        (running("a", owner=make("ReplicaSet")), ORPHAN, {1}),
        (running("a", owner=None, labels={"app": "x"}), ORPHAN, {1}),
        (ORPHAN, ORPHAN, None),
        (running("a"), None, {1}),
        (job(), job(), {1}),
        (job(), job(metadata={"generation": 2}), {0}),
        (job(), job(**DEADLINE), {1, 40}),
        (job(**DEADLINE), job(**DEADLINE), {1}),
        (job(**DEADLINE), job(status=STARTED), {1}),
        (job(), job(activeDeadlineSeconds=100), {1}),
        (job(), None, {0}),
    ],
)
async def test_an_event_syncs_the_job_at_once_or_in_a_batch(sim, before, after, delays):
    test = harness(sim, {}, *filter(None, [before]))
    assert (test.put(after) if after else test.remove(before)).get(KEY) == delays


@pytest.mark.parametrize(
    ("before", "after", "is_released"),
    [
        ([], ORPHAN, True),
        ([running("a")], ORPHAN, True),
        ([], running("a", owner=None, is_tracked=False), False),
        ([running("a")], FINISHED, True),
        ([running("a")], with_fields(FINISHED, {"managedBy": "example.com/other"}, "spec"), False),
        ([running("a")], job(metadata={"uid": "second"}), True),
        ([running("a")], job(), False),
        ([], running("a", deleted=True), False),
        ([FINISHED], running("a", deleted=True), True),
        ([], running("a", deleted=True, owner=make("Job", "gone")), True),
        ([], running("a", deleted=True, owner=make("Job", "other") | {"apiVersion": "example.com/v1"}), False),
    ],
)
async def test_a_pod_without_a_running_job_loses_the_finalizer(sim, before, after, is_released):
    test = harness(sim, {}, *before)
    async with Tasks("test") as tasks:
        test.controller.background(tasks)
        test.put(after)
        await asyncio.sleep(0.1)
        await tasks.stop()
    assert test.writes == (["patch Pod a"] if is_released else [])


async def test_a_pod_keeps_the_finalizer_if_its_job_is_only_missing_from_the_cache(sim):
    test = harness(sim, {}, running("a", deleted=True, owner=make("Job", "new")))
    test.store(job(name="new"))
    async with Tasks("test") as tasks:
        test.controller.background(tasks)
        await asyncio.sleep(0.1)
        await tasks.stop()
    assert test.writes == []


async def test_releasing_an_orphan_is_retried_after_one_and_then_two_seconds(sim):
    test = harness(sim, {}, ORPHAN)
    test.errors["patch"] = ForbiddenError("no")
    async with Tasks("test") as tasks:
        test.controller.background(tasks)
        await asyncio.sleep(3.5)
        await tasks.stop()
    assert test.writes == ["patch Pod a"] * 3
