"""The progress messages that other modules filter or repeat."""

DELETING = "clean up: deleting"
RESTORING = "clean up: restoring"
ROUTINE_CLEANUP = (DELETING, RESTORING)  # A command that replays many times does not print these.


def kubesim_warning(context: str) -> str:
    """The first message of a session whose server is a kubesim."""
    return f'warning: context "{context}" is a kubesim cluster, not a real one'
