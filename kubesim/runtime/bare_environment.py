"""The environment that the runtime can give a process at once, without the kubelet.

An exec probe or a script that runs on demand uses it until the full environment has been loaded. It lacks the content
of volumes, Service variables, `hostAliases`, `dnsConfig` and `subdomain`, and the IP address of a host-network Pod.
"""

from kubesim.api.views import Container as ContainerSpec
from kubesim.runtime.cri import Container, ContainerEnvironment, Sandbox, capabilities_of, user_of


def bare_environment(container: Container, sandbox: Sandbox | None) -> ContainerEnvironment:
    """The environment of a process in `container`. Its sandbox is None if the Pod has been removed."""
    spec = container.spec or ContainerSpec(image=container.image)
    known = container.main.known
    context = spec.security_context or {}
    user, group, groups = user_of(known, context)
    environment = ContainerEnvironment(
        variables=dict(container.environment or {}),
        image=spec.image,
        row=known,
        working_dir=spec.working_dir or (known.working_dir if known is not None else "/"),
        user_id=user,
        group_id=group,
        groups=groups,
        capabilities=capabilities_of(context),
        read_only=("/",) if context.get("readOnlyRootFilesystem") else (),
    )
    if sandbox is not None:
        environment.hostname = sandbox.hostname or sandbox.name
        environment.pod_ip = sandbox.ip
        environment.namespace = sandbox.namespace
    return environment
