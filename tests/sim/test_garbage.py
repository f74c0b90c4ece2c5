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


MANY_RUNS = """
import gc
from kubesim.sim import many_runs, run

async def main():
    return [[] for _ in range(20_000)]

before, collections = gc.get_threshold(), []
with many_runs():
    gc.callbacks.append(lambda phase, _: phase == "start" and collections.append(phase))
    for _ in range(5):
        kept = run(main)
    print(len(collections))
print(gc.get_threshold() == before)
"""


def test_many_runs_have_one_collection_each():
    assert subprocess.check_output([sys.executable, "-c", MANY_RUNS], text=True).split() == ["5", "True"]
