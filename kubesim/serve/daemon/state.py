"""Loads and stores the persistent state of a profile's cluster.

The profile's `etcd` directory has a snapshot and a write-ahead log (`kubesim.etcd.storage`), which contain every
acknowledged write even after a crash. Version 0.1.0 wrote a single file, `state`, on `stop`. That file is read if there
is no newer state, and is kept until the next clean stop.
"""

from collections.abc import Callable

from kubesim.cluster import SimCluster
from kubesim.etcd import EtcdError, Member
from kubesim.etcd.balancer import Etcd
from kubesim.etcd.snapshot import Snapshot, SnapshotError, load, restore
from kubesim.etcd.storage import LOG, SNAPSHOT, ForeignDataError, Storage, list_files
from kubesim.etcd.wal import DamagedError
from kubesim.serve.daemon.log import Log
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import Simulation


class State:
    """The state of one profile, for one run of its cluster."""

    make_etcd: Callable[[Simulation, str], Etcd] | None = None  # The cluster creates its built-in etcd.

    def __init__(self, profile: Profile, log: Log) -> None:
        """Reads the stored state. Raises ServiceError if it is corrupted."""
        self._profile = profile
        self._log = log
        try:
            self.storage = Storage(profile.etcd_folder)
        except ForeignDataError as error:
            raise ServiceError(str(error)) from None
        except DamagedError as error:
            raise ServiceError(
                f"{error}, so acknowledged writes would be lost; `kubesim start -p {profile.name} "
                "--discard-damaged` starts without them"
            ) from None
        except (OSError, EtcdError) as error:
            raise ServiceError(f"{profile.etcd_folder} cannot be written ({error}); free some disk space") from None
        self._first_release = read_first_release(profile) if self.storage.is_new else None
        self.is_new = self.storage.is_new and self._first_release is None  # The profile never had a cluster.
        self.unix_ns = self.storage.unix_ns  # The cluster's last recorded time; 0 for a new one.
        if self._first_release is not None:
            self.unix_ns = self._first_release.unix_ns
        self.found = recovery_notes(self.storage)  # Messages for the user about the last run's end.

    async def install(self, etcd: Etcd, *, survives_power_loss: bool) -> None:
        """Loads the state into a new etcd, which stores its writes here from now on."""
        if self._first_release is not None:
            assert isinstance(etcd, Member), "the first release knew no other"
            restore(etcd.machine, self._first_release)
        etcd.attach_storage(self.storage, survives_power_loss=survives_power_loss)
        if self._first_release is not None:
            await etcd.save()

    async def keep_log_short(self, etcd: Etcd) -> None:
        """Replaces the log by a snapshot whenever it has grown long, until cancelled."""
        await self.storage.snapshot_when_log_is_large(
            etcd.save, lambda error: self._log.write("snapshot_failed", error=str(error))
        )

    async def end(self, cluster: SimCluster) -> None:
        """Writes a snapshot to speed up the next start. If the disk is full, the log still has the same data."""
        try:
            await cluster.etcd.save()
        except EtcdError as error:
            self._log.write("snapshot_failed", error=str(error))
        else:
            self._profile.state_file.unlink(missing_ok=True)
        await cluster.etcd.end()

    def discard(self) -> None:
        """Deletes the stored objects, after `end`."""
        folder = self._profile.etcd_folder
        for path in list_files(folder, SNAPSHOT) + list_files(folder, LOG):
            path.unlink()


def recovery_notes(storage: Storage) -> list[str]:
    """Messages about an unclean shutdown; empty after a clean one."""
    if not storage.logged:
        return []
    told = f"The last run was not stopped cleanly; {storage.logged} writes were recovered from its log."
    if storage.torn:
        told += " The last write was incomplete and had not been acknowledged."
    return [told]


def read_first_release(profile: Profile) -> Snapshot | None:
    """Reads the state file of version 0.1.0."""
    try:
        return load(profile.state_file.read_bytes())
    except FileNotFoundError:
        return None
    except (OSError, SnapshotError) as error:
        raise ServiceError(
            f"the state of profile {profile.name} cannot be read ({error}); remove {profile.state_file} to "
            "start with an empty cluster"
        ) from None
