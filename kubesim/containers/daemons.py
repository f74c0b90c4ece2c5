"""Recognizes servers that daemonize: their command starts a background process and exits with 0.

If that command is process 1, the container terminates, and the server with it.
"""

import re
from collections.abc import Sequence

from kubesim.containers.commands import ASKED_ONLY
from kubesim.containers.known_images import KnownImage
from kubesim.containers.nginx import DEFAULT_MAIN, MAIN_CONFIG
from kubesim.containers.nginx_config import ConfigurationError, ConfigurationReader
from kubesim.containers.web_servers import Readable, options_of

NGINX = ("nginx", "nginx-debug")
# Servers that daemonize by default, and the arguments that keep them in the foreground.
FOREGROUND_ARGUMENTS = {
    **dict.fromkeys(NGINX, r"daemon\s+off"),
    **dict.fromkeys(("apache2ctl", "apachectl"), r"FOREGROUND|NO_DETACH| -X"),
    "httpd": r" -\w*f| -D| -X",  # -f is the option of busybox httpd.
    "sshd": r" -\w*[Dd]",
}
# Other servers, and the arguments that make them daemonize.
BACKGROUND_ARGUMENTS = {
    **dict.fromkeys(("caddy", "catalina.sh", "pg_ctl"), "start"),
    **dict.fromkeys(("redis-server", "valkey-server"), "--daemonize yes"),
    **dict.fromkeys(("mysqld", "php-fpm"), "-D|--daemonize"),
    "gunicorn": "-D|--daemon",
    "haproxy": "-D",
    "memcached": "-d|--daemon",
    "mongod": "--fork",
    "rabbitmq-server": "-detached",
    "service": "(?:apache2|mysql|nginx|postgresql|redis-server|ssh) (?:re)?start",
}


def has_daemon_arguments(words: Sequence[str]) -> bool:
    """Whether a command starts a server in the background, unless a configuration file overrides that."""
    name = words[0].rpartition("/")[2]
    if name not in FOREGROUND_ARGUMENTS and name not in BACKGROUND_ARGUMENTS:
        return False
    arguments = f" {' '.join(words[1:])} "
    if name in BACKGROUND_ARGUMENTS:
        return re.search(f" (?:{BACKGROUND_ARGUMENTS[name]}) ", arguments) is not None
    only_asks = any(word in ASKED_ONLY for word in words[1:])
    return not only_asks and re.search(FOREGROUND_ARGUMENTS[name], arguments) is None


def daemonizes(known: KnownImage | None, words: Sequence[str], files: Readable) -> bool | None:
    """Whether a command starts a server in the background; None if that depends on an unknown file."""
    if not has_daemon_arguments(words):
        return False
    if words[0].rpartition("/")[2] not in NGINX:
        return True
    path = options_of(words).get("c") or MAIN_CONFIG
    text = files.read(path)
    if text is None or text == DEFAULT_MAIN.encode():
        is_from_package = known is not None and (known.is_complete or known.name == "nginx-unprivileged")
        return True if is_from_package and path == MAIN_CONFIG else None
    try:
        return ConfigurationReader(files).read(path).value("daemon") != "off"
    except ConfigurationError:  # It may use a module that is not simulated.
        return _setting(text, b"daemon") != b"off"


def redis_config_daemonizes(words: Sequence[str], files: Readable) -> bool:
    """Whether the configuration file in the arguments of Redis has `daemonize yes`, and no argument overrides it."""
    path = next((word for word in words if word.endswith(".conf")), "")
    if not path or any("--daemonize" in word for word in words):
        return False
    return _setting(files.read(path) or b"", b"daemonize") == b"yes"


def _setting(text: bytes, name: bytes) -> bytes:
    """The last value of a setting in a configuration file; empty if there is none."""
    values: list[bytes] = re.findall(rb"\b%s\s+(\w+)" % name, re.sub(rb"#.*", b"", text))
    return values[-1] if values else b""
