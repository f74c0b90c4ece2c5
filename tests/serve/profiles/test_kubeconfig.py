"""Editing the user's kubeconfig without changing its other entries."""

import json
import os
import re
from pathlib import Path

import pytest
import yaml

from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import kubeconfig
from kubesim.serve.profiles.kubeconfig import Access, Removal

THEIRS = """\
apiVersion: v1
kind: Config
preferences: {colors: true}
current-context: work
clusters:
- name: work
  cluster:
    insecure-skip-tls-verify: true
    server: https://work.example:6443
users:
- name: work
  user:
    username: yes
    password: 0123
    exec: {apiVersion: client.authentication.k8s.io/v1, command: login, args: [--until, 2024-01-01T00:00:00Z, 1e3]}
contexts:
- {name: work, context: {cluster: work, user: work}}
unknown: {kept: ~}
"""


def access(name: str = "lesson", *, owner: str = "/profiles/lesson", port: int = 1) -> Access:
    return Access(name, owner, f"https://127.0.0.1:{port}", b"authority", b"certificate", b"key")


def raw(path: Path) -> dict[str, object]:
    """What is in the file, every scalar as its letters."""
    loaded = yaml.load(path.read_text(), Loader=yaml.BaseLoader)
    assert isinstance(loaded, dict)
    return loaded


