"""The commands that start a cluster, on a full disk."""

import os

import pytest

from kubesim.cli.cluster.minikube_env import programs
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import daemon, kubeconfig
from tests.serve.daemon.test_full_disk import no_space


def test_minikube_env_writes_only_the_scripts_that_differ(tmp_path, monkeypatch):
    programs.write_programs(tmp_path, "python")
    monkeypatch.setattr(programs, "write_atomically", no_space)
    programs.write_programs(tmp_path, "python")
    with pytest.raises(ServiceError, match="cannot be written"):
        programs.write_programs(tmp_path, "another-python")


def test_start_says_whether_the_cluster_runs(call, tmp_path, monkeypatch):
    def launch(_profile, lock, prepare, _progress, port):
        prepare()
        os.close(lock)
        return {"port": port, "nodes": 1, "found": []}

    def start(port):
        options = ("--data-dir", str(tmp_path / "profiles"), "--kubeconfig", str(tmp_path / "config"))
        return call("start", "-p", "kubesim", "--port", port, *options)

    monkeypatch.setattr(daemon, "launch", launch)
    monkeypatch.setattr("kubesim.cli.cluster.start.check_port", lambda _port: None)
    start("4000")
    monkeypatch.setattr(kubeconfig, "write_atomically", no_space)
    assert start("4000").code == 0
    assert '"kubesim" is running, but kubectl may not reach it' in start("4001").err
    monkeypatch.setattr("kubesim.serve.profiles.profile.write_atomically", no_space)
    outcome = start("4000")
    assert (outcome.code, "the disk is full" in outcome.err) == (2, True)
