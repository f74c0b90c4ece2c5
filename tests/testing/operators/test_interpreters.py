"""A Python operator runs in kubesim's interpreter, and kubesim says so where that matters."""

import sys
from pathlib import Path

import pytest

from kubesim.cluster import SimCluster
from kubesim.testing import simulate
from kubesim.testing.operators.hosting.interpreters import other_interpreter
from kubesim.testing.test_run.errors import MistakeError


@pytest.fixture(autouse=True)
def _with_another_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path / "system"))
    Path("other/bin").mkdir(parents=True)
    Path("system").mkdir()
    Path("other/pyvenv.cfg").touch()
    Path("other/bin/python").symlink_to(sys.executable)
    scripts = {
        "system/python": "",
        "system/kopf": f"#!{tmp_path}/other/bin/python\n",
        "own.py": f"#!{sys.executable}\n",
        "any.py": "#!/usr/bin/env python3\n",
        "old.py": "#!/usr/bin/env python3.8\n",
        "plain.py": "",
    }
    for name, text in scripts.items():
        Path(name).write_text(text)
        Path(name).chmod(0o755)


async def wait(cluster: SimCluster) -> None:
    await cluster.run_for(60)


def test_only_an_interpreter_outside_of_kubesims_environment_is_reported(tmp_path: Path) -> None:
    same = (sys.executable, "python", "python3", "own.py", "./any.py", "plain.py")
    assert [other_interpreter(name) for name in same] == [""] * len(same)
    for name in ("other/bin/python", "missing/bin/python", "system/python", "python3.8"):
        assert other_interpreter(name) == name
    assert other_interpreter("old.py") == "python3.8"
    assert other_interpreter("kopf") == f"{tmp_path}/other/bin/python"


def test_an_activated_environment_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "other/bin")
    assert other_interpreter("python") == "other/bin/python"


@pytest.mark.parametrize(
    "source", ["import missing", "import threading\nthreading.Thread(target=lambda: __import__('missing')).start()"]
)
def test_a_missing_dependency_is_no_finding(source: str, capsys: pytest.CaptureFixture[str]) -> None:
    Path("mine.py").write_text(source)
    with pytest.raises(MistakeError, match=r"No module named 'missing' \(.*mine.py:\d\)\nA Python operator runs in"):
        simulate(operator="other/bin/python mine.py")(wait)()
    assert capsys.readouterr().out.startswith("other/bin/python is not used: ")
