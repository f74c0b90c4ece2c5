"""A real etcd and ours get the same random requests, and must return the same responses and watch events."""

from contextlib import suppress
from typing import Any

import msgspec
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from kubesim.etcd import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    EtcdError,
    EventType,
    Member,
    PutRequest,
    RangeOptions,
    RangeRequest,
    SortOrder,
    SortTarget,
    TxnRequest,
    WatchRequest,
)
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.etcd.grpc.served_member import MemberGroup, ServedMember
from kubesim.etcd.grpc.server import LOOPBACK, EtcdServer
from kubesim.sim import Simulation
from kubesim.sim.real_time import run_in_wall_time

pytestmark = pytest.mark.e2e

ALL = (b"\0", b"\0")
LEASE = 77
LAST = b"~last"  # The key that ends a run; it sorts behind all others.
REVISIONS = ("revision", "create_revision", "mod_revision", "compact_revision")

KEYS = st.sampled_from([b"a", b"b", b"b1", b"c"])
ENDS = st.sampled_from([b"", b"", b"b", b"c", b"z", b"\0"])
VALUES = st.sampled_from([b"", b"1", b"2"])
BACK = st.sampled_from([0, 0, 0, 1, 2, 3, 5])  # A revision, counted from the start of the run; 0 is the present.
SELDOM = st.sampled_from([False, False, False, False, True])


@st.composite
def ranges(draw: st.DrawFn) -> RangeRequest:
    options = None
    if draw(st.booleans()):
        order, target = draw(st.sampled_from(SortOrder)), draw(st.sampled_from(SortTarget))
        options = RangeOptions(order, target, *(draw(BACK) for _ in range(4)))
    flags = draw(st.booleans()), draw(st.booleans())
    return RangeRequest(draw(KEYS), draw(ENDS), draw(st.integers(0, 3)), draw(BACK), *flags, options=options)


PUTS = st.builds(PutRequest, KEYS, VALUES, st.sampled_from([0, 0, 0, LEASE, LEASE, 78]), st.booleans(), SELDOM, SELDOM)
DELETIONS = st.builds(DeleteRangeRequest, KEYS, ENDS, st.booleans())
NUMBERS = st.sampled_from([CompareTarget.VERSION, CompareTarget.CREATE, CompareTarget.MOD, CompareTarget.LEASE])
COMPARES = st.one_of(
    st.builds(Compare, KEYS, NUMBERS, st.sampled_from(CompareResult), st.integers(0, 3), ENDS),
    st.builds(Compare, KEYS, st.just(CompareTarget.VALUE), st.sampled_from(CompareResult), VALUES, ENDS),
)
PLAIN = st.one_of(ranges(), PUTS, DELETIONS)
# A transaction may not put and delete one key. A real etcd overlooks that for a delete to the end of all keys (and for
# an empty one, which can make it overlook others); ours refuses it.
IN_TXN = st.one_of(ranges(), PUTS, DELETIONS.filter(lambda deletion: deletion.range_end in (b"", b"z")))


def txns(steps: st.SearchStrategy[Any]) -> st.SearchStrategy[TxnRequest]:
    several = st.lists(steps, max_size=3).map(tuple)
    return st.builds(TxnRequest, st.lists(COMPARES, max_size=2).map(tuple), several, several)


OPERATIONS = st.lists(
    st.one_of(PUTS, PLAIN, txns(st.one_of(IN_TXN, txns(IN_TXN))), st.integers(1, 8)), min_size=5, max_size=40
)


@settings(max_examples=100, suppress_health_check=list(HealthCheck))
@given(operations=OPERATIONS)
def test_a_real_etcd_and_ours_return_the_same_responses(real_etcd: Any, operations: list[Any]) -> None:
    async def both(sim: Simulation) -> tuple[Any, Any]:
        member = Member(sim)
        server = EtcdServer(ServedMember(MemberGroup(lambda _: member)))
        ours, real = (
            GrpcClient(LOOPBACK, await server.start()),
            GrpcClient(LOOPBACK, real_etcd.port),
        )
        try:
            return await run(ours, operations), await run(real, operations)
        finally:
            ours.close()
            real.close()
            await server.stop()
            member.close()

    ours, real = run_in_wall_time(both)
    for operation, got, expected in zip([*operations, "watches"], ours, real, strict=True):
        assert got == expected, operation


async def run(client: GrpcClient, operations: list[Any]) -> list[Any]:
    """The answers of an etcd that is emptied first, and what watches saw. Revisions count from the start."""
    with suppress(EtcdError):
        await client.lease_revoke(LEASE)
    await client.put(PutRequest(b"a", b""))
    start = (await client.delete_range(DeleteRangeRequest(*ALL))).revision
    await client.compact(start)
    await client.lease_grant(1000, LEASE)
    watches = [
        client.watch(WatchRequest(*ALL, prev_kv=True)),
        client.watch(WatchRequest(b"b", b"\0", filters=(EventType.DELETE,))),
    ]
    for watch in watches:
        await watch.created()
    answers = []
    for operation in operations:
        try:
            answers.append(plain(await ask(client, absolute(operation, start)), start))
        except EtcdError as error:
            answers.append(str(error))
    await client.put(PutRequest(LAST, b""))
    seen = []
    for watch in watches:
        events: list[Any] = []
        while not events or events[-1].kv.key != LAST:
            events += (await watch.next()).events
        seen.append([plain(event, start) for event in events])
        watch.cancel()
    return [*answers, seen]


async def ask(client: GrpcClient, operation: Any) -> Any:
    """One request; a number is a revision to compact."""
    if isinstance(operation, int):
        return await client.compact(operation)
    verbs = {RangeRequest: client.range, PutRequest: client.put, DeleteRangeRequest: client.delete_range}
    return await verbs.get(type(operation), client.txn)(operation)


def absolute(operation: Any, start: int) -> Any:
    """The operation with revisions of this etcd."""
    if isinstance(operation, int):
        return operation + start
    if isinstance(operation, TxnRequest):
        branches = (tuple(absolute(step, start) for step in steps) for steps in (operation.success, operation.failure))
        compares = tuple(
            msgspec.structs.replace(compare, operand=compare.operand + start)
            if compare.target in (CompareTarget.CREATE, CompareTarget.MOD)
            else compare
            for compare in operation.compare
        )
        return TxnRequest(compares, *branches)
    if isinstance(operation, RangeRequest):
        options = operation.options
        if options is not None:
            bounds = {
                name: value + start for name in options.__struct_fields__[2:] if (value := getattr(options, name))
            }
            options = msgspec.structs.replace(options, **bounds)
        revision = operation.revision and operation.revision + start
        return msgspec.structs.replace(operation, revision=revision, options=options)
    return operation


def plain(answer: Any, start: int) -> Any:
    """An answer whose revisions count from the start; 0 stays what it is."""
    if isinstance(answer, tuple):
        return [plain(each, start) for each in answer]
    if not isinstance(answer, msgspec.Struct):
        return answer
    fields = msgspec.structs.asdict(answer)
    return {
        name: value and value - start if name in REVISIONS else plain(value, start) for name, value in fields.items()
    }
