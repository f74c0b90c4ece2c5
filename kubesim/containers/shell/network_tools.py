"""Network diagnostics: ping, nc, telnet, traceroute, ip, ifconfig, route, arp, netstat and ss.

A ping is simulated as a connection to a closed port, since a refusal also proves that the host is up. A Service's
ClusterIP does not respond to ping, because kube-proxy only translates ports. Open ports are found by trying
candidates. The output follows busybox, or iputils, net-tools and OpenBSD's nc in images that have them.
"""

import re
from collections.abc import Generator, Sequence
from functools import partial

from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, REFUSED, TCP, UDP, UNREACHABLE, HttpCall, Reply
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.program import (
    ERR,
    OUT,
    Effect,
    HttpHandling,
    Interrupted,
    Program,
    ServeBytes,
    ServeHttp,
    Sleep,
    Write,
)
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import REASONS, dial, look_up
from kubesim.containers.shell.tools import (
    Input,
    Result,
    Shell,
    Tool,
    ToolError,
    flags_of,
    ignore_options,
    is_gnu,
    number_of,
    options_of,
    plain,
    seconds_of,
    without_arguments,
)

TROUBLE = {REFUSED: "Connection refused", LOST: "Connection timed out", UNREACHABLE: "Network is unreachable"}
PING_MILLISECONDS = 0.078
PATIENCE_SECONDS = 10.0
REQUEST = re.compile(rb"([A-Z]+) (\S+) HTTP/1\.[01]\r?\n(.*?)\r?\n\r?\n(.*)", re.DOTALL)
LIKELY_PORTS = (
    22, 80, 443, 2379, 3000, 3306, 4222, 5000, 5432, 5672, 5678, 6379, 8000, 8080, 8081, 8443, 8888, 9000, 9090, 9092,
    9200, 9376, 9898, 11211, 27017,
)  # fmt: skip
SHOWS = ("", "show", "list", "ls", "s", "l")
CHANGES = ("add", "change", "del", "delete", "flush", "replace", "set")
LOOPBACK = (
    "1: lo: <LOOPBACK,UP,LOWER_UP> mtu 65536 qdisc noqueue qlen 1000\n"
    "    link/loopback 00:00:00:00:00:00 brd 00:00:00:00:00:00\n"
)
DEVICE = "2: eth0@if7: <BROADCAST,MULTICAST,UP,LOWER_UP,M-DOWN> mtu 1500 qdisc noqueue qlen 1000\n"


# -- connecting to other hosts --------------------------------------------------------------------------


