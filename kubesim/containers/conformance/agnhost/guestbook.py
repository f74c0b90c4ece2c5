"""`guestbook`: a replicated key-value store, and a frontend that writes to the primary and reads from replicas."""

import json

from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import DialError, compact, get, log_line, path_of, query_of, text
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.program import HttpHandling, Program, ServeHttp, Sleep
from kubesim.containers.shell.shell import Shell

FLAGS = {"http-port": "80", "backend-port": "6379", "replicaof": ""}
REGISTER_TRIES = 15
PRIMARY = "agnhost-primary"
REPLICA = "agnhost-replica"


def guestbook(shell: Shell, flags: Flags) -> Program:
    """Serves requests. A replica first fetches the data from its primary."""
    book = Guestbook(shell, flags.number("backend-port"))
    yield ServeHttp(flags.number("http-port"), book.answer)
    if primary := flags.text("replicaof"):
        for _ in range(REGISTER_TRIES):
            try:
                path = f"register?host={shell.environment.pod_ip}"
                book.store = json.loads((yield from get(shell, primary, flags.number("backend-port"), path)))["data"]
                yield log_line(shell, f"Registered to node: {primary}")
                break
            except (DialError, json.JSONDecodeError, KeyError) as error:
                yield log_line(shell, f"encountered error while registering to primary: {error}. Retrying in 1s.")
            yield Sleep(1.0)
        else:
            yield log_line(shell, "Timed out while registering to primary.")
            return 1
    yield Sleep(None)
    return 0


class Guestbook:
    """One member of the store: its data and its replicas."""

    def __init__(self, shell: Shell, backend_port: int) -> None:
        self.store: dict[str, str] = {}
        self._shell = shell
        self._port = backend_port
        self._replicas: list[str] = []

    def answer(self, request: HttpRequest) -> HttpHandling:
        """/register, /get, /set, and /guestbook of the front end."""
        query = query_of(request)
        key = query.get("key", "")
        value = query.get("value", "")
        path = path_of(request)
        yield log_line(self._shell, f"GET {request.path}")
        if path == "/register":
            self._replicas.append(query.get("host", ""))
            return text(compact({"data": self.store}))
        if path == "/get":
            return text(compact({"data": self.store.get(key, "") if key else self.store}))
        if path == "/set":
            return (yield from self._set(key, value))
        if path == "/guestbook":
            return (yield from self._ask(query.get("cmd", "").lower(), key, value))
        return text("404 page not found\n", 404)

    def _set(self, key: str, value: str) -> HttpHandling:
        if not key:
            return text("cannot set with empty key.\n", 400)
        self.store[key] = value
        for replica in self._replicas:
            try:
                yield from get(self._shell, replica, self._port, f"set?key={key}&value={value}")
            except DialError as error:
                return text(f"encountered error while propagating to replica '{replica}': {error}\n", 417)
        return text(compact({"message": "Updated"}))

    def _ask(self, command: str, key: str, value: str) -> HttpHandling:
        if command not in ("get", "set"):
            return text(f"unsupported cmd: '{command}'\n", 400)
        if command == "set" and not key:
            return text("cannot set with empty key.\n", 400)
        host = PRIMARY if command == "set" else REPLICA
        try:
            return text((yield from get(self._shell, host, self._port, f"{command}?key={key}&value={value}")))
        except DialError as error:
            return text(f"encountered error: {error}\n", 417)
