"""A power failure keeps only what was synced. That must include every acknowledged write of a user."""

import asyncio
import errno
import os
import ssl
import stat
import threading
from base64 import b64encode
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import aiohttp
import pytest

from kubesim.api.errors import InternalError
from kubesim.api.resources import CONFIG_MAPS
from kubesim.api.session import ERROR, STDOUT, session_pair
from kubesim.api.wire import Request
from kubesim.etcd import Member
from kubesim.etcd.messages import PutRequest, RangeRequest
from kubesim.etcd.storage import Storage
from kubesim.serve.checkpoint.reading import read_checkpoint
from kubesim.serve.daemon.durability import Durability
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import next_turn
from tests.serve.daemon.service import serve


class Disk:
    """Remembers the size of each file and the entries of each directory at their last sync."""

    def __init__(self) -> None:
        self.sizes: dict[int, int] = {}
        self.names: dict[int, list[str]] = {}
        self.log_syncs: list[threading.Thread] = []

    def fsync(self, descriptor: int) -> None:
        status = os.fstat(descriptor)
        if stat.S_ISDIR(status.st_mode):
            self.names[status.st_ino] = os.listdir(descriptor)
        else:
            self.sizes[status.st_ino] = status.st_size

    def fdatasync(self, descriptor: int) -> None:
        self.log_syncs.append(threading.current_thread())
        self.fsync(descriptor)

    def copy_synced(self, source: Path, target: Path) -> None:
        target.mkdir()
        for path in source.iterdir():
            if path.name not in self.names.get(source.stat().st_ino, ()):
                continue
            if path.is_dir():
                self.copy_synced(path, target / path.name)
            else:
                (target / path.name).write_bytes(path.read_bytes()[: self.sizes.get(path.stat().st_ino, 0)])


@pytest.fixture
def disk(monkeypatch: pytest.MonkeyPatch) -> Disk:
    disk = Disk()
    monkeypatch.setattr(os, "fsync", disk.fsync)
    monkeypatch.setattr(os, "fdatasync", disk.fdatasync, raising=False)
    return disk


async def post(running, url, body, **options):
    running.cluster.sim.loop.pace(1.0)
    async with aiohttp.ClientSession() as session, session.post(url, json=body, **options) as response:
        assert response.ok


def tls_of(profile):
    files = certificates.files_of(profile.folder)
    context = ssl.create_default_context(cafile=files.authority)
    context.load_cert_chain(files.admin, files.admin_key)
    return context


async def over_https(running, profile):
    url = f"https://127.0.0.1:{profile.settings().port}/api/v1/namespaces/default/configmaps"
    await post(running, url, {"metadata": {"name": "mine"}}, ssl=tls_of(profile))
    return b"/registry/configmaps/default/mine"


async def over_etcd(running, profile):
    await post(running, f"http://127.0.0.1:{profile.settings().etcd_port}/v3/kv/put", {"key": b64encode(b"a").decode()})
    return b"a"


async def in_the_terminal(running, _):
    answer = await running.ask("POST terminal", keys="kubectl create configmap mine\r")
    while "created" not in answer["text"]:
        await running.cluster.run_for(0.01)
        answer = await running.ask("POST terminal")
    return b"/registry/configmaps/default/mine"


async def with_a_command(running, _):
    await running.ask("POST nodes", name="mine")
    return b"/registry/minions/mine"


async def keys_of(running):
    return {kv.key for kv in running.cluster.etcd.store.range(RangeRequest(b"\0", b"\0")).kvs}


def power_failure_after(write, disk: Disk, directory: Path, settings: Settings):
    """The result of `write`, and the profile that a power failure right after it leaves."""
    profile = Profile(directory / "before", "mine")
    profile.save(settings)

    async def work(running):
        await running.cluster.run_for(1)
        result = await write(running, profile)
        disk.copy_synced(profile.home, directory / "after")
        return result

    return serve(profile, work), Profile(directory / "after", "mine")


@pytest.mark.parametrize("members", [1, 3])
@pytest.mark.parametrize("write", [over_https, over_etcd, in_the_terminal, with_a_command])
def test_a_users_write_and_the_keys_survive(write, members: int, disk: Disk, tmp_path: Path, unused_ports: int) -> None:
    settings = Settings(nodes=("node-1",), etcd_members=members, etcd_port=unused_ports if write is over_etcd else 0)
    key, after = power_failure_after(write, disk, tmp_path, settings)
    for name in ("ca.key", "admin.crt", "profile.json"):
        assert (after.folder / name).read_bytes() == (tmp_path / "before" / "mine" / name).read_bytes()
    assert key in serve(after, keys_of)


def test_a_saved_file_and_a_loaded_image_survive(disk: Disk, tmp_path: Path) -> None:
    async def write(running, profile):
        await running.ask("POST images", name="loaded:1")
        assert "loaded:1" in str(read_checkpoint(profile))
        await running.ask("POST terminal/write", path="mine.yaml", text="saved")

    _, after = power_failure_after(write, disk, tmp_path, Settings(nodes=("node-1",)))
    assert serve(after, lambda running: running.type("cat mine.yaml")) == "saved"


