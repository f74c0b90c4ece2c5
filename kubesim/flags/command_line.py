"""Reads the flags in the command of a control plane component's container."""

from collections.abc import Sequence
from itertools import zip_longest

from kubesim.flags.extra_config import ExtraConfig, FlagError
from kubesim.flags.table import FLAGS

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")


def simulated_flags(program: str, words: Sequence[str]) -> dict[str, str]:
    """The flags that have an effect, by COMPONENT.NAME. A value follows an equal sign, or is the next word."""
    found = {}
    for word, next_word in zip_longest(words, words[1:], fillvalue=""):
        name, equals, text = word.partition("=")
        flag = FLAGS.get(key_of(program, name))
        if flag is None or not word.startswith("-"):
            continue
        if not equals:
            text = "true" if isinstance(flag.default, bool) else next_word
        found[flag.key] = text
    return found


def with_command(flags: ExtraConfig, program: str, words: Sequence[str]) -> ExtraConfig:
    """Replaces the simulated flags of one component with those in its command."""
    prefix = key_of(program, "")
    others = {key: text for key, text in flags.flags.items() if key not in FLAGS or not key.startswith(prefix)}
    return ExtraConfig(others | simulated_flags(program, words))


def key_of(program: str, option: str) -> str:
    """`scheduler.leader-elect` for kube-scheduler's `--leader-elect`, which can also be `--leader_elect`."""
    if program != "etcd":
        option = option.replace("_", "-")
    return f"{program.removeprefix('kube-')}.{option.lstrip('-')}"


def flag_error(program: str, words: Sequence[str]) -> str:
    """The error with which a component exits because of its flags; "" if they are valid."""
    try:
        ExtraConfig(simulated_flags(program, words))
    except FlagError as error:
        return error.output
    return ""
