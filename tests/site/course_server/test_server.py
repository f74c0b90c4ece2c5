"""The server of `kubesim course open`, without a browser or a running cluster."""

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from threading import Thread
from typing import NamedTuple

import pytest

from kubesim.cli.learn.course_pages import PORT_FILE, listen
from kubesim.cli.learn.exercise import confirm_replacement
from kubesim.lessons.course import CourseProgress, courses, read_course
from kubesim.scenario import load_scenario
from kubesim.scenario.library import LIBRARIES, drills
from kubesim.serve.courses.progress import load_progress
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.site.builder.drills import drill_data
from kubesim.site.course_server.cluster import ClusterRequest, CourseCluster, WorkInProgressError
from kubesim.site.course_server.files import PageFiles
from kubesim.site.course_server.manual import PageRenderer
from kubesim.site.course_server.server import CourseServer
from kubesim.site.manual import Page
from tests.serve.tiny_experiment import SCENARIO
from tests.serve.tiny_experiment import tiny as tiny


class Response(NamedTuple):
    status: int
    headers: dict[str, str]
    text: str


class Client:
    """A browser that has opened the command's URL. `started` has the clusters that the server has tried to start."""

    def __init__(self, server: CourseServer, started: list[Settings]) -> None:
        self.profile = server.cluster.profile
        self.started = started
        self.host = server.guard.hosts[0]
        self.cookie = ""
        self.first_path = server.address("sandbox").partition(self.host)[2]
        self.login = self.send(self.first_path)
        self.cookie = self.login.headers["Set-Cookie"].partition(";")[0]

    def send(self, path: str, body: object = None, **headers: str) -> Response:
        own = {"Cookie": self.cookie, "Origin": f"http://{self.host}"}
        with closing(HTTPConnection(self.host)) as connection:
            content = None if body is None else json.dumps(body)
            connection.request("GET" if body is None else "POST", path, content, own | headers)
            response = connection.getresponse()
            return Response(response.status, dict(response.headers), response.read().decode())


@pytest.fixture(scope="module")
def files() -> Iterator[PageFiles]:
    with ThreadPoolExecutor(1) as pool, closing(PageFiles(pool)) as files:
        yield files


@pytest.fixture
def client(files: PageFiles, tmp_path: Path) -> Iterator[Client]:
    started: list[Settings] = []
    with CourseServer(files, CourseCluster(Profile(tmp_path, "exercise"), started.append, print, tmp_path)) as server:
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        yield Client(server, started)
        server.shutdown()


def test_the_token_leads_to_its_page_once(client: Client) -> None:
    assert (client.login.status, client.login.headers["Location"]) == (303, "/?sandbox")
    assert client.send(client.first_path, Cookie="").status == 401


def test_no_other_page_can_start_or_drive_a_cluster(client: Client) -> None:
    for path in ("/cluster", "/cluster/any/do/pause", "/results"):
        assert client.send(path, {"step": ""}, Cookie="").status == 401
        for header in ({"Origin": "http://127.0.0.1:1"}, {"Sec-Fetch-Site": "same-site"}, {"Host": "example.com"}):
            assert client.send(path, {"step": ""}, **header).status == 403
    assert client.started == []


def test_a_users_own_cluster_is_not_replaced(client: Client) -> None:
    client.profile.save(Settings())
    refused = client.send("/cluster", {"step": "practice/pod", "replace": True})
    assert (refused.status, refused.text) == (400, 'profile "exercise" is your own cluster, so it is not replaced')
    assert client.started == []


def test_the_page_of_an_earlier_step_cannot_reach_a_later_cluster(client: Client) -> None:
    path = f"/cluster/{CourseCluster(client.profile, print, print, Path()).identifier()}/do/course/go"
    answer = client.send(path, {"course": "cka", "step": "lesson/drain"})
    assert json.loads(answer.text) == {"address": "/?lesson=drain&course=cka"}
    client.profile.save(Settings(exercise="later.yaml"))
    assert client.send(path, {}).status == 401


