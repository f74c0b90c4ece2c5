"""The beginnings of the progress messages that other modules filter."""

DELETING = "clean up: deleting"
RESTORING = "clean up: restoring"
ROUTINE_CLEANUP = (DELETING, RESTORING)  # A command that replays many times does not print these.
