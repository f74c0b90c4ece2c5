"""A classroom without a broker: a cluster posts its state to `kubesim classroom http://HOST:PORT/ROOM`.

Every post contains all retained messages, so a teacher who starts late or restarts misses nothing. The trace is not
sent, and the teacher cannot send commands. As with a broker, a real-time thread shares only the outbox with the
cluster.
"""

import os
from collections.abc import Callable
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from threading import Event, Thread
from urllib.parse import quote

from kubesim.api import json_codec
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.publisher import Outbox
from kubesim.serve.bridge.topics import SCHEMA, Topics
from kubesim.sim.clock import wall_now

POST_SECONDS = 2.0
ANSWER_SECONDS_MAX = 5.0


class Poster:
    """Posts the states in its `outbox` to a teacher. `on_tick` and `log` are called in its thread."""

    def __init__(
        self, address: BrokerAddress, topics: Topics, *, on_tick: Callable[[], None], log: Callable[..., None]
    ) -> None:
        self.outbox = Outbox(records_max=0)
        self._address = address
        self._topics = topics
        self._on_tick = on_tick
        self._log = log
        self._instance = f"{os.getpid()}-{wall_now():%Y%m%d%H%M%S%f}"
        self._closing = Event()
        self._thread = Thread(target=self._run, name="classroom", daemon=True)

    def start(self) -> None:
        """Starts posting in the background."""
        self._thread.start()

    def close(self, drain_seconds: float) -> None:
        """Reports that the cluster is going offline, within `drain_seconds`."""
        self._closing.set()
        self._thread.join(drain_seconds)

    def _run(self) -> None:
        told = None
        while not self._closing.is_set():
            if (failure := self._post("online")) != told:
                told = failure
                why = {"error": failure} if failure else {}
                self._log("bus_not_connected" if failure else "bus_connected", broker=str(self._address), **why)
            self._on_tick()
            self._closing.wait(POST_SECONDS)
        if not told:
            self._post("offline")

    def _post(self, state: str) -> str:
        base = self._topics.base
        states = {
            each.topic.removeprefix(base): json_codec.loads(each.payload) for each in self.outbox.take_all_states()
        }
        states["bridge"] = {"schema": SCHEMA, "state": state, "instance": self._instance}
        return try_post(self._address, json_codec.dumps({"cluster": self._topics.cluster, "states": states}))


def try_post(address: BrokerAddress, body: bytes | None = None) -> str:
    """Posts a body to the teacher, or only checks the connection if there is none. Returns the error, or ""."""
    try:
        with closing(HTTPConnection(address.host, address.port, timeout=ANSWER_SECONDS_MAX)) as connection:
            headers = {"Content-Type": "application/json"}
            connection.request("POST" if body else "GET", quote(f"/{address.prefix}"), body, headers)
            answer = connection.getresponse()
            text = answer.read(200).decode(errors="replace")
    except (OSError, HTTPException, UnicodeError) as error:
        return getattr(error, "strerror", None) or str(error)
    return "" if answer.status == HTTPStatus.NO_CONTENT else " ".join(text.split()) or answer.reason
