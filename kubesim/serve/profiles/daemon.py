"""Starts and stops the background process of a cluster.

The process inherits the profile's lock, so two cannot start at once. It reports its progress through a pipe until it is
serving. In parallel, the command that started it generates the certificates.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from threading import Event
from typing import Any

from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import STARTING, Profile
from kubesim.system.processes import Signal, detached, inherited_number, send_signal

STOP_SECONDS_MAX = 20.0
START_SECONDS_MAX = 300.0
POLL_SECONDS = 0.02
LOG_LINES_SHOWN = 5
LOG_BYTES_SHOWN = 16384
LARGE_BYTES = 1_000_000


def launch(
    profile: Profile, lock: int, prepare: Callable[[], object], progress: Callable[[str], None], port: int | None = None
) -> dict[str, Any]:
    """Starts the background process and returns its address once it serves.

    `prepare` runs in parallel. Without a `port`, the process chooses one.
    """
    reports, report = os.pipe()
    arguments = [str(profile.home), profile.name, str(inherited_number(report))]
    if port is not None:
        arguments.append(str(port))
    with open(profile.log_file, "ab") as log, os.fdopen(reports, "rb") as reader:
        process = subprocess.Popen(
            # -P: a `random.py` in the user's working directory must not shadow Python's.
            [sys.executable, "-P", "-m", "kubesim.serve.daemon.serve", *arguments],
            stdin=subprocess.PIPE,
            stdout=log,
            stderr=log,
            env=environment(os.environ),
            **detached(lock, report),
        )
        profile.write_pid(process.pid, STARTING)
        os.close(report)
        os.close(lock)
        try:
            prepare()
            signal_certificates_ready(process)
            for line in reader:
                message = json.loads(line)
                if "ready" in message:
                    ready: dict[str, Any] = message["ready"]
                    process.returncode = 0  # It keeps running; this avoids a ResourceWarning.
                    return ready
                if "error" in message:
                    raise ServiceError(message["error"])
                progress(message["progress"])
        except BaseException:
            process.terminate()
            process.wait()
            raise
        code = process.wait()
        said = last_lines(profile.log_file)
        raise ServiceError(
            f"the background process exited during startup (exit code {code}); {profile.log_file} says:\n{said}"
        )


def environment(ours: Mapping[str, str]) -> dict[str, str]:
    """The environment of the service, in which glibc returns large free blocks to the system.

    Otherwise the memory for a hundred large lists at once is never returned.
    """
    return {"MALLOC_MMAP_THRESHOLD_": str(LARGE_BYTES), **ours}


def signal_certificates_ready(process: subprocess.Popen[bytes]) -> None:
    """Signals the process that its certificates are ready."""
    assert process.stdin is not None, "it was made with a pipe"
    try:
        process.stdin.write(b"go\n")
        process.stdin.close()
    except OSError:
        return  # The process has already exited, which the caller sees in its reports.


def stop(profile: Profile) -> bool:
    """Stops a profile's background process gracefully, or kills it after a timeout. Returns whether one was running."""
    pid = profile.pid()
    if not pid:
        return False
    for number in (Signal.SIGTERM, Signal.SIGKILL):
        try:
            send_signal(pid, number)
        except ProcessLookupError:
            return True
        except PermissionError:
            raise ServiceError(f"process {pid} of profile {profile.name} belongs to another user") from None
        if wait_until_gone(profile):
            return True
    raise ServiceError(f"process {pid} of profile {profile.name} does not exit")


def reset_exercise_cluster(profile: Profile) -> bool:
    """Makes the background process reset its exercise's cluster, and waits until it is serving again.

    The process is reused, so this takes a fraction of a second. Returns False if none is running, or if it does not
    recover.
    """
    pid = profile.pid()
    if not pid or profile.is_ending():
        return False
    profile.mark_ending(pid)  # The background process clears this mark once it is serving.
    send_signal(pid, Signal.SIGHUP)
    for _ in range(int(STOP_SECONDS_MAX / POLL_SECONDS)):
        if profile.pid() is None or not profile.is_ending():
            return profile.pid() is not None
        Event().wait(POLL_SECONDS)
    return False


def wait_until_serving(profile: Profile) -> int:
    """Waits for the background process that another command is starting, and returns its PID.

    Raises ServiceError if it fails to start.
    """
    for _ in range(int(START_SECONDS_MAX / POLL_SECONDS)):
        if not profile.is_starting():
            if pid := profile.pid():
                return pid
            break
        Event().wait(POLL_SECONDS)
    raise ServiceError(
        f'another command was starting profile "{profile.name}", and it has not come up; `kubesim logs -p '
        f"{profile.name}` may show the cause"
    )


def wait_until_gone(profile: Profile) -> bool:
    """Whether the profile's lock is released within the stop timeout."""
    for _ in range(int(STOP_SECONDS_MAX / POLL_SECONDS)):
        if profile.pid() is None:
            return True
        Event().wait(POLL_SECONDS)
    return False


def last_lines(path: Path, count: int = LOG_LINES_SHOWN) -> str:
    """The end of a text file."""
    with path.open("rb") as file:
        size = file.seek(0, os.SEEK_END)
        file.seek(max(0, size - LOG_BYTES_SHOWN))
        return "\n".join(file.read().decode(errors="replace").splitlines()[-count:])
