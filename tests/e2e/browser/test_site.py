"""The built site in real browsers, from a plain server on loopback."""

import json
import shutil
from contextlib import closing
from html import unescape
from http.server import SimpleHTTPRequestHandler
from pathlib import Path

import pytest

from kubesim.cli.teach.site import VISIT
from kubesim.lessons.course import file_of
from kubesim.serve.pinned_packages import npm_package
from kubesim.site.builder.bundle import write
from kubesim.site.builder.files import SiteHandler, build_site
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import address as address
from tests.e2e.support.built_site import site as site
from tests.e2e.support.built_site import student as student
from tests.e2e.support.experiment_pages import DONE
from tests.e2e.support.visitor import EDITOR, FRAME, MOMENT, READY, SCREEN, Firefox, Student, patiently, serving
from tests.site.browser.page import EXPERIMENT
from tests.tiers import full_cases

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

EXERCISE = "pending-for-lack-of-memory"
REPAIR = "kubectl set resources deployment/report --requests=memory=400Mi"
DRAWN = f"[...{FRAME}.querySelectorAll('#figure [data-letter]')].map((pod) => pod.dataset.object)"
PODS = f"[...new Set({DRAWN})].sort().join()"
MARKUP = "<img src=x onerror=alert(1)>"


@pytest.mark.parametrize(
    "kind", full_cases("browser", [Browser, Firefox], in_ci=[Browser]), ids=["chromium", "firefox"]
)
def test_an_exercise_is_solved_and_its_state_is_restored_offline(site: Path, tmp_path: Path, kind: type) -> None:
    with closing(kind(tmp_path / "browser")) as browser:
        student = Student(browser)
        with serving(site) as (root, _):
            student.open(link := f"{root}class/?exercise={EXERCISE}")
            student.sees("We moved the report service")
            student.type("kubectl get pods", "Pending")
            student.type("kubectl get events | grep -o 'Insuff.*ory' | tee why.txt", "Insufficient memory")
            student.type(f"kubesim speed 10; {REPAIR}", "requirements updated")
            student.sees("Solved.")
            student.until("Object.keys(localStorage).some((key) => key.includes('[whole]'))")
            student.leave()
        student.open(link)
        student.sees("Solved.")
        student.until(f"{SCREEN}.includes('requirements updated') && {PODS}.includes('report')")
        student.type("tr a-z A-Z < why.txt", "INSUFFICIENT MEMORY")
        # Nothing is removed, as when the worker finishes a last save after Reset has removed the cluster.
        browser.run(
            "void (window.confirm = () => true, IDBObjectStore.prototype.delete = IDBObjectStore.prototype.get)"
        )
        student.click("Reset")
        student.until(f"{READY} && {SCREEN} === '~ $' && !document.body.innerText.includes('Solved.')")
        assert browser.complaints == []


@pytest.mark.full("browser")  # Its live cluster must not reach the eviction before the Pods are compared.
def test_an_embedded_recording_is_small_and_becomes_a_live_cluster_at_the_moment_shown(
    site: Path, student: Student
) -> None:
    with serving(site, SiteHandler) as (root, sent):
        student.browser.open(f"{root}class/?lesson=node-failure&embed&t=60")
        student.sees("The node fails", FRAME)
        assert sum(sent) <= 200_000
        student.click("Next", FRAME)
        student.until(f"{MOMENT} === 85")
        pods, moment = student.until(PODS), student.until(MOMENT)
        student.click("Try it yourself")
        student.until(READY)
        student.until(f"{PODS} === {json.dumps(pods)}")
        assert json.loads(student.browser.run("kubesim.ask('journal')"))["start"]["seconds"] == moment
        assert sum(sent) <= 11_000_000
        student.click("Terminal")
        student.type("kubesim pause; kubectl create deployment mine --image=nginx", "mine created")
        student.click("Figure")
        student.until(f"{FRAME}.querySelector('#figure [data-letter]') !== null")
        student.click("Details", FRAME)
        student.click("Step to the next", FRAME)
        student.sees("ReplicaSet mine-", FRAME)
        student.click("Step back", FRAME)
        student.sees("Back to live", FRAME)


def test_a_database_runs_sql(address: str, student: Student) -> None:
    student.open(f"{address}?sandbox")
    student.type("kubesim pause; kubectl run db --image=mysql:8 --env=MYSQL_ALLOW_EMPTY_PASSWORD=1", "pod/db created")
    student.type("kubesim step 120; kubectl exec db -- mysql -e 'select 12345 * 3'", "37035")


