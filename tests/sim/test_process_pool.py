"""Pools of processes."""

import subprocess
import sys
from time import sleep

PROGRAM = """
import os, time
from kubesim.sim.blocking_work import process_pool

def work(_):
    time.sleep(0.2)
    return os.getpid()

if __name__ == "__main__":
    with process_pool(2) as pool:
        print(*set(pool.map(work, range(4))), flush=True)
        time.sleep(1000)
"""
# While the parent reads the first result, the worker fills the pipe with a part of the second.
KILLED_WHILE_SENDING = """
import time
from kubesim.sim.blocking_work import kill_pool, process_pool

class SlowToRead:
    def __reduce__(self):
        return time.sleep, (1,)

if __name__ == "__main__":
    pool = process_pool(1)
    pool.submit(time.sleep, 0.1)
    pool.submit(SlowToRead)
    pool.submit(bytes, 10**7)
    time.sleep(0.6)
    kill_pool(pool)
"""


def is_alive(pid: int) -> bool:
    """Whether the process runs; one that only waits to be reaped does not."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as file:
            return file.read().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError:
        return False


def test_workers_end_when_their_parent_is_killed(tmp_path) -> None:
    script = tmp_path / "parent.py"
    script.write_text(PROGRAM, encoding="utf-8")
    with subprocess.Popen([sys.executable, script], stdout=subprocess.PIPE, text=True) as parent:
        workers = [int(pid) for pid in parent.stdout.readline().split()]
        assert len(workers) in (1, 2)
        parent.kill()
    while any(map(is_alive, workers)):
        sleep(0.01)


def test_a_pool_can_be_killed_while_a_worker_sends_a_result(tmp_path) -> None:
    script = tmp_path / "parent.py"
    script.write_text(KILLED_WHILE_SENDING, encoding="utf-8")
    subprocess.run([sys.executable, script], check=True, timeout=120)
