"""The errors that abort a script or one of its programs."""


class ScriptError(Exception):
    """A syntax or expansion error in a script."""


class ToolError(Exception):
    """Ends a program with an exit code and an error message that is prefixed with its name."""

    def __init__(self, text: str, code: int = 1) -> None:
        super().__init__(text)
        self.code = code
