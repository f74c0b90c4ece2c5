"""The figure of list and watch, and the stops of the lesson informer-cache."""

from kubesim.presentation.figures.client_cache import ClientCache
from kubesim.presentation.figures.list_and_watch import PODS_MAX, ListAndWatchFigure
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from tests.presentation.figures.scripted import READY, Script
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of

LESSON = "informer-cache"


def letters(state, side):
    return "".join(getattr(slot, side).letter for slot in state.slots if slot and getattr(slot, side))


def stale_letters(state):
    return "".join((slot.stored or slot.cached).letter for slot in state.slots if slot and slot.is_stale)


def test_a_list_fills_the_cache_and_the_watch_starts_from_its_resource_version():
    stops, warnings = lesson_stops(LESSON)
    empty, listed, watching = (final_state(stops[title]) for title in ("An empty cache", "List", "Watch"))
    assert warnings == []
    assert (letters(empty, "cached"), stale_letters(empty), empty.cache_revision) == ("", "", None)
    assert (letters(listed, "cached"), listed.watch, watching.watch) == ("ABC", "", "open")
    version = listed.cache_revision
    assert labels_of(stops["List"]) == ["list Pods", f"A, B, C at {version}"]
    assert labels_of(stops["Watch"]) == [f"watch Pods from {version}"]


def test_the_cache_is_stale_until_the_resumed_watch_delivers_the_missed_events():
    stops, _ = lesson_stops(LESSON)
    stale, current = final_state(stops["A stale cache"]), final_state(stops["The missed events"])
    assert (stale.watch, letters(stale, "stored"), letters(stale, "cached")) == ("broken", "ACD", "ABCD")
    assert stale_letters(stale) == stale_letters(final_state(stops["Resume"])) == "B"
    assert labels_of(stops["Resume"]) == [f"watch Pods from {stale.cache_revision}"]
    missed = [f"{each.type} B, {each.revision}" for each in stale.changes if each.revision > stale.cache_revision]
    assert labels_of(stops["The missed events"]) == missed
    assert (letters(current, "cached"), stale_letters(current), current.cache_revision) == ("ACD", "", stale.revision)


def test_the_sentences_and_the_cache_follow_the_pod_that_is_deleted():
    stops, _ = lesson_stops(LESSON, "steps.5.kubectl=delete pod c --force")
    assert stops["A stale cache"].words.say.startswith("Meanwhile, you delete Pod C.")
    assert stale_letters(final_state(stops["A stale cache"])) == "C"


def test_a_stale_pod_gets_a_place_among_more_pods_than_the_figure_holds():
    stops, _ = lesson_stops(
        LESSON,
        "steps.3.kubectl=create deployment web --image=nginx:1.27 --replicas=20",
        "steps.5.kubectl=delete pod c --force",
    )
    state = final_state(stops["A stale cache"])
    assert (len(state.slots), state.stored_count, state.cached_count, stale_letters(state)) == (PODS_MAX, 22, 23, "C")


def test_410_gone_is_drawn_as_an_error_that_expires_the_watch():
    """A scenario never compacts etcd, so this changes the recorded error."""
    rows = rows_of(find_scenario(LESSON))
    for row in rows:
        if row.get("record") == "watch_ended":
            row["fields"]["code"] = 410
    stop = next(stop for stop in stops_of(rows)[0] if stop.words.title == "A disconnect")
    assert (labels_of(stop), final_state(stop).watch) == (["410 Gone"], "expired")


def test_a_fault_of_the_scheduler_shows_the_cache_of_the_scheduler():
    stops, _ = lesson_stops(
        "list-and-watch",
        "steps.5.stops=[{title: List, say: It lists., figure: list-and-watch, see: list pod, where: {by: scheduler}}]",
    )
    state = final_state(stops["List"])
    assert (state.client, letters(state, "cached"), stale_letters(state)) == ("Scheduler", "AB", "")


def test_a_recording_without_watch_records_shows_neither_a_cache_nor_stale_pods():
    """Like that of a real cluster."""
    stops = "steps.5.stops=[{title: A stale cache, say: It is deleted., figure: list-and-watch, see: gone pod}]"
    rows = [row for row in rows_of(find_scenario(LESSON), stops) if row.get("record") not in ListAndWatchFigure.events]
    stop = next(stop for stop in stops_of(rows)[0] if stop.words.title == "A stale cache")
    assert [stale_letters(frame.state) for frame in stop.frames] == [""] * len(stop.frames)
    state = final_state(stop)
    assert (state.is_recorded, state.watch, letters(state, "cached"), state.cache_revision) == (False, "", "", None)
    assert "is not recorded" in stop.description


def test_a_restore_of_etcd_sets_the_stored_pods_back_and_leaves_the_cache_stale():
    stops, _ = lesson_stops("etcd-restore")
    saved, restored, last = (final_state(stops[title]) for title in ("A snapshot", "The restore", "Recovery"))
    assert (letters(restored, "stored"), letters(restored, "cached"), stale_letters(restored)) == ("ABC", "ABCDE", "DE")
    assert saved.revision == restored.revision < restored.cache_revision
    assert (letters(last, "stored"), letters(last, "cached"), stale_letters(last)) == ("ABCFG", "ABCFG", "")


def test_the_snapshot_panel_shows_the_write_that_a_watch_misses_until_the_bump():
    stops, _ = lesson_stops("etcd-restore")
    missed, bumped = (final_state(stops[title]) for title in ("Changes are missed", "A higher resourceVersion"))
    assert [pod.letter for pod in missed.snapshot.pods] == ["A", "B", "C"]
    assert missed.snapshot.revision < missed.snapshot.missed_write < missed.cache_revision
    assert (bumped.snapshot.missed_write, bumped.snapshot.bumped_to) == (0, missed.snapshot.revision + 10**9)


def test_the_scheduler_has_not_cached_a_pod_that_terminated_before_the_figure_was_opened():
    script = Script(lambda cluster: ClientCache(cluster, "scheduler", "Pod"))
    script.write("Pod default/a", initial=True, status={"phase": "Succeeded"})
    script.write("Pod default/b", initial=True, status=READY)
    assert list(script.figure.objects) == ["Pod default/b"]
