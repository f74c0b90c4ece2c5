"""The error for an invalid Compose file."""

INVALID = "this value is invalid; `kubesim compose convert` prints it, with the reason"


class ComposeError(Exception):
    """A Compose file is invalid. Each line of the message names a file, a line and the problem."""

    def __init__(self, message: str, *, without_values: str = "") -> None:
        super().__init__(message)
        self.without_values = without_values or message  # For a command that must not print a credential.
