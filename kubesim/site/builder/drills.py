"""The data of a drill's page, with the answers of all rounds; see `Drill` in page/site/drill_level.js."""

from pathlib import Path

import msgspec

from kubesim.api.stored import Object
from kubesim.lessons.course.headers import level_titles, title_in
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.scenario.library import drills
from kubesim.scenario.spec.levels import Level
from kubesim.scenario.teaching.goal import goal_of
from kubesim.scenario.teaching.rounds import Round, run_all_rounds, run_round
from kubesim.web.markdown import render, render_inline

HOME_DRILL = "scheduler"
HOME_FILE = "home-round.json"


def drill_file(name: str) -> str:
    """The name of a drill's data on a site."""
    return f"drill-{name}.json"


def drill_data(loaded: Loaded) -> bytes:
    """Runs all rounds. Raises ScenarioError if one fails, or is unfair."""
    spec = loaded.scenario.spec
    levels = [_level_data(*each) for each in zip(spec.levels, run_all_rounds(loaded), strict=True)]
    return msgspec.json.encode({"title": spec.title, "levels": levels})


def drill_outline(path: Path) -> bytes:
    """Like `drill_data`, with only the title of each level. The page then requests the levels that it needs."""
    return msgspec.json.encode({"title": title_in(path), "levels": [{"title": each} for each in level_titles(path)]})


def level_data(path: Path, index: int) -> bytes:
    """Runs the rounds of one level of a built-in drill. Raises ScenarioError if it has no such level."""
    loaded = load_scenario(path)
    levels = loaded.scenario.spec.levels
    if index not in range(len(levels)):
        raise ScenarioError(f"the drill has no level {index + 1}")
    runs = [run_round(loaded, index, field, values) for field, values in levels[index].runs()]
    return msgspec.json.encode(_level_data(levels[index], runs))


def home_round() -> bytes:
    """The round in which a visitor of the home page places a Pod: the example of the first level."""
    loaded = load_scenario(drills()[HOME_DRILL])
    path, values = next(loaded.scenario.spec.levels[0].runs())
    return msgspec.json.encode(_round_data(run_round(loaded, 0, path, values)))


def _level_data(level: Level, runs: list[Round]) -> Object:
    rounds = list(map(_round_data, runs))
    example = None if level.example is None else rounds.pop(0)
    texts = {"title": level.title, "about": render(level.about), "rule": render_inline(level.rule)}
    goal = goal_of(level, runs[-len(level.rounds) :])
    return texts | {"goal": goal, "example": example, "rounds": rounds}


def _round_data(played: Round) -> Object:
    return {"question": render_inline(played.question), "answer": render_inline(played.answer), "turns": played.turns}
