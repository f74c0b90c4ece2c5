"""`etcdctl` and `etcdutl`, in the etcd Pod and on a node, connected to the cluster's etcd.

Since etcd 3.6, only etcdctl saves snapshots and only etcdutl reads them. `control_plane_pods` starts etcd from a
restored data directory. Upstream: etcdctl/ctlv3/command and etcdutl/etcdutl of etcd.
"""

import zlib
from collections.abc import Sequence
from functools import partial
from itertools import pairwise
from pathlib import PurePosixPath

import msgspec

from kubesim.cluster.sim_cluster import CONTROL_PLANE, SimCluster
from kubesim.containers.program import OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import (
    Options,
    Result,
    Tool,
    ignore_options,
    number_of,
    options_of,
    plain,
    print_result,
)
from kubesim.etcd import EtcdError, RangeRequest, prefix_end
from kubesim.etcd.balancer import Balancer, current_state
from kubesim.etcd.snapshot import StoreState

DATABASE = "member/snap/db"  # In etcd's data directory.
RESTORED = "member/snap/restored"  # Marks a restored data directory until etcd has started from it.
ENDPOINT = "127.0.0.1:2379"
CONNECTION_OPTIONS = "cacert= cert= endpoints= key= write-out="
GET_OPTIONS = "keys-only limit= prefix print-value-only rev="
RESTORE_OPTIONS = "bump-revision= data-dir= mark-compacted"
MEMBER_OPTIONS = ("initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token", "name")
KUBEADM_PATHS = "kubesim has kubeadm's paths: /etc/kubernetes/pki/etcd and /var/lib/etcd."
RESTORE_ADVICE = "Use `kubesim etcd snapshot save` and `restore` on your computer, or the exercise back-to-last-night."
MEMBER_COLUMNS = ("ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER")
SNAPSHOT_COLUMNS = ("HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE")
TIMEOUT = "context deadline exceeded"
ETCDCTL_ONLY = "It supports `get`, `member list`, `endpoint health` and `snapshot save`; `etcdutl` reads snapshots."
ETCDUTL_ONLY = "It supports `snapshot status` and `snapshot restore`."


def etcd_programs(cluster: SimCluster) -> dict[str, Tool]:
    """Both programs, by path."""
    return {"/usr/bin/etcdctl": partial(etcdctl, cluster), "/usr/bin/etcdutl": plain(partial(etcdutl, cluster))}


def etcdctl(cluster: SimCluster, shell: Shell, words: Sequence[str]) -> Program:
    """Reads keys, lists the members, checks their health, or saves a snapshot."""
    for verb in ("restore", "status"):
        if ("snapshot", verb) in pairwise(words):
            shell.processes.notice(f"etcd 3.6 removed `etcdctl snapshot {verb}`; use `etcdutl snapshot {verb}`.")
            return 1
    options = options_of(words, "w:", f"{CONNECTION_OPTIONS} {GET_OPTIONS}")
    endpoint = options.get("endpoints", ENDPOINT)
    hosts = ("127.0.0.1", "[127.0.0.1]", "localhost", shell.environment.pod_ip, *member_addresses(cluster).values())
    if endpoint.rpartition("://")[2] not in [f"{host}:2379" for host in hosts]:
        raise NotSimulatedError(f"the endpoint {endpoint}", f"Use {ENDPOINT}.")
    match options.words:
        case ["get" | "member" | "snapshot", *_] if is_down(cluster, endpoint):
            program = print_result(failed(TIMEOUT))
        case ["get", key, *end] if len(end) < 2:
            program = get(cluster, shell, options, key, "".join(end))
        case ["member", "list"]:
            program = print_result(member_list(cluster, options))
        case ["endpoint", "health"]:
            _check_format(options, "simple")
            program = print_result(endpoint_health(cluster, endpoint))
        case ["snapshot", "save", file]:
            program = print_result(snapshot_save(cluster, shell, file))
        case _:
            raise NotSimulatedError("this command", ETCDCTL_ONLY)
    shell.notice("etcdctl: TLS", "a real cluster needs valid --cacert, --cert and --key")
    for path in (options.get(name) for name in ("cacert", "cert", "key") if name in options):
        if not shell.files.exists(shell.path(path)):
            shell.processes.notice(f"etcdctl: {path} does not exist, so a real etcdctl would fail. {KUBEADM_PATHS}")
    return (yield from program)


