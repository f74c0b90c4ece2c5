"""The errors that end a script or one of its programs."""


class ScriptError(Exception):
    """A script that is none, or a word in it that means nothing."""


class ToolError(Exception):
    """Ends a program with a complaint, which begins with its name, and an exit code."""

    def __init__(self, text: str, code: int = 1) -> None:
        super().__init__(text)
        self.code = code
