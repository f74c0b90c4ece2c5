"""Skipping idle time on a bare loop."""

import asyncio

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.sim import run


async def repeat(period, runs, is_idle=None):
    loop = asyncio.get_running_loop()
    while True:
        await loop.sleep_period(period, is_idle)
        runs.append((loop.time(), asyncio.current_task().get_name()))


@given(
    periods=st.lists(st.sampled_from([2, 5, 10, 10.25, 15, 20, 60]), min_size=1, max_size=6), wake=st.integers(1, 900)
)
def test_after_a_skip_periodic_jobs_run_at_the_same_times_and_in_the_same_order(periods, wake):
    async def main(*, skips):
        loop = asyncio.get_running_loop()
        loop.skips_idle_time = skips
        runs = []
        jobs = [loop.create_task(repeat(period, runs), name=str(number)) for number, period in enumerate(periods)]
        await asyncio.sleep(wake)
        runs.append((loop.time(), "main"))
        await asyncio.sleep(40)
        for job in jobs:
            job.cancel()
        return [each for each in runs if each[0] >= wake - 15], len(runs)

    last_runs, count = run(lambda: main(skips=True))
    expected, full_count = run(lambda: main(skips=False))
    assert last_runs == expected
    assert count < full_count or wake < 200


def test_a_job_that_is_not_idle_runs_every_time():
    async def main():
        runs = []
        busy = asyncio.create_task(repeat(100, runs, lambda: False), name="busy")
        idle = asyncio.create_task(repeat(1, runs), name="idle")
        await asyncio.sleep(1001)
        busy.cancel()
        idle.cancel()
        return [name for _, name in runs]

    names = run(main)
    assert names.count("busy") == 10
    assert names.count("idle") < 200


@pytest.mark.parametrize(("deadline", "first_run"), [(1, 60), (599, 600), (600, 600), (601, 630)])
def test_checks_are_skipped_up_to_the_first_one_that_finds_its_deadline(deadline, first_run):
    async def main():
        loop = asyncio.get_running_loop()
        runs = []

        def check():
            runs.append(loop.time())
            loop.call_deadline_check(loop.now_ns + 30 * 10**9, 30 * 10**9, check, lambda: deadline * 10**9)

        check()
        await asyncio.sleep(700)
        return runs

    assert run(main) == [0, 30, *range(first_run, 700, 30)]  # The first check ends the quiet period.


def test_a_step_skips_but_a_set_speed_does_not():
    async def main():
        loop = asyncio.get_running_loop()
        job = asyncio.create_task(repeat(5, []))
        loop.pace(10_000, work_takes_time=False)
        await asyncio.sleep(200)
        assert loop.idle.skips == []
        loop.pause()
        loop.step(10**15)
        await asyncio.sleep(10**6)
        assert len(loop.idle.skips) == 1
        job.cancel()
        loop.virtual()

    run(main)
