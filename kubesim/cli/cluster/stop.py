"""`kubesim stop`: stops a cluster and keeps its state."""

from __future__ import annotations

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
    if stopped and any(profile.etcd_folder.glob("*.wal")):  # A clean shutdown leaves only a snapshot.
        click.echo(
            f"Its snapshot was not written; is the disk of {profile.etcd_folder} full? "
            "No object is lost: the next start reads its log instead.",
            err=True,
        )
