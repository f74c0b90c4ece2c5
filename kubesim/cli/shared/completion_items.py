"""Shell completion for option values: names of scenarios, profiles, and objects in a running cluster.

click calls these only when Tab is pressed. They return nothing if the cluster does not answer.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem


def scenario_names(_context: Any, _parameter: Any, incomplete: str) -> list[CompletionItem]:
    """The built-in scenarios with this prefix. If there are none, the shell completes file names."""
    from click.shell_completion import CompletionItem

    from kubesim.scenario.library import all_scenarios

    names = [name for name in all_scenarios() if name.startswith(incomplete)]
    return [CompletionItem(name) for name in names] or [CompletionItem(incomplete, type="file")]


def exercise_names(_context: Any, _parameter: Any, incomplete: str) -> list[CompletionItem]:
    """The exercises with this prefix. If there are none, the shell completes file names."""
    from click.shell_completion import CompletionItem

    from kubesim.lessons.exercise import exercises

    names = [name for name in exercises() if name.startswith(incomplete)]
    return [CompletionItem(name) for name in names] or [CompletionItem(incomplete, type="file")]


def course_names(_context: Any, _parameter: Any, incomplete: str) -> list[CompletionItem]:
    """The built-in courses with this prefix, or else directories."""
    from click.shell_completion import CompletionItem

    from kubesim.lessons.course import LIBRARY

    names = [name for name in LIBRARY.courses() if name.startswith(incomplete)]
    return [CompletionItem(name) for name in names] or [CompletionItem(incomplete, type="dir")]


def profile_names(context: Any, _parameter: Any, incomplete: str) -> list[str]:
    """The profiles in the data directory."""
    from kubesim.serve.profiles.home import home_folder
    from kubesim.serve.profiles.profile import all_profiles

    names = [profile.name for profile in all_profiles(home_folder(context.params.get("data_dir")))]
    return [name for name in names if name.startswith(incomplete)]


def names_in(path: str) -> Callable[[Any, Any, str], list[str]]:
    """The names in the list that a running cluster returns for a path of its control API or the Kubernetes API."""

    def names(context: Any, _parameter: Any, incomplete: str) -> list[str]:
        from kubesim.cli.shared.default_profile import default_name, uses_default
        from kubesim.serve.control.client import ask
        from kubesim.serve.errors import ServiceError
        from kubesim.serve.profiles.home import home_folder
        from kubesim.serve.profiles.profile import existing_profile

        home = home_folder(context.params.get("data_dir"))
        name = None if uses_default(context) else context.params.get("profile_name")
        try:
            listed = ask(existing_profile(home, name or default_name(home)), "GET", path)
        except ServiceError:
            return []
        found = [each.get("name") or each["metadata"]["name"] for each in listed.get(path) or listed["items"]]
        return [name for name in found if name.startswith(incomplete)]

    return names
