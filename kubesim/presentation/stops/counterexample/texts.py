"""The words of a counterexample's stops, where they say more than those of a lesson's automatic stops."""

from collections.abc import Collection, Iterable, Sequence
from itertools import pairwise

from msgspec.structs import replace

from kubesim.history.narration.formats import clock
from kubesim.phrases import format_duration
from kubesim.presentation.figures.scheduler import SchedulerFigure
from kubesim.presentation.stops.counterexample.edits import describe_edits
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.placement import Binding, Placement, tolerated_taints
from kubesim.presentation.stops.counterexample.relevance import Reason, Relevance, stems_of
from kubesim.presentation.stops.news_text import SENTENCE_END
from kubesim.presentation.stops.selection import StopSpec
from kubesim.presentation.stops.sentences import escape_markdown, escape_outside_code

CAUSE_TITLE = "Why this happens"
NOTE_WORDS_MAX = 90
SAY_WORDS_MAX = 90
QUOTED_COMMANDS_MAX = 2  # The page also lists them, with their output.
REGULAR_RATIO_MAX = 1.5  # Between the longest and the shortest period of a loop.


def spec_of_action(episode: Episode, relevance: Relevance) -> StopSpec:
    """Adds what the action sets or changes."""
    spec = episode.cue.spec
    if len(episode.commands) > QUOTED_COMMANDS_MAX and spec.title.startswith("kubectl"):
        spec = replace(spec, title="Commands", say=f"You run {len(episode.commands)} kubectl commands.")
    return replace(spec, note=f"{spec.note} {as_markdown(describe_edits(episode, relevance))}".strip())


def binding_of(episode: Episode, placement: Placement, stale: Collection[str]) -> Binding | None:
    """The binding to explain: one whose Pod or Node is `stale`, else one that tolerates a taint, else the last."""

    def rank(binding: Binding) -> tuple[bool, bool]:
        keys = (binding.record.subject, f"Node {binding.record.values['node']}")
        return any(key in stale for key in keys), any(tolerated_taints(binding))

    bindings = placement.bindings_of(episode.news.objects, episode.cue.seconds) if episode.is_binding else []
    return max(reversed(bindings), key=rank, default=None)


def spec_of_news(episode: Episode, placement: Placement, binding: Binding | None) -> StopSpec:
    """Adds the reason for the episode's `binding`."""
    spec = episode.cue.spec
    if episode.news.type == "deployment.scale-up-new":
        return replace(spec, note=f"{spec.note} Terminating Pods are not counted.".strip())
    if binding is None:
        return spec
    first, *rest = map(escape_markdown, placement.explain(binding))
    if len(episode.news.objects) > 1:
        return replace(spec, note=" ".join([first, *rest]))
    has_scores = binding.record.rule.id == "scheduler.highest-score" and not binding.spreads
    return replace(spec, say=first, note=" ".join(rest), figure=SchedulerFigure.name if has_scores else "")


def spec_of_repetitions(cycle: Sequence[Episode], main: Episode) -> StopSpec:
    """Counts the rounds of a cycle by its `main` episode."""
    times = [each.cue.seconds for each in (main, *main.repetitions)]
    periods = [later - earlier for earlier, later in pairwise(times)]
    is_regular = max(periods) <= REGULAR_RATIO_MAX * min(periods)
    pace = f", about every {format_duration(sum(periods) / len(periods))}" if is_regular else ""
    what = f'"{main.cue.spec.title}"'
    if len(cycle) > 1:
        what = f'The cycle from "{cycle[0].cue.spec.title}" to "{cycle[-1].cue.spec.title}"'
    say = f"{what} happens {len(times)} times until {clock(times[-1]).strip().partition('.')[0]}{pace}."
    return StopSpec("Repetitions", escape_markdown(say))


def spec_of_cause(reasons: Sequence[Reason], relevance: Relevance) -> StopSpec:
    """Gives the first reason. Its note has the results and the other reasons that have room, and the remedy."""
    first, *others = reasons
    sentences = SENTENCE_END.split(first.text)
    said = max(n for n in range(1, len(sentences) + 1) if n == 1 or _count_words(sentences[:n]) <= SAY_WORDS_MAX)
    say = sentences[:said]
    note = _essential(sentences[said:], relevance)
    add_reasons(say, note, others, relevance)
    return StopSpec(CAUSE_TITLE, as_markdown(say), as_markdown([*note, *possible_fix(first)]))


def possible_fix(reason: Reason) -> list[str]:
    """The sentences of a remedy. It is never shortened, because any of them can be the fix."""
    is_usable = reason.remedy and "`kubesim " not in reason.remedy  # The test's cluster is not served.
    return ["Possible fix:", reason.remedy] if is_usable else []


def add_reasons(say: list[str], note: list[str], others: Sequence[Reason], relevance: Relevance) -> None:
    """Appends the results and the other reasons that have room."""
    for reason in others:
        main, *rest = SENTENCE_END.split(reason.text)
        if reason.is_result:
            rest = rest[:1]
        elif reason.rule:
            rest = _essential(rest, relevance)
        more = [main, *rest]
        if stems_of(" ".join(more)) <= stems_of(" ".join(say + note)):
            continue  # It only repeats the others.
        if reason.is_result and not note and _count_words(say + more) <= SAY_WORDS_MAX:
            say += ["As a result:", *more]
        elif _count_words(note + more) <= NOTE_WORDS_MAX:
            note += ["As a result:" if reason.is_result else "Also:", *more]


def _essential(sentences: Iterable[str], relevance: Relevance) -> list[str]:
    """Leaves out the general notes of a rule that have nothing to do with the claim."""
    return [each for each in sentences if relevance.claim_words(each)]


def _count_words(sentences: Iterable[str]) -> int:
    return len(" ".join(sentences).split())


def as_markdown(sentences: Iterable[str]) -> str:
    """Escapes plain text that can have `code`."""
    return escape_outside_code(" ".join(" ".join(sentences).split()))
