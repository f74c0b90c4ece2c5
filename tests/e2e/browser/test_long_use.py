"""A served cluster in long or unusual use. `make release-check` simulates a class of whole days."""

import os
import resource
import ssl
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import pytest

from benchmarks.user import CONFIG_MAPS, DEPLOYMENTS, PODS, User, credentials, deployment, new_user
from kubesim.serve.profiles import certificates

DAYS = int(os.environ.get("CLASS_DAYS", "0"))
ROUND_SECONDS = 1800 if DAYS else 300
ROUNDS_A_DAY = 48 if DAYS else 8  # Without CLASS_DAYS: three days of forty minutes.

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.skipif(sys.platform != "linux", reason="processes are measured in /proc"),
    pytest.mark.full("real-time"),
]


class Day(NamedTuple):
    memory_megabytes: float
    disk_megabytes: float  # After `stop`.
    why_seconds: float  # Of the processor, as the next.
    start_seconds: float


@pytest.fixture
def user() -> Iterator[User]:
    with new_user() as made:
        yield made


def play_round(user: User, number: int) -> float:
    """A rollout, now and then a failing node, and a question; the result is what the answer cost."""
    name = f"web-{number % 4}"
    user.ask("PATCH", f"{DEPLOYMENTS}/{name}", deployment(name, 3 + number % 2, f"nginx:1.{25 + number // 4 % 3}"))
    if number % 4 == 1:
        user.ask("POST", f"nodes/node-{2 + number // 8 % 3}/{'stop' if number % 8 == 1 else 'start'}")
    end = user.ask("GET", "clock")["seconds"] + ROUND_SECONDS
    while user.ask("GET", "clock")["seconds"] < end:
        time.sleep(0.25)
    user.ask("POST", "pause")
    before = user.service_seconds()
    user.ask("POST", "why", {"object": "node/node-2" if number % 2 else name})
    seconds = user.service_seconds() - before
    user.ask("POST", "resume")
    return seconds


def add_workloads(user: User) -> None:
    for number in range(4):
        user.ask("POST", DEPLOYMENTS, deployment(f"web-{number}", 4))
    container = {"name": "c", "image": "busybox", "command": ["sh", "-c", "echo hello; sleep 5"]}
    job = {"spec": {"template": {"spec": {"restartPolicy": "OnFailure", "containers": [container]}}}}
    for minutes in (5, 10, 30):
        cron = {
            "metadata": {"name": f"every-{minutes}"},
            "spec": {"schedule": f"*/{minutes} * * * *", "jobTemplate": job},
        }
        user.ask("POST", "/apis/batch/v1/namespaces/default/cronjobs", cron)


@pytest.mark.full("release")
@pytest.mark.timeout(600 + 600 * DAYS)
def test_resource_use_does_not_grow_after_the_second_day_of_a_class(user: User, browser: Any) -> None:
    user.run("start", "--nodes", 4, "--speed", 600)
    add_workloads(user)
    address = user.ask("POST", "dashboard")["url"]
    browser.log_in(address)
    browser.open(f"{address.partition('?')[0]}dashboard.html#details")  # It reconnects after each start.
    days = []
    for day in range(DAYS or 3):
        answers = [play_round(user, day * ROUNDS_A_DAY + number) for number in range(ROUNDS_A_DAY)]
        browser.until("document.querySelectorAll('#live:not(.is-disconnected) [data-object^=Node]').length === 4")
        user.ask("POST", "skip", {"seconds": 300})  # A machine that is too slow for this speed catches up.
        assert len(user.ask("GET", PODS)["items"]) < 40
        memory = user.peak_megabytes()
        assert user.run("stop") == '"kubesim" has stopped\n'
        days.append(Day(memory, user.disk_megabytes(), median(answers), user.seconds("start")))
        print(days[-1])
    second = days[1]
    for later in days[2:]:
        assert later.memory_megabytes < 1.2 * second.memory_megabytes, days
        assert later.disk_megabytes < second.disk_megabytes + 1, days
        if DAYS:  # A busy machine stretches even the processor's seconds, so only the release check compares them.
            assert later.why_seconds < 2 * second.why_seconds + 0.1, days
            assert later.start_seconds < 3 * second.start_seconds, days
    _, traceback, rest = (user.folder / "service.log").read_text().partition("Traceback")
    assert not traceback, rest[:4000]


@pytest.mark.full("release")
@pytest.mark.parametrize("clock", ["pause", "speed 0.001", "speed 600"])
def test_the_memory_used_for_history_stays_within_the_history_limit(user: User, clock: str) -> None:
    user.run("start", "--nodes", 1, "--history", "64MB")
    user.run(*clock.split())
    user.ask("POST", CONFIG_MAPS, {"metadata": {"name": "big"}})
    before = user.peak_megabytes()
    for number in range(200):  # 160 MB.
        user.ask("PATCH", f"{CONFIG_MAPS}/big", {"data": {"a": f"{number:800000}"}})
    assert user.peak_megabytes() - before < 64
    assert user.disk_megabytes() < 75


def test_two_concurrent_starts_both_return_with_a_working_context(user: User) -> None:
    def start(_: int) -> str:
        said = user.run("start", "--nodes", 1)
        assert "current-context: kubesim" in (user.home / "config").read_text()
        subprocess.run(["kubectl", "get", "node", "node-1"], env=user.environment, check=True)
        return said

    with ThreadPoolExecutor(2) as pool:
        said = "".join(pool.map(start, range(2)))
    assert (said.count("is up"), said.count("is already running"), said.count("Ignored")) == (1, 1, 0)


def test_stop_reports_what_a_full_disk_did_not_store_and_keeps_the_objects(user: User) -> None:
    """The write-ahead log has everything that the snapshot would have had."""
    user.run("start", "--nodes", 0)
    user.ask("POST", CONFIG_MAPS, {"metadata": {"name": "kept"}})
    resource.prlimit(user.pid, resource.RLIMIT_FSIZE, (50, 50))  # For this process the disk is full.
    said = user.run("stop")
    assert "The snapshot of etcd was not written" in said
    assert "the volumes and the nodes' files were not stored" in said
    user.run("start")
    assert user.ask("GET", f"{CONFIG_MAPS}/kept")
    assert "were not stored" not in user.run("stop")


def test_the_certificate_of_another_cluster_is_refused_with_the_reason(user: User, tmp_path: Path) -> None:
    user.run("start", "--nodes", 0)
    (url, context), other = credentials(user.home), certificates.ensure(tmp_path)
    context.load_cert_chain(other.admin, other.admin_key)
    with closing(HTTPSConnection(url.removeprefix("https://"), context=context)) as connection:
        connection.connect()
        with pytest.raises(ssl.SSLError, match="unknown ca"):
            connection.sock.recv(1)
