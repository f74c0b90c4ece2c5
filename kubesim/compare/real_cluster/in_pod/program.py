"""Runs in a real Pod, as `python -c SOURCE`, with its settings in a variable. It uses only the standard library.

A `Client` sends the requests of a scenario's traffic. A `StandIn` imitates a container with a described behavior.
"""

import asyncio
import errno
import json
import os
import signal
import socket
import time
from collections.abc import Coroutine
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

SETTINGS = "KUBESIM_PROGRAM"
FAILURES = {errno.ECONNREFUSED: "refused", errno.EHOSTUNREACH: "unreachable", errno.ENETUNREACH: "unreachable"}
SOURCE_PORTS = range(32768, 61000)
CALL_SECONDS_MAX = 60
TIERS_MAX = 16
START_TIME_FIELD = 19  # Among those after the program's name; see proc_pid_stat(5).
Settings = dict[str, Any]


class Response(NamedTuple):
    """The status is 0 if the server has accepted the connection, but does not speak HTTP."""

    status: int
    body: str = ""
    pod: str = ""  # Only a stand-in names its Pod.


class Network:
    """Sends requests, each on a new connection."""

    def __init__(self) -> None:
        self._addresses: dict[str, str] = {}
        self._lookups: dict[str, asyncio.Task[None]] = {}
        # A node remembers a lost connection for two minutes, and would send another one from that port the same way.
        self._connections = count(time.time_ns())

    async def get(self, target: Settings, tier: int = 0) -> Response:
        """Raises OSError. The name is looked up again only after a failure, because the DNS server may be down too."""
        host = target["host"]
        if host not in self._addresses:
            await asyncio.shield(self._start_lookup(host))
        if host not in self._addresses:
            raise socket.gaierror
        try:
            return await self._exchange(self._addresses[host], target, tier)
        except OSError, asyncio.CancelledError:
            self._start_lookup(host)
            raise

    def _start_lookup(self, host: str) -> asyncio.Task[None]:
        if host not in self._lookups or self._lookups[host].done():
            self._lookups[host] = asyncio.create_task(self._look_up(host))
        return self._lookups[host]

    async def _look_up(self, host: str) -> None:
        try:
            found = await asyncio.get_running_loop().getaddrinfo(host, None, family=socket.AF_INET)
            self._addresses[host] = str(found[0][4][0])
        except socket.gaierror as error:
            if error.errno == socket.EAI_NONAME:
                self._addresses.pop(host, None)

    async def _exchange(self, address: str, target: Settings, tier: int) -> Response:
        source = ("0.0.0.0", SOURCE_PORTS[next(self._connections) % len(SOURCE_PORTS)])
        reader, writer = await asyncio.open_connection(address, target["port"], local_addr=source)
        try:
            if target["tls"]:
                return Response(0)
            writer.write(f"GET {target['path']} HTTP/1.0\r\nHost: {target['header']}\r\nTier: {tier}\r\n\r\n".encode())
            if (start := await reader.readexactly(len("HTTP/"))) != b"HTTP/":
                return Response(0)
            head, _, body = (start + await reader.read()).decode(errors="replace").partition("\r\n\r\n")
            return Response(int(head.split()[1]), body, header_of(head, "Pod"))
        except ConnectionResetError, asyncio.IncompleteReadError:
            return Response(0)
        finally:
            writer.close()


