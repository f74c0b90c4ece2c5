"""The errors that abort a script or one of its programs."""


class ScriptError(Exception):
    """A syntax or expansion error in a script."""


class UnsupportedSyntaxError(ScriptError):
    """Syntax that a real shell accepts and kubesim does not; the text names it."""


class ToolError(Exception):
    """Ends a program with an exit code and an error message that is prefixed with its name."""

    def __init__(self, text: str, code: int = 1) -> None:
        super().__init__(text)
        self.code = code


class NotSimulatedError(Exception):
    """Ends a program that was given input which the real one accepts, or may accept, and kubesim does not handle."""

    def __init__(self, subject: str, advice: str = "") -> None:
        super().__init__(subject)
        self.subject = subject  # Such as "the option --zero".
        self.advice = advice  # A sentence that says what works instead.

    def notice(self, program: str) -> str:
        """The text of the notice."""
        return f"{program}: {self.subject} is not simulated. {self.advice}".rstrip()
