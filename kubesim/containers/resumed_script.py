"""Runs the script of a container again after its cluster was suspended. See docs/adr/0053."""

from contextlib import closing

from kubesim.containers.environment import Folder
from kubesim.containers.program import Program, Write

WRITES_MAX = 100  # A program such as `yes` never waits.


def run_again(script: Program, layer: Folder) -> Program:
    """Runs `script`, and hides the files of the writable `layer` from it until it first waits.

    Otherwise a script that begins with `mkdir /www && echo hello > /www/page` would fail, or undo a user's edit.
    """
    stored = dict(layer)
    layer.clear()
    output: list[Write] = []  # It is delayed, so that no other program runs while the files are hidden.
    try:
        while isinstance(effect := next(script), Write) and len(output) < WRITES_MAX:
            output.append(effect)
    except StopIteration as end:
        layer.update(stored)
        yield from output
        return int(end.value)
    layer.update(stored)
    with closing(script):
        yield from output
        while True:
            answer = yield effect
            try:
                effect = script.send(answer)
            except StopIteration as end:
                return int(end.value)
