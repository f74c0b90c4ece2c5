"""Single syncs and the event handlers of the CronJob and TTL-after-finished controllers. It is 09:00:00."""

import pytest

from kubesim.api.errors import AlreadyExistsError, ForbiddenError, NotFoundError
from kubesim.api.meta import owner_reference
from kubesim.controllers.cron_job import CronJobController
from kubesim.controllers.ttl_after_finished import TTLAfterFinishedController
from tests.controllers.harness import KEY, NOW, Harness, ago, edit, make
from tests.decided import deciding

CRON_JOB = make("CronJob")
DUE = f"web-{int(NOW) // 60 - 2}"  # The run for 08:58.
CREATED = "Normal SuccessfulCreate"
TERMINATING = ForbiddenError("no", {"causes": [{"reason": "NamespaceTerminating"}]})


def cron_job(*active, age=600, deleted=False, last=None, status=None, **spec):
    """Builds a CronJob that runs at 08:48, 08:58, 09:08 and so on."""
    status = {
        "active": [{"name": name, "namespace": "default", "uid": f"Job-{name}"} for name in active],
        **(status or {}),
    }
    if last is not None:
        status["lastScheduleTime"] = ago(last)
    spec = {"schedule": "8-58/10 * * * *", "concurrencyPolicy": "Allow", "jobTemplate": {"spec": {}}, **spec}
    return make("CronJob", spec=spec, status=status, age=age, deleted=deleted)


def job(name, outcome=None, *, started=None, finished=50, owner=CRON_JOB, ttl=None, **options):
    status = {} if started is None else {"startTime": ago(started)}
    if outcome:
        status["conditions"] = [{"type": outcome, "status": "True", "lastTransitionTime": ago(finished)}]
        status["completionTime"] = ago(finished)
    return make("Job", name, owner=owner, spec={"ttlSecondsAfterFinished": ttl}, status=status, **options)


def active_names(test):
    return [each["name"] for each in test.status.get("active", ())]


@pytest.mark.parametrize(
    ("owner", "jobs", "writes", "reasons", "requeue", "rule"),
    [
        (cron_job(age=119), [], [], [], 480.1, "next-run"),
        (cron_job(), [], ["create"], [CREATED], 480.1, "next-run"),
        (cron_job(age=599, schedule="5 * * * *"), [], [], [], 300.1, "next-run"),
        (cron_job(last=120), [], [], [], 480.1, "next-run"),
        (cron_job(age=1, last=720), [], ["create"], [CREATED], 480.1, "next-run"),
        (cron_job(last=120 + 600 * 100), [], ["create"], [CREATED], 480.1, "next-run"),
        (cron_job(last=120 + 600 * 101), [], ["create"], ["Warning TooManyMissedTimes", CREATED], 480.1, "next-run"),
        (cron_job(age=10**6, startingDeadlineSeconds=121), [], ["create"], [CREATED], 480.1, "next-run"),
        (cron_job(startingDeadlineSeconds=119), [], [], [], 480.1, "deadline.missed"),
        (cron_job(age=60, startingDeadlineSeconds=999), [], [], [], 480.1, "next-run"),
        (cron_job(DUE), [job(DUE)], [], [], 480.1, "next-run"),
        (cron_job("a"), [job("a")], ["create"], [CREATED], 480.1, "next-run"),
        (cron_job("a", concurrencyPolicy="Forbid"), [job("a")], [], ["Normal JobAlreadyActive"], 480.1, "forbid"),
        (cron_job(concurrencyPolicy="Forbid"), [], ["create"], [CREATED], 480.1, "next-run"),
        (
            cron_job("a", concurrencyPolicy="Forbid"),
            [job("a", "Failed")],
            ["create"],
            ["Normal SawCompletedJob", CREATED],
            480.1,
            "next-run",
        ),
        (cron_job("a", concurrencyPolicy="Forbid"), [], ["create"], ["Normal MissingJob", CREATED], 480.1, "next-run"),
        (
            cron_job("a", concurrencyPolicy="Replace"),
            [job("a")],
            ["delete", "create"],
            ["Normal SuccessfulDelete", CREATED],
            480.1,
            "next-run",
        ),
        (cron_job(age=1), [job("a")], [], ["Warning UnexpectedJob"], 480.1, "next-run"),
        (
            cron_job(age=1),
            [job("a", owner=edit(CRON_JOB, uid="earlier"))],
            [],
            [],
            480.1,
            "next-run",
        ),
        (cron_job(age=1), [job("a", owner=make("CronJob", "other")), job("b", owner=None)], [], [], 480.1, "next-run"),
        (cron_job(suspend=True), [], [], [], None, "suspended"),
        (cron_job(deleted=True), [], [], [], None, "being-deleted"),
        (cron_job(timeZone="Mars/Base"), [], [], ["Warning UnknownTimeZone"], None, "invalid-schedule"),
        (cron_job(schedule="never"), [], [], ["Warning UnparseableSchedule"], None, "invalid-schedule"),
        (cron_job(schedule="0 0 30 2 *"), [], [], ["Warning InvalidSchedule"], None, "invalid-schedule"),
        (cron_job(schedule="TZ=UTC 1 9 * * *"), [], [], ["Warning UnsupportedSchedule"], 60.1, "next-run"),
        (cron_job(schedule="58 9 * * *", timeZone="Europe/Berlin"), [], ["create"], [CREATED], 86280.1, "next-run"),
        # As upstream, the estimate from the first two runs skips the run at 08:58.
        (cron_job(schedule="0,1,58 8 * * *", age=4000), [], [], [], 82800.1, "next-run"),
    ],
)
async def test_a_sync_starts_the_latest_run_that_is_due(sim, owner, jobs, writes, reasons, requeue, rule):
    test = Harness(sim, CronJobController, owner, *jobs)
    await test.sync()
    assert [write.split()[0] for write in test.writes] == ([*writes, "status"] if writes else [])
    assert (test.reasons, test.requeues, test.error) == (reasons, {requeue} - {None}, None)
    if writes:
        assert (test.names("create"), active_names(test)[-1], test.status["lastScheduleTime"]) == ([DUE], DUE, ago(120))
        assert len(active_names(test)) == (2 if jobs and len(reasons) == 1 else 1)
    deciding(sim, f"CronJob {KEY}", f"cronjob.{rule}")


