"""The Common Expression Language, as Kubernetes uses it in admission policies, match conditions and CRD rules.

    program = compile("self.replicas <= self.maximum", {"self": schema_type(schema)})
    program.evaluate({"self": obj["spec"]})   # True, or EvaluationError("no such key: maximum")

`compile` parses an expression, type-checks it and turns it into a Python function. It raises CompileError with cel-go's
message, which Kubernetes quotes after "compilation failed: ". Evaluation uses no clock and no randomness, and stops
after COST_MAX steps.

tokens.py, parser.py and macros.py build a syntax tree (tree.py), checker.py infers its type, validators.py checks its
literals, and evaluator.py turns it into a function. They are loaded by the first `compile`.
cost.py estimates the worst-case cost of a program.
Upstream: github.com/google/cel-go, k8s.io/apiserver/pkg/cel.
"""

from kubesim.apiserver.cel.errors import CompileError, CostExceededError, EvaluationError
from kubesim.apiserver.cel.program import COST_MAX, Program, compile  # noqa: A004
from kubesim.apiserver.cel.scope import Budget
from kubesim.apiserver.cel.types import (
    BOOL,
    BYTES,
    DOUBLE,
    DURATION,
    DYN,
    INT,
    NULL,
    STRING,
    TIMESTAMP,
    Type,
    list_of,
    map_of,
    object_type,
    optional_of,
    schema_type,
)

__all__ = [
    "BOOL", "BYTES", "COST_MAX", "DOUBLE", "DURATION", "DYN", "INT", "NULL", "STRING", "TIMESTAMP",
    "Budget", "CompileError", "CostExceededError", "EvaluationError", "Program", "Type",
    "compile", "list_of", "map_of", "object_type", "optional_of", "schema_type",
]  # fmt: skip
