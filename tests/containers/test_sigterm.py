"""How long deleting a Pod takes, depending on its process 1."""

import pytest

from kubesim.containers.profile import PLAUSIBLE

DEAF = (None, 0)
LOOP = "while true; do sleep 2; done"


@pytest.mark.parametrize(
    ("image", "command", "ends"),
    [
        ("busybox", ("sleep", "3600"), DEAF),
        ("python:3.13", ("python", "-c", "import time; time.sleep(3600)"), DEAF),
        ("example.com/app", ("python3.13", "app.py"), DEAF),
        ("node:24", ("node", "server.js"), DEAF),
        ("busybox", ("httpd", "-f"), DEAF),
        ("httpd", ("httpd", "-DFOREGROUND"), (0.1, 0)),
        ("debian", ("/opt/server",), DEAF),
        ("nginx", ("tail", "-f", "/dev/null"), DEAF),
        ("nginx", ("nginx", "-g", "daemon off;"), (0.1, 0)),
        ("redis", ("redis-server", "--appendonly", "yes"), (0.1, 0)),
        ("eclipse-temurin", ("java", "-jar", "app.jar"), (0.1, 143)),
        ("python:3.13", ("gunicorn", "app:app"), (0.1, 0)),
        ("example.com/app", ("/server", "--port", "80"), (0.1, 0)),
    ],
)
def test_process_1_exits_on_sigterm_only_with_a_handler(
    image: str, command: tuple[str, ...], ends: tuple[float | None, int]
) -> None:
    """The kernel ignores a signal to process 1 if it has no handler, so the grace period expires."""
    behaviour = PLAUSIBLE.behaviour(image, command, ())
    assert (behaviour.stop_seconds, behaviour.stop_exit_code if behaviour.stop_seconds else 0) == ends


@pytest.mark.parametrize(
    ("script", "ends"),
    [
        (LOOP, DEAF),
        (f"trap 'exit 0' TERM; {LOOP}", (0.1, 0)),
        (f"trap 'echo bye; exit 3' INT SIGTERM\n{LOOP}", (0.1, 3)),
        (f"stop() {{ echo bye; exit 4; }}; trap stop TERM; {LOOP}", (0.1, 4)),
        (f"trap '' TERM; {LOOP}", DEAF),
        (f"trap - TERM; {LOOP}", DEAF),
        (f"trap 'echo not yet' TERM; {LOOP}", DEAF),
        (f"trap 'echo bye' EXIT; {LOOP}", DEAF),
        ("trap 'exit 0' TERM; sleep 3600", DEAF),
        ("trap 'exit 0' TERM; sleep 3600 & wait", (0.1, 0)),
        ("trap 'kill $!' TERM; sleep 3600 & wait", (0.1, 143)),
        ("echo ready; exec nginx -g 'daemon off;'", (0.1, 0)),
        ("trap '' TERM; exec nginx", DEAF),
        ("python app.py", DEAF),
        ("", DEAF),
    ],
)
def test_a_shell_exits_on_sigterm_only_with_a_trap_that_exits(script: str, ends: tuple[float | None, int]) -> None:
    """A trap runs after the current command, but interrupts `wait`. `exec` replaces the shell."""
    behaviour = PLAUSIBLE.behaviour("nginx", ("sh", "-c", script), ())
    assert (behaviour.stop_seconds, behaviour.stop_exit_code if behaviour.stop_seconds else 0) == ends
    assert behaviour.stop_jitter_seconds == (2 if ends != DEAF and LOOP in script else 0)
