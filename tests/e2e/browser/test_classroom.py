"""The page of `kubesim classroom --page` in a real browser. test_mqtt.py covers how clusters report to it."""

import asyncio
from collections.abc import Iterator
from queue import Queue
from threading import Thread
from typing import Any, NamedTuple

import pytest
from aiohttp import web

from kubesim.api import json_codec
from kubesim.serve.bridge.page import app_of
from kubesim.serve.bridge.roster import Roster

pytestmark = pytest.mark.e2e


class Classroom(NamedTuple):
    """A page, and the bus that it hears."""

    address: str
    roster: Roster

    def tell(self, cluster: str, what: str, **fields: object) -> None:
        self.roster.ingest(f"room/kubesim/{cluster}/{what}", json_codec.dumps({"schema": 1, **fields}))


@pytest.fixture
def classroom() -> Iterator[Classroom]:
    """Thirty clusters of three nodes."""
    roster, opened = Roster("room/"), Queue[tuple[str, asyncio.AbstractEventLoop, asyncio.Event]]()

    async def serve() -> None:
        runner, end = web.AppRunner(app_of(roster, [""]), shutdown_timeout=1), asyncio.Event()
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        opened.put((f"http://127.0.0.1:{runner.addresses[0][1]}/", asyncio.get_running_loop(), end))
        await end.wait()
        await runner.cleanup()

    thread = Thread(target=lambda: asyncio.run(serve()))
    thread.start()
    address, loop, end = opened.get()
    room = Classroom(address, roster)
    for number in range(30):
        name = f"student-{number:02}"
        room.tell(name, "bridge", state="online")
        room.tell(name, "clock", date="2026-01-13T09:05:07Z", mode="running", speed=1)
        for node in ("node-1", "node-2", "node-3"):
            room.tell(name, f"nodes/{node}/status", ready="True")
    try:
        yield room
    finally:
        loop.call_soon_threadsafe(end.set)
        thread.join()


def test_a_teacher_sees_who_needs_help(classroom: Classroom, browser: Any) -> None:
    browser.resize(1280, 720)
    browser.open(classroom.address)
    browser.until("document.querySelector('#headline').textContent === 'All 30 clusters are healthy.'")
    last = "document.querySelector('.student:last-child').getBoundingClientRect().bottom"
    assert browser.run(last) < 720, "thirty are seen at a glance"
    classroom.tell("student-07", "nodes/node-2/status", ready="Unknown")
    classroom.tell("student-07", "trace/record", record={"event": "fault", "verb": "stop", "name": "node-2"})
    browser.until("document.querySelector('#headline').textContent === 'student-07: node-2 is not ready.'")
    assert "Its last fault was “stop node-2”." in browser.text()
    struck = "[...document.querySelectorAll('.student')].findIndex((card) => card.matches('.is-in-trouble'))"
    assert browser.run(struck) == 0
    classroom.tell("student-09", "components/scheduler/status", name="scheduler", state="crashed")
    classroom.tell("student-11", "bridge", state="offline")
    browser.until("document.querySelector('#headline').textContent.startsWith('2 of 29 clusters have problems')")
    assert "1 cluster is offline." in browser.text()
    goals = [{"say": "the shop answers", "holds": False}]
    classroom.tell("student-20", "student", exercise="A shop", goals=goals, hints=2, idleSeconds=610)
    browser.until("document.querySelector('.student').textContent.includes('idle 10 min · 2 hints')")
    browser.run("document.querySelector('#tidy').click()")
    browser.until("document.querySelectorAll('.student').length === 29")
    assert browser.pale_texts() == []
    for name in ("student-07", "student-09", "student-20"):
        classroom.tell(name, "student", goals=[{"say": "the shop answers", "holds": True}])
    browser.reads("#headline", "No student needs help.")
    for row in classroom.roster.rows():
        classroom.tell(row["cluster"], "bridge", state="offline")
    browser.reads("#headline", "No cluster is online.")
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_a_name_received_over_mqtt_is_not_rendered_as_html(classroom: Classroom, browser: Any) -> None:
    name = "<img src=x onerror=alert(1)>"
    classroom.tell(name, "bridge", state="online")
    browser.open(classroom.address)
    browser.until("document.querySelectorAll('.student').length === 31")
    assert name in browser.text()
    assert browser.run("document.querySelectorAll('img').length") == 0
    assert browser.complaints == []
