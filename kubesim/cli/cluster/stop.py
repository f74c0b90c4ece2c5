"""`kubesim stop`: stops a cluster and keeps its state."""

from collections.abc import Iterator

import click

from kubesim.cli.shared.service_options import each_profile
from kubesim.serve.profiles import daemon
from kubesim.serve.profiles.profile import Profile


@click.command(short_help="Stop a cluster and keep its state.")
@each_profile
def stop(profile: Profile) -> None:
    """Stop a cluster. `kubesim start` restores its objects, its volumes, and the files and images of its nodes.

    The nodes are powered off, so all containers restart on the next start. The cluster of an exercise or a course is
    suspended instead: its containers, its faults and its clock continue. Older revisions of objects are not kept.

    \b
    Example:
      kubesim stop
      kubesim stop --all
    """
    stopped = daemon.stop(profile)
    click.echo(f'"{profile.name}" has stopped' if stopped else f'Profile "{profile.name}" was not running.')
    if stopped and (problems := list(_storage_problems(profile))):
        click.echo("\n".join([*problems, f"Check whether the disk of {profile.folder} is full."]), err=True)


def _storage_problems(profile: Profile) -> Iterator[str]:
    if profile.unsaved_file.exists():
        yield "Warning: the volumes and the nodes' files were not stored, so their latest changes may be lost."
    if any(profile.etcd_folder.glob("*.wal")):  # A clean shutdown leaves only a snapshot.
        yield "The snapshot of etcd was not written, so the next start reads the API objects from its log."
