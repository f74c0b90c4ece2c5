"""Drawings, animations and Markdown of a run."""

from pathlib import Path
from xml.etree import ElementTree

import pytest
from msgspec import to_builtins

from kubesim.api.stored import Object
from kubesim.history.narration.events import What
from kubesim.history.recording import read_recording
from kubesim.presentation.picture.entries import Headline, Service, node_of
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.picture.pods import PodIdentities, pod_entry
from kubesim.web import data_of
from kubesim.web.static_export import Frame, animation_frames, frame_at, frame_of, markdown_of, svg_of

SVG = "{http://www.w3.org/2000/svg}"


@pytest.fixture(scope="module")
def data() -> Object:
    return data_of(read_recording(Path(__file__).parents[1] / "golden" / "stored" / "untyped-lines.jsonl.gz"))


def texts(svg: str) -> list[str]:
    return [each.text or "" for each in ElementTree.fromstring(svg).iter(f"{SVG}text")]


def test_a_frame_shows_a_failed_node_and_its_pods_as_still_ready(data: Object) -> None:
    """At 1:35 the node is down, but its grace period has not ended."""
    shown = texts(svg_of([frame_at(data, 95)], "A node dies"))
    assert "node-2 has sent no heartbeat for 41 s; in 10 s it is marked Ready=Unknown." in " ".join(shown)
    assert shown.count("shows Ready") == 3, "the node and its two Pods"


def test_an_animation_has_the_fault_both_waits_and_the_end(data: Object) -> None:
    frames = animation_frames(data)
    told = " ".join(f"{frame.headline.what} {frame.headline.why}" for frame in frames)
    assert told.index("crash node-2") < told.index("has sent no heartbeat") < told.index("is unreachable")
    assert (len(frames), frames[-1].seconds) == (9, 480)
    groups = ElementTree.fromstring(svg_of(frames, "")).findall(f"{SVG}g")
    assert [group.get("visibility") for group in groups] == ["hidden"] * 8 + [None]


@pytest.mark.parametrize(("nodes", "pods"), [(0, 0), (0, 500), (3, 60), (3, 330), (200, 1000)])
def test_a_drawing_of_any_cluster_fits_on_a_page(nodes: int, pods: int) -> None:
    """Many Pods are drawn as marks and then as numbers, and many nodes as tiles."""
    entries: Object = {f"Node n{n}": node_of({"metadata": {}}, has_power=True, is_cut=False) for n in range(nodes)}
    for n in range(pods):
        entries[f"Pod default/p{n}"] = pod_entry(
            "", {"metadata": {"name": "p"}, "spec": {"nodeName": nodes and f"n{n % nodes}"}}, PodIdentities()
        )
    svg = svg_of([Frame(0, Picture(to_builtins(entries)), Headline())], "")
    assert float(ElementTree.fromstring(svg).attrib["height"]) < 720


def test_user_text_is_escaped_for_xml_and_markdown(data: Object) -> None:
    title = "</text><b> & \x1b*a* | [b](c)"
    assert "0:30 · </text><b> & *a* | [b](c)" in texts(svg_of([frame_at(data, 30)], title))
    assert markdown_of(data, title, 30).startswith(r"# \</text\>\<b\> \& \*a\* \| \[b\](c)")


def test_markdown_ends_at_the_requested_time(data: Object) -> None:
    told = markdown_of(data, "", 95)
    assert "| 1:00.0 | fault | **crash node-2** |  |" in told
    assert "| node-2 | shows Ready, down, no heartbeat for 41 s | D web-" in told
    assert "is now Ready=Unknown" not in told


def test_the_frame_of_a_fault_does_not_show_the_next_fault_of_the_same_instant() -> None:
    line = {"seconds": 1, "style": "fault", "type": What.FAULT, "text": "a fault", "target": "scheduler"}
    data = data_of([{"t": 1, "line": line | {"verb": verb}} for verb in ("crash", "restart")], has_slider=False)
    assert [frame.picture.whole.off for frame in animation_frames(data)] == [["scheduler"], []]


