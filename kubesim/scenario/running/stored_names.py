"""Finds the Pods that the steps of a stored run name, if another release gives their template another hash."""

import re
from collections.abc import Iterable

from kubesim.api.stored import Stored
from kubesim.scenario.spec.schema import Spec
from kubesim.sim.chance import NAME_ALPHABET

POD_NAME = re.compile(rf"([a-z0-9][-.a-z0-9]*)-[4-9bcdf]{{6,10}}-([{NAME_ALPHABET}]{{5}})\b")


def with_current_hashes(line: str, spec: Spec, pods: Iterable[Stored]) -> str:
    """Replaces the name of a missing Pod with that of the Pod which has the same Deployment and random suffix."""
    if spec.origin is None or not spec.origin.as_origin().other_release():
        return line
    names = {pod.name for pod in pods}
    by_parts = {found.groups(): name for name in sorted(names) if (found := POD_NAME.fullmatch(name))}

    def current(stored: re.Match[str]) -> str:
        return stored[0] if stored[0] in names else by_parts.get(stored.groups(), stored[0])

    return POD_NAME.sub(current, line)
