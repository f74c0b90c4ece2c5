"""Reading the time."""

import asyncio
from datetime import UTC, datetime

import pytest

from kubesim.sim import Simulation, parse_timestamp
from kubesim.sim.clock import format_seconds, parse_timestamp_ns, wall_now, wall_seconds


async def test_a_virtual_run_begins_at_a_fixed_date(sim: Simulation) -> None:
    assert sim.clock.timestamp() == "2024-01-13T09:00:00Z"
    assert sim.clock.micro_timestamp() == "2024-01-13T09:00:00.000000Z"
    assert (sim.clock.now(), sim.clock.now_ns()) == (0, 0)


async def test_dates_are_truncated_not_rounded(sim: Simulation) -> None:
    """metav1.Time has whole seconds and metav1.MicroTime has microseconds. Go truncates both."""
    await asyncio.sleep(61.999_999_9)
    assert sim.clock.timestamp() == "2024-01-13T09:01:01Z"
    assert sim.clock.micro_timestamp() == "2024-01-13T09:01:01.999999Z"
    await asyncio.sleep(0.000_000_1)
    assert sim.clock.timestamp() == "2024-01-13T09:01:02Z"


async def test_the_age_of_a_timestamp_is_computed(sim: Simulation) -> None:
    await asyncio.sleep(100.5)
    assert sim.clock.since("2024-01-13T09:00:00Z") == 100.5
    assert sim.clock.since("2024-01-13T10:01:40.500000+01:00") == 0
    assert sim.clock.since("2024-01-13T09:02:00Z") == -19.5


async def test_clock_skew_changes_dates_but_not_timers(sim: Simulation) -> None:
    await asyncio.sleep(10)
    ahead, behind = sim.clock.of_a_machine(), sim.clock.of_a_machine()
    ahead.set_skew(90)
    behind.set_skew(-0.5)
    assert ahead.timestamp() == "2024-01-13T09:01:40Z"
    assert behind.micro_timestamp() == "2024-01-13T09:00:09.500000Z"
    assert ahead.now() == sim.clock.now() == 10
    assert sim.clock.since(ahead.timestamp()) == -90


async def test_a_cluster_may_begin_at_another_date() -> None:
    sim = Simulation(epoch=datetime(2026, 11, 22, 1, 2, 3, tzinfo=UTC))
    assert sim.clock.timestamp() == "2026-11-22T01:02:03Z"


@pytest.mark.parametrize("text", ["", "yesterday", "2024-01-13", "2024-01-13T09:00:00"])
def test_an_invalid_date_is_an_error(text: str) -> None:
    """RFC 3339 requires a time zone."""
    with pytest.raises(ValueError):
        parse_timestamp_ns(text)


def test_dates_are_read_to_the_microsecond() -> None:
    assert parse_timestamp("1970-01-01T00:00:01Z") == 1
    assert parse_timestamp_ns("2024-01-13T09:00:00.000001Z") == 1_705_136_400_000_001_000
    assert parse_timestamp_ns("1969-12-31T23:59:59.500000Z") == -500_000_000


def test_the_wall_clock_is_in_utc_and_monotonic() -> None:
    assert wall_now().tzinfo is UTC
    assert wall_seconds() <= wall_seconds()


def test_a_year_has_four_digits() -> None:
    """Go clients send the zero time, which is in the year 1, in protobuf."""
    assert format_seconds(-62_135_596_798) == "0001-01-01T00:00:02Z"
