"""The rule for "Done". web/page/site/done.js has the same rule, and tests/js/done.json the cases of both."""

from collections.abc import Iterable
from pathlib import Path

import msgspec

from kubesim.lessons.course import Catalog
from kubesim.lessons.course.headers import level_titles
from kubesim.serve.profiles.home import finished_steps
from kubesim.serve.profiles.results import Result, results_in, save_result

WHOLE = "[whole]"  # The part whose result says that a page has seen a step finished as a whole.
PARTS = "[parts]"  # The part whose result lists the other parts, in JSON: a drill's levels, or a lesson's stops.


def steps_done(folder: Path, catalog: Catalog) -> tuple[str, ...]:
    """The steps that are done, given what is stored in a course's `progress_folder`.

    A drill is also done if each level of its file has a result: a terminal and earlier releases store no list of
    levels, and a teacher may have removed one. That list is then stored, so that a later edit keeps the tick.
    """
    results = results_in(folder)
    done = [*finished_steps(folder), *steps_done_in(results)]
    open_drills = {each.step for each in results if each.step.startswith("drill/")}.difference(done)
    files = catalog.files() if open_drills else {}
    for step in sorted(files.keys() & open_drills):
        levels = Result(step, PARTS, msgspec.json.encode(level_titles(files[step])).decode())
        if step in steps_done_in([*results, levels]):
            save_result(folder, levels)
            done.append(step)
    return tuple(dict.fromkeys(done))


def steps_done_in(results: Iterable[Result]) -> list[str]:
    """The steps that were finished as a whole, or that have a result for each part. The oldest result is first."""
    steps: dict[str, dict[str, str]] = {}
    for step, part, value in results:
        steps.setdefault(step, {})[part] = value
    return [step for step, values in steps.items() if _is_done(values)]


def _is_done(values: dict[str, str]) -> bool:
    try:
        parts = msgspec.json.decode(values.get(PARTS, "[]"), type=list[str])
    except msgspec.DecodeError:
        parts = []
    return WHOLE in values or (bool(parts) and all(part in values for part in parts))
