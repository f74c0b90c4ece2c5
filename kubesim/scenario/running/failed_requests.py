"""Explains a request that failed in a step's command, such as `kubectl exec client -- curl web`."""

from functools import partial

from kubesim.api.ownership import workload_of
from kubesim.why import History
from kubesim.why.attempts import describe_attempt, explain_attempt, recorded_cases
from kubesim.why.questions.answer import blockers_of


def explain_failed_request(past: History, command: str, since_ns: int) -> str:
    """The latest failure of a Pod that the command names, and its root cause; "" if there is none."""
    words = command.partition(" -- ")[0].split()
    for case in recorded_cases(past):
        if (
            case.time_ns >= since_ns
            and not case.has_recovered
            and any(_names(past, each, case.attempt.pod) for each in words)
        ):
            reasons, _ = explain_attempt(past, case, partial(blockers_of, past))
            cause = reasons[0].text.partition("\n")[0] if reasons else ""
            return f"A{describe_attempt(case.attempt)[1:]}. {cause}".strip()
    return ""


def _names(past: History, word: str, key: str) -> bool:
    """Whether an argument such as `client`, `--copy-to=client` or `deploy/web` names a Pod or its workload."""
    pod = past.last_state("Pod", key)
    kind, _, name = word.rpartition("=")[2].rpartition("/")
    return pod is not None and (name == pod.name or (bool(kind) and name == workload_of(pod, past.get).name))
