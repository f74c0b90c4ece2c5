"""`kubesim top`, driven by Textual's Pilot. Its data comes from the control endpoint of a cluster."""

import asyncio
import gc
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest.mock import Mock

import pytest
from msgspec import to_builtins
from textual.pilot import Pilot

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cli.inspect.top import app as top_app
from kubesim.cli.inspect.top import command as top_command
from kubesim.cli.inspect.top.app import Top
from kubesim.cli.inspect.top.rows import rows
from kubesim.cluster import SimCluster
from kubesim.extras import install_advice
from kubesim.presentation.picture.entries import node_of
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.picture.pods import PodIdentities, pod_entry
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.serve.errors import ServiceError
from kubesim.sim import SimLoop

ADMIN = User("kubernetes-admin", (MASTERS,))
NEVER = 3600.0  # Tests say themselves when the screen asks for news.
FOREIGN = "[bold]not bold[/] \x1b[31mnot red"


class Service:
    """Answers as a service does, from a cluster whose time passes only when a test says so."""

    def __init__(self, cluster: SimCluster) -> None:
        assert isinstance(cluster.sim.loop, SimLoop)
        self.cluster, self.loop = cluster, cluster.sim.loop
        self.control = Control(cluster, name="lesson")
        self.thread = ThreadPoolExecutor(1)  # Two loops cannot run in one.
        self.is_gone = False

    def run(self, work: Callable[[], Any]) -> Any:
        return self.thread.submit(lambda: self.cluster.run(work())).result()

    def __call__(self, path: str, body: dict[str, object] | None = None) -> dict[str, Any]:
        if self.is_gone:
            raise ServiceError("the service does not answer")
        try:
            answer = self.run(lambda: self.control.handle(ADMIN, "POST", PREFIX + path, body or {}))
        except ApiError as error:
            raise ServiceError(str(error)) from None
        return json_codec.loads(json_codec.dumps(answer))  # type: ignore[no-any-return]

    def everything(self) -> dict[str, Any]:
        """The first answer is worked out beside the loop, which virtual time has no place for."""
        self.loop.pace(1.0)
        try:
            return self("dashboard/news")
        finally:
            self.run(self.loop.shutdown_default_executor)
            self.loop.virtual()

    def kubectl(self, line: str, seconds: float = 20) -> None:
        self.run(lambda: self.cluster.kubectl.run(line))
        self.passing(seconds)

    def passing(self, seconds: float) -> None:
        self.run(lambda: self.cluster.run_for(seconds))


class Screen:
    """What somebody sees who presses keys."""

    def __init__(self, pilot: Pilot[None]) -> None:
        self.pilot = pilot
        self.app = pilot.app
        assert isinstance(self.app, Top)

    async def press(self, *keys: str) -> None:
        await self.pilot.press(*keys)
        await self.settle()

    async def news(self) -> None:
        assert isinstance(self.app, Top)
        self.app.ingest()
        await self.settle()

    async def settle(self) -> None:
        for _ in range(3):  # What is asked, what follows from the answer, and the news of it.
            await self.app.workers.wait_for_complete()
            await self.pilot.pause()

    def text(self, name: str) -> str:
        """A part of the screen, line by line."""
        part = self.app.query_one(f"#{name}")
        lines = [part.render_line(y).text.rstrip() for y in range(part.size.height)]
        return "\n".join(lines)