@pytest.mark.parametrize("minutes", [1, 2, 3])
async def test_a_run_is_due_at_exactly_its_time(sim, minutes):
    test = Harness(sim, CronJobController, cron_job(schedule="* * * * *", last=60 * minutes))
    assert await test.sync() == [f"create Job web-{int(NOW) // 60}", "status"]


@pytest.mark.parametrize(("zone", "scheduled"), [("Europe/London", "08:58:00Z"), ("Europe/Berlin", "09:58:00+01:00")])
async def test_a_job_is_built_from_the_template(sim, zone, scheduled):
    job_template = {"metadata": {"labels": {"a": "b"}, "annotations": {"c": "d"}}, "spec": {"parallelism": 2}}
    test = Harness(sim, CronJobController, cron_job(timeZone=zone, jobTemplate=job_template))
    await test.sync()
    assert test.bodies[0]["spec"] == {"parallelism": 2}
    assert test.bodies[0]["metadata"] == {
        "name": DUE,
        "labels": {"a": "b"},
        "annotations": {"c": "d", "batch.kubernetes.io/cronjob-scheduled-timestamp": f"2024-01-13T{scheduled}"},
        "ownerReferences": [owner_reference(CRON_JOB)],
    }


@pytest.mark.parametrize(
    ("successful", "failed", "deleted"), [(None, None, ""), (4, 1, ""), (3, 0, "old f"), (1, 1, "old a b")]
)
async def test_the_jobs_that_started_first_are_deleted_beyond_the_history_limits(sim, successful, failed, deleted):
    owner = cron_job("running", age=1, successfulJobsHistoryLimit=successful, failedJobsHistoryLimit=failed)
    complete = [
        job(name, "Complete", started=started) for name, started in (("_", None), ("b", 5), ("a", 5), ("old", 9))
    ]
    test = Harness(sim, CronJobController, owner, *complete, job("f", "Failed"), job("running"))
    await test.sync()
    assert test.names("delete") == deleted.split()
    assert [options["propagation_policy"] for options in test.sent("delete")] == ["Background"] * len(deleted.split())


async def test_the_last_successful_time_only_advances(sim):
    jobs = (job("a", "Complete", finished=20), job("b", "Complete", finished=30), job("c", "Failed", finished=10))
    test = Harness(sim, CronJobController, cron_job(age=1), *jobs)
    await test.sync()
    assert test.status == {"lastSuccessfulTime": ago(20)}
    test.deliver()
    assert await test.sync() == []


async def test_a_finished_or_missing_job_leaves_the_active_list_but_an_uncached_one_stays(sim):
    test = Harness(sim, CronJobController, cron_job("a", "missing", "uncached", age=1), job("a", "Failed"))
    test.store(job("uncached"))
    await test.sync()
    assert active_names(test) == ["uncached"]
    assert test.events == [
        "Normal SawCompletedJob: Saw completed job: a, condition: Failed",
        "Normal MissingJob: Active job went missing: missing",
    ]


async def test_a_job_that_only_the_live_status_lists_is_expected_and_forbids_a_run(sim):
    test = Harness(sim, CronJobController, cron_job(concurrencyPolicy="Forbid"), job("a"))
    test.store(cron_job("a", concurrencyPolicy="Forbid"))
    assert (await test.sync(), test.reasons) == ([], ["Normal JobAlreadyActive"])


@pytest.mark.parametrize(("owner", "writes", "requeues"), [(CRON_JOB, 2, {480.1}), (None, 1, set())])
async def test_an_existing_job_counts_as_the_run_only_if_the_cron_job_controls_it(sim, owner, writes, requeues):
    test = Harness(sim, CronJobController, cron_job())
    test.store(job(DUE, owner=owner))
    test.errors["create"] = AlreadyExistsError("exists")
    assert (len(await test.sync()), test.requeues, test.events, test.error) == (writes, requeues, [], None)


