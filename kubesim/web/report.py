"""Assembles the files in page/ into a single-file report of a run, or into the dashboard page.

The run's data is compressed and encoded, so no user text appears in the markup; the page inserts it as text. The
Content Security Policy allows only the page's own script and style, which a report identifies by their hashes.
"""

import gzip
import re
from base64 import b64encode
from collections.abc import Iterable
from hashlib import sha256
from html import escape

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.web.assets import bundle_modules, bundle_styles, text_of
from kubesim.web.manifests import manifests_of
from kubesim.web.rule_sources import rule_modules, rule_sources
from kubesim.web.run_data import data_of

ALWAYS = "img-src data:; base-uri 'none'; form-action 'none'"
# A separate script, because no part of a module runs if one of its imports cannot be loaded or parsed.
ON_ERROR = 'addEventListener("error", function () { document.body.classList.add("has-failed"); }, true);'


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
    return file_of("shared/index.html", "lesson/main.js", data, title=data["title"] or data["name"])


def file_of(page: str, module: str, data: object, *, title: str, **parts: str) -> str:
    """A page as one file: with its script, its style and its data."""
    script = bundle_modules(module)
    style = bundle_styles()
    return fill_template(
        page,
        policy=_policy(f"script-src '{digest(script)}'", f"style-src '{digest(style)}'"),
        title=escape(f"{title} · kubesim"),
        style=f"<style>{style}</style>",
        data=pack_data(data),
        script=f'<script>{ON_ERROR}</script><script type="module">{script}</script>',
        **parts,
    )


def live_page(title: str, page: str = "shared/index.html", module: str = "live/live.js", data: object = None) -> str:
    """Renders a page that loads its scripts, style (`part_of`) and updates from a server; by default the dashboard."""
    return fill_template(
        page,
        policy=_policy("script-src 'self'", "style-src 'self'; connect-src 'self'"),
        title=escape(f"{title} · kubesim"),
        style='<link rel="stylesheet" href="style.css">',
        data="" if data is None else pack_data(data),
        script=f'<script>{ON_ERROR}</script><script type="module" src="{module}"></script>',
    )


def _policy(scripts: str, others: str) -> str:
    return f"default-src 'none'; {scripts} '{digest(ON_ERROR)}'; {others}; {ALWAYS}"


def workspace_page(title: str) -> str:
    """Renders the page of `kubesim dashboard`, which shows `live_page` in a frame."""
    return fill_template("workspace/index.html", title=escape(title))


def pack_data(data: object) -> str:
    """Compresses and encodes data for embedding in a page."""
    return b64encode(gzip.compress(json_codec.dumps(data), mtime=0)).decode()


def fill_template(page: str, **parts: str) -> str:
    """Fills in the placeholders of a page template."""
    return re.sub(r"\{\{(\w+)\}\}", lambda found: parts[found[1]], text_of(page))


def digest(text: str) -> str:
    """The hash that identifies a script or stylesheet in a Content Security Policy."""
    return f"sha256-{b64encode(sha256(text.encode()).digest()).decode()}"
