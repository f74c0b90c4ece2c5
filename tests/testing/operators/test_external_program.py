"""What a report shows of a child process's output, and which hosts its cluster may call."""

from io import BytesIO

import pytest

from kubesim.testing.conditions.over_time import PRESENT
from kubesim.testing.operators.hosting.child_output import Output
from kubesim.testing.operators.hosting.executables import check_cluster_access, is_python
from kubesim.testing.operators.hosting.external_program import ExternalProgram, refuse_other_hosts
from kubesim.testing.test_run.errors import MistakeError


def test_the_stack_trace_of_a_logged_error_is_left_out_but_not_that_of_a_panic() -> None:
    logged = "ERROR\tReconciler error\nexample.com/x.(*Controller[...]).Start.func1\n\t/src/controller.go:296\n"
    panic = "panic: nil map\nmain.main()\n\t/src/main.go:12 +0x1d\n"
    lines: list[str] = []
    Output(BytesIO((logged + panic).encode()), lines.append, lambda _: None).read()
    assert lines == ["ERROR\tReconciler error", *panic.splitlines()]


def test_only_webhooks_on_loopback_may_be_called() -> None:
    urls = ["https://127.0.0.1:8443/", "https://[::1]/", "https://localhost/", "https://localhost.example.com/"]
    assert [bool(refuse_other_hosts({"clientConfig": {"url": url}})) for url in urls] == [False, False, False, True]


def test_a_switch_names_no_kubeconfig() -> None:
    check_cluster_access(["manager", "--use-kubeconfig", "--verbose"], {"USE_KUBECONFIG": "true"})


def test_a_name_may_begin_with_python() -> None:
    assert [is_python(each) for each in ("bin/python-operator", "python3.13t", "python.exe")] == [False, True, True]


async def test_a_certificate_in_the_log_is_not_taken_for_a_missing_one(cluster) -> None:
    def exit_after(log: bytes) -> None:
        output = Output(BytesIO(log), print, print)
        output.read()
        program._exited(1, output, is_crash_loop=False)

    PRESENT.set(cluster)
    program = ExternalProgram(cluster.client, ["manager"], {}, None)
    program._has_connected = True
    exit_after(b'Updated current TLS certificate {"cert": "/tmp/serving-certs/tls.crt"}\nleader election lost')
    with pytest.raises(MistakeError, match="finds no serving certificate"):
        exit_after(b"open /tmp/serving-certs/tls.crt: no such file or directory")
