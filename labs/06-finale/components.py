"""Finds and starts the student's solutions of the other labs, each under the rules of its own lab."""

import os
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from kubesim.labs import RuleViolationError, Run, StudentProgram, Write, load_lab
from kubesim.labs.definition import Rule

LABS = {name: load_lab(name).definition for name in ("scheduler", "replicaset", "node-controller", "kubelet")}
PROGRAMS = {name: replace(lab.programs[0], directory=f"../{name}") for name, lab in LABS.items()}


async def start_components(run: Run, *labs: str) -> None:
    """Starts the solutions of the labs, or of all labs."""
    require_solutions(run, labs or list(LABS))
    for lab in labs or LABS:
        await start_component(run, lab)


async def start_component(run: Run, lab: str) -> None:
    """Starts the solution of a lab. The kubelet runs on every node."""
    program = PROGRAMS[lab]
    run.rules += [partial(judge_writes_of, program, rule) for rule in LABS[lab].rules]
    run.cri_rules += LABS[lab].cri_rules
    if lab != "kubelet":
        await run.start(program.name)
        return
    for node in run.cluster.nodes:
        await run.cluster.remove(f"kubelet/{node.name}")
        replica = f"{program.name}-{node.name}"
        run.state.setdefault("node of", {})[replica] = node.name  # For the rules of the kubelet lab.
        run.start_replica(program.name, replica, host=node.name)
        await run.wait(1)


def judge_writes_of(program: StudentProgram, rule: Rule, run: Run, write: Write) -> None:
    """Applies a rule only to the program that it was written for."""
    if write.program.startswith(program.name):
        rule(run, write)


def require_solutions(run: Run, needed: Sequence[str]) -> None:
    """Fails if a needed solution is missing. The message lists all that are missing."""
    missing = {lab: file for lab in LABS if (file := missing_file(run, lab))}
    if not any(lab in missing for lab in needed):
        return
    lines = [f"This stage needs your solution of: {', '.join(lab for lab in needed if lab in missing)}."]
    lines += [f"  {lab} is missing: there is no file {file}" for lab, file in missing.items()]
    lines.append("Run `kubesim lab start NAME` in the parent directory, and solve that lab first.")
    raise RuleViolationError("missing-solution", "\n".join(lines))


def missing_file(run: Run, lab: str) -> str:
    """The file in a solution's command that does not exist, or ""."""
    words = run.submission.commands[PROGRAMS[lab].name]
    files = [word for word in words if word.endswith(".py") and not Path(word).is_file()]
    return os.path.relpath(files[0], run.submission.directory) if files else ""