@pytest.mark.parametrize("path", ["kubesim/v1/nodes/node-1/ssh", "api/v1/namespaces/default/pods/mine/exec"])
def test_what_a_session_has_written_survives(path: str, disk: Disk, tmp_path: Path) -> None:
    volume = {"name": "host", "hostPath": {"path": "/data"}}
    container = {"name": "a", "image": "nginx", "volumeMounts": [{"name": "host", "mountPath": "/data"}]}
    pod = {"metadata": {"name": "mine"}, "spec": {"containers": [container], "volumes": [volume]}}

    async def write(running, profile):
        server = f"https://127.0.0.1:{profile.settings().port}"
        await post(running, f"{server}/api/v1/namespaces/default/pods", pod, ssl=tls_of(profile))
        running.cluster.sim.loop.virtual()
        await running.cluster.run_for(30)
        await running.cluster.etcd.put(PutRequest(b"mine", b""))  # As etcdctl in the session would.
        running.cluster.sim.loop.pace(1.0)
        query = {"command": ["sh", "-c", "echo saved > /data/mine"], "stdout": "1"}
        options = {"params": query, "protocols": ["v5.channel.k8s.io"], "ssl": tls_of(profile)}
        async with aiohttp.ClientSession() as session, session.ws_connect(f"{server}/{path}", **options) as socket:
            assert b"Success" in [message.data async for message in socket][-1]

    async def read(running):
        return b"mine" in await keys_of(running), await running.type("kubesim ssh node-1 cat /data/mine")

    _, after = power_failure_after(write, disk, tmp_path, Settings(nodes=("node-1",)))
    assert serve(after, read) == (True, "saved")


@pytest.mark.parametrize(
    ("settings", "survives"),
    [(Settings(nodes=(), durability="crash"), True), (Settings(nodes=()).with_options({"durability": "crash"}), False)],
)
def test_only_an_explicit_crash_disables_the_sync(
    settings: Settings, survives: bool, disk: Disk, tmp_path: Path
) -> None:
    """Older releases stored "crash" as their default."""
    key, after = power_failure_after(over_https, disk, tmp_path, settings)
    assert (after.has_state() and key in serve(after, keys_of)) == survives


def test_steps_and_polls_are_not_synced(disk: Disk, profile: Profile) -> None:
    async def work(running):
        await running.ask("POST terminal")
        await running.cluster.run_for(1)
        seen = await running.ask("POST terminal")
        disk.log_syncs.clear()
        await running.ask("POST pause")
        await running.ask("POST step", seconds=60)
        await running.ask("GET status")
        await running.ask("POST terminal", shell=seen["shell"], after=seen["next"])
        return len(disk.log_syncs)

    profile.save(Settings(nodes=("node-1",)))
    assert serve(profile, work) == 0


def started(sim, folder: Path) -> tuple[Member, Durability]:
    storage = Storage(folder / "etcd")
    member = Member(sim)
    member.attach_storage(storage)
    return member, Durability(storage)


async def test_concurrent_writes_share_a_sync_in_a_thread_and_take_no_virtual_time(sim, disk, tmp_path: Path) -> None:
    member, durability = started(sim, tmp_path)

    async def write(key: bytes) -> None:
        await member.put(PutRequest(key, b""))
        await durability.sync()

    sim.loop.pause()
    await asyncio.gather(*(write(b"%d" % number) for number in range(20)))
    sim.loop.virtual()
    assert (len(disk.log_syncs), sim.clock.now()) == (1, 0)
    assert threading.current_thread() not in disk.log_syncs
    await member.end()


async def test_a_write_survives_while_a_snapshot_is_being_written(sim, disk: Disk, tmp_path: Path) -> None:
    member, durability = started(sim, tmp_path / "before")
    for number in range(2000):
        await member.put(PutRequest(b"%d" % number, b""))
    saving = asyncio.ensure_future(member.save())
    await next_turn()
    await member.put(PutRequest(b"mine", b""))
    await durability.sync()
    assert not saving.done()
    disk.copy_synced(tmp_path / "before", tmp_path / "after")
    assert Storage(tmp_path / "after" / "etcd").logged == 2001
    await saving
    await member.end()


async def test_a_write_that_cannot_be_synced_is_never_acknowledged(sim, tmp_path: Path, monkeypatch) -> None:
    """A second fsync can succeed although the data is lost."""
    member, durability = started(sim, tmp_path)
    monkeypatch.setattr(os, "fdatasync", Mock(side_effect=[OSError(errno.EIO, "I/O error"), None]), raising=False)
    for _ in range(2):
        with pytest.raises(InternalError, match="cannot be synced to disk"):
            await durability.send(AsyncMock(), Request("create", CONFIG_MAPS))
    await member.end()


async def test_a_session_that_cannot_be_synced_shows_its_output_and_fails(sim, tmp_path: Path, monkeypatch) -> None:
    member, durability = started(sim, tmp_path)
    monkeypatch.setattr(os, "fdatasync", Mock(side_effect=OSError(errno.EIO, "I/O error")), raising=False)
    client, program = session_pair()
    client = durability.wrap_session(client)
    program.send(STDOUT, b"OK")
    program.send(ERROR, b'{"status": "Success"}')
    assert await client.receive() == (STDOUT, b"OK")
    assert b"cannot be synced to disk" in (await client.receive()).data
    await member.end()
