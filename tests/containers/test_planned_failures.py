"""The broken image versions that courses roll out on purpose."""

from kubesim.runtime.well_known_tags import absence_of


def probed(port, path="/"):
    return {"readinessProbe": {"httpGet": {"port": port, "path": path}, "periodSeconds": 1}}


def is_ready(pods, name):
    return pods.status(name)["containerStatuses"][0]["ready"]


async def test_kubia_v3_fails_from_its_fifth_request(pods):
    await pods.run("kubia", "luksa/kubia:v3", seconds=60)
    await pods.run("probed", "luksa/kubia:v3", **probed(8080))
    await pods.run("working", "luksa/kubia:v2", **probed(8080), seconds=60)
    answers = await pods.sh("kubia", "for i in 1 2 3 4 5 6; do curl -s localhost:8080; done")
    assert [line.split()[0] for line in answers.splitlines()] == ["This"] * 4 + ["Some"] * 2
    assert (is_ready(pods, "probed"), is_ready(pods, "working")) == (False, True)


async def test_the_tags_of_a_course_image_differ(pods):
    for tag in ("v1", "v2", "v4"):
        await pods.run(tag, f"jakousa/dwk-app8:{tag}", **probed(3541, "/healthz"), seconds=10)
    assert [is_ready(pods, tag) for tag in ("v1", "v2", "v4")] == [True, False, True]
    await pods.cluster.run_for(30)
    assert [is_ready(pods, tag) for tag in ("v1", "v2", "v4")] == [True, False, False]


async def test_memoryhog_is_oom_killed(pods):
    limits = {"limits": {"memory": "20Mi"}}
    await pods.run("hog", "luksa/memoryhog", resources=limits, pod={"restartPolicy": "Never"}, seconds=60)
    assert pods.state("hog")["reason"] == "OOMKilled"


def test_a_tag_that_was_never_pushed_does_not_exist():
    assert [absence_of(f"dockercoins/worker:v0.{minor}") for minor in (1, 2, 3)] == [None, None, "no-tag"]