@pytest.mark.full("browser")
def test_the_home_page_is_small_needs_no_worker_and_continues_the_course(site: Path, student: Student) -> None:
    browser = student.browser
    browser.before_every_page("window.Worker = undefined")
    with serving(site) as (root, sent):
        browser.open(home := f"{root}class/")
        student.until("document.querySelector('#figure').textContent.includes('Place H here')")
        assert sum(sent) < 200_000
        browser.run("[...document.querySelectorAll('.option')].at(-1).focus()")
        browser.press("Enter")
        student.sees("The scheduler finds a node.")
        browser.before_every_page("Object.defineProperty(navigator, 'connection', { value: { saveData: true } })")
        browser.open(f"{home}?lesson=informer-cache&course=control-plane&stop=3")
        student.sees("Chapter 3 of 11")
        browser.prefer_reduced_motion()
        browser.resize(390, 844)
        student.click("kubesim")
        student.sees("You are the scheduler.")
        assert browser.run("page.scrollWidth <= page.clientWidth")
        assert browser.pale_texts() == []
        student.click("Continue the course")
        student.until("location.search === '?lesson=informer-cache&course=control-plane&stop=3'")


@pytest.mark.full("browser")
def test_try_it_yourself_starts_at_the_current_stop_and_keeps_earlier_clusters(address: str, student: Student) -> None:
    student.browser.open(f"{address}?lesson=node-failure&stop=1")
    student.click("Try it yourself")
    student.until(READY)
    student.type("kubectl create configmap mine", "mine created")
    student.browser.run("kubesim.ask('keep')")
    student.browser.open(f"{address}?lesson=node-failure&stop=7")
    student.click("Try it yourself")
    student.until(READY)
    student.type("kubectl get nodes; kubectl get configmap mine", "NotFound")
    assert "NotReady" in student.browser.run(SCREEN)
    student.sees("What the API says", FRAME)
    student.click("Lesson")
    student.open(student.until("[...earlier.options].find((option) => option.text.endsWith('from stop 1')).value"))
    student.until(f"{SCREEN}.includes('mine created')")


@pytest.mark.full("browser")
def test_the_keys_reach_a_lesson_at_once_and_the_address_names_its_stop(address: str, student: Student) -> None:
    student.browser.open(f"{address}?lesson=node-failure&stop=7")
    student.sees("The taint 7 of", FRAME)
    student.browser.press("ArrowRight")
    student.until("location.search === '?lesson=node-failure&stop=8'")
    student.browser.run(
        f"{FRAME}.querySelector('[data-letter=C]').dispatchEvent(new Event('click', {{bubbles: true}}))"
    )
    student.click("YAML", FRAME)
    student.sees("nodeName: node-2", FRAME)


@pytest.mark.full("browser")
def test_seeing_all_stops_completes_a_lesson_and_the_last_leads_on(address: str, student: Student) -> None:
    student.browser.open(f"{address}?lesson=node-failure&course=control-plane&stop=11")
    student.sees("11 of 12", FRAME)
    student.click("Next", FRAME)
    student.click("Go to stop 1", FRAME)
    student.sees("A healthy cluster 1 of 12", FRAME)
    assert not student.browser.run(DONE)
    student.see_all_stops()
    assert patiently(lambda: student.browser.run(DONE))
    student.click("Next step", FRAME)
    student.until("location.search.startsWith('?practice=heartbeats')")


@pytest.mark.full("browser")
def test_a_shared_exercise_is_repaired_in_the_editor_and_graded_by_its_teacher(
    address: str, student: Student, browser: Browser, unstarted: Served, tmp_path: Path
) -> None:
    folder = shutil.copytree(file_of(f"exercise/{EXERCISE}").parent, tmp_path / EXERCISE)
    main = folder / "exercise.yaml"
    main.write_text(main.read_text().replace("One of three Pods", MARKUP).replace("We moved", MARKUP))
    student.open(unstarted.kubesim("share", str(folder), "--site", address).strip())
    student.sees(f"{MARKUP} the report service")
    student.type(rf"kubesim speed 10; printf '{MARKUP}\033[6n\033[c%s\n' end", f"{MARKUP}end")
    student.type("kubectl edit deployment report")
    text = student.until(f"{EDITOR}.hasFocus() && {EDITOR}.getValue()")
    for written, marked in ((text.replace("  replicas:", "  replikas:"), 'did you mean "replicas"?'), (text, "")):
        browser.run(f"{EDITOR}.execCommand('selectAll')")
        browser.type(written.replace("2500Mi", "400Mi"))
        student.sees(marked)
    student.click("Save and close")
    student.sees("Solved.")
    assert browser.run("document.images.length") == 0
    browser.save_to(tmp_path)
    student.click("Download")
    assert patiently((saved := tmp_path / f"{EXERCISE}.tab.json").exists)
    assert "Solved; hints used: 0.\nThe final etcd state is identical" in unstarted.kubesim(
        "run", str(saved), "--shared", str(folder)
    )


