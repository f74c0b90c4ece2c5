"""The search of the manual and the library."""

import subprocess
from pathlib import Path

import msgspec
import pytest

from kubesim.lessons.course.catalog import LIBRARY
from kubesim.site.course_server.manual import LocalManual
from kubesim.site.manual import read_pages
from kubesim.site.search.documents import Document, Result, step_documents
from kubesim.site.search.index import Index, build_index
from kubesim.site.search.ranking import search
from tests.e2e.conftest import require

RANKING = Path(__file__).parents[2] / "kubesim/web/page/site/search_ranking.js"
USEFUL = {
    "CrashLoopBackOff": "lesson crash-loop",
    "crashloo": "lesson crash-loop",
    "statefluset": "lesson statefulset-identity",
    "servce": "lesson service-without-endpoints",
    "schedular": "lesson scheduler-down",
    "etcdserver: request timed out": "lesson etcd-without-majority",
    "port already in use": "guide troubleshooting",
    "same result every run": "guide virtual-time",
    "data lost after pod restart": "glossary glossary",
    "pod pending": "lesson pending-for-lack-of-cpu",
    "scaling": "lesson scale-up-and-down",
    "what happens when a node dies?": "lesson node-failure",
    "can't pull image": "lesson image-pull-failure",
    "raft election": "experiment election-timeout",
    "how to roll back a deployment": "practice deployment",
    "namespace stuck terminating": "exercise namespace-that-will-not-go",
    "what is a pod": "glossary glossary",
    "install on windows xyzzy": "guide installing",
    "command not found": "guide troubleshooting",
    "kubesim start": "reference reference/cli#kubesim-start",
    "--extra-config": "reference reference/flags",
}


@pytest.fixture(scope="module")
def index() -> Index:
    return build_index(read_pages(), LIBRARY.listed())


def test_a_useful_result_is_among_the_first_three(index: Index) -> None:
    for query, useful in USEFUL.items():
        best = [f"{result.kind} {result.target}" for result in search(index, query)[:3]]
        assert any(result.startswith(useful) for result in best), (query, best)


def test_the_index_has_every_step_and_no_decision_record(index: Index) -> None:
    assert {f"{result.kind}/{result.target}" for result in index.results} >= set(LIBRARY.listed())
    assert [result for result in index.results if result.target.startswith("adr/")] == []


def test_an_exercise_is_indexed_without_its_solution_and_a_broken_file_is_skipped(tmp_path: Path) -> None:
    hidden = "hints: [x], solution: [x], because: x, steps: [{say: x}], otherSolutions: [{say: x}]"
    (tmp_path / "a").write_text(f"spec: {{title: <b>*A*, tags: [Pod], question: Why, {hidden}}}")
    (tmp_path / "b").write_text("spec: {")
    (tmp_path / "c").write_text("spec: []")
    documents = list(step_documents({f"exercise/{name}": tmp_path / name for name in "abcd"}))
    assert documents == [Document(Result("exercise", "a", "<b>*A*", "Why"), "Pod", "Why")]


def test_the_local_search_still_loads_after_a_teacher_deletes_a_step(tmp_path: Path) -> None:
    assert LocalManual().get("search.json", {"exercise/deleted": tmp_path / "exercise.yaml"})


def test_the_pages_find_the_same_results_as_the_command(index: Index) -> None:
    require("node")
    queries = [*USEFUL, "", "?", "the", "constructor", "__proto__", "Größen 節點", "<b>(*"]
    queries += [result.title for result in index.results[::10]]
    script = f"""{RANKING.read_text("utf-8")}
        const [index, queries] = {msgspec.json.encode([index, queries]).decode()};
        console.log(JSON.stringify(queries.map((query) => search(index, query))));"""
    output = subprocess.check_output(["node", "--input-type=module"], input=script.encode(), timeout=60)
    assert msgspec.json.decode(output, type=list[list[Result]]) == [search(index, query) for query in queries]


@pytest.mark.parametrize("framework", ["flask", "Django", "express", "node.js", "nodejs", "spring", "rails"])
def test_a_framework_finds_the_pages_about_a_users_application(index: Index, framework: str) -> None:
    assert {result.target for result in search(index, framework)[:4]} >= {"containers", "reference/compose"}
