"""Describes one case of an experiment for the automatic stops of its recording."""

from __future__ import annotations

import msgspec

from kubesim.api.stored import Object
from kubesim.lessons.scenario.experiment.schema import Experiment, Moments, parts_of
from kubesim.lessons.scenario.schema import Spec
from kubesim.presentation.stops.experiment import ExperimentOutline

NODES_BESIDE_PANEL_MAX = 3  # With more, the panel of requests would hide nodes.


def outline_of(experiment: Experiment, spec: Spec, case: str) -> Object:
    """Returns an `ExperimentOutline` as plain data."""
    marks = [each for each in experiment.marks if each.case in ("", case)]
    measurements = [each for each in experiment.measurements if each.case == case]
    nodes = spec.cluster.nodes
    has_room = (nodes if isinstance(nodes, int) else len(nodes)) <= NODES_BESIDE_PANEL_MAX
    has_traffic = any(each.case in ("", case) for each in spec.traffic)
    outline = ExperimentOutline(
        begin=experiment.from_,
        labels=[(each.at, each.label) for each in marks if each.at is not None],
        selected=sorted({each.see.split()[0] for _, each in parts_of([*marks, *measurements], Moments)}),
        figures=[step.figure for step in spec.steps],
        shown=("requests",) if has_traffic and has_room else (),
    )
    return msgspec.structs.asdict(outline)
