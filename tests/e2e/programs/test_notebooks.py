"""The example notebooks, cell by cell in a real kernel."""

import json
import sys
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.full("programs")]

FOLDER = Path(__file__).parents[3] / "examples" / "notebooks"
SHOWN = {
    "node-failure": ("Six again, 35", "<iframe"),
    "capacity-planning": ("{'300m': 3, '500m': 4, '700m': 7}", "image/png"),
    "scheduler-plugin": ("web    2/6", "<iframe"),
}


@pytest.mark.parametrize("name", sorted(path.stem for path in FOLDER.glob("*.ipynb")))
def test_a_notebook_shows_what_its_text_says(name: str, tmp_path: Path) -> None:
    copy = tmp_path / f"{name}.ipynb"
    copy.write_bytes((FOLDER / copy.name).read_bytes())
    done = Served(tmp_path).try_(
        str(Path(sys.executable).with_name("jupyter-execute")), "--inplace", str(copy), seconds=500
    )
    assert done.code == 0, done.output
    shown = str([cell.get("outputs") for cell in json.loads(copy.read_text())["cells"]])
    assert [text for text in SHOWN[name] if text not in shown] == []
