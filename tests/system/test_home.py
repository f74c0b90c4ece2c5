"""The home directory of kubectl and minikube."""

from pathlib import Path

import pytest

from kubesim.client.kubeconfig.loading import candidates
from kubesim.serve.profiles.kubeconfig import target
from kubesim.system import home


@pytest.fixture
def windows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """The environment of a Windows user with three different home directories, none of which exists."""
    monkeypatch.setattr(home, "IS_WINDOWS", True)
    return {
        "HOME": str(tmp_path / "home"),
        "HOMEDRIVE": str(tmp_path),
        "HOMEPATH": "/network",
        "USERPROFILE": str(tmp_path / "profile"),
    }


@pytest.mark.parametrize(
    ("existing", "expected"),
    [
        ("home/.kube/config network/.kube/config profile/.kube/config", "home"),
        ("home network/.kube/config profile/.kube/config", "network"),
        ("home network profile/.kube/config", "profile"),
        ("home network profile", "home"),
        ("network profile", "profile"),
        ("network", "network"),
        ("", "home"),
    ],
)
def test_windows_prefers_the_home_with_a_kubeconfig(
    windows: dict[str, str], tmp_path: Path, existing: str, expected: str
) -> None:
    for path in existing.split():
        (tmp_path / path).mkdir(parents=True)
    assert home.home_dir(windows) == tmp_path / expected


def test_kubesim_reads_and_edits_the_kubeconfig_that_kubectl_reads(
    windows: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "network" / ".kube" / "config"
    file.parent.mkdir(parents=True)
    file.touch()
    monkeypatch.delenv("KUBECONFIG", raising=False)
    for name, value in windows.items():
        monkeypatch.setenv(name, value)
    assert candidates(None, windows) == (file,)
    assert target(None) == file


def test_other_systems_use_only_home(tmp_path: Path) -> None:
    (tmp_path / ".kube" / "config").mkdir(parents=True)
    assert home.home_dir({"HOME": "/home/ada", "USERPROFILE": str(tmp_path)}) == Path("/home/ada")
