"""The CRI client, as a student's program uses it. A failed assertion in the program fails the stage."""

import inspect
import re
from collections.abc import Callable
from pathlib import Path

import pytest

from kubesim.labs import cri, load_lab
from kubesim.labs.checker import check_lab
from kubesim.labs.errors import LabError

LAB = """\
from kubesim.api.resources import CONFIG_MAPS
from kubesim.labs import Lab, Stage, StudentProgram


async def first(run):
    await run.start()
    await run.within(60, "missing", "it ends", lambda: "" if run.get(CONFIG_MAPS, "default/done") else "it has not")


LAB = Lab(
    programs=[StudentProgram("mine", "python main.py", replaces="kubelet/node-1", host="node-1")],
    cluster={"nodes": 1, "without": ["controller-manager", "scheduler", "proxy"]},
    stages=[Stage(first)],
)
"""
PROGRAM = """
import pytest
from kubesim.labs import cri

runtime = cri.Client()
sandbox = runtime.run_pod_sandbox(namespace="default", name="web", uid="1")
with pytest.raises(cri.CriError, match="NotFound.*image"):
    runtime.create_container(sandbox, name="main", image="busybox")
assert runtime.image_status("busybox") is None
assert runtime.pull_image("busybox") == runtime.image_status("busybox")
with pytest.raises(TypeError, match="invalid value for command"):
    runtime.create_container(sandbox, name="main", image="busybox", command="sleep 99")
with pytest.raises(TypeError, match="invalid value for the ID"):
    runtime.stop_pod_sandbox(runtime.pod_sandbox_status(sandbox))
with pytest.raises(cri.CriError, match="no container with the ID"):
    runtime.start_container(sandbox)

container = runtime.create_container(sandbox, name="main", image="busybox", command=["sleep"], args=["99"])
assert runtime.container_status(container).state == "CONTAINER_CREATED"
runtime.start_container(container)
with pytest.raises(cri.CriError, match="CONTAINER_RUNNING state"):
    runtime.start_container(container)
runtime.stop_container(container, 7)
[exited] = runtime.list_containers(sandbox)
assert (exited.exit_code, (exited.finished_at - exited.started_at).seconds) == (137, 7)

runtime.stop_pod_sandbox(sandbox)
with pytest.raises(cri.CriError, match="is stopped"):
    runtime.create_container(sandbox, name="main", image="busybox")
second = runtime.run_pod_sandbox(namespace="default", name="web", uid="1")
for _ in range(2):
    runtime.remove_pod_sandbox(sandbox)
assert [each.id for each in runtime.list_pod_sandbox()] == [second]
assert runtime.list_containers() == []

other = runtime.run_pod_sandbox(namespace="default", name="db", uid="2")
for name, parent in (("a", second), ("b", other), ("c", second)):
    runtime.create_container(parent, name=name, image="busybox")
assert [each.name for each in runtime.list_containers()] == ["a", "c", "b"]
with pytest.raises(TypeError, match="invalid value for the ID"):
    runtime.list_containers(runtime.pod_sandbox_status(other))

for removes_sandbox in (False, True):
    container = runtime.create_container(other, name="main", image="busybox", command=["sleep", "99"])
    runtime.start_container(container)
    remove, target = (runtime.remove_pod_sandbox, other) if removes_sandbox else (runtime.remove_container, container)
    thread = threading.Thread(target=remove, args=[target])
    thread.start()
    remove(target)
    thread.join()
threading.Timer(0.01, runtime.remove_pod_sandbox, [second]).start()
with pytest.raises(cri.CriError, match="no sandbox with the ID"):
    runtime.create_container(second, name="late", image="busybox")
create("done")
"""


def test_the_life_cycle_of_a_container_and_its_errors(
    lab_directory: Path, write_program: Callable[[str], Path]
) -> None:
    (lab_directory / "lab.py").write_text(LAB)

    [stage] = check_lab(load_lab(str(lab_directory)), write_program(PROGRAM)).stages

    assert stage.failure is None


def test_the_client_says_that_it_needs_a_lab() -> None:
    with pytest.raises(LabError, match="kubesim lab check"):
        cri.Client()


def test_the_starter_documents_the_names_of_the_parameters() -> None:
    text = (load_lab("kubelet").directory / "starter" / "CRI.md").read_text()
    for method, parameters in re.findall(r"\| `(\w+)\((.*?)\)`", text):
        documented = re.findall(r"(?:^|, )(\w+)", parameters)
        assert ["self", *documented] == list(inspect.signature(getattr(cri.Client, method)).parameters)


def test_an_error_in_a_rule_is_not_blamed_on_the_student(
    lab_directory: Path, write_program: Callable[[str], Path]
) -> None:
    (lab_directory / "lab.py").write_text(LAB.replace("stages=", "cri_rules=[lambda run, call: call.typo], stages="))
    with pytest.raises(LabError, match="the lab has an error"):
        check_lab(load_lab(str(lab_directory)), write_program(PROGRAM))


def test_calling_the_runtime_without_ever_waiting_is_an_endless_loop(
    lab_directory: Path, write_program: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.sim.threads.POLLS_MAX", 5)  # A busy thread lets a little time pass.
    monkeypatch.setattr("kubesim.labs.run.CALLS_PER_SECOND_MAX", 20)
    (lab_directory / "lab.py").write_text(LAB)
    student = write_program(
        """
        from kubesim.labs import cri
        for _ in range(30): cri.Client().list_containers(), time.sleep(0.1)
        while True: cri.Client().list_containers()
        """
    )
    [stage] = check_lab(load_lab(str(lab_directory)), student).stages
    assert stage.failure is not None
    assert (stage.failure.rule, stage.failure.location) == ("endless-loop", "main.py:5")