@pytest.mark.parametrize(
    ("request_", "error", "reasons", "writes"),
    [
        ("get Job", ForbiddenError("no"), ["Warning FailedGet"], []),
        ("delete", ForbiddenError("no"), ["Warning FailedDelete"], ["delete"]),
        ("delete", NotFoundError("gone"), ["Warning FailedDelete"], ["delete"]),
        (
            "create",
            ForbiddenError("no"),
            ["Normal SuccessfulDelete", "Warning FailedCreate"],
            ["delete", "create", "status"],
        ),
        ("create", TERMINATING, ["Normal SuccessfulDelete"], ["delete", "create", "status"]),
    ],
)
async def test_a_failed_request_is_reported_and_retried(sim, request_, error, reasons, writes):
    test = Harness(sim, CronJobController, cron_job("a", concurrencyPolicy="Replace"), job("a"))
    test.errors[request_] = error
    assert [write.split()[0] for write in await test.sync()] == writes
    assert (test.reasons, test.error is None) == (reasons, False)


@pytest.mark.parametrize(
    ("before", "after", "delays"),
    [
        (None, job("a"), {0}),
        (None, job("a", owner=None), None),
        (job("a"), job("a", owner=None), {0}),
        (job("a", owner=None), job("a"), {0}),
        (job("a"), None, {0}),
        (None, cron_job(suspend=True), {0}),
        (None, cron_job(schedule="1 * * * *"), {60.1}),
        (None, cron_job(timeZone="Asia/Kathmandu"), {180.1}),
        (None, cron_job(schedule="never"), None),
    ],
)
async def test_an_event_syncs_the_cron_job_at_once_or_at_its_new_time(sim, before, after, delays):
    test = Harness(sim, CronJobController, cron_job(), *filter(None, [before]))
    assert (test.put(after) if after else test.remove(before)).get(KEY) == delays


@pytest.mark.parametrize(
    ("cached", "live", "is_deleted", "requeues"),
    [
        (job("web", "Complete", ttl=50), None, True, set()),
        (job("web", "Failed", ttl=0), None, True, set()),
        (job("web", "Complete", ttl=51), None, False, {1}),
        (job("web", "Complete"), None, False, set()),
        (job("web", "FailureTarget", ttl=0), None, False, set()),
        (job("web", "Complete", ttl=0, deleted=True), None, False, set()),
        (job("web", ttl=0) | {"status": {"conditions": [{"type": "Complete", "status": "True"}]}}, None, False, set()),
        (job("web", "Complete", ttl=0), job("web", "Complete", ttl=60), False, {10}),
        (job("web", "Complete", ttl=0), job("web", "Complete", ttl=0, metadata={"uid": "second"}), False, set()),
    ],
)
async def test_a_job_is_deleted_when_its_ttl_has_expired_on_the_api_server_too(sim, cached, live, is_deleted, requeues):
    test = Harness(sim, TTLAfterFinishedController, cached)
    if live:
        test.store(live)
    await test.sync()
    options = [(each["propagation_policy"], each["uid"]) for each in test.sent("delete")]
    assert (options, test.requeues) == ([("Foreground", "Job-web")] if is_deleted else [], requeues)


async def test_a_changed_ttl_is_queued_for_its_expiry(sim):
    test = Harness(sim, TTLAfterFinishedController)
    assert test.put(job("web", "Complete", ttl=80)) == {KEY: {30}}
    assert test.put(job("web", "Complete", ttl=60)) == {KEY: {10}}
    deciding(sim, f"Job {KEY}", "ttl-after-finished.waiting", ttl_seconds=60)
    assert test.put(job("web", "Complete", ttl=60, deleted=True)) == {}
    deciding(sim, f"Job {KEY}", "ttl-after-finished.being-deleted")
    assert test.put(job("web", "Complete")) == {}
    deciding(sim, f"Job {KEY}", "ttl-after-finished.no-ttl")


async def test_a_job_that_was_deleted_in_the_meantime_is_no_error(sim):
    test = Harness(sim, TTLAfterFinishedController, job("web", "Complete", ttl=0))
    test.errors["get"] = NotFoundError("gone")
    assert (await test.sync(), test.error) == ([], None)


async def test_a_sync_that_rereads_the_cron_job_uses_its_live_spec(sim):
    test = Harness(sim, CronJobController, cron_job(), job("a"))
    test.store(cron_job("a", suspend=True))
    assert await test.sync() == []


async def test_an_incomplete_reference_is_removed_from_the_active_jobs(sim):
    test = Harness(sim, CronJobController, cron_job(age=1, status={"active": [{"name": "a"}]}))
    await test.sync()
    assert (test.reasons, active_names(test)) == (["Normal MissingJob"], [])


@pytest.mark.parametrize(("last", "reasons"), [("0001-01-01T00:00:00Z", [CREATED]), ("9999-12-31T23:59:59Z", [])])
async def test_the_last_schedule_time_can_be_the_first_or_last_possible_time(sim, last, reasons):
    test = Harness(sim, CronJobController, cron_job(status={"lastScheduleTime": last}, timeZone="America/New_York"))
    await test.sync()
    assert test.reasons == reasons
