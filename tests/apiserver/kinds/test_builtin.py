"""The table of kinds, row by row."""

from typing import Any

import pytest

from kubesim.api.extension import METRICS_GROUP
from kubesim.api.resources import CONFIG_MAPS, JOBS, RESOURCES, SERVED, Resource
from kubesim.apiserver.kinds.builtin import KINDS, kind_of
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.sim import Simulation


def test_every_row_is_a_kind_that_is_served() -> None:
    served = {(row.group, row.kind) for row in SERVED}
    assert {key for key in KINDS if key not in served and key[0] != METRICS_GROUP} == set()


def test_a_kind_without_a_row_has_no_kind_specific_rules() -> None:
    plain = kind_of(Resource("example.com", "v1", "Vase", "vases"))
    obj = {"metadata": {"name": "x"}}
    assert (plain.default, plain.strategy) == (None, Strategy)
    assert plain.with_defaults(obj) is obj
    assert [column.name for column in plain.printer.columns] == ["Name", "Created At"]


async def test_every_server_has_separate_strategy_instances(sim: Simulation) -> None:
    for row in RESOURCES:
        one, other = (kind_of(row).strategy.for_server(row, sim) for _ in range(2))
        assert one is not other
        assert one.resource is row


@pytest.mark.parametrize(("row", "words"), [(JOBS, {"a": "b"}), (CONFIG_MAPS, None)])
def test_only_a_job_takes_the_labels_of_its_template(row: Resource, words: Any) -> None:
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": []}}
    made = kind_of(row).with_defaults({"metadata": {"name": "x"}, "spec": {"template": template}})
    assert made["metadata"].get("labels") == words
