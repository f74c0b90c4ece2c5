"""Applies the rule of a level's function, from rules/, to what a student sees before the first answer."""

from importlib import import_module

from msgspec.structs import replace

from kubesim.presentation.turns.rows import Lane


def rule_of(function):
    """The rule, and its flaw for each misconception."""
    module, key = function.split(".")
    return import_module(f"tests.scenario.drills.rules.{module}").RULES[key]


def drawn(turn):
    def visible(row):
        cells = [
            replace(cell, marks=[mark for mark in cell.marks if not mark.after]) if isinstance(cell, Lane) else cell
            for cell in row.cells
        ]
        return replace(row, cells=cells)

    return replace(turn.state, head=visible(turn.state.head), rows=[visible(row) for row in turn.state.rows])


def refuted_by(function, turn):
    solve, flaws = rule_of(function)
    return [name for name, flaw in flaws.items() if solve(drawn(turn), flaw) != answers_of(turn)]


def answers_of(turn):
    """Group → the label of its right button."""
    return {option.group: option.key.partition("/")[2] for option in turn.options if option.is_right}