def test_a_shared_lesson_shows_its_stops_embeds_one_and_starts_a_cluster(
    address: str, student: Student, unstarted: Served, tmp_path: Path
) -> None:
    unstarted.kubesim("new", "scenario", folder := str(tmp_path / "mine"))
    student.browser.open(unstarted.kubesim("share", folder, "--site", address).strip())
    student.sees("A Deployment 1 of 4", FRAME)
    student.click("Next", FRAME)
    student.sees("What happens next?", FRAME)
    student.click("Export", FRAME)
    code = student.until(f"{FRAME}.querySelector('#export-code').value")
    student.click("Try it yourself")
    student.until(READY)
    assert json.loads(student.browser.run("kubesim.ask('journal')"))["start"]["seconds"] == 30
    student.browser.open(unescape(code.split('"')[1]))
    student.sees("Deletion The user deletes Pods A and B.", FRAME)
    assert student.browser.text() == ""


@pytest.mark.full("browser")
def test_a_run_of_a_shared_experiment_is_watched_and_each_combination_keeps_its_cluster(
    address: str, student: Student, unstarted: Served
) -> None:
    fragment = unstarted.kubesim("share", str(EXPERIMENT), "--site", address).partition("#")[2].split()[0]
    student.browser.open(f"{address}?set.replicas=9&watch=down#{fragment}")
    student.sees('the experiment has no replicas "9"')
    student.browser.open(f"{address}?set.replicas=2&watch=down&stop=99#{fragment}")
    student.sees("Replicas: 2 Scaling down", FRAME)
    student.sees("Most Pods goal: at least 2 2 ✔", FRAME)
    student.click("Details", FRAME)
    student.until(f"!{FRAME}.querySelector('#panel').hidden")
    student.click("Try it yourself")
    student.until(READY)
    assert json.loads(student.browser.run("kubesim.ask('journal')"))["start"]["settings"] == ["replicas=2", "case=down"]
    student.open(
        f"{address}?set.replicas=2&watch=down&stop=21&cluster=1#{fragment}"
    )  # An earlier release had more stops.
    student.open(f"{address}?set.replicas=2&try=down#{fragment}")
    student.type("kubectl create configmap mine", "mine created")
    student.browser.run("kubesim.ask('keep')")
    student.open(f"{address}?set.replicas=1&try=down#{fragment}")
    student.type("kubectl get configmap mine", "NotFound")
    student.open(f"{address}?set.replicas=2&try=down#{fragment}")
    student.until(f"{SCREEN}.includes('mine created')")
    student.click("Experiment")
    student.sees("Watch this run")


@pytest.mark.full("browser")
def test_the_site_runs_with_pyodide_from_a_cdn(site: Path, student: Student, tmp_path: Path) -> None:
    class Public(SimpleHTTPRequestHandler):
        def end_headers(self) -> None:
            self.send_header("Access-Control-Allow-Origin", "*")
            super().end_headers()

    write(tmp_path / "public", npm_package("pyodide"))
    with serving(tmp_path / "public", Public) as (cdn, _), serving(tmp_path / "light") as (root, _):
        build_site(tmp_path / "light", VISIT, cdn=cdn, runs_max=0)
        assert list((tmp_path / "light").rglob("pyodide*")) == []
        student.open(f"{root}?sandbox")
        student.type("kubesim speed 10; kubectl run web --image=nginx --port=80 --expose", "pod/web created")
        student.until(f"{PODS} === 'Pod default/web'")


@pytest.mark.full("browser")
def test_the_manual_is_searchable_shows_live_figures_and_links_back(address: str, student: Student) -> None:
    """The fixture fails on a missing file, and on a request to another host, which the page's policy blocks."""
    browser = student.browser
    browser.open(f"{address}?manual=reference/cli#kubesim-start")
    student.until(f"location.href === '{address}manual/reference/cli.html#kubesim-start'")
    student.until("document.readyState === 'complete'")
    browser.run("document.querySelector('[type=search]').focus()")
    browser.strike("what happens when a node dies?\r")
    student.click("Node failure: Pods are evicted and replaced")
    student.until(f"location.href.startsWith('{address}?lesson=node-failure')")
    browser.open(f"{address}manual/reference/etcd.html")
    browser.run("document.querySelector('.live').scrollIntoView()")
    lesson = "document.querySelector('.live iframe').contentDocument.querySelector('iframe').contentDocument"
    student.until(f"{lesson}.querySelector('#figure').childElementCount")
    student.click("kubesim")
    student.sees("Start the course")
