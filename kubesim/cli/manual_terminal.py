"""Formats a page of the manual for a terminal."""

from collections.abc import Iterator

import click
from markdown_it.token import Token
from rich.console import Console, ConsoleOptions, RenderResult
from rich.markdown import Markdown, TableElement
from rich.table import Table

from kubesim.site.manual import Page, Target

WIDTH_MAX = 120


class FoldedTable(TableElement):
    """Wraps a word that is longer than its column, which rich would truncate."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for table in super().__rich_console__(console, options):
            if isinstance(table, Table):
                for column in table.columns:
                    column.overflow = "fold"
            yield table


class PageMarkdown(Markdown):
    """Follows each link's text with what to type instead of the link."""

    elements = Markdown.elements | {"table_open": FoldedTable}

    def __init__(self, page: Page, text: str) -> None:
        super().__init__(text, code_theme="ansi_light")  # It uses the terminal's colours and background.
        for token in self.parsed:
            if token.children:
                token.children = list(without_links(page, token.children))


def without_links(page: Page, tokens: list[Token]) -> Iterator[Token]:
    """Replaces each link by its text and its destination, and each picture by its description."""
    destination = ""
    for token in tokens:
        if token.type == "link_open":
            destination = destination_of(page.target(str(token.attrs["href"])))
        elif token.type == "image":
            yield Token("text", "", 0, content=f"[Picture: {token.content}]")
        elif token.type != "link_close":
            yield token
        elif destination:
            yield Token("text", "", 0, content=f" ({destination})")


def destination_of(target: Target) -> str:
    """A URL, a command, or an argument for `kubesim manual`; empty for a file that is not installed."""
    if target.lesson:
        return f"kubesim run {target.lesson}"
    if target.query:
        return "kubesim scenarios list"
    return target.url or f"{target.page}#{target.anchor}".removesuffix("#")


def show(page: Page, text: str) -> None:
    """Prints part of a page, in a pager if it is longer than the screen."""
    console = Console()
    with console.capture() as capture:
        console.print(PageMarkdown(page, text), width=min(console.width, WIDTH_MAX))
    formatted = capture.get()
    if formatted.count("\n") < console.height:
        click.echo(formatted, nl=False)
    else:
        click.echo_via_pager(formatted)
