"""The smaller variants of a failed run, which a search tries in order to report the shortest one."""

from collections.abc import Iterator

import msgspec

from kubesim.testing.operators.fault_search.findings import Arguments, Failure
from kubesim.testing.operators.fault_search.life_cycle import LIFE, simpler_life_cycles
from kubesim.testing.operators.injection.injection_points import Faults


def smaller(failure: Failure) -> Iterator[tuple[Faults, Arguments]]:
    """Yields smaller variants of a failure: one fault fewer, one list item fewer, or a simpler life cycle."""
    if len(failure.faults) > 1:
        for number in range(len(failure.faults)):
            yield (*failure.faults[:number], *failure.faults[number + 1 :]), failure.arguments
    for name, value in failure.arguments.items():
        if isinstance(value, list) and len(value) > 1:
            for number in range(len(value)):
                yield failure.faults, {**failure.arguments, name: [*value[:number], *value[number + 1 :]]}
    if failure.run.has_usual_life:
        for life in simpler_life_cycles(failure.arguments.get(LIFE) or {}):
            yield from ((faults, {**failure.arguments, LIFE: life}) for faults in earlier(failure.faults))


def earlier(faults: Faults) -> Iterator[Faults]:
    """The same faults, and a lone one also at an earlier write or step: with fewer objects there are fewer of them."""
    yield faults
    if len(faults) == 1:
        (fault,) = faults
        for number in range(fault.number - 1, 0, -1):
            yield (msgspec.structs.replace(fault, number=number),)
