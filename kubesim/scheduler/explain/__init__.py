"""Explains scheduling attempts: for each node, which plugin rejected it or how each plugin scored it."""

from kubesim.scheduler.explain.preemption import preemption_as_data
from kubesim.scheduler.explain.table import Explanation, NodeRow, explain
from kubesim.scheduler.explain.table_data import as_table, table_with_preemption

__all__ = ["Explanation", "NodeRow", "as_table", "explain", "preemption_as_data", "table_with_preemption"]
