"""The libraries of the workspace: CodeMirror for the editor, and xterm.js for the terminal (ADR 33)."""

from threading import Thread

from kubesim.serve.pinned_packages import Files, SiteError, npm_package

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
TERMINAL_SOURCES = {
    "@xterm/xterm": {"others/xterm.js": "lib/xterm.mjs", "others/xterm.css": "css/xterm.css"},
    "@xterm/addon-fit": {"others/fit.js": "lib/addon-fit.mjs"},
}


class LibraryFetch:
    """Reads or fetches both libraries in a thread, which delays neither a page nor the exit of the process."""

    def __init__(self) -> None:
        self.files: Files = {}
        self.failure = ""
        self._thread = Thread(target=self._fetch, name="libraries", daemon=True)
        self._thread.start()

    def state(self) -> str:
        """One of "fetching", "ready" and "unavailable"."""
        if self._thread.is_alive():
            return "fetching"
        return "ready" if self.files else "unavailable"

    def _fetch(self) -> None:
        try:
            self.files |= editor_files()  # It may be in the cache without xterm.js.
            self.files |= terminal_files()
        except (SiteError, OSError) as error:
            self.failure = str(error)


def terminal_files() -> Files:
    """The files of xterm.js by path. Fetches the packages unless they are cached; raises SiteError."""
    files: Files = {}
    for name, sources in TERMINAL_SOURCES.items():
        package = npm_package(name, seconds_max=FETCH_SECONDS_MAX)
        files |= {path: package[source] for path, source in sources.items()}
    return files


def editor_files() -> Files:
    """The files by path, each headed by the license. Fetches the package unless it is cached; raises SiteError."""
    package = npm_package("codemirror", seconds_max=FETCH_SECONDS_MAX)
    notice = b"/*! CodeMirror\n\n" + package["LICENSE"] + b"*/"
    return {name: b"\n".join([notice, *(package[path] for path in paths)]) for name, paths in SOURCES.items()}
