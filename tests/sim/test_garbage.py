"""The garbage of finished runs is freed. Each case has its own process, because the tests collect rarely as a whole."""

import subprocess
import sys

import pytest

RUNS = 40
PROGRAM = """
import gc, weakref
from kubesim.sim import run

class Cluster:
    def __init__(self):
        self.cycle = self
        self.history = [float(each) for each in range(100_000)]

async def main():
    return weakref.ref(Cluster())

gc.{switch}()
clusters = [run(main) for _ in range({runs})]
print(sum(each() is not None for each in clusters))
"""


@pytest.mark.parametrize(
    ("switch", "kept_max"), [("enable", 1), ("disable", RUNS / 4)], ids=["in a program", "in the command line"]
)
def test_a_process_does_not_keep_all_finished_runs(switch, kept_max):
    program = PROGRAM.format(switch=switch, runs=RUNS)
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert int(result.stdout) <= kept_max
