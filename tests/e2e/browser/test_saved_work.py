"""A student's work survives another computer, a second tab and a restart of the cluster."""

import json
from contextlib import closing
from pathlib import Path

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.built_site import address as address
from tests.e2e.support.built_site import site as site
from tests.e2e.support.built_site import student as student
from tests.e2e.support.live_pages import open_workspace, share_packages
from tests.e2e.support.visitor import EDITOR, FRAME, READY, SCREEN, Firefox, Student, patiently
from tests.stored import STORED
from tests.tiers import full_cases

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

DRAWN = f"[...{FRAME}.querySelectorAll('#figure [data-letter]')].map((pod) => pod.dataset.object)"
PODS = f"[...new Set({DRAWN})].sort()"
MARKUP = "<img src=x onerror=alert(1)>"
ASKS_BEFORE_LEAVING = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
POD = "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: nginx}]}}"


def choose_file(student: Student, name: str, text: str) -> None:
    student.until(f"""(() => {{
      const chosen = new DataTransfer(), input = document.querySelector('#chosen-file');
      chosen.items.add(new File([{json.dumps(text)}], {json.dumps(name)}));
      input.files = chosen.files;
      return input.dispatchEvent(new Event('change'));
    }})()""")


def shows(student: Student, text: str) -> None:
    student.until(f"{READY} && {SCREEN}.includes({json.dumps(text)})")


def write_in_editor(student: Student, text: str) -> None:
    student.until(f"({EDITOR}.execCommand('selectAll'), {EDITOR}.replaceSelection({json.dumps(text)}), true)")


def waits_for_file(student: Student, path: str, text: str) -> None:
    student.until(f"kubesim.ask('read', {{path: {json.dumps(path)}}}).then((text) => text === {json.dumps(text)})")


@pytest.mark.parametrize(
    "kind", full_cases("browser", [Browser, Firefox], in_ci=[Browser]), ids=["chromium", "firefox"]
)
def test_a_download_opens_in_a_new_profile_with_the_same_pods_and_files(
    address: str, student: Student, browser: Browser, tmp_path: Path, kind: type
) -> None:
    student.open(f"{address}?sandbox")
    student.type("kubectl create deployment web --image=nginx --replicas=3", "web created")
    student.type(f"echo '{MARKUP}' | tee '{MARKUP}.txt' notes.txt | wc -l", "\n1")
    pods = student.until(f"{PODS}.length === 3 && {PODS}")
    browser.save_to(tmp_path)
    student.click("Download")
    student.sees('"Open" on this page restores it')
    assert "graded" not in browser.text()
    download = patiently((tmp_path / "cluster.tab.json").read_text)

    with closing(kind(tmp_path / "teacher")) as other:
        teacher = Student(other)
        teacher.open(f"{address}?sandbox")
        choose_file(teacher, f"{MARKUP}.json", download)
        teacher.sees("It replaces the cluster")
        assert other.run("document.images.length") == 0
        teacher.click("Replace")
        shows(teacher, "deployment.apps/web created")
        assert teacher.until(f"{PODS}.length === 3 && {PODS}") == pods
        teacher.type("tr a-z A-Z < notes.txt", MARKUP.upper())
        teacher.open(f"{address}?sandbox")
        shows(teacher, MARKUP.upper())
        teacher.click("Editor")
        teacher.sees(f"{MARKUP}.txt")
        assert other.run("document.images.length") == 0
        assert other.complaints == []


def test_an_embed_does_not_mention_the_button_open(
    address: str, student: Student, browser: Browser, tmp_path: Path
) -> None:
    browser.open(f"{address}?embed")
    student.click("Start the cluster")
    browser.save_to(tmp_path)
    student.click("Download")
    student.sees("Saved as cluster.tab.json")
    assert '"Open"' not in browser.text()


