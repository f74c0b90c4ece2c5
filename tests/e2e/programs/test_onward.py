"""Where the last stop of each lesson leads outside a course. Node.js runs the page's code on the real library."""

import json
import subprocess

import pytest

from kubesim.lessons.course import CourseProgress, files, overview
from kubesim.scenario.library import library
from kubesim.web.assets import bundle_modules

pytestmark = pytest.mark.e2e


def test_every_lesson_leads_to_the_next_step_of_its_topic_or_to_the_library() -> None:
    topics = overview(CourseProgress())["topics"]
    lessons = [f"lesson/{name}" for name in library()]
    script = f"""{bundle_modules("site/onward.js")}
        const onward = (lesson) => MODULES["site/onward.js"].onwardInTopic({json.dumps(topics)}, lesson);
        console.log(JSON.stringify({json.dumps(lessons)}.map(onward)));"""
    printed = subprocess.run(["node"], input=script, capture_output=True, text=True, check=True, timeout=60).stdout
    onward = dict(zip(lessons, json.loads(printed), strict=True))

    last_steps = [topic["items"][-1]["id"] for topic in topics]
    for lesson, button in onward.items():
        if lesson in last_steps:
            assert button == {"label": "Library", "query": "course"}
        else:
            assert button["query"].replace("=", "/") in files().keys() - {lesson}
    assert onward["lesson/scale-up-and-down"] == {"label": "Next lesson", "query": "lesson=rolling-update"}
