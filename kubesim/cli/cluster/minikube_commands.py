"""minikube's commands and addons that kubesim has no use for. Lab sheets contain them, so each names what to do."""

import click

ANY_ARGUMENTS = {"ignore_unknown_options": True, "allow_extra_args": True}
DASHBOARD = "kubesim has its own dashboard: run `kubesim dashboard`"
VOLUMES = "for CSI volumes, run `kubesim addons enable network-disk`"
REGISTRY = "the registries are simulated: run `kubesim registry publish IMAGE`"
ADDON_NOTES = {
    "csi-hostpath-driver": VOLUMES,
    "dashboard": DASHBOARD,
    "headlamp": DASHBOARD,
    "ingress-dns": "host names are not resolved on this machine: run `kubesim tunnel`, and send the host name in a "
    "header, as in `curl -H 'Host: example.test' URL`",
    "registry": REGISTRY,
    "registry-aliases": REGISTRY,
    "registry-creds": "for a private registry, run `kubesim registry private`, and give the Pod an imagePullSecret",
    "storage-provisioner-rancher": "the addon storage-provisioner provisions local volumes, and is enabled by default",
    "volumesnapshots": "volume snapshots are not simulated",
    "yakd": DASHBOARD,
}
START_OPTIONS = {"cpus": "--cpus", "memory": "--memory", "container-runtime": "--container-runtime", "profile": "-p"}


def note_addon(name: str) -> bool:
    """If this is an addon of minikube that kubesim lacks, prints what to use instead and returns True."""
    if name in ADDON_NOTES:
        click.echo(f"The addon {name} has no effect; {ADDON_NOTES[name]}.", err=True)
    return name in ADDON_NOTES


@click.command(context_settings=ANY_ARGUMENTS)
def docker_env() -> None:
    """Has no effect, because the nodes have no Docker daemon. It prints nothing that `eval` would run.

    \b
    Example:
      eval $(kubesim docker-env)
    """
    click.echo(
        "This has no effect: the nodes are simulated, so you can skip the image build. An image with a short name, "
        "such as shop:1, is already on every node. Instead of `docker push`, run `kubesim registry publish IMAGE`. "
        "For another image that is not pushed, run `kubesim image load IMAGE`.",
        err=True,
    )


@click.command(context_settings=ANY_ARGUMENTS)
@click.argument("action", type=click.Choice(["set", "unset", "get", "view", "defaults"]))
@click.argument("setting", default="")
@click.argument("value", default="", expose_value=False)
def config(action: str, setting: str) -> None:
    """Has no effect, because kubesim stores no defaults. Pass options to `kubesim start`.

    \b
    Example:
      kubesim config set driver docker
    """
    advice = "the nodes are simulated, and kubesim stores no defaults"
    if setting in START_OPTIONS:
        advice = f"kubesim stores no defaults, so pass {START_OPTIONS[setting]} to `kubesim start`"
    click.echo(f"config {action} has no effect: {advice}.", err=True)
