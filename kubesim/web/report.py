"""Assembles the files in page/ into a single-file report of a run, or into the dashboard page.

The run's data is compressed and encoded, so no user text appears in the markup; the page inserts it as text. The
Content Security Policy allows only the page's own script and style, which a report identifies by their hashes.
"""

from __future__ import annotations

import gzip
import re
from base64 import b64encode
from collections.abc import Iterable
from hashlib import sha256
from html import escape
from importlib.resources import files

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.web.manifests import manifests_of
from kubesim.web.rule_sources import rule_modules, rule_sources
from kubesim.web.run_data import data_of

IMPORT = re.compile(r'^import \{([^}]*)\} from "\./(.+)";\n', re.MULTILINE)
EXPORT = re.compile(r"^export ((?:async )?\w+ ([\w$]+))", re.MULTILINE)
# Indentation, and comments that fill whole lines.
PADDING = re.compile(r"^ *(?:(?://.*|/\*(?:(?!\*/)[\s\S])*\*/)\n)?", re.MULTILINE)
STYLE = "style.css"
PART = re.compile(r"\w+\.\w+")
TYPES = {"js": "text/javascript", "css": "text/css"}
ALWAYS = "img-src data:; base-uri 'none'; form-action 'none'"


class ReportError(ValueError):
    """No report can be built from this recording. The message says why."""


def report_of(rows: Iterable[Object]) -> str:
    """The page for the rows of a recording."""
    rows = list(rows)
    data = data_of(rows)
    if not data["lines"]:
        raise ReportError("nothing happened in this recording, so there is nothing to show")
    data["rules"] = rule_sources(rule_modules(rows))
    data["manifests"] = manifests_of(data["changes"])
    return file_of("index.html", "main.js", data, title=data["title"] or data["name"])


def file_of(page: str, module: str, data: object, *, title: str, **parts: str) -> str:
    """A page as one file: with its script, its style and its data."""
    script = bundle_modules(module)
    style = bundle_styles()
    return fill_template(
        page,
        policy=f"default-src 'none'; script-src '{digest(script)}'; style-src '{digest(style)}'; {ALWAYS}",
        title=escape(f"{title} · kubesim"),
        style=f"<style>{style}</style>",
        data=pack_data(data),
        script=f'<script type="module">{script}</script>',
        **parts,
    )


def live_page(title: str, page: str = "index.html", module: str = "live.js", data: object = None) -> str:
    """Renders a page that loads its scripts, style (`part_of`) and updates from a server; by default the dashboard."""
    return fill_template(
        page,
        policy=f"default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; {ALWAYS}",
        title=escape(f"{title} · kubesim"),
        style='<link rel="stylesheet" href="style.css">',
        data="" if data is None else pack_data(data),
        script=f'<script type="module" src="{module}"></script>',
    )


def pack_data(data: object) -> str:
    """Compresses and encodes data for embedding in a page."""
    return b64encode(gzip.compress(json_codec.dumps(data), mtime=0)).decode()


def part_of(name: str) -> tuple[str, str] | None:
    """Returns the content and media type of a script or stylesheet, or None if it does not exist."""
    kind = TYPES.get(name.rpartition(".")[2])
    if kind is None or not PART.fullmatch(name) or not files("kubesim.web").joinpath("page", name).is_file():
        return None
    return bundle_styles() if name == STYLE else text_of(name), kind


def fill_template(page: str, **parts: str) -> str:
    """Fills in the placeholders of a page template."""
    return re.sub(r"\{\{(\w+)\}\}", lambda found: parts[found[1]], text_of(page))


def bundle_modules(name: str) -> str:
    """Concatenates a module and its imports into one script, in dependency order. Each module has its own scope."""
    scripts: dict[str, str] = {}

    def visit(name: str) -> None:
        source = PADDING.sub("", text_of(name))
        for _, needed in IMPORT.findall(source):
            if needed not in scripts:
                visit(needed)
        exports = ", ".join(exported for _, exported in EXPORT.findall(source))
        body = IMPORT.sub(
            lambda found: f'const {{{found[1].replace(" as ", ": ")}}} = MODULES["{found[2]}"];\n', source
        )
        body = EXPORT.sub(r"\1", body)
        scripts[name] = f'{{\n{body}MODULES["{name}"] = {{ {exports} }};\n}}'

    visit(name)
    return "\n".join(["const MODULES = {};", *scripts.values()])


def bundle_styles() -> str:
    """Concatenates `style.css` and then the other stylesheets, in alphabetical order."""
    names = sorted(each.name for each in files("kubesim.web").joinpath("page").iterdir())
    others = [name for name in names if name.endswith(".css") and name != STYLE]
    return "".join(PADDING.sub("", text_of(name)) for name in (STYLE, *others))


def digest(text: str) -> str:
    """The hash that identifies a script or stylesheet in a Content Security Policy."""
    return f"sha256-{b64encode(sha256(text.encode()).digest()).decode()}"


def text_of(name: str) -> str:
    """Reads a file from the page/ directory."""
    return files("kubesim.web").joinpath("page", name).read_text(encoding="utf-8")
