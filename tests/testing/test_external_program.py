"""What a report shows of a child process's output, and which hosts its cluster may call."""

from __future__ import annotations

from io import BytesIO

from kubesim.testing.hosting.child_output import Output
from kubesim.testing.hosting.external_program import refuse_other_hosts


def test_the_stack_trace_of_a_logged_error_is_left_out_but_not_that_of_a_panic() -> None:
    logged = "ERROR\tReconciler error\nexample.com/x.(*Controller[...]).Start.func1\n\t/src/controller.go:296\n"
    panic = "panic: nil map\nmain.main()\n\t/src/main.go:12 +0x1d\n"
    lines: list[str] = []
    Output(BytesIO((logged + panic).encode()), lines.append, lambda _: None).read()
    assert lines == ["ERROR\tReconciler error", *panic.splitlines()]


def test_only_webhooks_on_loopback_may_be_called() -> None:
    urls = ["https://127.0.0.1:8443/", "https://[::1]/", "https://localhost/", "https://localhost.example.com/"]
    assert [bool(refuse_other_hosts({"clientConfig": {"url": url}})) for url in urls] == [False, False, False, True]
