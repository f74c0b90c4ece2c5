"""Fakes of the programs that control nodes."""

import json
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

STAND_IN = Path(__file__).parent / "programs" / "stand_in.py"


def install_stand_ins(folder: Path) -> Path:
    """Installs fake `minikube` and `docker` programs in a directory. Returns the file in which they log their calls."""
    folder.mkdir(parents=True, exist_ok=True)
    for program in ("minikube", "docker"):
        path = folder / program
        path.write_text(f'#!/bin/sh\nexec {sys.executable} {STAND_IN} {program} "$@"\n')
        path.chmod(0o755)
    return folder / "log"


@pytest.fixture
def stand_ins(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[], list[str]]:
    """Adds the fake programs to $PATH. The result returns their calls."""
    log = install_stand_ins(tmp_path / "bin")
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:/usr/bin:/bin")
    monkeypatch.setenv("STAND_IN_LOG", str(log))
    monkeypatch.delenv("STAND_IN_PROFILE", raising=False)
    monkeypatch.delenv("KIND_EXPERIMENTAL_PROVIDER", raising=False)
    return lambda: log.read_text().splitlines() if log.exists() else []


@pytest.fixture
def minikube(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], None]:
    """`minikube(driver)` writes the profile `minikube` as minikube does with that driver."""
    monkeypatch.setenv("MINIKUBE_HOME", str(tmp_path))
    monkeypatch.delenv("MINIKUBE_ROOTLESS", raising=False)

    def make(driver: str) -> None:
        folder = tmp_path / ".minikube" / "profiles" / "minikube"
        folder.mkdir(parents=True)
        (folder / "config.json").write_text(json.dumps({"Name": "minikube", "Driver": driver}))

    return make
