"""The words of a counterexample's stops, where they say more than those of a lesson's automatic stops."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from msgspec.structs import replace

from kubesim.history.decision_text import format_list, format_seconds, short_name
from kubesim.history.narration.formats import clock
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.figures.scheduler import SchedulerFigure
from kubesim.presentation.picture.field_changes import field_changes
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.placement import Placement, tolerated_taints
from kubesim.presentation.stops.counterexample.relevance import Reason, settings_of
from kubesim.presentation.stops.news_text import SAY_WORDS, SENTENCE_END
from kubesim.presentation.stops.selection import StopSpec
from kubesim.presentation.stops.sentences import CODE_SPAN, code_span, escape_markdown

NOTE_WORDS_MAX = 70
MANIFESTS_MAX = 3
SETTINGS_MAX = 10
QUOTED_COMMANDS_MAX = 2  # The page also lists them, with their output.
FILE_COMMANDS = ("kubectl apply", "kubectl replace")
REGULAR_RATIO_MAX = 1.5  # Between the longest and the shortest period of a loop.


def spec_of_action(episode: Episode) -> StopSpec:
    """Adds what the manifests set or change, because the page does not show their files."""
    spec = episode.cue.spec
    notes = [spec.note]
    created = {key_of(each): settings_of(each.change.object) for each in episode.writes if each.change.old is None}
    for key in [key for key, settings in created.items() if settings][:MANIFESTS_MAX]:
        settings = ", ".join(map(code_span, created[key][:SETTINGS_MAX]))
        notes.append(
            f"{escape_markdown(short_name(key))} has {settings}{', …' if created[key][SETTINGS_MAX:] else '.'}"
        )
    notes += [_as_markdown([text]) for _, text in applied_changes(episode)]
    commands = [line for line in episode.news.lines if line.style == "step"]
    if len(commands) > QUOTED_COMMANDS_MAX and spec.title.startswith("kubectl"):
        spec = replace(spec, title="Commands", say=f"You run {len(commands)} kubectl commands.")
    return replace(spec, note=" ".join(filter(None, notes)))


def applied_changes(episode: Episode) -> Iterator[tuple[str, str]]:
    """Yields each existing object whose spec an action's manifest has changed, with a sentence."""
    for write in episode.writes:
        old = write.change.old
        if old is not None and any(str(each).startswith(FILE_COMMANDS) for each in write.origin.causes):
            changes = field_changes({"spec": old.object.get("spec")}, {"spec": write.change.object.get("spec")})
            if shown := [f"`{each.replace('`', '')}`" for each in changes]:
                yield key_of(write), f"The manifest changes {short_name(key_of(write))}: {format_list(shown)}."


def spec_of_news(episode: Episode, placement: Placement) -> StopSpec:
    """Adds the reason for a binding. Of several, it explains the last, or one that tolerates a taint."""
    spec = episode.cue.spec
    if episode.news.type == "deployment.scale-up-new":
        return replace(spec, note=f"{spec.note} Terminating Pods are not counted.".strip())
    bindings = placement.bindings_of(episode.news.objects, episode.cue.seconds) if episode.is_binding else []
    if not bindings:
        return spec
    binding = max(reversed(bindings), key=lambda each: any(tolerated_taints(each)))
    first, *rest = map(escape_markdown, placement.explain(binding))
    if len(bindings) > 1:
        return replace(spec, note=" ".join([first, *rest]))
    has_scores = binding.record.rule.id == "scheduler.highest-score" and not binding.spreads
    return replace(spec, say=first, note=" ".join(rest), figure=SchedulerFigure.name if has_scores else "")


def spec_of_repetitions(cycle: Sequence[Episode], main: Episode) -> StopSpec:
    """Counts the rounds of a cycle by its `main` episode."""
    times = [each.cue.seconds for each in (main, *main.repetitions)]
    periods = [later - earlier for earlier, later in pairwise(times)]
    is_regular = max(periods) <= REGULAR_RATIO_MAX * min(periods)
    pace = f", about every {format_seconds(sum(periods) / len(periods))}" if is_regular else ""
    what = f'"{main.cue.spec.title}"'
    if len(cycle) > 1:
        what = f'The cycle from "{cycle[0].cue.spec.title}" to "{cycle[-1].cue.spec.title}"'
    say = f"{what} happens {len(times)} times until {clock(times[-1]).strip().partition('.')[0]}{pace}."
    return StopSpec("Repetitions", escape_markdown(say))


def spec_of_cause(reasons: Sequence[Reason]) -> StopSpec:
    """Gives the first reason. Its note has the others and the remedy, as far as there is room."""
    first, *others = reasons
    sentences = SENTENCE_END.split(first.text)
    said = next((n for n in range(1, len(sentences)) if _count_words(sentences[:n]) >= SAY_WORDS), len(sentences))
    remedy = "" if "`kubesim " in first.remedy else first.remedy  # The test's cluster is not served.
    for text in (*(each.text for each in others), remedy):
        more = [each for each in SENTENCE_END.split(text) if each not in sentences]
        sentences += more if _count_words([*sentences[said:], *more]) <= NOTE_WORDS_MAX else ()
    return StopSpec("Why this happens", _as_markdown(sentences[:said]), _as_markdown(sentences[said:]))


def _count_words(sentences: Iterable[str]) -> int:
    return len(" ".join(sentences).split())


def _as_markdown(sentences: Iterable[str]) -> str:
    """Escapes plain text that can have `code`."""
    parts = CODE_SPAN.split(" ".join(" ".join(sentences).split()))
    return "".join(part if index % 2 else escape_markdown(part) for index, part in enumerate(parts))
