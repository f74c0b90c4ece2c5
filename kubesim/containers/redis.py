"""A simulated Redis server: strings, lists, hashes, sets, configuration, authentication and replicas.

It accepts inline commands (`echo PING | nc redis 6379`) and replies in RESP. Every change is saved to its data
directory, so the data outlives the container only if a volume is mounted there. Replicas forward reads to the
master.
Upstream: redis.io/docs/latest/commands. Any other command gets a notice. Not simulated: key eviction.
"""

import json
import re
import shlex
from collections.abc import Callable, Generator, Sequence
from typing import Any

from kubesim.api.regexp.limited import LimitedMatcher, matching_names
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.bind_addresses import is_loopback
from kubesim.containers.environment import ContainerEnvironment, expand_variables
from kubesim.containers.program import KEPT_BYTES, PREEMPT, Dial, Effect, Lookup
from kubesim.containers.shell.files import Files
from kubesim.sim import NANOSECONDS_PER_SECOND

DEFAULTS = {
    "appendonly": "no", "bind": "* -::*", "databases": "16", "dir": "/data", "loglevel": "notice",
    "maxclients": "10000", "maxmemory": "0", "maxmemory-policy": "noeviction", "port": "6379", "protected-mode": "no",
    "replicaof": "", "requirepass": "", "save": "3600 1 300 100 60 10000", "timeout": "0",
}  # fmt: skip
UNITS = {"k": 10**3, "kb": 1 << 10, "m": 10**6, "mb": 1 << 20, "g": 10**9, "gb": 1 << 30}
WRITING = re.compile(r"[hm]?set(ex|nx)?|h?del|(in|de)cr(by)?|[lr](push|pop)|sadd|srem|expire|flush(all|db)")
ADDING = re.compile(r"[hm]?set(ex|nx)?|(in|de)cr(by)?|[lr]push|sadd")
READING = re.compile(r"[hm]?get|hgetall|exists|keys|dbsize|lrange|llen|smembers|scard|ttl|type")
TYPES = {"s": "set", "h": "hash", "l": "list", "r": "list"}  # By the first letter of a command.
LINE_LENGTH_MAX = 132 << 10  # A little more than Linux allows for one argument of redis-cli.
DUMP_BYTES_MAX = 4 << 20  # Limited because every write saves all keys.
TOO_LARGE = "ERR the reply is too large for kubesim's Redis; ask for fewer values"


class Status(str):
    """A simple string of RESP, which clients show without quotes."""


class RedisError(Exception):
    """A RESP error reply."""


def not_simulated(subject: str) -> RedisError:
    """The reply to input that a real Redis may accept."""
    return RedisError(f"kubesim: redis: {' '.join(subject.split())} is not simulated")


OK = Status("OK")
Reply = RedisError | str | int | list[Any] | None


def encode_resp(reply: Reply) -> bytes:
    """Encodes a reply in RESP."""
    if isinstance(reply, list):
        return b"*%d\r\n" % len(reply) + b"".join(map(encode_resp, reply))
    if isinstance(reply, RedisError | Status | int):
        return f"{ {RedisError: '-', Status: '+'}.get(type(reply), ':') }{reply}\r\n".encode()
    return b"$-1\r\n" if reply is None else b"$%d\r\n%s\r\n" % (len(reply.encode()), reply.encode())


def decode_resp(data: bytes) -> tuple[Reply, bytes]:
    """Decodes the first RESP reply; also returns the remaining bytes."""
    head, _, rest = data.partition(b"\r\n")
    sign = head[:1]
    text = head[1:].decode(errors="replace")
    if sign in (b"+", b"-"):
        return Status(text) if sign == b"+" else RedisError(text), rest
    if sign not in (b":", b"$", b"*") or not text.lstrip("-").isdecimal():
        return RedisError(f'Protocol error, got "{sign.decode(errors="replace")}" as reply type byte'), b""
    number = int(text)
    found = []
    if sign != b"*":
        return (
            (number, rest)
            if sign == b":"
            else (None, rest)
            if number < 0
            else (rest[:number].decode(), rest[number + 2 :])
        )
    for _ in range(number):
        one, rest = decode_resp(rest)
        found.append(one)
    return found, rest


