"""What the panel asks a running cluster, about the present and about an earlier moment."""

from collections.abc import Callable

from tests.site.browser.page import Page

WEB = {"kind": "Pod", "namespace": "default", "name": "web"}


def test_answers_describe_the_requested_moment_and_leave_the_journal_unchanged(visit: Callable[..., Page]) -> None:
    page = visit()
    page.type("kubectl run web --image=nginx")
    page.wait(15)
    created = next(change for change in page.ask("cluster")["changes"] if change["name"] == "web")
    earlier = {"seconds": created["t"], "revision": created["rev"]}
    inputs = list(page.tab.running.segment.inputs)

    assert "node-" in page.ask("do/why", object="pod/web")["summary"]["headline"]
    assert "node-" not in str(page.ask("do/why", object="pod/web", **earlier)["summary"])
    assert page.ask("do/why", object="pod/absent").startswith('there is no Pod "absent"')
    assert page.ask("do/why", object="pod/web", seconds="soon").startswith('"seconds" must be a number')
    events = page.ask("do/events", **WEB)["events"]
    assert "Started" in [event["reason"] for event in events]
    assert page.ask("do/events", **WEB, seconds=1e300)["events"] == events
    assert page.ask("do/events", **WEB, **earlier)["events"] == []

    uid = created["patch"]["metadata"]["uid"]
    assert "NodeResourcesFit" in str(page.ask("do/last-attempt", uid=uid)["attempt"])
    assert page.ask("do/last-attempt", uid=uid, seconds=0) == {"attempt": None}
    assert page.ask("do/last-attempt", uid=uid, **earlier) == {"attempt": None}
    bound = next(change for change in page.ask("cluster")["changes"][::-1] if "binding" in change.get("request", ""))
    assert page.ask("do/last-attempt", uid=uid, seconds=bound["t"], revision=bound["rev"])["attempt"]
    assert page.tab.running.segment.inputs == inputs

    logs = page.ask("do/logs", **WEB, containers=["absent", "web"])["logs"]
    assert [bool(log["err"]) for log in logs] == [True, False]
    page.type("kubectl run other --image=nginx")
    page.wait(5)
    assert visit(kept=page.tab.kept()).tab.running.digest() == page.tab.running.digest()
