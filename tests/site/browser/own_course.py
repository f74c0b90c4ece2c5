"""A teacher's course with each kind of step. Its lesson has the name of a built-in one."""

import shutil
from pathlib import Path

from kubesim.lessons.course import file_of

HERE = Path(__file__).parent
COURSE = """\
title: Klasse 8 <script>alert(1)</script>
about: Skalierung und **Ausfälle**.
outcomes: [A Deployment creates Pods.]
chapters:
  - title: Scaling
    minutes: 20
    about: How many Pods does an application need?
    steps: [lesson/drain, experiment/small-experiment]
  - {title: Break, minutes: 5}
  - title: Services
    minutes: 20
    steps: [exercise/wrong-port, practice/pod, practice/one-reconcile]
"""
LESSON = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: drain}
spec:
  title: Our first Pod
  cluster: {nodes: 1}
  until: 10s
  steps:
    - kubectl: create deployment ours --image=nginx
      stops:
        - {see: created pod, title: Created, say: The Pod exists.}
        - {see: pod_ready pod, title: Ready, say: The Pod is ready.}
"""


def write_course(directory: Path) -> Path:
    shutil.copytree(HERE / "small-experiment", directory / "small-experiment")
    shutil.copytree(HERE / "stored" / "wrong-port", directory / "01-wrong-port")
    files = {
        "course.yaml": COURSE,
        "drain/scenario.yaml": "\ufeff" + LESSON.replace("\n", "\r\n"),
        "drain/lesson.md": "See `kubesim run node-failure` and `kubesim run drain`.",
        "pod/exercise.yaml": file_of("practice/pod").read_text("utf-8"),
    }
    for name, text in files.items():
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_bytes(text.encode())
    return directory


def edit(file: Path, old: str, new: str) -> None:
    text = file.read_text("utf-8")
    assert old in text
    file.write_text(text.replace(old, new, 1), "utf-8")