class Redis:
    """A server that was started with the arguments `words`."""

    def __init__(
        self, files: Files, environment: ContainerEnvironment, words: Sequence[str], unix_ns: Callable[[], int]
    ) -> None:
        self._files = files
        self._environment = environment
        self._unix_ns = unix_ns
        self.settings = dict(DEFAULTS)
        path = next((word for word in words if word.endswith(".conf")), "")
        lines = (files.read(path) or b"").decode(errors="replace").splitlines() if path else []
        for line in (*lines, *f" {' '.join(words)}".split(" --")[1:]):
            name, _, text = line.strip().partition(" ")
            if name and not name.startswith("#"):
                self._configure(name, expand_variables(text.strip().strip("\"'"), environment.variables))
        self._reaches_master = False  # As of the last INFO.
        self._dump_bytes = 0  # As of the last write.
        self._dump = f"{self.settings['dir'].rstrip('/')}/dump.rdb"
        try:
            self._keys: dict[str, list[Any]] = dict(json.loads(files.read(self._dump) or b"{}"))  # Type, value, expiry.
        except ValueError, TypeError:
            self._keys = {}

    @property
    def binds_to_loopback(self) -> bool:
        """Whether only processes in its Pod can connect. A `-` marks an optional address."""
        return all(is_loopback(host.lstrip("-")) for host in self.settings["bind"].split() or ("*",))

    def _configure(self, name: str, text: str) -> None:
        size = re.fullmatch(r"(\d+)([kmg]b?)", text.lower()) if name != "requirepass" else None
        self.settings[name.lower().replace("slaveof", "replicaof")] = (
            str(int(size[1]) * UNITS[size[2]]) if size else text
        )

    def answer(self, data: bytes, _client: str) -> Generator[Effect, bytes | None, bytes]:
        """Executes the command lines of one connection and returns the replies."""
        said = bytearray()
        password = self.settings["requirepass"]
        is_known = not password
        for number, line in enumerate(filter(str.strip, data.decode(errors="replace").splitlines())):
            if number:
                yield PREEMPT
            if len(line) > LINE_LENGTH_MAX:
                return bytes(said) + encode_resp(RedisError("ERR Protocol error: too big inline request"))
            if len(said) > KEPT_BYTES:
                return bytes(said) + encode_resp(RedisError(TOO_LARGE))
            try:
                verb, *words = shlex.split(line)
            except ValueError:
                return bytes(said) + encode_resp(RedisError("ERR Protocol error: unbalanced quotes in request"))
            if verb.lower() == "auth":
                is_known = not password or words[-1:] == [password]
                wrong = RedisError("WRONGPASS invalid username-password pair or user is disabled.")
                said += encode_resp(OK if is_known else wrong)
            elif not is_known:
                said += encode_resp(RedisError("NOAUTH Authentication required."))
            elif self.settings["replicaof"] and READING.fullmatch(verb.lower()) and not line.endswith("\t"):
                said += (yield from self._of_master(line)) or encode_resp(self._run(verb, words))
            else:
                if self.settings["replicaof"] and verb.lower() == "info":
                    self._reaches_master = (yield from self._of_master("PING")).startswith(b"+")
                said += encode_resp(self._run(verb, words))
        return bytes(said)

    def _of_master(self, line: str) -> Generator[Effect, bytes | None, bytes]:
        """Forwards a command to the master. A trailing tab prevents forwarding loops between replicas."""
        host, _, port = self.settings["replicaof"].partition(" ")
        wanted = Lookup(host, self._environment.pod_ip, self._environment.namespace, 1.0)
        yield wanted
        if wanted.found is None or not wanted.found.addresses or not port.isdecimal():
            return b""
        lines = f"AUTH {shlex.quote(self.settings.get('masterauth', ''))}\n{line}\t\n".encode()
        dial = Dial(self._environment.pod_ip, wanted.found.addresses[0], int(port), data=lines, seconds=1.0)
        yield dial
        return decode_resp(dial.reply.body)[1] if dial.reply is not None else b""

    def _run(self, typed: str, words: list[str]) -> Reply:
        verb = typed.lower()
        now = self._unix_ns() // NANOSECONDS_PER_SECOND
        self._keys = {key: each for key, each in self._keys.items() if each[2] is None or each[2] > now}
        writes = WRITING.fullmatch(verb)
        if not writes and not READING.fullmatch(verb):
            return self._of_server(typed, words)
        if writes and self.settings["replicaof"]:
            return RedisError("READONLY You can't write against a read only replica.")
        if self._dump_bytes > DUMP_BYTES_MAX and ADDING.fullmatch(verb):
            return RedisError("OOM command not allowed when used memory > 'maxmemory'.")
        try:
            reply = self._of_keys(verb, words, now)
        except RedisError as error:
            return error
        except TooComplexError as error:
            return RedisError(f"ERR {error}")
        except ValueError:
            return RedisError("ERR value is not an integer or out of range")
        self._keys = {key: each for key, each in self._keys.items() if each[1] or each[0] == "string"}
        if writes:
            dump = json.dumps(self._keys).encode()
            self._dump_bytes = len(dump)
            self._files.keep(self._dump, dump)
        if isinstance(reply, list) and sum(len(each) for each in reply if isinstance(each, str)) > KEPT_BYTES:
            return RedisError(TOO_LARGE)
        return reply

    def _of_server(self, verb: str, words: list[str]) -> Reply:
        match [verb.lower(), *(word.lower() for word in words[:1])]:
            case ["ping"]:
                return Status("PONG")
            case ["ping" | "echo", _]:
                return words[0]
            case ["config", "get"]:
                patterns = words[1 : 1 + len(self.settings)]
                matched = {name for pattern in patterns for name in matching_names(pattern, list(self.settings))}
                names = [name for name in self.settings if name in matched]
                return [each for name in names for each in (name, self.settings[name])]
            case ["config", "set"] if len(words) > 2:
                self._configure(words[1], words[2])
            case ["replicaof" | "slaveof", first]:
                self._configure("replicaof", "" if first == "no" else " ".join(words))
            case ["info", *section]:
                return "\r\n".join(
                    "".join(f"{line}\r\n" for line in (f"# {title}", *lines))
                    for title, lines in self._info().items()
                    if section in ([], ["all"], [title.lower()])
                ) or not_simulated(f"the section {words[0]} of INFO")
            case ["role"]:
                return ["slave", *master.split()] if (master := self.settings["replicaof"]) else ["master", 0, []]
            case ["bgsave", *_]:
                return Status("Background saving started")
            case ["save" | "quit"] | ["select", "0"]:
                pass
            case _:
                return not_simulated(f"the command {' '.join((verb, *words[:1]))}")
        return OK

    def _info(self) -> dict[str, list[str]]:
        known = self._environment.known
        settings = self.settings
        host, _, port = settings["replicaof"].partition(" ")
        link = "up" if self._reaches_master else "down"
        replica = ["role:slave", f"master_host:{host}", f"master_port:{port}", f"master_link_status:{link}"]
        return {
            "Server": [f"redis_version:{known.version if known else ''}", "redis_mode:standalone"],
            "Clients": ["connected_clients:1"],
            "Memory": [f"maxmemory:{settings['maxmemory']}", f"maxmemory_policy:{settings['maxmemory-policy']}"],
            "Persistence": ["loading:0", f"aof_enabled:{int(settings['appendonly'] == 'yes')}"],
            "Replication": replica if host else ["role:master"],
            "Keyspace": [f"db0:keys={len(self._keys)}"] if self._keys else [],
        }

    def _of_keys(self, verb: str, words: list[str], now: int) -> Reply:
        """Commands for keys of any type, and for strings."""
        keys = self._keys
        match [verb, *words]:
            case ["set", key, text, *options]:
                flags = [each.lower() for each in options]
                if other := next((each for each in flags if each.isalpha() and each not in ("ex", "nx")), ""):
                    return not_simulated(f"the option {other.upper()} of SET")
                if "nx" in flags and key in keys:
                    return None
                keys[key] = ["string", text, now + int(flags[flags.index("ex") + 1]) if "ex" in flags[:-1] else None]
            case ["setex", key, seconds, text]:
                keys[key] = ["string", text, now + int(seconds)]
            case ["setnx", key, text]:
                return int(self._of_keys("set", [key, text, "nx"], now) is not None)
            case ["mset", _, _, *_]:
                keys |= {key: ["string", text, None] for key, text in zip(words[::2], words[1::2], strict=False)}
            case ["get", key]:
                return self._value(key, "string", "") if key in keys else None
            case ["mget", _, *_]:
                return [self._of_keys("get", [key], now) for key in words]
            case ["incr" | "decr" | "incrby" | "decrby", key, *step]:
                number = int((step or ["1"])[0]) * (1 if verb[0] == "i" else -1) + int(self._value(key, "string", "0"))
                keys[key][1] = str(number)
                return number
            case ["del" | "exists", _, *_]:
                return sum((keys.pop(key, None) if verb == "del" else keys.get(key)) is not None for key in words)
            case ["expire", key, seconds]:
                keys.get(key, [])[2:] = [now + int(seconds)]
                return int(key in keys)
            case ["ttl", key]:
                return -2 if key not in keys else -1 if keys[key][2] is None else keys[key][2] - now
            case ["type", key]:
                return Status(keys[key][0] if key in keys else "none")
            case ["keys", pattern]:
                matcher = LimitedMatcher()
                return [key for key in keys if matcher.matches_glob(pattern, key)]
            case ["dbsize"]:
                return len(keys)
            case ["flushall" | "flushdb", *_]:
                keys.clear()
            case _:
                return self._of_collection(verb, words)
        return OK

    def _of_collection(self, verb: str, words: list[str]) -> Reply:
        """Commands for lists, hashes and sets; a set is kept as a hash without values."""
        wrong = RedisError(f"ERR wrong number of arguments for '{verb}' command")
        if (verb in ("lpop", "rpop") and len(words) == 2) or (verb == "expire" and len(words) == 3):
            return not_simulated(f"the last argument of {verb.upper()}")
        if not words or verb[0] not in TYPES or verb.startswith("set"):
            return wrong
        kind = TYPES[verb[0]]
        rest = words[1:]
        found = self._value(words[0], kind, [] if kind == "list" else {})
        before = len(found)
        match [verb, *rest]:
            case ["lpush" | "rpush", _, *_]:
                found[:] = [*found, *rest] if verb == "rpush" else [*reversed(rest), *found]
                return len(found)
            case ["lpop" | "rpop"]:
                return found.pop(0 if verb == "lpop" else -1) if found else None
            case ["lrange", first, last]:
                return list(found[int(first) : int(last) + 1 or None])
            case ["llen" | "scard"]:
                return before
            case ["hset", _, _, *_] | ["sadd", _, *_]:
                found.update(zip(rest[::2], rest[1::2], strict=False) if verb == "hset" else dict.fromkeys(rest, ""))
                return len(found) - before
            case ["hdel" | "srem", _, *_]:
                return sum(found.pop(name, None) is not None for name in rest)
            case ["hget", name]:
                return str(found[name]) if name in found else None
            case ["hgetall" | "smembers"]:
                return [each for pair in found.items() for each in pair] if verb == "hgetall" else list(found)
        return wrong

    def _value(self, key: str, kind: str, empty: Any) -> Any:
        found = self._keys.setdefault(key, [kind, empty, None])
        if found[0] != kind:
            raise RedisError("WRONGTYPE Operation against a key holding the wrong kind of value")
        return found[1]