def test_the_file_is_the_one_that_kubectl_would_change(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The order is --kubeconfig, the first file in $KUBECONFIG, then ~/.kube/config."""
    assert kubeconfig.target(None) == home / ".kube" / "config"
    monkeypatch.setenv("KUBECONFIG", ":/a/first:/b/second")
    assert kubeconfig.target(None) == Path("/a/first")
    assert kubeconfig.target(Path("/given")) == Path("/given")


def test_a_new_file_holds_our_context_and_only_its_owner_reads_it(home: Path) -> None:
    path = home / ".kube" / "config"
    kubeconfig.merge(path, access())
    written = raw(path)
    assert written["current-context"] == "lesson"
    assert written["kind"] == "Config"
    assert path.stat().st_mode & 0o777 == 0o600
    assert sorted(os.listdir(path.parent)) == ["config"]  # Neither a lock nor a half-written file is left.


def test_the_values_of_other_entries_are_preserved_literally(tmp_path: Path) -> None:
    """The password 0123 must not become a number, `yes` a boolean, or a string a date."""
    path = tmp_path / "config"
    path.write_text(THEIRS)
    before = raw(path)
    kubeconfig.merge(path, access())
    merged = raw(path)
    assert "password: 0123\n" in path.read_text()
    for section in ("clusters", "users", "contexts"):
        assert merged[section][:1] == before[section]  # type: ignore[index]
        assert len(merged[section]) == 2  # type: ignore[arg-type]
    assert merged["unknown"] == before["unknown"]
    assert merged["current-context"] == "lesson"
    assert kubeconfig.remove(path, "lesson", "/profiles/lesson") == Removal("", "work")
    assert path.read_text() == THEIRS.replace("current-context: work", "current-context: ''")


def test_starting_again_replaces_our_entries(tmp_path: Path) -> None:
    path = tmp_path / "config"
    kubeconfig.merge(path, access(port=1))
    kubeconfig.merge(path, access(port=2))
    kubeconfig.merge(path, access("other", owner="/profiles/other", port=3))
    servers = [entry["cluster"]["server"] for entry in raw(path)["clusters"]]  # type: ignore[attr-defined]
    assert servers == ["https://127.0.0.1:2", "https://127.0.0.1:3"]


def test_a_foreign_entry_with_the_same_name_is_left_unchanged(tmp_path: Path) -> None:
    """kubesim recognizes its entries by a marker, not by their name."""
    path = tmp_path / "config"
    path.write_text(THEIRS)
    with pytest.raises(
        ServiceError, match='already has "work" among its clusters, which does not belong to this profile'
    ):
        kubeconfig.merge(path, access("work"))
    assert path.read_text() == THEIRS
    assert not kubeconfig.remove(path, "work", "/profiles/work")
    assert path.read_text() == THEIRS


def test_only_the_profile_that_wrote_an_entry_removes_it(tmp_path: Path) -> None:
    path = tmp_path / "config"
    kubeconfig.merge(path, access(owner="/other-home/lesson"))
    assert not kubeconfig.remove(path, "lesson", "/profiles/lesson")
    assert raw(path)["current-context"] == "lesson"


def test_a_current_context_that_is_not_ours_stays(tmp_path: Path) -> None:
    path = tmp_path / "config"
    path.write_text(THEIRS)
    kubeconfig.merge(path, access())
    path.write_text(path.read_text().replace("current-context: lesson", "current-context: work"))
    kubeconfig.remove(path, "lesson", "/profiles/lesson")
    assert raw(path)["current-context"] == "work"


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ("kind: Config\nclusters: ]", "line 2 is not valid YAML"),
        ("- a list", "is not a kubeconfig"),
        ("clusters: {a: b}", "is not a kubeconfig"),
        ("\x00", "is not valid YAML"),
    ],
)
def test_an_invalid_file_is_reported_and_not_overwritten(tmp_path: Path, content: str, words: str) -> None:
    path = tmp_path / "config"
    path.write_text(content)
    with pytest.raises(ServiceError, match=words):
        kubeconfig.check(path, "lesson")
    assert path.read_text() == content


@pytest.mark.parametrize(
    "content", ["", "# nothing\n", "clusters: null\nusers: []\ncontexts: ~\n", '{"kind": "Config"}']
)
def test_an_empty_file_is_treated_like_a_missing_one(tmp_path: Path, content: str) -> None:
    """kubectl writes `clusters: null` into an empty kubeconfig."""
    path = tmp_path / "config"
    path.write_text(content)
    kubeconfig.merge(path, access())
    assert [entry["name"] for entry in raw(path)["contexts"]] == ["lesson"]  # type: ignore[attr-defined]


def test_a_symlink_is_preserved(tmp_path: Path) -> None:
    real, link = tmp_path / "real", tmp_path / "link"
    real.write_text(THEIRS)
    link.symlink_to(real)
    kubeconfig.merge(link, access())
    assert link.is_symlink()
    assert raw(real)["current-context"] == "lesson"


def test_a_directory_at_the_kubeconfig_path_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ServiceError, match="cannot be"):
        kubeconfig.check(tmp_path, "lesson")
    (tmp_path / "file").write_text("")
    with pytest.raises(ServiceError, match="cannot be"):
        kubeconfig.check(tmp_path / "file" / "config", "lesson")


def test_a_lock_of_another_program_is_respected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kubeconfig, "LOCK_TRIES", 1)
    monkeypatch.setattr(kubeconfig, "LOCK_RETRY_SECONDS", 0)
    path = tmp_path / "config"
    (tmp_path / "config.lock").write_text("")
    with pytest.raises(ServiceError, match=r"config\.lock indicates that a program is changing the kubeconfig"):
        kubeconfig.merge(path, access())
    assert (tmp_path / "config.lock").exists()
    assert not path.exists()


def test_the_current_context_falls_back_only_to_a_running_kubesim_cluster(tmp_path: Path) -> None:
    """A repeated command from a lesson must not reach the user's real cluster."""
    path = tmp_path / "config"
    path.write_text(THEIRS)
    for name in ("first", "second", "third"):
        kubeconfig.merge(path, access(name, owner=f"/{name}"))
    running = {"work": "/work", "first": "/first", "second": "/second"}
    assert kubeconfig.remove(path, "third", "/third", running) == Removal("second", "")
    assert kubeconfig.remove(path, "first", "/first", running) == Removal("second", "")
    assert kubeconfig.remove(path, "second", "/second", running) == Removal("", "work")
    assert raw(path)["current-context"] == ""


def test_kubectl_does_not_fall_back_to_the_context_of_another_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """kubectl uses the first current-context among all files in $KUBECONFIG."""
    path, work = tmp_path / "config", tmp_path / "work"
    work.write_text(THEIRS)
    monkeypatch.setenv("KUBECONFIG", f"{path}{os.pathsep}{work}")
    kubeconfig.merge(path, access())
    assert kubeconfig.remove(path, "lesson", "/profiles/lesson") == Removal("", "")
    assert (raw(path)["current-context"], raw(path)["contexts"]) == ("lesson", [])
    assert work.read_text() == THEIRS


NOTED = "# für die Arbeit\n" + THEIRS.replace("6443\n", "6443  # by VPN\n\n# who\n") + "# the end"
DATA = yaml.load(THEIRS, Loader=yaml.BaseLoader)
NOTATIONS = {
    "comments": NOTED,
    "windows": NOTED.replace("\n", "\r\n"),
    "byte-order mark": "\ufeff" + NOTED,
    "indented": re.sub(r"(?m)^(?=[- ])", "    ", NOTED),
    "no last line break": THEIRS.removesuffix("\nunknown: {kept: ~}\n"),
    "a text of lines": THEIRS.replace("contexts:", "    note: |\n      two\n      lines\ncontexts:"),
    "json": json.dumps(DATA),
    "json in lines": json.dumps(DATA, indent=4),
}


@pytest.mark.parametrize("order", ["ab", "ba"])
@pytest.mark.parametrize("notation", NOTATIONS)
def test_removing_our_clusters_restores_the_original_file(tmp_path: Path, notation: str, order: str) -> None:
    """Comments, formatting and file mode are preserved. Only the current context is cleared."""
    path, content = tmp_path / "config", NOTATIONS[notation].encode()
    path.write_bytes(content)
    path.chmod(0o640)
    for port, name in enumerate("aabb"):
        kubeconfig.merge(path, access(name, port=port))
    assert (json.loads if "json" in notation else yaml.safe_load)(path.read_text())["current-context"] == "b"
    for name in order:
        kubeconfig.remove(path, name, "/profiles/lesson")
    restored = re.sub(
        rb"""(current-context"?: )(''|"")""", rb'\1"work"' if "json" in notation else rb"\1work", path.read_bytes()
    )
    assert restored != path.read_bytes()
    assert (restored, path.stat().st_mode & 0o777) == (content, 0o640)


def test_a_file_that_cannot_be_edited_in_place_keeps_its_meaning(tmp_path: Path) -> None:
    """A YAML alias refers to a value elsewhere in the file, so every edit is verified by reading it back."""
    path = tmp_path / "config"
    path.write_text("x: &x {token: '01'}\nusers:\n- name: work\n  user: *x\n")
    kubeconfig.merge(path, access())
    theirs, ours = yaml.safe_load(path.read_text())["users"]
    assert (theirs, ours["name"]) == ({"name": "work", "user": {"token": "01"}}, "lesson")


def write_unquoted(path: Path, *names: str) -> str:
    """Adds profiles whose names lack their quotes, and returns the correct text."""
    path.write_text(NOTED)
    for name in names:
        kubeconfig.merge(path, access(name))
    correct = path.read_text()
    path.write_text(re.sub(f"'({'|'.join(names)})'", r"\1", correct))
    assert f"name: {names[0]}\n" in path.read_text()
    return correct


@pytest.mark.parametrize("name", ["n", "09", "1e3"])
def test_starting_again_quotes_the_names_of_all_our_entries(tmp_path: Path, name: str) -> None:
    path = tmp_path / "config"
    correct = write_unquoted(path, "y", name)
    kubeconfig.merge(path, access(name))
    assert path.read_text() == correct


def test_removing_a_profile_with_an_unquoted_name_restores_the_original_file(tmp_path: Path) -> None:
    path = tmp_path / "config"
    write_unquoted(path, "n")
    assert kubeconfig.remove(path, "n", "/profiles/lesson") == Removal("", "work")
    assert path.read_text() == NOTED.replace("current-context: work", "current-context: ''")


def test_a_removed_context_that_stays_current_is_quoted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path, work = tmp_path / "config", tmp_path / "work"
    work.write_text(THEIRS)
    monkeypatch.setenv("KUBECONFIG", f"{path}{os.pathsep}{work}")
    write_unquoted(path, "09")
    kubeconfig.remove(path, "09", "/profiles/lesson")
    assert path.read_text() == NOTED.replace("current-context: work", "current-context: '09'")


def test_an_unquoted_name_of_a_foreign_entry_is_left_unchanged(tmp_path: Path) -> None:
    path = tmp_path / "config"
    path.write_text("users:\n- name: y\n")
    kubeconfig.merge(path, access("n"))
    assert path.read_text().startswith("users:\n- name: y\n- name: 'n'\n")


def test_a_file_that_is_rewritten_keeps_the_types_that_kubectl_reads(tmp_path: Path) -> None:
    path = tmp_path / "config"
    path.write_text("x: &x work\nz: [y, 1e3, 2001-01-01, '09', 12:30]\ncurrent-context: *x\n")
    kubeconfig.merge(path, access("n"))
    assert "z: [y, 1e3, 2001-01-01, '09', '12:30']\ncurrent-context: 'n'\n" in path.read_text()


def test_a_file_that_powershell_has_written_as_utf_16_is_converted(tmp_path: Path) -> None:
    path = tmp_path / "config"
    path.write_text(THEIRS, encoding="utf-16")
    kubeconfig.merge(path, access())
    assert [user["name"] for user in yaml.safe_load(path.read_text())["users"]] == ["work", "lesson"]


def test_a_device_is_not_accepted_as_a_kubeconfig(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "access", lambda *_: True)  # As for root.
    with pytest.raises(ServiceError, match="cannot be written"):
        kubeconfig.check(Path(os.devnull), "lesson")
