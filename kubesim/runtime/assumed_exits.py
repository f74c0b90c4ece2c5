"""Records a doubt when the runtime assumes exit code 0 for a user's code that it has not run (ADR 82)."""

import re

from kubesim.containers.container import Container
from kubesim.containers.prediction import TOKEN_FOLDER, StartContext, predict_exit
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.containers.supplied_code import SkippedCode, UserFiles, not_interpreted, supplied_language
from kubesim.runtime.cri import Sandbox
from kubesim.sim.doubts import Doubt, Doubts

DESCRIBE = f"describe the container with a behavior, such as the Pod annotation {BEHAVIOUR_ANNOTATION}"
# Of a Deployment's ReplicaSets and a CronJob's Jobs. Without it, they all have the same doubt.
GENERATED_SUFFIX = re.compile(r"-(?:[0-9]{8}|[bcdfghjklmnpqrstvwxz2456789]{8,10})$")
EXITING = '{"runsFor": "1s", "exitCode": 0}'
READY = '{"readyAfter": "1s"}'


def predict_skipped_code(container: Container, context: StartContext) -> SkippedCode | None:
    """The code that process 1 will skip before it exits. That of a live program is known only when it has exited."""
    main = container.main
    spec = container.spec
    if spec is None or not (main.words and container.explains_empty_log) or container.behaviour.run_seconds is None:
        return None
    if not main.is_own:
        return predict_exit(main.words, main.known, context).skipped_code
    # The arguments of an entrypoint that is not simulated may be a command.
    mounts = tuple(f"{each.mount_path.rstrip('/')}/" for each in spec.volume_mounts if each.mount_path != TOKEN_FOLDER)

    def is_mounted(path: str) -> bool:
        return f"{path}/".startswith(mounts)

    if language := supplied_language(main.words, UserFiles(is_mounted)):
        return not_interpreted(language)
    if main.words[0].endswith((".js", ".py", ".sh")) and is_mounted(main.words[0]):
        return SkippedCode("the entrypoint of its image is not simulated", "set `command`")
    return None


def record_assumed_exit(doubts: Doubts, sandbox: Sandbox | None, container: Container) -> None:
    """Records the doubt about a container that has exited, unless it has failed or was stopped."""
    if container.skipped_code is not None and not (container.exit_code or container.received_sigterm):
        _record(doubts, sandbox, container, container.skipped_code, "the code", EXITING)


def record_assumed_command(doubts: Doubts, sandbox: Sandbox | None, container: Container, code: SkippedCode) -> None:
    """Records the doubt about an exec probe or a hook that has succeeded."""
    example = EXITING if container.ends else READY
    _record(doubts, sandbox, container, code, "the code of a probe or hook", example)


def _record(
    doubts: Doubts, sandbox: Sandbox | None, container: Container, code: SkippedCode, subject: str, example: str
) -> None:
    if sandbox is None or not container.explains_empty_log:  # A behavior ends the doubt.
        return
    kind, name = sandbox.controller or ("Pod", sandbox.name)
    name = GENERATED_SUFFIX.sub("-*", name)
    reason = (
        f"kubesim did not run {subject} in container {container.name} of {kind} {sandbox.namespace}/{name}, "
        f"and assumed exit code 0 ({code.why})"
    )
    annotation = f'{{"{container.name}": {example}}}'  # Without the name, it would apply to all containers of the Pod.
    remedy = ", or ".join(filter(None, (code.remedy, f"{DESCRIBE}: '{annotation}'")))
    doubts.add(Doubt(reason, remedy, container.name), sandbox.pod_uid)
