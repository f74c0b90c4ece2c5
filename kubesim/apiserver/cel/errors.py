"""The errors of CEL compilation and evaluation."""


class CompileError(Exception):
    """The expression is invalid. `text` is cel-go's message, such as `ERROR: <input>:1:6: undefined field 'x'`."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.text = text


class EvaluationError(Exception):
    """Evaluation failed for these bindings, for example with `no such key: x`."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.text = text


class ConversionError(EvaluationError):
    """A value cannot be converted to another type."""

    def __init__(self, target: str, source: str = "string") -> None:
        super().__init__(f"type conversion error from '{source}' to '{target}'")


class CostExceededError(EvaluationError):
    """The expression exceeded its cost limit. No operator inside the expression ignores this error."""

    def __init__(self) -> None:
        super().__init__("operation cancelled: actual cost limit exceeded")
