"""All randomness comes from one seed."""

import subprocess
import sys
from uuid import UUID

from hypothesis import given
from hypothesis import strategies as st

from kubesim.sim import Chance
from kubesim.sim.chance import NAME_ALPHABET


@given(st.integers(0, 2**32))
def test_a_uid_is_a_random_uuid_of_version_4(seed: int) -> None:
    text = Chance(seed).uid()
    uid = UUID(text)
    assert str(uid) == text
    assert (uid.version, uid.variant) == (4, "specified in RFC 4122")


def test_uids_differ() -> None:
    chance = Chance(1)
    assert len({chance.uid() for _ in range(10_000)}) == 10_000


def test_name_suffixes_use_kubernetes_alphabet() -> None:
    """The alphabet has no vowels and no 0, 1 or 3, so that suffixes do not form words."""
    chance = Chance(1)
    suffixes = [chance.name_suffix() for _ in range(2000)]
    assert {len(suffix) for suffix in suffixes} == {5}
    assert set("".join(suffixes)) == set(NAME_ALPHABET)
    assert not set(NAME_ALPHABET) & set("aeiou013")
    assert len(chance.name_suffix(10)) == 10


def test_random_streams_are_independent() -> None:
    quiet, busy = Chance(7), Chance(7)
    for _ in range(100):
        busy.stream("scheduler").random()
    assert busy.name_suffix() == quiet.name_suffix()
    assert busy.uid() == quiet.uid()
    assert busy.stream("network").random() == quiet.stream("network").random()


def test_a_stream_is_the_same_object_at_every_call() -> None:
    chance = Chance(7)
    assert chance.stream("a") is chance.stream("a")
    assert [chance.stream("a").random() for _ in range(3)] != [chance.stream("b").random() for _ in range(3)]


def test_different_seeds_give_unrelated_streams() -> None:
    assert len({Chance(seed).uid() for seed in range(100)}) == 100


def test_the_same_seed_gives_the_same_values_in_another_process() -> None:
    """Streams are derived with SHA-256, because Python's hash() differs between processes."""
    code = "from kubesim.sim import Chance; c = Chance(7); print(c.uid(), c.name_suffix(), c.stream('x').random())"
    outputs = {
        subprocess.run(
            [sys.executable, "-c", code], env={"PYTHONHASHSEED": hash_seed}, capture_output=True, check=True
        ).stdout
        for hash_seed in ("1", "2")
    }
    chance = Chance(7)
    assert outputs == {f"{chance.uid()} {chance.name_suffix()} {chance.stream('x').random()}\n".encode()}
