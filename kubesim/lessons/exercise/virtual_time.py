"""`sleep` and `kubectl` for the scripts of an exercise: both use virtual time.

    virtual_time.py sleep CONTROL SECONDS…    advances virtual time through the control API
    virtual_time.py kubectl PROGRAM …         the real kubectl; its timeouts are divided by SPEED

While scripts run, SPEED virtual seconds pass per real second. This file runs as a standalone program that does not
import kubesim, because scripts call it often and it must start quickly.
"""

import json
import os
import re
import signal
import sys

SPEED = 60
PATIENCE_SECONDS_MIN = 2.0  # A busy machine needs real time to respond, however fast virtual time runs.
WAIT_SECONDS = 30.0  # `kubectl wait` without --timeout.
GLOBAL_FLAGS = ("-n", "--namespace", "--context", "--kubeconfig")  # Their value can precede the verb.
UNITS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
DURATION = re.compile(r"(\d+(?:\.\d*)?|\.\d+)(ms|s|m|h|d)?")


def seconds_of(text: str) -> float | None:
    """Parses a duration such as "1m30s" or "5" into seconds; None if it is invalid."""
    parts = DURATION.findall(text)
    if not parts or "".join(number + unit for number, unit in parts) != text:
        return None
    return sum(float(number) * UNITS[unit or "s"] for number, unit in parts)


def scale_timeout(arguments: list[str]) -> list[str]:
    """kubectl's arguments with --timeout in real seconds."""
    found = list(arguments)
    for index, argument in enumerate(arguments):
        if argument == "--":
            break
        name, equals, value = argument.partition("=")
        place = index if equals else index + 1
        if name != "--timeout" or place >= len(arguments):
            continue
        seconds = seconds_of(value if equals else arguments[place])
        if seconds:
            found[place] = f"{'--timeout=' * bool(equals)}{max(PATIENCE_SECONDS_MIN, seconds / SPEED):.3f}s"
        return found
    words = (word for before, word in zip(["", *arguments], arguments, strict=False) if before not in GLOBAL_FLAGS)
    is_wait = next((argument for argument in words if not argument.startswith("-")), "") == "wait"
    return [*found, f"--timeout={max(PATIENCE_SECONDS_MIN, WAIT_SECONDS / SPEED):.3f}s"] if is_wait else found


def sleep(control: str, durations: list[str]) -> int:
    """Advances the cluster's virtual time by the sum of the durations."""
    import http.client
    import ssl

    if "infinity" in durations:
        signal.pause()
    parts = [seconds_of(text) for text in durations]
    if not parts or None in parts:
        print(
            f"sleep: {' '.join(durations) or 'a duration is missing'}: specify a duration, such as 5 or 1m",
            file=sys.stderr,
        )
        return 1
    seconds = sum(part or 0 for part in parts)
    if not seconds:
        return 0
    with open(os.path.join(control, "profile.json"), encoding="utf-8") as settings:
        port = json.load(settings)["port"]
    context = ssl.create_default_context(cafile=os.path.join(control, "ca.crt"))
    context.load_cert_chain(os.path.join(control, "admin.crt"), os.path.join(control, "admin.key"))
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=context)
    connection.request("POST", "/kubesim/v1/skip", json.dumps({"seconds": seconds}))
    return 0 if connection.getresponse().status < 400 else 1


if __name__ == "__main__":
    called, given, *others = sys.argv[1:]
    if called == "sleep":
        sys.exit(sleep(given, others))
    os.execv(given, [given, *scale_timeout(others)])
