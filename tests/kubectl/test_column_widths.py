"""kubectl pads the first row of a table to the bytes of each column's longest cell, before it shortens any cell."""

import pytest


@pytest.mark.parametrize(
    ("holder", "flags", "row"),
    [
        ("größere", "", "a      größere     0s"),
        ("one\ntwo three", "", "a      one...          0s"),
        ("one\ntwo three", "--no-headers", "a     one...   0s"),
    ],
)
async def test_the_width_of_a_column(cluster, holder, flags, row):
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "a"}}
    await cluster.apply(lease | {"spec": {"holderIdentity": holder}})
    assert (await cluster.kubectl(f"get lease a {flags}")).splitlines()[-1] == row
