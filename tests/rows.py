"""Checks every row of a large table in one test: a case of pytest costs more than the check of a row."""

import traceback


def assert_for_each(rows, check):
    """Calls `check` with every row, and fails with a list of all rows for which it raised an exception."""
    rows = list(rows)
    assert rows
    failures = []
    for row in rows:
        try:
            check(row)
        except Exception as error:
            failures.append(f"{row}: {''.join(traceback.format_exception_only(error))}")
    assert not failures, f"{len(failures)} of {len(rows)} rows are wrong:\n{''.join(failures)}"
