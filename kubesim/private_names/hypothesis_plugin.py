"""The entry point that Hypothesis calls when it is imported, which is before any test or profile creates its settings.

It runs in every program of the environment that uses Hypothesis. So it imports little, and it never fails or warns.
"""

import os
from contextlib import suppress
from functools import wraps
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:  # Importing Hypothesis imports this module.
    from hypothesis import settings

PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep
CHOSEN = "_kubesim_chosen"  # An attribute of settings: the names that they or their parents were given.
HYPOTHESIS_DEFAULTS = {"max_examples": 100, "report_multiple_bugs": True}


def install() -> None:
    """Neither change affects the settings or constants of the user's own code."""
    for change in (_record_chosen_settings, _skip_constants_of_kubesim):
        with suppress(AttributeError, ImportError, TypeError):
            change()


def is_chosen(own: settings, name: str) -> bool:
    """Whether a test or its profile has set this setting. Without `install`, a value equal to the default is missed."""
    return name in getattr(own, CHOSEN, ()) or getattr(own, name) != HYPOTHESIS_DEFAULTS[name]


def _record_chosen_settings() -> None:
    """Settings store only their values, so `report_multiple_bugs=True` would look like the default."""
    from hypothesis import settings

    initialize = settings.__init__

    @wraps(initialize)
    def record(self: settings, *arguments: Any, **named: Any) -> None:
        initialize(self, *arguments, **named)
        with suppress(AttributeError):
            parent = next(iter(arguments), named.get("parent")) or settings.default
            setattr(self, CHOSEN, {*named, *getattr(parent, CHOSEN, ())})

    settings.__init__ = record  # type: ignore[method-assign]


def _skip_constants_of_kubesim() -> None:
    """Hypothesis parses the modules outside site-packages for constants to draw: seconds for an editable kubesim."""
    from hypothesis.internal import constants_ast

    is_local = constants_ast._is_local_file

    def is_users(*arguments: Any, **named: Any) -> Any:
        return not any(str(each).startswith(PACKAGE) for each in arguments) and is_local(*arguments, **named)

    constants_ast._is_local_file = is_users  # type: ignore[assignment]