def ping(shell: Shell, words: Sequence[str]) -> Program:
    """Checks whether a Pod or a node is reachable. Without `-c COUNT`, runs until Ctrl-C."""
    options = options_of(words, "c:i:w:W:qn4v")
    if not options.words:
        raise ToolError("usage error: Destination address required" if is_gnu(shell) else "missing operand")
    name = options.words[0]
    count = number_of(options.get("c"), "0")
    pause = seconds_of(options.get("i", "1")) or 1.0
    patience = seconds_of(options.get("W", "10")) or PATIENCE_SECONDS
    found = yield from look_up(shell, name)
    if not found.addresses:
        raise ToolError(
            f"{name}: Name or service not known" if is_gnu(shell) else f"bad address '{name}'",
            2 if is_gnu(shell) else 1,
        )
    address = found.addresses[0]
    got = 0
    number = 0
    began = shell.unix_ns()
    size = "56(84) bytes of data." if is_gnu(shell) else "56 data bytes"
    yield Write(OUT, f"PING {name} ({address}){' ' if is_gnu(shell) else ': '}{size}\n".encode())
    try:
        while not count or number < count:
            is_last = number + 1 == count
            reply = yield from dial(shell, address, 7, seconds=patience if is_last else pause)
            if reply.outcome not in (LOST, UNREACHABLE):
                got += 1
                sequence = f"icmp_seq={number + 1}" if is_gnu(shell) else f"seq={number}"
                line = f"64 bytes from {address}: {sequence} ttl=63 time={PING_MILLISECONDS} ms\n"
                yield Write(OUT, line.encode() * ("q" not in options))
                yield Sleep(0.0 if is_last else pause)
            number += 1
            if "w" in options and shell.unix_ns() - began >= (seconds_of(options.get("w")) or 0) * 1e9:
                break
    except Interrupted:
        number += 1
    yield Write(OUT, _statistics(shell, name, max(number, got), got, (shell.unix_ns() - began) // 1_000_000).encode())
    return 0 if got else 1


def _statistics(shell: Shell, name: str, sent: int, got: int, milliseconds: int) -> str:
    loss = (sent - got) * 100 // max(sent, 1)
    time = PING_MILLISECONDS
    text = f"\n--- {name} ping statistics ---\n{sent} packets transmitted, "
    if is_gnu(shell):
        text += f"{got} received, {loss}% packet loss, time {milliseconds}ms\n"
        return text + (f"rtt min/avg/max/mdev = {time}/{time}/{time}/0.000 ms\n" if got else "\n")
    return f"{text}{got} packets received, {loss}% packet loss\n" + (
        f"round-trip min/avg/max = {time}/{time}/{time} ms\n" if got else ""
    )


def traceroute(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the route to a Pod or a node: directly, or through a node."""
    options = options_of(words, "nI4m:w:q:")
    if not options.words:
        raise ToolError("missing operand")
    name = options.words[0]
    found = yield from look_up(shell, name)
    if not found.addresses:
        raise ToolError(f"bad address '{name}'")
    address = found.addresses[0]
    most = number_of(options.get("m", "30"))
    yield Write(OUT, f"traceroute to {name} ({address}), {most} hops max, 46 byte packets\n".encode())
    reply = yield from dial(shell, address, 7, seconds=5.0)
    gateway = f"{shell.environment.pod_ip.rpartition('.')[0]}.1"
    hops = [gateway] if reply.outcome in (LOST, UNREACHABLE) or address != shell.environment.pod_ip else []
    hops += [address] if reply.outcome not in (LOST, UNREACHABLE) else ["*"] * (most - 1)
    for number, hop in enumerate(hops, 1):
        if hop == "*":
            yield Sleep(15.0)
        shown = (
            "  *  *  *"
            if hop == "*"
            else f"  {hop}{'' if 'n' in options else f' ({hop})'}  0.007 ms  0.005 ms  0.004 ms"
        )
        yield Write(OUT, f"{number:2}{shown}\n".encode())
    return 0


def send_and_receive(
    shell: Shell, address: str, port: int, data: bytes, *, seconds: float = 0.0, protocol: str = TCP
) -> Generator[Effect, bytes | None, Reply]:
    """Sends bytes and returns the reply. An HTTP request gets a full HTTP response with headers."""
    match = REQUEST.fullmatch(data) if protocol == TCP else None
    if match is None:
        return (yield from dial(shell, address, port, data=data, seconds=seconds, protocol=protocol))
    lines = (line.partition(":") for line in match[3].decode(errors="replace").splitlines())
    headers = {name.strip().lower(): value.strip() for name, _, value in lines}
    call = HttpCall(match[1].decode(), match[2].decode(), headers, match[4])
    reply = yield from dial(shell, address, port, data=call, seconds=seconds)
    head = "".join(f"{name}: {value}\r\n" for name, value in reply.headers.items())
    raw = f"HTTP/1.1 {reply.code} {REASONS.get(reply.code, '')}\r\n{head}\r\n".encode() + reply.body
    return Reply(reply.outcome, body=raw if reply.outcome == ANSWERED else b"", reason=reply.reason)


def nc(shell: Shell, words: Sequence[str]) -> Program:
    """`nc -zv web 80`, `echo hostname | nc -u -w 1 web 8081`."""
    options = options_of(words, "zvw:p:i:s:e:c:q:ulnkNtCd4")
    ignore_options(shell, "nc", options, "c", "e")
    if "l" in options:
        return (
            yield from _listen(shell, options.get("p", (options.words or [""])[-1]), UDP if "u" in options else TCP)
        )
    host, *ports = options.words or [""]
    if not ports or not re.fullmatch(r"\d+(-\d+)?", ports[0]):
        raise ToolError("BusyBox v1.37.0 multi-call binary.\n\nUsage: nc [OPTIONS] HOST PORT  - connect")
    first, _, last = ports[0].partition("-")
    seconds = seconds_of(options.get("w", "0")) or 0.0
    protocol = UDP if "u" in options else TCP
    found = yield from look_up(shell, host, seconds)
    if not found.addresses:
        raise ToolError(
            f'getaddrinfo for host "{host}" port {first}: Name or service not known'
            if is_gnu(shell)
            else f"bad address '{host}'"
        )
    address = found.addresses[0]
    code = 0
    for port in range(int(first), int(last or first) + 1):
        code = yield from _connect(
            shell, host, address, port, protocol, seconds, "".join(name for name, _ in options.pairs)
        )
    return code


def _listen(shell: Shell, port: str, protocol: str) -> Program:
    """`echo TEXT | nc -l -p 8080`: responds to every client with its input, as if it ran in the usual loop."""
    said = b"" if isinstance(shell.streams.get(0, 0), int) else (yield from Input(shell, "nc", ()).all())

    def page(_: HttpRequest) -> HttpHandling:
        yield from ()
        head, _blank, body = said.replace(b"\r\n", b"\n").partition(b"\n\n")
        return HttpAnswer(int(head[9:12]), {}, body)

    def talk(heard: bytes, _: str) -> Generator[Effect, bytes | None, bytes]:
        yield Write(OUT, heard)
        return said

    if said and port.isdecimal():
        yield (
            ServeHttp(int(port), page) if re.match(rb"HTTP/1\.. \d{3}", said) else ServeBytes(int(port), talk, protocol)
        )
    yield Sleep(None)
    return 0


def _connect(shell: Shell, host: str, address: str, port: int, protocol: str, seconds: float, letters: str) -> Program:
    """Connects, sends its input, and prints the answer."""
    data = None if "z" in letters or shell.is_terminal else (yield from Input(shell, "nc", ()).all()) or None
    if data is None:
        reply = yield from dial(shell, address, port, seconds=seconds, protocol=protocol)
    else:
        reply = yield from send_and_receive(shell, address, port, data, seconds=seconds, protocol=protocol)
    if reply.outcome not in (ANSWERED, CONNECTED):
        if protocol == UDP and reply.outcome == LOST:
            return 1  # The loss of a datagram is not reported.
        trouble = TROUBLE.get(reply.outcome, reply.reason)
        if "v" in letters or "z" not in letters:
            where = (
                f"connect to {host} ({address}) port {port} ({protocol.lower()}) failed"
                if is_gnu(shell)
                else f"{host} ({address}:{port})"
            )
            yield Write(ERR, f"nc: {where}: {trouble}\n".encode())
        return 1
    if "v" in letters:
        said = (
            f"Connection to {host} ({address}) {port} port [{protocol.lower()}/*] succeeded!"
            if is_gnu(shell)
            else f"{host} ({address}:{port}) open"
        )
        yield Write(ERR, f"{said}\n".encode())
    if reply.body:
        yield Write(OUT, reply.body)
    elif shell.is_terminal and "z" not in letters:
        return (yield from _typed(shell, address, port))
    if protocol == UDP and data and seconds:
        yield Sleep(seconds)  # The server keeps it open, so it waits for more.
    return 0


def _typed(shell: Shell, address: str, port: int) -> Program:
    """An interactive connection. Each typed line is sent, but an HTTP request only once it is complete."""
    data = b""
    while line := (yield from shell.read_line()):
        data += line.replace(b"\n", b"\r\n")
        if re.match(rb"[A-Z]+ \S+ HTTP/1", data) and not data.endswith(b"\r\n\r\n"):
            continue
        reply = yield from send_and_receive(shell, address, port, data)
        yield Write(OUT, reply.body)
        if data.endswith(b"\r\n\r\n") or reply.outcome not in (ANSWERED, CONNECTED):
            yield Write(OUT, b"Connection closed by foreign host\n")
            return 1
        data = b""
    return 0


def telnet(shell: Shell, words: Sequence[str]) -> Program:
    """`telnet web 80`: connects to a server, sends the typed input and prints the responses."""
    host, *ports = flags_of(words, "4")[1] or [""]
    if not host:
        raise ToolError("missing operand")
    found, port = (yield from look_up(shell, host)), number_of(ports[0] if ports else "23")
    if not found.addresses:
        raise ToolError(
            f"could not resolve {host}/{port}: Name or service not known" if is_gnu(shell) else f"bad address '{host}'"
        )
    address = found.addresses[0]
    if is_gnu(shell):
        yield Write(OUT, f"Trying {address}...\n".encode())
    reply = yield from dial(shell, address, port)
    if reply.outcome not in (ANSWERED, CONNECTED):
        trouble = TROUBLE.get(reply.outcome, reply.reason)
        raise ToolError(
            f"Unable to connect to remote host: {trouble}"
            if is_gnu(shell)
            else f"can't connect to remote host ({address}): {trouble}"
        )
    yield Write(
        OUT,
        (f"Connected to {host}.\nEscape character is '^]'.\n" if is_gnu(shell) else f"Connected to {host}\n").encode(),
    )
    return (yield from _typed(shell, address, port))


# -- the container's network configuration --------------------------------------------------------------


def mac_address(address: str) -> str:
    """The hardware address that the CNI plugin derives from an IP address."""
    return "0a:58:" + ":".join(f"{int(part):02x}" for part in address.split("."))


def ip(shell: Shell, words: Sequence[str]) -> Result:
    """`ip addr`, `ip link`, `ip route` and `ip neigh`. A change requires NET_ADMIN."""
    rest = flags_of(words, "4c")[1]
    what, verb = (*rest, "", "")[:2]
    if not what:
        return Result("", "BusyBox v1.37.0 multi-call binary.\n\nUsage: ip [OPTIONS] address|link|neigh|route ...\n", 1)
    if verb in CHANGES and not shell.environment.is_net_admin:
        return Result("", "ip: RTNETLINK answers: Operation not permitted\n", 2)
    devices = [word for word in rest[2:] if word != "dev"] or ["lo", "eth0"]
    is_known = any(name.startswith(what) for name in ("address", "link", "route", "neigh"))
    if not is_known or verb not in SHOWS or not set(devices) <= {"lo", "eth0"}:
        raise NotSimulatedError(" ".join(rest))
    address = shell.environment.pod_ip or "127.0.0.1"
    network = address.rpartition(".")[0]
    if "route".startswith(what):
        return Result(f"default via {network}.1 dev eth0 \n{network}.0/24 dev eth0 scope link  src {address} \n")
    if "neigh".startswith(what):
        return Result(f"{network}.1 dev eth0 lladdr {mac_address(f'{network}.1')} REACHABLE\n")
    device = f"{DEVICE}    link/ether {mac_address(address)} brd ff:ff:ff:ff:ff:ff\n"
    shown = {"lo": LOOPBACK, "eth0": device}
    if not "link".startswith(what):
        valid = "       valid_lft forever preferred_lft forever\n"
        shown["lo"] += f"    inet 127.0.0.1/8 scope host lo\n{valid}"
        shown["eth0"] += f"    inet {address}/24 brd {network}.255 scope global eth0\n{valid}"
    return Result("".join(shown[name] for name in devices))


def ifconfig(shell: Shell, words: Sequence[str]) -> Result:
    """The addresses of the container, as busybox and old net-tools show them."""
    rest = flags_of(words, "a")[1]
    if len(rest) > 1 and not shell.environment.is_net_admin:
        raise ToolError("SIOCSIFFLAGS: Operation not permitted")
    if len(rest) > 1:
        raise NotSimulatedError("changing an interface")
    address = shell.environment.pod_ip or "127.0.0.1"
    counted = (
        "          RX packets:16 errors:0 dropped:0 overruns:0 frame:0\n"
        "          TX packets:11 errors:0 dropped:0 overruns:0 carrier:0\n          collisions:0 txqueuelen:{} \n"
        "          RX bytes:1296 (1.2 KiB)  TX bytes:838 (838.0 B)\n\n"
    )
    shown = {
        "eth0": f"eth0      Link encap:Ethernet  HWaddr {mac_address(address).upper()}  \n"
                f"          inet addr:{address}  Bcast:{address.rpartition('.')[0]}.255  Mask:255.255.255.0\n"
                "          UP BROADCAST RUNNING MULTICAST  MTU:1500  Metric:1\n" + counted.format(0),
        "lo": "lo        Link encap:Local Loopback  \n          inet addr:127.0.0.1  Mask:255.0.0.0\n"
              "          UP LOOPBACK RUNNING  MTU:65536  Metric:1\n" + counted.format(1000),
    }  # fmt: skip
    if rest and rest[0] not in shown:
        raise ToolError(f"{rest[0]}: error fetching interface information: Device not found")
    return Result(shown[rest[0]] if rest else "".join(shown.values()))


def route(shell: Shell, words: Sequence[str]) -> Result:
    """The routing table."""
    without_arguments(words, "n")
    network = (shell.environment.pod_ip or "127.0.0.1").rpartition(".")[0]
    row = "{:<15} {:<15} {:<15} {:<5} {:<6} {:<6} {:>2} {}\n"
    return Result(
        "Kernel IP routing table\nDestination     Gateway         Genmask         Flags Metric Ref    Use Iface\n"
        + row.format("0.0.0.0", f"{network}.1", "0.0.0.0", "UG", 0, 0, 0, "eth0")
        + row.format(f"{network}.0", "0.0.0.0", "255.255.255.0", "U", 0, 0, 0, "eth0")
    )


def arp(shell: Shell, words: Sequence[str]) -> Result:
    """The gateway, the only neighbour of a Pod."""
    without_arguments(words, "an")
    gateway = f"{(shell.environment.pod_ip or '127.0.0.1').rpartition('.')[0]}.1"
    return Result(f"? ({gateway}) at {mac_address(gateway)} [ether]  on eth0\n")


def open_ports(shell: Shell) -> Generator[Effect, bytes | None, list[str]]:
    """The Pod's open ports as ADDRESS:PORT, among common ports and those named by its image, variables and command."""
    environment = shell.environment
    known = environment.known
    named = re.findall(r"\b\d{2,5}\b", " ".join([environment.main_command, *environment.variables.values()]))
    likely = {*LIKELY_PORTS, *(known.ports if known is not None else ()), *map(int, named)}
    found = []
    for port in sorted(each for each in likely if each < 65536):
        reply = yield from dial(shell, "127.0.0.1", port, seconds=1.0)
        if reply.outcome in (ANSWERED, CONNECTED):
            reply = yield from dial(shell, environment.pod_ip or "127.0.0.1", port, seconds=1.0)
            found.append(f"{'127.0.0.1' if reply.outcome == REFUSED else '0.0.0.0'}:{port}")
    return found


def netstat(shell: Shell, words: Sequence[str]) -> Program:
    """`netstat -tlnp`: which ports are open; `-r`: the routes."""
    letters = without_arguments(words, "4aelnprtuw")
    if "r" in letters:
        return (yield from plain(route)(shell, ()))
    is_only = "l" in letters
    if not is_only:
        shell.notice("netstat: the list of established connections")
    program = "PID/Program name" if "p" in letters else ""
    kind = "only servers" if is_only else "servers and established" if "a" in letters else "w/o servers"
    text = f"Active Internet connections ({kind})\n"
    text += f"Proto Recv-Q Send-Q Local Address           Foreign Address         State       {program}\n"
    ports = (yield from open_ports(shell)) if is_only or "a" in letters else []
    owner = f"1/{(shell.environment.main_command or '-').split()[0].rpartition('/')[2]}" if program else ""
    for port in ports:
        text += f"tcp        0      0 {port:<23} {'0.0.0.0:*':<23} {'LISTEN':<11} {owner}\n"
    yield Write(OUT, text.encode())
    return 0


def ss(shell: Shell, words: Sequence[str]) -> Program:
    """`ss -tlnp`: which ports are open."""
    letters = without_arguments(words, "4alnptuw")
    if "l" not in letters:
        shell.notice("ss: the list of established connections")
    text = "State   Recv-Q  Send-Q   Local Address:Port    Peer Address:Port  Process\n"
    for port in (yield from open_ports(shell)) if "l" in letters or "a" in letters else ():
        text += f"LISTEN  0       511            {port:<18} 0.0.0.0:*\n"
    yield Write(OUT, text.encode())
    return 0


NETWORK_TOOLS: dict[str, Tool] = {
    "arp": plain(arp), "ifconfig": plain(ifconfig), "ip": plain(ip), "nc": nc, "netcat": nc, "netstat": netstat,
    "ping": ping, "route": plain(route), "ss": ss, "telnet": telnet, "traceroute": traceroute,
    "tracepath": partial(traceroute),
}  # fmt: skip
