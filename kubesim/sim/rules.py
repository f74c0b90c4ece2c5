"""Rules and decisions: the reason why a component acted, or why it did not.

A `Rule` is a constant that is declared beside the code that applies it. Calling a rule with the values that were
compared returns a `Decision`, which a plan function returns together with its actions. Decisions are plain data:
`history/decision_text.py` fills in the templates only when a user asks.

A routine rule may belong in one of these tables, whose comments state their effects. `tests/test_rule_names.py` checks
the spelling of their entries.

- `UNINFORMATIVE` in `why/decisions/standing.py`
- `ROUTINE_RULES` in `presentation/stops/news.py`
- `MINOR_TYPES` in `presentation/stops/experiment.py`
- `ROUTINE_TYPES` in `presentation/stops/listing.py`
- `USUAL_RULES` and `BOOKKEEPING_RULES` in `presentation/stops/counterexample/cause.py`
"""

import sys
from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Any

import msgspec


class Effect(StrEnum):
    """What a decision means for its object."""

    ACTS = "acts"  # The component changes something now.
    WAITS = "waits"  # The component holds back until a time has passed or another object has changed.
    REFUSES = "refuses"  # The component rejects the object or stops trying, so waiting does not help.
    SETTLED = "settled"  # The actual state matches the desired state.


class Rule:
    """One branch of a component's logic.

    `id` is stable and has the form `topic.name`, such as `cronjob.forbid` or `kubelet.container.crash-loop`. A decision
    replaces the previous decision of the same topic about the same object.

    `brief` is a phrase for the narration and the picture. `text` is one or two sentences for `kubesim why`, in the past
    tense if the rule acts and otherwise in the present tense. `remedy` says what would change the decision. All three
    are templates; see `history/decision_text.py`. `controlled_by` names the spec fields or flags that control the rule.
    """

    __slots__ = ("brief", "controlled_by", "effect", "id", "module", "remedy", "text", "topic")

    def __init__(
        self,
        identifier: str,
        effect: Effect,
        *,
        brief: str,
        text: str,
        remedy: str = "",
        controlled_by: str = "",
        module: str = "",
    ) -> None:
        self.id = identifier
        self.topic = identifier.rpartition(".")[0]
        self.effect = effect
        self.brief = brief
        self.text = text
        self.remedy = remedy
        self.controlled_by = controlled_by
        self.module: str = module or sys._getframe(1).f_globals["__name__"]  # The module that declares the rule.

    def __call__(
        self, *, waits_for: Iterable[str] = (), wait_seconds: float | None = None, part: str = "", **values: Any
    ) -> Decision:
        """Returns a decision by this rule. `values` must be small and JSON-serializable."""
        return Decision(self, values, tuple(waits_for), wait_seconds, part)

    def __eq__(self, other: object) -> bool:
        """Rules are compared by identifier, because each reader of a recording creates its own copies."""
        return isinstance(other, Rule) and other.id == self.id

    def __hash__(self) -> int:
        return hash(self.id)

    def __repr__(self) -> str:
        return f"Rule({self.id})"


class Decision(msgspec.Struct, frozen=True):
    """A rule that applied, the values that it compared, and what the component is waiting for.

    `waits_for` and `wait_seconds` are promises. When the named objects have changed or are gone, or when the time has
    passed, the component decides again.
    """

    rule: Rule
    values: Mapping[str, Any]
    waits_for: tuple[str, ...] = ()  # Objects, such as `Pod default/web-1` or `Node node-1`.
    wait_seconds: float | None = None  # Counted from the moment of the decision.
    part: str = ""  # Separates decisions of one topic about one object; for example, a container's name.
