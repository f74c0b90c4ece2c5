"""The commands that kubectl refuses, but that kubesim once accepted as steps and wrote into the files that it saved."""

from enum import Flag, auto


class EarlierRule(Flag):
    """A rule for the steps of a stored run, which must replay as it was recorded."""

    NONE = 0
    STATUS_ONLY_PRINTS = auto()  # Without --watch or --timeout, `rollout status` neither waits nor fails.
    CHANGES_PAUSED_DEPLOYMENT = auto()  # With `rollout restart` and `undo`. `pause` and `resume` may be repeated.
    CHANGES_NO_OBJECTS = auto()  # The selector of `scale` or `patch` may match nothing.
    DRAIN_CHECKS_LESS = auto()  # It needs no --delete-emptydir-data, and does not read DaemonSets.
    DEFINITION_IN_SAME_FILE = auto()  # A custom resource may follow its CustomResourceDefinition.


ALL_EARLIER_RULES = ~EarlierRule.NONE
