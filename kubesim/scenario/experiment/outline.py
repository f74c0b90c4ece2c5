"""Describes one case of an experiment for the automatic stops of its recording."""

from itertools import pairwise

import msgspec

from kubesim.api.stored import Object
from kubesim.presentation.stops.experiment import ExperimentOutline
from kubesim.scenario.experiment.schema import Experiment, Moments, parts_of
from kubesim.scenario.spec.schema import Spec, Traffic

NODES_BESIDE_PANEL_MAX = 3  # With more, the panel of requests would hide nodes.


def outline_of(experiment: Experiment, spec: Spec, case: str) -> Object:
    """Returns an `ExperimentOutline` as plain data."""
    marks = [each for each in experiment.marks if each.case in ("", case)]
    measurements = [each for each in experiment.measurements if each.case == case]
    nodes = spec.cluster.nodes
    has_room = (nodes if isinstance(nodes, int) else len(nodes)) <= NODES_BESIDE_PANEL_MAX
    traffic = [each for each in spec.traffic if each.case in ("", case)]
    outline = ExperimentOutline(
        begin=experiment.from_,
        labels=[(each.at, each.label) for each in marks if each.at is not None],
        selected=sorted({each.see.split()[0] for _, each in parts_of([*marks, *measurements], Moments)}),
        figures=[step.figure for step in spec.steps],
        shown=("requests",) if traffic and has_room else (),
        load_changes=[seconds for each in traffic for seconds in _load_changes(each)],
    )
    return msgspec.structs.asdict(outline)


def _load_changes(traffic: Traffic) -> list[float]:
    """The times at which a load curve begins to rise or to fall."""
    points = traffic.rate if isinstance(traffic.rate, list) else []
    return [traffic.at + start.after for start, end in pairwise(points) if start.rate != end.rate]
