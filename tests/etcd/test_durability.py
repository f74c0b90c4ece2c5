"""An acknowledged write survives `kill -9` at any moment, and a full disk."""

import signal
import subprocess
import sys
import time
from pathlib import Path
from random import Random

import pytest

from kubesim.etcd import Member
from kubesim.etcd.storage import Storage
from kubesim.sim import Simulation
from tests.seeding import SEED, scaled

KILLS = scaled(5)
PROGRAM = Path(__file__).parent / "write_until_killed.py"


@pytest.mark.property
@pytest.mark.parametrize("fills_up", [False, True])
async def test_no_acknowledged_write_is_lost(sim: Simulation, tmp_path: Path, fills_up: bool) -> None:
    random, acknowledged, was_full = Random(7 + SEED), dict[str, tuple[int, int]](), 0
    for number in range(KILLS):
        limit = [str(random.randrange(100_000, 400_000) if number else 10_000)] if fills_up else []
        lines = written_until_killed(tmp_path, number, limit, random.uniform(0.0, 0.3))
        was_full += "full" in lines
        for key, count, revision in (line.split() for line in lines if line != "full"):
            acknowledged[key] = (int(count), int(revision))
        storage = Storage(tmp_path)
        member = Member(sim)
        member.attach_storage(storage)
        await member.end()
        stored = {kv.key.decode(): kv for kv in member.store.current_kvs()}
        for key, (count, revision) in acknowledged.items():
            assert stored[key].mod_revision >= revision
            if stored[key].mod_revision == revision:
                assert stored[key].value == f"{count}".encode() * 100
    assert len(acknowledged) > KILLS
    assert bool(was_full) is fills_up


def written_until_killed(folder: Path, number: int, limit: list[str], seconds: float) -> list[str]:
    """What one life acknowledged; it is killed so many seconds after its first word."""
    command = [sys.executable, str(PROGRAM), str(folder), str(number), *limit]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        first = process.stdout.readline()
        # However slow the machine is, each process writes twice, and the first one fills its disk.
        while first.count("\n") < 2 or (limit and number == 0 and not first.endswith("full\n")):
            first += next(process.stdout)
        time.sleep(seconds)
        process.send_signal(signal.SIGKILL)
        lines = (first + process.stdout.read()).split("\n")
    return lines[:-1]  # The last one was not finished, or is empty.
