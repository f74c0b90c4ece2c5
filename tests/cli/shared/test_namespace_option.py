"""Without -n, commands use the namespace of kubectl's context."""

from pathlib import Path

import click
import pytest

from kubesim.cli.shared.namespace_option import KUBECTL_CONFIG, context_namespace
from kubesim.serve.profiles.profile import Profile

CLUSTER = "clusters: [{{name: c, cluster: {{extensions: [{{name: kubesim.dev, extension: {{profile: '{}'}}}}]}}}}]\n"
CONTEXT = "current-context: x\ncontexts: [{name: x, context: {cluster: c, namespace: shop}}]\n"


def namespace_of(home: Path, profile: str) -> str:
    with click.Context(click.Command("why")):
        return context_namespace(home, profile)


@pytest.mark.parametrize("file", ["config", f"lab/{KUBECTL_CONFIG}"])
def test_only_a_context_of_the_same_cluster_counts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, file: str) -> None:
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    folder = Profile(tmp_path, "lab").folder
    folder.mkdir()
    (tmp_path / file).write_text(CLUSTER.format(folder) + CONTEXT)
    assert (namespace_of(tmp_path, "lab"), namespace_of(tmp_path, "other")) == ("shop", "default")
    (tmp_path / file).write_text("{broken")
    assert namespace_of(tmp_path, "lab") == "default"
