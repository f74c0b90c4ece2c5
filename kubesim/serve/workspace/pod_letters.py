"""Replaces the letters with which the figure labels Pods by their names, in the commands of the page's terminal."""

from collections.abc import Callable, Mapping, Sequence
from itertools import takewhile
from typing import NamedTuple

from kubesim.api.resources import PODS, find_resource
from kubesim.cluster import SimCluster
from kubesim.serve.shell_commands import COMMANDS_ABOUT_PODS

Letters = Callable[[], Mapping[str, str]]  # Returns the key of each Pod by its letter: `Pod default/web-1`.
NAMESPACE_OPTIONS = ("-n", "--namespace")
# These verbs of kubectl take `NAME` or `pod/NAME`. The others take `pod NAME` or `pod/NAME`.
VERBS_WITHOUT_KIND = ("logs", "exec", "attach", "port-forward", "debug")
VERBS_WITH_KIND = ("get", "describe", "delete", "edit", "label", "annotate", "patch", "wait", "top", "expose")


class LabelledPod(NamedTuple):
    """A Pod that a command refers to by its letter."""

    letter: str
    namespace: str
    name: str


class PodLetters:
    """The letters of the figure. They depend on when the page was opened, so a journal must never contain one."""

    def __init__(self, cluster: SimCluster, letters: Letters = dict) -> None:
        self.letters = letters
        self._cluster = cluster

    def in_kubesim(self, words: Sequence[str]) -> list[str]:
        """Returns the arguments of `kubesim` with names instead of letters."""
        is_about_pods = bool(words) and words[0] in COMMANDS_ABOUT_PODS
        return with_names(words, self.find(words) if is_about_pods else {}, implied="")

    def find(self, words: Sequence[str]) -> dict[int, LabelledPod]:
        """Returns the Pods of the arguments such as `A`, `pod/A` and `--from=A`, by their positions."""
        keys = self.letters()
        found = {}
        for place, word in enumerate(takewhile(lambda word: word != "--", words)):
            kind, _, letter = word.removeprefix("--from=").rpartition("/")
            if letter.upper() not in keys or self._is_name(letter):
                continue
            if is_pod_kind(kind) or (not kind and may_precede_pod(words[place - 1])):
                namespace, _, name = keys[letter.upper()].removeprefix("Pod ").partition("/")
                found[place] = LabelledPod(letter.upper(), namespace, name)
        return found

    def _is_name(self, word: str) -> bool:
        """Whether an object has this name. That takes precedence over a letter in lower case."""
        return any(each.name == word for objects in self._cluster.observer.latest.values() for each in objects.values())


def with_names(words: Sequence[str], pods: Mapping[int, LabelledPod], implied: str = "default") -> list[str]:
    """Replaces the letters at these positions, and selects the namespace of their Pods unless it is `implied`."""
    named = list(words)
    for place, pod in pods.items():
        named[place] = words[place][: -len(pod.letter)] + pod.name
    namespace = next((pod.namespace for pod in pods.values()), implied)
    if namespace != implied and not any(word.startswith(NAMESPACE_OPTIONS) for word in words):
        end = named.index("--") if "--" in named else len(named)
        named[end:end] = ["-n", namespace]
    return named


def kubectl_with_names(words: Sequence[str], pods: Mapping[int, LabelledPod]) -> list[str] | None:
    """Also adds or removes the word `pod`, as the verb requires. Returns None if the verb does not act on Pods."""
    first = min(pods)
    verb = next((word for word in words[:first] if word in VERBS_WITHOUT_KIND + VERBS_WITH_KIND), None)
    if verb is None:
        return None
    named = with_names(words, pods)
    has_kind = any(map(is_pod_kind, words[:first]))
    if verb in VERBS_WITHOUT_KIND:
        return [word for place, word in enumerate(named) if place >= first or not is_pod_kind(word)]
    if not has_kind and "/" not in words[first]:
        named.insert(first, "pod")
    return named


def is_pod_kind(word: str) -> bool:
    """Whether a word is `pod`, `Pod`, `pods` or `po`."""
    return find_resource(word) is PODS


def may_precede_pod(word: str) -> bool:
    """Whether the next argument can be a Pod, and not a namespace, a container or an object of another kind."""
    return word not in (*NAMESPACE_OPTIONS, "-c", "--container") and find_resource(word) in (None, PODS)