def get(cluster: SimCluster, shell: Shell, options: Options, key: str, end: str) -> Program:
    """Prints keys and their values."""
    _check_format(options, "simple")
    if not has_quorum(cluster):
        return (yield from print_result(failed(TIMEOUT)))
    first = key.encode() or b"\0"
    request = RangeRequest(
        first,
        prefix_end(key.encode()) if "prefix" in options else end.encode(),
        limit=number_of(options.get("limit"), "0"),
        revision=number_of(options.get("rev"), "0"),
        keys_only="keys-only" in options,
    )
    try:
        kvs = cluster.etcd.store.range(request).kvs
    except EtcdError as error:
        return (yield from print_result(failed(str(error))))
    if kvs and not request.keys_only:
        shell.notice("etcdctl: the protobuf encoding of values", "they are stored as JSON")
    for kv in kvs:
        yield Write(OUT, (b"" if "print-value-only" in options else kv.key + b"\n") + kv.value + b"\n")
    return 0


def member_addresses(cluster: SimCluster) -> dict[str, str]:
    """The address of each member, by name."""
    hosts = cluster.faults.hosts
    if isinstance(cluster.etcd, Balancer):
        return {name: hosts[name].address for name in cluster.etcd.cluster.names}
    return {cluster.etcd.name: hosts[CONTROL_PLANE].address}


def member_list(cluster: SimCluster, options: Options) -> Result:
    """The members. As in etcd, `started` only means that a member has joined."""
    disks = cluster.etcd.cluster.disks if isinstance(cluster.etcd, Balancer) else {}
    ids = {name: f"{disk.number:x}" for name, disk in disks.items()}
    rows = [
        (ids.get(name, "1"), "started", name, f"https://{address}:2380", f"https://{address}:2379", "false")
        for name, address in member_addresses(cluster).items()
    ]
    return Result(_formatted(options, MEMBER_COLUMNS, rows)) if is_running(cluster) else failed(TIMEOUT)


def endpoint_health(cluster: SimCluster, endpoint: str) -> Result:
    """Whether etcd has a quorum and no alarm."""
    problem = "" if has_quorum(cluster) and not is_down(cluster, endpoint) else TIMEOUT
    if isinstance(cluster.etcd, Balancer) and cluster.etcd.cluster.has_alarm:
        problem = problem or "Active Alarm(s): NOSPACE "
    if problem:
        return Result(
            "", f"{endpoint} is unhealthy: failed to commit proposal: {problem}\nError: unhealthy cluster\n", 1
        )
    return Result(f"{endpoint} is healthy: successfully committed proposal: took = 0s\n")


def is_down(cluster: SimCluster, endpoint: str) -> bool:
    """Whether the endpoint is the address of one of several members, and that member does not run."""
    members = {f"{address}:2379": name for name, address in member_addresses(cluster).items()}
    name = members.get(endpoint.rpartition("://")[2])
    return name is not None and cluster.sim.network.is_down(f"etcd/{name}")


def is_running(cluster: SimCluster) -> bool:
    """Whether any member runs."""
    if isinstance(cluster.etcd, Balancer):
        return bool(cluster.etcd.cluster.replicas)
    return not cluster.sim.network.is_down(cluster.etcd.name)


def has_quorum(cluster: SimCluster) -> bool:
    """Whether etcd can serve a linearizable read."""
    return bool(cluster.etcd.cluster.leader) if isinstance(cluster.etcd, Balancer) else is_running(cluster)


