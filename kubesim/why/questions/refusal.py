"""Answers `kubesim why refusal`. The API server records every request that the authorizer denies."""

from kubesim.apiserver.auth.attributes import forbidden_message
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.words import format_line
from kubesim.why.past.history import History
from kubesim.why.questions.answer import Answer
from kubesim.why.references.permissions import REFUSED, Denial


def why_refused(past: History, name: str = "") -> Answer | None:
    """Explains the last denied request, optionally that of one user or ServiceAccount; None if there is none."""
    refused = [each for each in reversed(past.records) if each.event == REFUSED]
    of_user = (each for each in refused if name in ("", each.fields["user"]))
    of_account = (each for each in refused if each.fields["user"].endswith(f":{name}"))
    record = next(of_user, None) or next(of_account, None)
    if record is None:
        return None
    denial = Denial(past, record)
    text = format_line(What.REQUEST_REFUSED, verb=denial.request.verb, resource=denial.request.what)
    line = Line(record.time_ns / 1e9, denial.user.name, text, style="warning", type=What.REQUEST_REFUSED)
    return Answer(
        object=f"User {denial.user.name}",
        now=f"{forbidden_message(denial.user, denial.request)}.",
        reasons=denial.reasons(),
        lines=[line],
        seconds=past.now_ns / 1e9,
        begins=past.begins_ns / 1e9,
    )
