"""The flags of agnhost's subcommands, as Go's pflag reads them: `--port=80`, `--port 80`, `--tcp`, `-t 20`."""

from collections.abc import Mapping, Sequence

TRUE = "true"
FALSE = "false"
LOGGING = {"v": "0", "alsologtostderr": FALSE, "logtostderr": TRUE, "stderrthreshold": "2", "vmodule": ""}


class FlagError(Exception):
    """A flag is invalid; the message is pflag's."""


class UnknownFlagError(Exception):
    """A flag is misspelt, or is not simulated."""


class Flags:
    """Parsed flags with their defaults. A flag with a boolean default needs no value."""

    def __init__(self, words: Sequence[str], defaults: Mapping[str, str], short: Mapping[str, str]) -> None:
        self.arguments: list[str] = []
        self._values = {**LOGGING, **defaults}
        queue = list(words)
        while queue:
            word = queue.pop(0)
            if not word.startswith("-") or word == "-":
                self.arguments.append(word)
                continue
            name, equals, value = word.lstrip("-").partition("=")
            name = short.get(name, name) if not word.startswith("--") else name
            if name not in self._values:
                raise UnknownFlagError(word.partition("=")[0])
            if not equals and self._values[name] in (TRUE, FALSE):
                value = TRUE
            elif not equals:
                if not queue:
                    raise FlagError(f"flag needs an argument: --{name}")
                value = queue.pop(0)
            if self._values[name].lstrip("-").isdigit() and not value.lstrip("-").isdigit():
                why = f'strconv.ParseInt: parsing "{value}": invalid syntax'
                raise FlagError(f'invalid argument "{value}" for "--{name}" flag: {why}')
            self._values[name] = value

    def text(self, name: str) -> str:
        """The value of a flag."""
        return self._values[name]

    def number(self, name: str) -> int:
        """The value of a flag that has a number."""
        return int(self._values[name])

    def is_set(self, name: str) -> bool:
        """Whether a flag that is true or false is true."""
        return self._values[name] == TRUE