class Client:
    """Sends one load from `GET /start` until `GET /stop`. Then `GET /results` returns a row for each request."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._network = Network()
        self._origin = 0.0
        self._sender: asyncio.Task[None] | None = None
        self._pending: set[asyncio.Task[None]] = set()
        self._results: list[Settings] = []

    async def run(self) -> None:
        """Serves the three commands."""
        await (await asyncio.start_server(self._control, port=self._settings["port"])).serve_forever()

    async def _control(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        path = (await reader.readuntil(b"\r\n\r\n")).split()[1]
        if path == b"/start" and self._sender is None:
            self._origin = time.monotonic()
            self._sender = asyncio.create_task(self._send())
        elif path == b"/stop" and self._sender is not None:
            self._sender.cancel()
        state = {"seconds": self._now(), "pending": len(self._pending)}
        respond(writer, 200, json.dumps(self._results if path == b"/results" else state))

    def _now(self) -> float:
        return time.monotonic() - self._origin

    async def _send(self) -> None:
        """The settings have the mean rate of each second. The last one then continues."""
        rates = self._settings["rates"]
        due = 0.0
        remaining = 0.0  # The part of an interval that is left before the next request.
        while True:
            await asyncio.sleep(due - self._now())
            rate = rates[min(int(due), len(rates) - 1)]
            if rate and remaining <= 0:
                remaining = 1.0
                start_task(self._request(due), self._pending)
            part = min(remaining, rate)
            remaining -= part
            due += part / rate if rate else 1

    async def _request(self, due: float) -> None:
        sent = self._now()
        response = Response(0)
        try:
            async with asyncio.timeout(self._settings["timeout"]):
                response = await self._network.get(self._settings["target"])
            failure = "" if response.status else "reset"
        except TimeoutError:
            failure = "timed out"
        except socket.gaierror:
            failure = "name not found"
        except OSError as error:
            failure = FAILURES.get(error.errno or 0, "reset")
        texts = [text for text in self._settings["texts"] if text in response.body]
        times = {"sent": round(sent, 3), "late": round(sent - due, 3), "latency": round(self._now() - sent, 3)}
        self._results.append(
            {**times, "failure": failure, "status": response.status, "pod": response.pod, "texts": texts}
        )


class StandIn:
    """The settings have the fields of a `Behaviour`, with parsed `calls`."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._network = Network()
        self._began = time.monotonic() - seconds_since_start()
        self._requests = 0
        self._ready_file = Path(settings["readyFile"])  # For exec probes. It outlives a restart of the container.
        self._ready_file.unlink(missing_ok=True)

    async def run(self) -> None:
        """Serves requests until the container ends."""
        settings = self._settings
        loop = asyncio.get_running_loop()
        if settings["runSeconds"] is not None:
            loop.call_at(self._began + settings["runSeconds"], os._exit, settings["exitCode"])
        if settings["stopSeconds"] is not None:  # Otherwise process 1 ignores the signal.
            stop = (settings["stopSeconds"], os._exit, settings["stopExitCode"])
            loop.add_signal_handler(signal.SIGTERM, loop.call_later, *stop)
        await asyncio.sleep(self._began + settings["readyAfterSeconds"] - time.monotonic())
        for port in settings["ports"]:
            try:
                await asyncio.start_server(self._serve, port=port)
            except OSError as error:  # Another container of the Pod may have that port.
                print(error, flush=True)
        self._ready_file.touch()
        await loop.create_future()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, EOFError, asyncio.LimitOverrunError):  # A TCP probe sends nothing.
            head = (await reader.readuntil(b"\r\n\r\n")).decode(errors="replace")
            respond(writer, *await self._answer(head, writer.get_extra_info("sockname")[1]))
        writer.close()

    async def _answer(self, head: str, port: int) -> tuple[int, str]:
        is_probe = header_of(head, "User-Agent").startswith("kube-probe")
        answer = self._choose(head.split()[1], port)
        if not is_probe:
            self._requests += 1
            calls = self._settings["calls"] if answer["calls"] is None else answer["calls"]
            for target in calls:
                if status := await self._call(target, int(header_of(head, "Tier") or 0) + 1):
                    return status, f"call to {target['header']} failed\n"
        await asyncio.sleep(answer["delaySeconds"] + self._settings["answerSeconds"])
        return answer["code"], answer["body"].replace("{hostname}", socket.gethostname())

    def _choose(self, path: str, port: int) -> Settings:
        age = time.monotonic() - self._began
        number = self._requests + 1
        fitting: list[Settings] = [
            each
            for each in self._settings["http"]
            if path.startswith(each["path"])
            and each["port"] in (None, port)
            and each["afterSeconds"] <= age
            and (each["untilSeconds"] is None or age < each["untilSeconds"])
            and number % each["every"] == 0
            and number >= each["fromRequest"]
        ]
        default: Settings = self._settings["pages"].get(path.partition("?")[0], self._settings["otherwise"])
        return max(fitting, key=lambda each: (len(each["path"]), each["every"] > 1), default=default)

    async def _call(self, target: Settings, tier: int) -> int:
        """The status with which the stand-in responds if the call fails; 0 if it succeeds."""
        if tier > TIERS_MAX:
            return 508
        try:
            async with asyncio.timeout(CALL_SECONDS_MAX):
                status = (await self._network.get(target, tier)).status
        except TimeoutError:
            return 504
        except OSError:
            return 502
        if status < 500 or status == 501:
            return 0
        return 508 if status == 508 else 502


def seconds_since_start() -> float:
    """The age of this process, which includes the imports; 0 on a system other than Linux."""
    with suppress(OSError):
        ticks = int(Path("/proc/self/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[START_TIME_FIELD])
        return time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK")
    return 0


def header_of(head: str, name: str) -> str:
    """The value of a header; "" if there is none."""
    return head.partition(f"\r\n{name}: ")[2].partition("\r")[0]


def respond(writer: asyncio.StreamWriter, status: int, text: str) -> None:
    """Sends a response, and closes the connection."""
    body = text.encode()
    head = f"HTTP/1.0 {status} -\r\nPod: {socket.gethostname()}\r\nContent-Length: {len(body)}\r\n\r\n"
    writer.write(head.encode() + body)
    writer.close()


def start_task(work: Coroutine[None, None, None], running: set[asyncio.Task[None]]) -> None:
    """Keeps the task in `running` until it has finished."""
    task = asyncio.create_task(work)
    running.add(task)
    task.add_done_callback(running.discard)


if __name__ == "__main__":
    given = json.loads(os.environ[SETTINGS])
    asyncio.run((Client(given) if "target" in given else StandIn(given)).run())
