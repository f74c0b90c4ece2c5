"""Applies the objects of a Compose file to a cluster, waits until they are ready, and says how to reach them."""

from __future__ import annotations

import asyncio

import click

from kubesim.api.errors import ApiError
from kubesim.api.resources import resource_of
from kubesim.api.stored import Object
from kubesim.cli.kubectl import own_kubeconfig
from kubesim.cli.main import FAILED
from kubesim.cli.real_options import until_interrupted
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import access_of, load
from kubesim.cluster.reader import is_ready
from kubesim.interop.compose import Conversion
from kubesim.kubectl import Kubectl
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import Simulation

NAMESPACE = "default"
WORKLOADS = ("Deployment", "DaemonSet", "Job")
WAIT_SECONDS_MAX = 120
POLL_SECONDS = 0.5


def run(profile: Profile, conversion: Conversion) -> int:
    """Applies the objects. The exit code is 0 if all of them became ready."""

    async def main(_: Simulation) -> int:
        transport = HttpTransport(access_of(load(own_kubeconfig(profile))))
        try:
            return await bring_up(Client(transport, "kubesim-compose"), conversion)
        except ApiError as error:
            raise ServiceError(error.message) from None
        finally:
            await transport.close()

    return until_interrupted(main)


async def bring_up(client: Client, conversion: Conversion) -> int:
    """Applies the objects, waits until they are ready and prints how to reach them."""
    kubectl = Kubectl(client, namespace=NAMESPACE)
    for each in conversion.objects:
        click.echo(await kubectl.apply(each))
    waiting = [each for each in conversion.objects if each["kind"] in WORKLOADS]
    for _ in range(round(WAIT_SECONDS_MAX / POLL_SECONDS)):
        waiting = [each for each in waiting if not await report_readiness(client, each)]
        if not waiting:
            break
        await asyncio.sleep(POLL_SECONDS)
    for each in waiting:
        name = each["metadata"]["name"]
        click.echo(f"{name} is not ready; `kubesim why {name}` explains why", err=True)
    for service, command in conversion.port_forwards:
        click.echo(f"to reach {service}: {command}")
    return FAILED if waiting else 0


async def report_readiness(client: Client, workload: Object) -> bool:
    """Whether a workload is ready; prints a line about it."""
    name = workload["metadata"]["name"]
    if not is_ready((await client.get(resource_of(workload), name, NAMESPACE)).object):
        return False
    click.echo(f"{name} is {'complete' if workload['kind'] == 'Job' else 'ready'}")
    return True