@pytest.fixture
def service(cluster: SimCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[Service]:
    service = Service(cluster)
    monkeypatch.setattr(top_app, "wall_seconds", cluster.sim.clock.now)
    service.kubectl("create deployment web --image=nginx --replicas=3")
    yield service
    service.thread.shutdown()


def seen(service: Service, look: Callable[[Screen], Awaitable[None]], size: tuple[int, int] = (120, 40)) -> None:
    """Opens the screen and lets `look` use it."""

    async def opened() -> None:
        async with Top(service, service.everything(), NEVER).run_test(size=size) as pilot:
            screen = Screen(pilot)
            await screen.settle()
            await look(screen)

    asyncio.run(opened())


def test_a_stopped_node_is_shown_as_down_before_the_control_plane_detects_it(service: Service) -> None:
    async def look(screen: Screen) -> None:
        assert screen.text("news").startswith("All 3 Pods are ready.\nThe actual state matches")
        assert "node-2  ● Ready" in screen.text("list")
        await screen.press("down", "down", "p")
        assert screen.text("news").startswith("node-2 is stopped.\nstop node-2")
        service.passing(25)
        await screen.news()
        service.passing(5)
        await screen.news()
        assert "node-2 has sent no heartbeat for " in screen.text("news")
        assert "Until then 1 failed Pod still shows as Ready." in screen.text("news")
        assert "node-2  ○ shows Ready  down, no heartbeat for " in screen.text("list")
        service.passing(60)
        await screen.news()
        service.passing(5)
        await screen.news()
        assert "node-2 is unreachable; in 4 min " in screen.text("news")
        assert "node-2  ? Unknown  Pods evicted in 4 min " in screen.text("list")
        await screen.press("p")
        assert "restart node-2" in screen.text("page")

    seen(service, look)


def test_keys_pause_step_and_change_the_speed_as_in_the_dashboard(service: Service) -> None:
    async def look(screen: Screen) -> None:
        await screen.press("right")
        assert "Press Space to pause it" in screen.text("remark")
        await screen.press("space")
        assert "paused" in screen.text("clock")
        service.run(lambda: service.cluster.kubectl.run("scale deployment/web --replicas=4"))
        await screen.press("right")
        assert "ReplicaSet web-7887448d46 is scaled from 3 to 4" in screen.text("remark")
        await screen.press("right", "right")
        assert "◐ Deployment web  3 of 4" in screen.text("list")
        await screen.press("space", "s")
        assert "speed 10" in screen.text("clock")

    seen(service, look)


def test_an_object_shows_its_explanation_and_its_manifest(service: Service) -> None:
    service.run(lambda: service.cluster.kubectl.run(f"annotate deployment/web 'note={FOREIGN}'"))

    async def look(screen: Screen) -> None:
        await screen.press("down", "enter")
        assert "is Running and ready on node-1." in screen.text("page")
        assert "was bound to node-1." in " ".join(screen.text("page").split())
        await screen.press(*["down"] * 5, "m")  # Two nodes more with a Pod each, then the Deployment.
        assert screen.text("page").startswith("Deployment default/web\n")
        assert "\n-   observedGeneration: 1\n+   observedGeneration: 2\n" in screen.text("page")
        assert "[bold]not bold[/]" in screen.text("page")
        assert "\x1b" not in screen.text("page")
        await screen.press("m")
        assert "kubectl changed metadata.annotations.note of Deployment web." in " ".join(screen.text("page").split())
        await screen.press("escape")
        assert "Start of the recorded history." in screen.text("page")

    seen(service, look)


def test_an_earlier_state_can_be_viewed(service: Service) -> None:
    service.kubectl("scale deployment/web --replicas=1")

    async def look(screen: Screen) -> None:
        assert screen.text("list").count("web-7887448d46-") == 1
        for _ in range(20):
            await screen.press("left")
            if screen.text("list").count("web-7887448d46-") == 3:
                break
        assert "history (End" in screen.text("clock")
        assert screen.text("list").count("web-7887448d46-") == 3
        await screen.press("home")
        assert "Deployment web  0 of 3" in screen.text("list")  # The history begins with the user's first change.
        assert "web-7887448d46-" not in screen.text("list")
        await screen.press("end")
        assert "history (End" not in screen.text("clock")
        assert screen.text("list").count("web-7887448d46-") == 1

    seen(service, look)


def test_top_reconnects_when_the_service_is_back(service: Service) -> None:
    async def look(screen: Screen) -> None:
        service.is_gone = True
        await screen.news()
        assert screen.text("remark") == "the service does not answer"
        service.is_gone = False
        service.kubectl("scale deployment/web --replicas=2")
        await screen.news()
        assert screen.text("remark") == ""
        assert "2 of 2 Pods Ready" in screen.text("clock")

    seen(service, look, size=(70, 30))


def test_a_large_cluster_is_shown_with_one_line_per_node() -> None:
    node = node_of({"metadata": {}}, has_power=True, is_cut=False)
    objects: dict[str, Any] = {f"Node node-{number}": node for number in range(1, 201)}
    objects |= {
        f"Pod default/web-{number}": pod_entry(
            "", {"metadata": {"name": "web"}, "spec": {"nodeName": f"node-{number}"}}, PodIdentities()
        )
        for number in range(1, 201)
    }
    picture = Picture(to_builtins(objects))
    assert [row.key for row in rows(picture, 0, "")][1:201] == [f"Node node-{number}" for number in range(1, 201)]
    names = [row.key for row in rows(picture, 0, "Pod default/web-7")]
    assert names[7:9] == ["Node node-7", "Pod default/web-7"]
    assert len([name for name in names if name.startswith("Pod")]) == 1
    crowd = {f"Pod default/db-{number}": objects["Pod default/web-3"] for number in range(99)}
    assert str(list(rows(Picture(to_builtins(objects | crowd)), 0, ""))[3].text).split() == [
        "node-3",
        "?",
        "Unknown",
        "◐",
        "100",
    ]


def test_a_missing_textual_or_terminal_gets_a_clear_error(call: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "`kubesim watch` prints the narration line by line" in call("top").err
    monkeypatch.setattr(top_command, "find_spec", lambda _: None)
    done = call("top")
    assert (done.code, done.err) == (2, f"Error: `kubesim top` needs {install_advice('tui')}\n")


def test_importing_the_top_command_does_not_import_textual() -> None:
    code = "import sys, kubesim.cli.inspect.top; print('textual' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "False\n"


def test_a_response_that_arrives_while_the_screen_closes_is_ignored(service: Service) -> None:
    apps = []

    async def look(screen: Screen) -> None:
        apps.append(screen.app)

    seen(service, look)
    handled = []
    apps[0].on_answered(top_app.Answered(handled.append, {}))
    apps[0].on_refused(top_app.Refused("pause", "the service does not answer"))
    apps[0].draw()
    assert handled == []


def test_garbage_is_collected_while_the_screen_is_open(call, monkeypatch):
    for name in ("cli.inspect.top.command.sys", "serve.profiles.profile.existing_profile", "serve.control.client.ask"):
        monkeypatch.setattr(f"kubesim.{name}", Mock())
    monkeypatch.setattr(top_app, "Top", lambda *_: Mock(run=lambda: sys.stdout.write(str(gc.isenabled()))))
    assert call("top").out == "True"


def test_p_powers_on_a_stopped_control_plane_host():
    screen = Mock()
    screen.query_one().key = "scheduler"
    screen._story.now.whole.off = ["control-plane"]
    Top.action_power(screen)
    screen._act.assert_called_once_with("fault", {"restart": "control-plane"})


def test_an_explanation_is_requested_again_when_other_objects_change(service: Service) -> None:
    service.kubectl("expose deployment web --port=80", 2)
    app = Top(service, service.everything(), NEVER)
    app._ask = Mock()
    app._chosen = "Service default/web"
    app._explain()
    service.kubectl("scale deployment web --replicas=0", 2)
    for _ in range(2):
        app._take(service(top_app.NEWS, {"after": app._story.place}))
    assert app._ask.call_count == 2


def test_the_history_explains_exactly_the_pods_that_it_lists(service: Service) -> None:
    app = Top(service, service.everything(), NEVER)
    app._ask = lambda path, body, then: then(service(path, body))
    app.query_one = Mock()
    app.query_one().scrollable_content_region.width = 200
    story = app._story
    for app._past in story.beats():
        until = story.end_of(app._past)
        for app._chosen in story.now.pods:
            app._explain()
            app._page(until)
            page = app.query_one().show.call_args[0][0].plain
            pod = story.at(until).pods.get(app._chosen)
            assert ("does not exist at this time" in page) == (pod is None)
            assert ("is Running and ready on" in page) == (pod is not None and pod.state == "ready")
