"""`kubectl port-forward`: forwards a local port to one Pod, through the API server and the kubelet.

For a Service it picks one Pod and keeps using it. kube-proxy is not involved, so there is no load balancing.

Upstream: k8s.io/kubectl/pkg/cmd/portforward, k8s.io/client-go/tools/portforward.
"""

import asyncio
from contextlib import AsyncExitStack, closing
from functools import partial
from ipaddress import ip_address

from kubesim.api import session as channels
from kubesim.api.stored import Object
from kubesim.kubectl.describe.lines import host_and_port
from kubesim.kubectl.errors import FAILURES, KubectlError, quoted
from kubesim.kubectl.pods import containers_of, pods_of, targets
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import error_prefix

PORT_MAX = 65535


async def port_forward(session: Session) -> None:
    """Forwards ports until it is interrupted or a connection fails."""
    command = session.command
    if len(command.arguments) < 2:
        raise command.misused("TYPE/NAME and list of ports are required for port-forward")
    info = (await targets(session, command.arguments[:1]))[0]
    pod = (await pods_of(session, info, "attach to"))[0]
    pairs = [ports_of(word, info.object, pod) for word in command.arguments[1:]]
    if (phase := pod["status"]["phase"]) != "Running":
        raise KubectlError(f"unable to forward port because pod is not running. Current status={phase}")
    addresses = _addresses(session)
    # Each local connection opens a separate stream, so this one only reports a missing permission or node at once.
    with error_prefix(session, "error upgrading connection: unable to upgrade connection:"):
        stream = await session.client.connect(pod["metadata"]["name"], "portforward", info.namespace, port=pairs[0][1])
    stream.close()
    lost = asyncio.Event()
    async with AsyncExitStack() as ports:
        opened = [await Forward(session, pod, *pair, lost).open(addresses, ports) for pair in pairs]
        if not any(opened):
            asked = " ".join(f"{{{local} {remote}}}" for local, remote in pairs)
            raise KubectlError(f"unable to listen on any of the requested ports: [{asked}]")
        await lost.wait()
    raise KubectlError("lost connection to pod")


def _addresses(session: Session) -> list[str]:
    """The IP addresses of --address. The operating system would take an empty one to mean all interfaces."""
    if not (words := session.command.values("address")):
        raise KubectlError("you must specify at least 1 address")
    addresses = []
    for word in words:
        try:
            addresses += ["127.0.0.1", "::1"] if word == "localhost" else [str(ip_address(word))]
        except ValueError:
            raise KubectlError(f"{word} is not a valid IP") from None
    return addresses


def ports_of(word: str, target: Object, pod: Object) -> tuple[int, int]:
    """Parses `80`, `8080:80`, `:80` or `8080:http` into the local port and the container port."""
    local, colon, remote = word.rpartition(":")
    if not remote:
        raise KubectlError("remote port cannot be empty")
    port = _port(target if target["kind"] == "Service" else pod, remote)
    if port.get("protocol") == "UDP":
        raise KubectlError(f"UDP protocol is not supported for {remote}")
    number = port.get("port") or port["containerPort"]
    local = (local or "0") if colon else str(number)
    if "targetPort" in port and target["spec"].get("clusterIP") != "None":
        number = _port(pod, str(port["targetPort"]))["containerPort"]
    for which, text in (("local", local), ("remote", str(number))):
        if not text.isdecimal() or int(text) > PORT_MAX:
            why = "value out of range" if text.isdecimal() else "invalid syntax"
            raise KubectlError(f"error parsing {which} port '{text}': strconv.ParseUint: parsing {quoted(text)}: {why}")
    if not number:
        raise KubectlError("remote port must be > 0")
    return int(local), number


def _port(obj: Object, word: str) -> Object:
    """Resolves a Service or Pod port by name or number. A container may listen on a port that it does not declare."""
    kind = obj["kind"]
    name = obj["metadata"]["name"]
    ports = [port for holder in (obj["spec"], *containers_of(obj).values()) for port in holder.get("ports", ())]
    found = [port for port in ports if word in (port.get("name"), str(port.get("port") or port["containerPort"]))]
    if found:
        return dict(min(found, key=lambda port: port["protocol"] != "TCP"))
    if not word.isdecimal():
        raise KubectlError(f"{kind} '{name}' does not have a named port '{word}'")
    if kind == "Service":
        raise KubectlError(f"Service {name} does not have a service port {word}")
    return {"containerPort": int(word)}


class Forward:
    """One local port."""

    def __init__(self, session: Session, pod: Object, local: int, remote: int, lost: asyncio.Event) -> None:
        self._session = session
        self._local = local
        self._remote = remote
        self._lost = lost
        name = pod["metadata"]["name"]
        namespace = pod["metadata"]["namespace"]
        self._connect = partial(session.client.connect, name, "portforward", namespace, port=remote)

    async def open(self, addresses: list[str], ports: AsyncExitStack) -> bool:
        """Listens on every address. Returns whether at least one succeeded."""
        session = self._session
        problems = []
        for address in addresses:
            try:
                self._local = await ports.enter_async_context(
                    session.terminal.listen(address, self._local, self._serve)
                )
                session.say(f"Forwarding from {host_and_port(address, self._local)} -> {self._remote}")
            except OSError as error:
                where = f"tcp{6 if ':' in address else 4} {host_and_port(address, self._local)}"
                problems.append(
                    f"unable to create listener: Error listen {where}: bind: {str(error).rpartition(': ')[2]}"
                )
        if len(problems) == len(addresses):
            words = f"Listeners failed to create with the following errors: [{' '.join(problems)}]"
            session.err(f"Unable to listen on port {self._local}: {words}\n")
        return len(problems) < len(addresses)

    async def _serve(self, caller: channels.Session) -> None:
        self._session.say(f"Handling connection for {self._local}")
        try:
            with closing(caller), closing(await self._connect()) as pod:
                caller.incoming.listen(lambda frame: pod.outgoing.put(frame) if frame else pod.finish())
                while (frame := await pod.receive()) is not None:
                    if frame.channel == channels.ERROR:
                        raise KubectlError(frame.data.decode(errors="replace"))
                    caller.send(channels.STDOUT, frame.data)
        except FAILURES as error:
            words = f"an error occurred forwarding {self._local} -> {self._remote}: {error}"
            self._session.log("E", "portforward.go:522", f'"Unhandled Error" err={quoted(words)}')
            self._lost.set()
