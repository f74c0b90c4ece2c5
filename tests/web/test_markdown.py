"""Markdown as the tree of elements that a page draws."""

import pytest

from kubesim.web.markdown import render, render_inline


def test_lists_quotes_and_tables_follow_commonmark() -> None:
    assert render("Steps:\n1. one\n   - inner\n\n> quoted\n> *text*") == [
        ["p", {}, "Steps:"],
        ["ol", {}, ["li", {}, "one", ["ul", {}, ["li", {}, "inner"]]]],
        ["blockquote", {}, ["p", {}, "quoted", " ", ["em", {}, "text"]]],
    ]
    assert render("3. three") == [["ol", {"start": 3}, ["li", {}, "three"]]]
    assert render("| a |\n|--:|") == [["table", {}, ["thead", {}, ["tr", {}, ["th", {}, "a"]]]]]


@pytest.mark.parametrize("text", ["<img src=x onerror=alert(1)>", "<script>a</script>", "[a](javascript:alert(1))"])
def test_html_and_script_links_stay_text(text: str) -> None:
    assert render(text) == [["p", {}, text]]


def test_a_page_links_only_to_the_web_and_loads_no_image_from_it() -> None:
    link = {"href": "https://example.com/a", "target": "_blank", "rel": "noreferrer"}
    assert render_inline("[a](https://example.com/a)") == [["a", link, "a"]]
    assert render_inline("![a](https://example.com/a)") == [["a", link, "a"]]
    assert render_inline("[a](../a.md)") == render_inline("![a](a.png)") == ["a"]
    assert render_inline("![a](data:image/png;base64,AA)") == [["img", {"src": "data:image/png;base64,AA", "alt": "a"}]]


def test_only_shell_blocks_are_commands() -> None:
    blocks = render("```sh\nls\n```\n```yaml\nkubectl a\n```\n\n    kubectl get pods\n\ntext\n\n    NAME")
    assert [block[1]["isCommand"] for block in blocks if block[0] == "pre"] == [True, False, True, False]


def test_an_observation_is_folded_only_below_a_command() -> None:
    _, folded, plain = render("```sh\nls\n```\n\n**Watch:** this.\n\n**Watch:** that.")
    assert folded == ["details", {"class": "observation"}, ["summary", {}, "What to watch"], ["p", {}, " this."]]
    assert plain == ["p", {}, ["strong", {}, "Watch:"], " that."]


def test_a_byte_order_mark_does_not_hide_the_first_heading() -> None:
    assert render("\ufeff# a") == render("# a")
