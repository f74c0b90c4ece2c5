"""The parts of `make minikube` that need neither root nor packages."""

import hashlib
import io
import json
import tarfile
from pathlib import Path

import pytest

from tools.minikube import images, packages, prerequisites
from tools.minikube.cache import cached
from tools.minikube.oci import Registry


def test_a_directory_is_built_once_for_each_version_of_its_inputs(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    built = []

    def build(directory: Path) -> None:
        directory.mkdir()
        built.append(directory)

    first = cached("images", ["1.27"], build)
    assert cached("images", ["1.27"], build) == first
    second = cached("images", ["1.28"], build)
    assert built == [first, second]
    assert first != second


def test_an_interrupted_build_starts_again_in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    def interrupted(directory: Path) -> None:
        (directory / "partial").mkdir(parents=True)
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        cached("debian", [], interrupted)
    assert list(cached("debian", [], Path.mkdir).iterdir()) == []


def test_an_image_can_be_pulled_by_following_its_digests(tmp_path):
    def fetch(descriptor: dict) -> bytes:
        content = (tmp_path / "blobs" / descriptor["digest"]).read_bytes()
        assert f"sha256:{hashlib.sha256(content).hexdigest()}" == descriptor["digest"]
        assert len(content) == descriptor["size"]
        return content

    registry = Registry(tmp_path)
    registry.add_image("library/hello:1", [registry.add_layer({"hello": "echo hello"})], {"Cmd": ["/hello"]})

    manifests = tmp_path / "v2/library/hello/manifests"
    by_tag = (manifests / "1").read_bytes()
    assert (manifests / f"sha256:{hashlib.sha256(by_tag).hexdigest()}").read_bytes() == by_tag
    manifest = json.loads(by_tag)
    config = json.loads(fetch(manifest["config"]))
    assert config["config"]["Cmd"] == ["/hello"]
    [layer] = manifest["layers"]
    assert config["rootfs"]["diff_ids"] == [layer["digest"]]
    with tarfile.open(fileobj=io.BytesIO(fetch(layer))) as archive:
        assert archive.extractfile("hello").read() == b"echo hello"


def test_everything_that_is_missing_is_reported_at_once(tmp_path, monkeypatch):
    monkeypatch.setattr("platform.system", lambda: "Linux")
    monkeypatch.setattr("platform.machine", lambda: "x86_64")
    monkeypatch.setattr("os.geteuid", lambda: 1000, raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    problems = prerequisites.problems()
    assert "mmdebstrap is not in PATH: install the Debian package mmdebstrap." in problems
    assert "It needs root: run it with sudo." in problems


def write_programs(directory: Path, *names: str) -> Path:
    directory.mkdir(parents=True, exist_ok=True)
    for name in names:
        (directory / name).write_text("first build")
    return directory


def test_the_images_are_built_again_when_a_program_is_replaced_or_etcd_is_added(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(images, "_build", lambda _debian, _conda, _kubernetes, directory: directory.mkdir())
    conda = write_programs(tmp_path / "conda/bin", "etcd").parent
    kubernetes = write_programs(tmp_path / "kubernetes", *packages.KUBERNETES_PROGRAMS)

    def registry() -> Path:
        return images.registry_directory(tmp_path / "debian", conda, kubernetes)

    first = registry()
    assert registry() == first
    (kubernetes / "kube-scheduler").write_text("a patched build")
    patched = registry()
    write_programs(kubernetes, "etcd")
    assert len({first, patched, registry()}) == 3


def test_the_programs_that_the_given_directory_lacks_are_named(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBERNETES_PROGRAMS", str(tmp_path))
    write_programs(tmp_path, "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl")
    with pytest.raises(SystemExit, match=r"does not contain kube-proxy, kubeadm$"):
        packages.given_kubernetes()
    write_programs(tmp_path, "kube-proxy", "kubeadm")
    assert packages.given_kubernetes() == tmp_path.resolve()