def test_progress_is_shared_with_the_command_line(client: Client) -> None:
    client.send("/position", {"course": "control-plane", "step": "practice/quorum"})
    client.send("/results", {"course": "", "results": [["lesson/drain", "[whole]", "finished"]]})
    assert load_progress(client.profile.home) == CourseProgress(("lesson/drain",), "control-plane", "practice/quorum")
    assert "practice/quorum" in client.send("/").text


def test_results_that_are_sent_again_are_stored_once_and_a_skip_replaces_no_answer(client: Client) -> None:
    answer = ["lesson/drain", "question A: B?", "correct"]
    of_removed_step = ["lesson/removed", "stop 1", "seen"]
    results = [answer, of_removed_step, [*answer[:2], "skipped"]]
    with ThreadPoolExecutor(4) as pool:
        sent = [pool.submit(client.send, "/results", {"course": "", "results": results}) for _ in range(4)]
    assert [each.result().status for each in sent] == [200] * 4
    lines = (client.profile.home / "results.jsonl").read_text().splitlines()
    assert [list(json.loads(line).values()) for line in lines] == [answer, of_removed_step]


def test_results_that_are_not_stored_are_not_confirmed(client: Client) -> None:
    results = [["lesson/drain", "stop 1", "seen"]]
    assert client.send("/results", {"course": "another", "results": results}).status == 409
    (client.profile.home / "results.jsonl").mkdir()
    refused = client.send("/results", {"course": "", "results": results})
    assert (refused.status, f"{client.profile.home} cannot be written" in refused.text) == (507, True)


def test_invalid_requests_are_rejected(client: Client) -> None:
    for path in ("/results", "/position", "/cluster"):
        for body in ({"step": "lesson/missing"}, {"step": 1}, []):
            assert client.send(path, body).status == 400
    for path in ("/files/lesson-missing.json", "/files/../pyproject.toml", "/files/manual/adr/README.json"):
        assert client.send(path).status == 404
    assert load_progress(client.profile.home) == CourseProgress()


def test_an_experiments_cluster_has_its_settings_and_leads_back_to_its_page(client: Client) -> None:
    client.send(
        "/cluster", {"step": "experiment/failure-timers", "seconds": 30, "settings": ["grace=20s", "case=network"]}
    )
    (settings,) = client.started
    assert (settings.scenario_overrides, settings.scenario_seconds) == (("grace=20s", "case=network"), 30)
    client.profile.save(settings)
    assert client.send("/cluster").headers["Location"] == "/?experiment=failure-timers&set.grace=20s&try=network&t=30.0"


def test_only_the_offered_settings_of_an_experiment_are_started_or_recorded(client: Client) -> None:
    started = client.send("/cluster", {"step": "experiment/failure-timers", "settings": ["cluster.nodes=4"]})
    recorded = client.send("/files/runs/failure-timers/cluster.nodes=4.json")
    for response in (started, recorded):
        assert (response.status, 'no setting "cluster.nodes=4"' in response.text) == (400, True)
    assert client.send("/files/runs/drain/replicas=2.json").status == 404
    assert client.started == []


def test_the_home_page_has_one_round_of_the_scheduler(client: Client) -> None:
    [turn] = json.loads(client.send("/files/home-round.json").text)["turns"]
    assert [option["key"] for option in turn["options"] if option["isRight"]] == [turn["chosen"]]


def test_a_built_in_drill_is_sent_level_by_level(client: Client) -> None:
    complete = json.loads(drill_data(load_scenario(drills()["api-server"])))
    outline = json.loads(client.send("/files/drill-api-server.json").text)
    assert outline == complete | {"levels": [{"title": level["title"]} for level in complete["levels"]]}
    for number, level in reversed(list(enumerate(complete["levels"], 1))):
        assert json.loads(client.send(f"/files/drill-api-server.{number}.json").text) == level
    assert [client.send(f"/files/drill-api-server.{number}.json").status for number in (0, 9, 100)] == [400, 400, 404]


def test_the_source_of_the_rules_is_served(client: Client) -> None:
    assert json.loads(client.send("/files/rules.json").text)["rules"]


def test_every_course_has_the_texts_of_its_first_and_last_page() -> None:
    for course in map(read_course, courses()):
        assert course.assumes, course.title
        assert course.all_outcomes, course.title