def test_all_buttons_of_a_lessons_cluster_fit_on_a_phone(address: str, student: Student, browser: Browser) -> None:
    browser.resize(390, 760)
    browser.open(f"{address}?lesson=node-failure&course=first-class")
    student.sees("Chapter")
    student.click("Try it yourself")
    student.until("!document.querySelector('#download').hidden")
    assert browser.run("bar.scrollWidth") == 390


def test_a_wrong_or_cancelled_file_loses_nothing(address: str, student: Student) -> None:
    student.open(f"{address}?sandbox")
    student.type("kubectl create configmap teachers", "teachers created")
    earlier = (STORED / "0.5.0/sandbox.tab.json").read_text()
    exercise = (STORED / "0.6.0/claim-without-a-volume.tab.json").read_text()
    for text, message, button in (
        (earlier[:200], 'is not a file saved by "Download"', "Close"),
        (exercise, 'saved in the exercise "claim-without-a-volume", and this is the sandbox', "Close"),
        (earlier, "Replaying its commands", "Cancel"),
        (earlier, "saved by another build of kubesim", "Cancel"),
    ):
        choose_file(student, "ana.tab.json", text)
        student.sees(message)
        student.click(button, "document.querySelector('#opening')")
        student.until("!document.querySelector('#opening')")
    student.open(f"{address}?sandbox")
    student.type("kubectl get configmap teachers -o name | tr a-z A-Z", "CONFIGMAP/TEACHERS")


def test_a_second_tab_takes_over_and_asks_if_both_have_work(address: str, student: Student, browser: Browser) -> None:
    sandbox = f"{address}?sandbox"
    student.open(sandbox)
    with browser.second_tab():
        student.open(sandbox)
        student.sees("also open in another tab")
        student.type("echo second | tr a-z A-Z", "SECOND")
        assert browser.run(ASKS_BEFORE_LEAVING)
        browser.switch_tab()
        browser.open("about:blank")
        browser.switch_tab()
        student.until(f"!document.body.innerText.includes('another tab') && !({ASKS_BEFORE_LEAVING})")
        student.open(sandbox)
        shows(student, "SECOND")

        browser.switch_tab()
        student.open(sandbox)
        student.type("echo mine | tr a-z A-Z", "MINE")
        browser.switch_tab()
        student.type("echo theirs | tr a-z A-Z", "THEIRS")
    student.sees("Another tab has saved different work")
    assert browser.run(ASKS_BEFORE_LEAVING)
    student.click("Save this tab's work instead")
    student.until(f"!({ASKS_BEFORE_LEAVING})")
    student.open(sandbox)
    shows(student, "MINE")


def test_apply_shows_its_effect_in_a_running_watch(address: str, student: Student) -> None:
    student.open(f"{address}?sandbox")
    student.type("kubectl get pods -w")
    student.click("Editor")
    write_in_editor(student, POD)
    student.click("Apply")
    shows(student, "pod/web created")
    shows(student, "Running")


@pytest.mark.full("browser")
def test_the_dashboards_editor_keeps_its_text_when_the_cluster_restarts(unstarted: Served, browser: Browser) -> None:
    share_packages(unstarted)
    unstarted.kubesim("start")
    student = open_workspace(browser, unstarted)
    student.click("Show terminal")
    student.type("kubectl edit node node-1")
    student.until(f"{EDITOR}.hasFocus()")
    write_in_editor(student, "# edited")
    unstarted.kubesim("stop")
    student.type("a", "ignores input")
    student.type("b")
    unstarted.kubesim("start")
    student.sees("Your text is in the file unsaved-")
    assert browser.run(SCREEN).count("ignores input") == 1
    path = student.until("document.querySelector('.file-bar select').value")
    waits_for_file(student, path, "# edited")

    unstarted.kubesim("stop")
    write_in_editor(student, POD)
    student.sees("could not be saved")
    unstarted.kubesim("start")
    waits_for_file(student, path, POD)
    student.until("!document.body.innerText.includes('could not be saved')")
    student.type("kubectl get pods -w")
    student.click("Apply")
    shows(student, "Running")
