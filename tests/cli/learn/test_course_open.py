"""The port of `kubesim course open`, and how the command ends."""

import signal
import socket
import subprocess
import sys
from pathlib import Path
from subprocess import PIPE


def test_a_port_must_be_valid_and_free_and_ctrl_c_prints_nothing(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "kubesim.cli.main", "course", "open", "--url", f"--data-dir={tmp_path}", "--port"]
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        for given, error in ((port, f"port {port} cannot be used (Address already in use)"), ("70000", "65535")):
            refused = subprocess.run([*command, given], capture_output=True, text=True, timeout=120)
            assert refused.returncode == 2
            assert error in refused.stderr
    with subprocess.Popen([*command, port], stdout=PIPE, stderr=PIPE, text=True) as server:
        try:
            assert server.stdout.readline().startswith(f"http://127.0.0.1:{port}/?token=")
            assert "Ctrl-C stops the server" in server.stderr.readline()
        finally:
            server.send_signal(signal.SIGINT)
        assert server.stderr.read() == ""
    assert server.returncode == 130
