"""A cluster whose disk is full."""

import errno
import io
import os

import pytest

from kubesim.serve.control import full_disk
from kubesim.serve.daemon.serve import run_service
from kubesim.serve.daemon.signing import RsaSigner
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Settings
from tests.serve.daemon.service import serve


def no_space(*_, **__):
    raise OSError(errno.EDQUOT, os.strerror(errno.EDQUOT))


def test_status_and_why_name_the_disk_while_it_is_full(profile, monkeypatch):
    async def ask_all(running):
        return [
            (await running.ask("GET status")).get("problem", ""),
            str((await running.ask("POST why", allNamespaces=True))["problems"]),
            (await running.ask("POST why", object="node/node-1"))["summary"]["headline"],
            str(await running.ask("POST why", object="node/node-1", at="0s")),
        ]

    async def fill(running):
        with monkeypatch.context() as patch:
            patch.setattr(full_disk.tempfile, "TemporaryFile", no_space)
            while_full = await ask_all(running)
        return while_full + await ask_all(running)

    profile.save(Settings(nodes=("node-1",)))
    is_named = [f"The disk of {profile.folder} is full" in text for text in serve(profile, fill)]
    assert is_named == [True] * 3 + [False] * 5


def test_a_cluster_that_cannot_store_its_ports_does_not_start(profile, monkeypatch):
    """No command could reach it."""
    profile.save(Settings(nodes=()))
    certificates.ensure(profile.folder)
    monkeypatch.setattr(full_disk.tempfile, "TemporaryFile", no_space)
    monkeypatch.setattr("kubesim.serve.profiles.profile.write_atomically", no_space)
    with pytest.raises(ServiceError, match=r"cannot start: the disk of .* is full"):
        run_service(profile, profile.settings(), lambda _: None, io.StringIO())


def test_the_first_token_is_signed_and_its_key_is_stored_once_there_is_space(tmp_path, monkeypatch):
    signer = RsaSigner(tmp_path / "sa.key")
    with monkeypatch.context() as patch:
        patch.setattr("kubesim.serve.daemon.signing.write_atomically", no_space)
        signature = signer.sign(b"token")
    assert signer.verify(b"token", signature)
    assert RsaSigner(tmp_path / "sa.key").verify(b"token", signature)