def test_the_authors_markdown_is_kept_and_all_other_text_is_escaped() -> None:
    text = "`a<b>` ``c`d`` **e** *f* [g](https://example.com/a_b) <i>"
    data = data_of([{"t": 0, "line": {"style": "say", "text": text}}], has_slider=False)
    expected = r"`a<b>` `` c`d `` **e** *f* [g](<https://example.com/a_b>) \<i\>"
    assert expected in markdown_of(data, "", 0).splitlines()


def test_the_joiners_of_other_scripts_are_kept(data: Object) -> None:
    assert markdown_of(data, "a\u200cb\u200dc", 0).startswith("# a\u200cb\u200dc")


def test_a_frame_does_not_show_later_changes_with_lower_revisions() -> None:
    """Revisions go back when etcd is restored."""
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}, "spec": {}, "status": {}}
    change = {"kind": "Node", "namespace": "", "name": "n", "object": node}
    rows = [
        {"t": 1, "verb": "ADDED", "rev": 9, **change},
        {"t": 1, "line": {"seconds": 1, "style": "change", "text": "n is created", "revisions": [9]}},
        {"t": 30, "verb": "DELETED", "rev": 5, **change},
    ]
    assert list(frame_of(data_of(rows, has_slider=False), 0).picture.nodes) == ["Node n"]


def test_a_blank_line_of_output_is_left_out() -> None:
    """`kubectl get all` prints one between its tables."""
    data = data_of([{"t": 0, "line": {"style": "output", "type": What.REMARK}}], has_slider=False)
    assert "| time |" not in markdown_of(data, "", 0)


def test_a_headline_has_the_authors_text_without_markdown() -> None:
    lines = [{"style": "say", "text": "**Scale** `web`."}, {"style": "step", "actor": "you", "text": "kubectl scale"}]
    data = data_of([{"t": 0, "line": line} for line in lines], has_slider=False)
    assert frame_of(data, 1).headline.what == "Scale web."


def test_markdown_has_the_choices_of_a_question_and_the_indentation_of_output() -> None:
    ask = {"question": "Which?", "choices": [{"text": "`a`"}, {"text": "b"}]}
    lines = [{"style": "ask", "text": "Which?", "ask": ask}, {"style": "output", "text": "  name: db"}]
    exported = markdown_of(data_of([{"t": 0, "line": line} for line in lines], has_slider=False), "", 0)
    assert "> Which?\n> - `a`\n> - b\n" in exported
    assert "| &nbsp;&nbsp;name: db |" in exported


def test_an_external_name_service_has_no_count_of_endpoints() -> None:
    picture = Picture(to_builtins({"Service default/db": Service(is_external_name=True)}))
    assert "Service db: ExternalName" in texts(svg_of([Frame(0, picture, Headline())], ""))


def test_commands_that_only_read_do_not_displace_changes_in_an_animation() -> None:
    lines = [{"style": "change", "type": What.DELETED, "text": "Pod a is deleted"}]
    lines += [{"style": "step", "type": What.COMMAND, "text": "kubectl get pods"}] * 10
    data = data_of([{"t": t, "line": line | {"seconds": t}} for t, line in enumerate(lines)], has_slider=False)
    assert animation_frames(data)[0].headline.what == "Pod a is deleted"


def test_markdown_has_one_start_and_one_end_of_a_lasting_outage() -> None:
    burst = (
        ("requests fail: refused", "warning"),
        ("2 requests have failed in 1.0 s; requests succeed again", "change"),
    )
    rows = [
        {"t": 3 * n, "line": {"seconds": 3 * n, "actor": "traffic/users", "text": text, "style": style}}
        for n, (text, style) in enumerate(burst * 3)
    ]
    told = markdown_of(data_of(rows, has_slider=False), "", 99)
    assert told.count("| traffic/users |") == 2
    assert "6 requests have failed in 13.0 s" in told
