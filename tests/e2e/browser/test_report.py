"""The page of a run in a real browser."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.scenario.experiment.small import write_experiment

pytestmark = pytest.mark.e2e


def kubesim(*arguments: str) -> None:
    subprocess.run([sys.executable, "-m", "kubesim.cli.main", *arguments], capture_output=True, timeout=60, check=True)


@pytest.fixture(scope="module")
def report_url(tmp_path_factory: pytest.TempPathFactory) -> str:
    page = tmp_path_factory.mktemp("report") / "run.html"
    kubesim("run", "node-failure", "--report", str(page))
    return page.as_uri()


def test_details_shows_a_node_failure(browser: Any, report_url: str) -> None:
    browser.open(f"{report_url}#details")
    browser.reads("#panel", "node-2 is powered off")
    text = browser.text()
    for line in ("kubectl apply -f manifests/web.yaml", "Node node-2 is now Ready=Unknown", "node-2 is powered off"):
        assert line in text
    browser.run("document.querySelector('[data-object=\"Node node-2\"]').focus()")
    browser.press("Enter")
    browser.push("YAML")
    browser.reads("#panel", "key: node.kubernetes.io/unreachable")
    assert browser.complaints == []


def test_the_last_stop_of_an_experiment_shows_a_missed_goal_and_the_settings(browser: Any, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    kubesim("report", str(write_experiment(tmp_path)), str(page))
    browser.open(f"{page.as_uri()}#stop=99")
    browser.reads("#stops .say", "Goals met: 0 of 1.")
    rows = browser.run("[...document.querySelectorAll('#stops .results tr')].map((row) => row.innerText)")
    assert [" ".join(row.split()) for row in rows] == ["Most Pods goal: at most 2 3 ✘", "Replicas 3"]
    assert browser.complaints == []


def test_two_runs_are_drawn_on_one_scale(browser: Any, tmp_path: Path) -> None:
    runs = [str(tmp_path / f"{seed}.jsonl.gz") for seed in (1, 2)]
    for seed, run in enumerate(runs, 1):
        kubesim("run", "node-failure", "--seed", str(seed), "--trace", run)
    page = tmp_path / "both.html"
    kubesim("compare", *runs, "--report", str(page))
    browser.open(page.as_uri())
    browser.until("document.querySelectorAll('.lanes .fault').length === 2")
    places = browser.run("[...document.querySelectorAll('.lanes .fault')].map((line) => line.getAttribute('x1'))")
    assert places[0] == places[1]
    assert "The two runs match." in browser.text()
    assert browser.complaints == []


def test_the_links_of_earlier_releases_open_the_matching_panel(browser: Any, report_url: str) -> None:
    browser.open(report_url)
    for fragment, heading, time in (
        ("t=61&open=scheduler&hide=etcd", "Scheduler", "1:01"),
        ("t=95&hide=etcd,nodes", "Cluster", "1:35"),
        ("at=0&open=node/node-1", "node-1", "0:00"),
        ("t=120&show=Node node-2", "node-2", "2:00"),
    ):
        browser.run(f"void (location.hash = '{fragment}')")
        browser.reads("#panel-name", heading)
        browser.reads("#clock", time)
    assert browser.complaints == []


@pytest.mark.full("browser")
def test_the_lesson_continues_from_the_time_of_a_link(browser: Any, report_url: str) -> None:
    browser.open(f"{report_url}#details&t=95")
    browser.reads("#clock", "1:35")
    browser.push("Replay")
    browser.reads("#stops h2", "The grace period")


@pytest.mark.full("browser")
@pytest.mark.parametrize("fragment", ["details&t=95", "details&t=95&embed"])
def test_in_a_frame_nothing_covers_the_controls(browser: Any, report_url: str, fragment: str) -> None:
    browser.open(f"{report_url}#{fragment}")
    for size in ((720, 480), (720, 600), (640, 360), (375, 500)):
        browser.resize(*size)
        browser.until(
            "!panel.hidden && [...document.querySelectorAll('#next, #figure, #panel-close')].every((each) => {"
            " const { x, y, width, height } = each.getBoundingClientRect();"
            " return each.contains(document.elementFromPoint(x + width / 2, y + height / 2)); })"
        )


@pytest.mark.full("browser")
def test_a_long_word_does_not_widen_the_page(browser: Any, tmp_path: Path) -> None:
    word, name, page = "w" * 2000, "n" * 63, tmp_path / "run.html"
    commands = f"[run {name} --image={name}, expose pod {name} --port=80, annotate pod {name} a={word}]"
    steps = f"steps=[{{say: {word}, ask: {word}, kubectl: {commands}}}]"
    fields = (
        f"title={word}",
        steps,
        "traffic=[]",
        f"expect=[{{inTheEnd: {{get: pods}}, say: {word}}}]",
        f"cluster.nodes=[name: {name}]",
    )
    kubesim("run", "node-failure", "--report", str(page), *(f"--set={field}" for field in fields))
    for fragment in ("", "#stop=2", "#details", f"#show=Pod default/{name}"):
        browser.open("about:blank")
        browser.open(page.as_uri() + fragment)
        for size in ((1400, 900), (640, 360), (390, 844)):
            browser.resize(*size)
            browser.until(
                "document.querySelector('#panel-name, .say')"
                " && [...document.querySelectorAll('html, main, aside, section')]"
                ".every((each) => each.scrollWidth <= each.clientWidth + 1)"
            )