def test_the_manual_includes_the_tutorials_and_the_reference(client: Client) -> None:
    for name in ("README", "tutorials/first-cluster", "reference/cli"):
        assert json.loads(client.send(f"/files/manual/{name}.json").text)["blocks"][0][0] == "h1"


def test_the_manual_links_its_pages_and_leaves_other_files_as_text() -> None:
    figure = '[d](../../scenarios/06-drain/lesson.md "figure: stop 2")'
    text = f"# `why` it is\n[a](../labs.md#b) [c](../../Makefile)\n\n{figure}"
    page = PageRenderer(Page("reference/cli", text), ["labs"]).render()
    assert json.loads(page) == {
        "title": "why it is",
        "blocks": [
            ["h1", {"id": "section-why-it-is"}, ["code", {}, "why"], " it is"],
            ["p", {}, ["a", {"href": "?manual=labs#b"}, "a"], " ", "c"],
            ["p", {}, ["a", {"href": "?lesson=drain&stop=2"}, "d"]],
        ],
    }


def test_the_manual_embeds_its_pictures_and_describes_any_other() -> None:
    text = "# a\n![b](../pictures/panel.png)![c](missing.png)![d](https://example.com/d.png)"
    *_, (_, picture), missing, remote = json.loads(PageRenderer(Page("reference/cli", text), []).render())["blocks"][1]
    assert picture["src"].startswith("data:image/png;base64,iVBOR")
    assert (picture["alt"], missing, remote) == ("b", "c", "d")


def test_a_second_server_does_not_change_the_preferred_port(files: PageFiles, tmp_path: Path) -> None:
    cluster = CourseCluster(Profile(tmp_path, "exercise"), print, print, tmp_path)
    with listen(files, cluster, 0) as first, listen(files, cluster, 0) as second:
        assert second.server_port != first.server_port
    assert (tmp_path / PORT_FILE).read_text() == str(first.server_port)


def test_a_page_gets_the_latest_results_of_only_its_course(client: Client) -> None:
    results = [["drill/a", "level", "complete"]]
    client.send("/results", {"course": "", "results": results})
    assert json.loads(client.send("/results?course=").text) == results
    assert json.loads(client.send("/results?course=other").text) == []


def test_a_stopped_sandbox_is_resumed_and_never_replaced_without_asking(tmp_path: Path, monkeypatch) -> None:
    profile = Profile(tmp_path, "exercise")
    profile.save_exercise(Settings())
    profile.begin_exercise()
    profile.state_file.touch()
    calls = []
    cluster = CourseCluster(profile, lambda _: calls.append("start"), lambda _: calls.append("resume"), tmp_path)
    monkeypatch.setattr(cluster, "_log_in", lambda: None)
    cluster.open(ClusterRequest(""))
    with pytest.raises(WorkInProgressError, match="the sandbox"):
        cluster.open(ClusterRequest("practice/pod"))
    with pytest.raises(ServiceError, match=r'"sandbox" is in progress.*--replace'):
        confirm_replacement(profile, replace=False)
    assert calls == ["resume"]


def test_an_outcome_is_computed_on_request_and_an_error_is_text(
    client: Client, tiny: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(LIBRARIES, "experiment", lambda: {"tiny": tiny})
    tiny.write_text(SCENARIO.replace("at: 0s", "at: ${replicas}s").replace("until: 5s", "until: 2500ms"))
    assert json.loads(client.send("/files/experiment-tiny.json").text)["outcomes"] == {}
    outcome = json.loads(client.send("/files/outcome-tiny.1.json").text)
    assert outcome["results"] == [{"value": 2, "text": "2", "isMet": False}]
    assert json.loads(client.send("/files/experiment-tiny.json").text)["outcomes"]["1"] == outcome
    failed = client.send("/files/outcome-tiny.2.json")
    assert (failed.status, failed.text.partition(":")[0]) == (400, "the experiment cannot run with --set replicas=3")
    for name in ("experiment-missing", "outcome-missing.0", "outcome-tiny.3", "outcome-tiny.0-0"):
        assert client.send(f"/files/{name}.json").status == 404
