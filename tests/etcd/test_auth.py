"""Which keys a user may read and write, and the persistence of users and roles."""

import pytest

from kubesim.etcd import Member
from kubesim.etcd.auth import READ, READWRITE, ROOT, WRITE, AuthChangedError, AuthState, Permission, User
from kubesim.etcd.storage import Storage

ROLES = {
    "low": (Permission(READWRITE, b"a", b"c"), Permission(READ, b"x")),
    "high": (Permission(READ, b"c", b"m"), Permission(WRITE, b"s", b"\0")),
}
STATE = AuthState(enabled=True, users={"u": User(roles=("low", "high")), ROOT: User(roles=(ROOT,))}, roles=ROLES)


@pytest.mark.parametrize(
    ("kind", "key", "range_end", "expected"),
    [
        (READ, b"b", b"", True),
        (READ, b"x", b"", True),
        (READ, b"x1", b"", False),
        (READ, b"a", b"m", True),  # Two roles together.
        (READ, b"a", b"n", False),
        (WRITE, b"a", b"d", False),
        (WRITE, b"t", b"\0", True),
        (READ, b"a", b"\0", False),
    ],
)
def test_a_range_is_permitted_if_roles_cover_all_of_it(kind: int, key: bytes, range_end: bytes, expected: bool) -> None:
    assert STATE.permits("u", kind, key, range_end) is expected


def test_root_may_do_everything_and_an_unknown_user_nothing() -> None:
    assert STATE.permits(ROOT, WRITE, b"a", b"\0")
    assert not STATE.permits("stranger", READ, b"a")
    assert AuthState().permits("stranger", WRITE, b"a", b"\0")


async def test_users_survive_a_restart_from_the_log_and_from_a_snapshot(sim, tmp_path) -> None:
    first = Member(sim)
    first.attach_storage(Storage(tmp_path))
    await first.change_auth(AuthState(serial=1, users={"u": User()}))
    with pytest.raises(AuthChangedError):
        await first.change_auth(AuthState(serial=1))
    second = Member(sim)
    second.attach_storage(Storage(tmp_path))
    assert second.machine.auth.users == {"u": User()}
    await second.save()
    third = Member(sim)
    third.attach_storage(Storage(tmp_path))
    assert third.machine.auth.users == {"u": User()}


def test_a_bounded_and_an_unbounded_permission_can_start_at_the_same_key() -> None:
    roles = {"low": (Permission(READ, b"b"), Permission(READ, b"b", b"\0"))}
    state = AuthState(enabled=True, users=STATE.users, roles=roles)
    assert state.permits("u", READ, b"z")
    assert not state.permits("u", READ, b"a")
