"""CodeMirror for the editor of the dashboard and the browser version, as one script and one stylesheet (ADR 33)."""

from __future__ import annotations

from kubesim.serve.pinned_packages import Files, npm_package

FETCH_SECONDS_MAX = 30.0
# In dependency order.
SOURCES = {
    "others/codemirror.js": (
        "lib/codemirror.js",
        "mode/yaml/yaml.js",
        "addon/dialog/dialog.js",
        "addon/search/searchcursor.js",
        "addon/edit/matchbrackets.js",
        "keymap/vim.js",
    ),
    "others/codemirror.css": ("lib/codemirror.css", "addon/dialog/dialog.css"),
}


def editor_files() -> Files:
    """The files by path, each headed by the license. Fetches the package unless it is cached; raises SiteError."""
    package = npm_package("codemirror", seconds_max=FETCH_SECONDS_MAX)
    notice = b"/*! CodeMirror\n\n" + package["LICENSE"] + b"*/"
    return {name: b"\n".join([notice, *(package[path] for path in paths)]) for name, paths in SOURCES.items()}