def snapshot_save(cluster: SimCluster, shell: Shell, file: str) -> Result:
    """Writes all keys to a file, which only the simulated `etcdutl` can read."""
    if not is_running(cluster):
        return failed(TIMEOUT)
    etcd = cluster.etcd
    state = etcd.cluster.take_snapshot() if isinstance(etcd, Balancer) else current_state(etcd)
    problem = shell.files.write(shell.path(file), zlib.compress(msgspec.msgpack.encode(state)))
    return failed(f"could not open {file} ({problem})") if problem else Result(f"Snapshot saved at {file}\n")


def etcdutl(cluster: SimCluster, shell: Shell, words: Sequence[str]) -> Result:
    """Describes a snapshot, or restores it into a new data directory."""
    options = options_of(words, "w:", f"{CONNECTION_OPTIONS} {RESTORE_OPTIONS} {'= '.join(MEMBER_OPTIONS)}=")
    if len(options.words) != 3 or options.words[:2] not in (["snapshot", "status"], ["snapshot", "restore"]):
        raise NotSimulatedError("this command", ETCDUTL_ONLY)
    _, verb, file = options.words
    content = shell.files.read(shell.path(file))
    if content is None:
        return failed(f"open {file}: no such file or directory")
    if (state := snapshot_in(content)) is None:
        return failed("invalid database")
    if verb == "status":
        row = (f"{zlib.crc32(content):x}", str(state.revision), str(len(state.kvs)), f"{len(content) // 1000} kB")
        return Result(_formatted(options, SNAPSHOT_COLUMNS, [row]))
    if not isinstance(cluster.etcd, Balancer):
        raise NotSimulatedError("restoring a single member", RESTORE_ADVICE)
    if not any(node.configuration.static_pods for node in cluster.nodes):
        shell.processes.notice(f"this cluster has no etcd.yaml, so etcd cannot use the restored data. {RESTORE_ADVICE}")
    ignore_options(shell, "etcdutl", options, *MEMBER_OPTIONS)
    directory = options.get("data-dir", "default.etcd")
    database = PurePosixPath(shell.path(directory), DATABASE)
    if shell.files.exists(str(database)):
        return failed(f'data-dir "{directory}" not empty or could not be read')
    for parent in reversed(database.parents):
        shell.files.make_directory(str(parent))
    shell.files.write(str(PurePosixPath(shell.path(directory), RESTORED)), b"")
    problem = shell.files.write(str(database), content)
    return failed(problem) if problem else Result("", f'restored snapshot\t{{"data-dir": "{directory}"}}\n')


def snapshot_in(content: bytes) -> StoreState | None:
    """Decodes a file that the simulated `etcdctl snapshot save` wrote; None for any other file."""
    try:
        return msgspec.msgpack.decode(zlib.decompress(content), type=StoreState)
    except zlib.error, msgspec.DecodeError:
        return None


def _check_format(options: Options, *supported: str) -> str:
    name = options.get("w", options.get("write-out", "simple"))
    if name not in supported:
        raise NotSimulatedError(f"the output format {name}")
    return name


def _formatted(options: Options, columns: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Formats rows as `--write-out` says."""
    if _check_format(options, "simple", "table") == "simple":
        return "".join(f"{', '.join(row)}\n" for row in rows)
    widths = [max(map(len, column)) for column in zip(columns, *rows, strict=True)]
    rule = f"+-{'-+-'.join('-' * width for width in widths)}-+\n"
    head = f"| {' | '.join(map(str.center, columns, widths, strict=True))} |\n"
    body = "".join(f"| {' | '.join(map(str.rjust, row, widths, strict=True))} |\n" for row in rows)
    return f"{rule}{head}{rule}{body}{rule}"


def failed(why: str) -> Result:
    """Builds an error result in the format of etcd's tools."""
    return Result("", f"Error: {why}\n", 1)
