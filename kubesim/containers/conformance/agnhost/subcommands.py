"""The subcommands of agnhost: one visible list, with the flags that each takes."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from kubesim.containers.conformance.agnhost import (
    connect,
    conversion,
    guestbook,
    health,
    in_cluster,
    mounttest,
    mtls,
    netexec,
    printing,
    servers,
    webhook,
)
from kubesim.containers.conformance.agnhost.flags import FALSE, FlagError, Flags, UnknownFlagError
from kubesim.containers.conformance.agnhost.pause import pause
from kubesim.containers.program import ERR, OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell, Tool


class Subcommand(NamedTuple):
    """A subcommand: its function, its flags with their defaults, and their short names."""

    run: Callable[[Shell, Flags], Program]
    flags: Mapping[str, str] = {}
    letters: Mapping[str, str] = {}
    ignored: tuple[str, ...] = ()  # The flags that only get a notice.


SUBCOMMANDS = {
    "connect": Subcommand(connect.connect, connect.FLAGS),
    "crd-conversion-webhook": Subcommand(conversion.crd_conversion_webhook, conversion.FLAGS),
    "dns-server-list": Subcommand(printing.dns_server_list),
    "dns-suffix": Subcommand(printing.dns_suffix),
    "etc-hosts": Subcommand(printing.etc_hosts),
    "fake-gitserver": Subcommand(servers.fake_git_server),
    "grpc-health-checking": Subcommand(health.grpc_health_checking, health.FLAGS, ignored=("tls-cert-file",)),
    "guestbook": Subcommand(guestbook.guestbook, guestbook.FLAGS),
    "inclusterclient": Subcommand(in_cluster.in_cluster_client, {"poll-interval": "30"}),
    "liveness": Subcommand(servers.liveness),
    "logs-generator": Subcommand(printing.logs_generator, printing.LOGS_GENERATOR, printing.LETTERS),
    "mounttest": Subcommand(mounttest.mounttest, mounttest.FLAGS),
    "mtlsclient": Subcommand(mtls.mtls_client, mtls.CLIENT_FLAGS),
    "mtlsserver": Subcommand(mtls.mtls_server, mtls.SERVER_FLAGS),
    "netexec": Subcommand(netexec.netexec, netexec.FLAGS, ignored=("udp-listen-addresses",)),
    "nettest": Subcommand(servers.nettest, servers.NETTEST),
    "nonewprivs": Subcommand(printing.no_new_privileges),
    "pause": Subcommand(pause),
    "porter": Subcommand(servers.porter, {"json-response": FALSE}),
    "serve-hostname": Subcommand(servers.serve_hostname, servers.SERVE_HOSTNAME),
    "test-service-account-issuer-discovery": Subcommand(
        in_cluster.issuer_discovery, {"token-path": "", "audience": ""}
    ),
    "test-webserver": Subcommand(servers.test_webserver, {"port": "80"}),
    "webhook": Subcommand(webhook.webhook, webhook.FLAGS),
}


def agnhost(name: str) -> Tool:
    """The program, as it is called: the image has it under two names."""

    def run(shell: Shell, words: Sequence[str]) -> Program:
        verb = words[0] if words else ""
        if verb == "entrypoint-tester":  # It takes whatever follows as it is.
            yield Write(OUT, f"[{' '.join((name, *words))}]\n".encode())
            return 0
        subcommand = SUBCOMMANDS.get(verb)
        if subcommand is None:
            raise NotSimulatedError(f'the command "{verb}"', f"These are: {', '.join(SUBCOMMANDS)}.")
        try:
            flags = Flags(words[1:], subcommand.flags, subcommand.letters)
        except UnknownFlagError as error:
            shell.processes.notice(f"agnhost: the flag {error} does not exist, or is not simulated")
            return 1
        except FlagError as error:
            yield Write(ERR, f"Error: {error}\n".encode())
            return 1
        for flag in subcommand.ignored:
            if flags.text(flag) != subcommand.flags[flag]:
                shell.processes.notice(f"agnhost: the flag --{flag} is not simulated, and is ignored")
        return (yield from subcommand.run(shell, flags))

    return run


def nnp(shell: Shell, _: Sequence[str]) -> Program:
    """The program of the image `nonewprivs`: it belongs to root and has the set-user-id bit."""
    user = 0 if shell.environment.may_become_root else shell.environment.user_id
    yield Write(OUT, f"Effective uid: {user}\n".encode())
    return 0


AGNHOST = agnhost("/agnhost")
AGNHOST_2 = agnhost("/agnhost-2")
