"""The student's store, with each call compared with the model."""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from kubesim.labs import RuleViolationError, Run
from kubesim.labs.errors import CRASH

from .memory import TRACED, traced_values_in
from .model import CompactedError, ConflictError, Entry, Model
from .student import ERRORS, FILE, Outcome, as_entries, as_entry, call_student, show


class Disk:
    """The only state that survives a restart of the store."""

    def __init__(self) -> None:
        self.records: list[str] = []

    def append(self, record: str) -> None:
        """Adds a record."""
        if not isinstance(record, str):
            raise TypeError(f"disk.append() takes a str, not a {type(record).__name__}; use json.dumps()")
        self.records.append(record)

    def read(self) -> list[str]:
        """All records, the oldest first."""
        return list(self.records)


@dataclass(eq=False)
class Watch:
    """A watch on the student's store. It is the `send` argument. `pending` are the events that are due."""

    prefix: str
    pending: deque[Entry]
    on_send: Callable[[Watch, object], None]
    receive: Callable[[Entry], None] | None
    cancel: Any = None

    def __call__(self, entry: object) -> None:
        """Called by the student's store."""
        self.on_send(self, entry)

    def __repr__(self) -> str:
        return "send"


class CheckedStore:
    """Raises RuleViolationError at the first call that differs from the model. Otherwise it behaves like the store.

    Args:
        run: The run.
        notes_calls: Whether each call appears in the timeline.
        is_durable: Whether a write must be on the disk before it is visible.
    """

    def __init__(self, run: Run, *, notes_calls: bool = True, is_durable: bool = False) -> None:
        self.model = Model()
        self.watches: list[Watch] = []
        self._run = run
        self._notes_calls = notes_calls
        self._is_durable = is_durable
        self._disk = Disk()
        self._records_needed = 0  # The length of the disk after the last write, at least.
        self._call_text = ""
        self.location = ""  # The line at which the last call returned.
        self._bad_event: RuleViolationError | None = None
        self._store = self._new_store()

    def restart(self) -> None:
        """Replaces the store with a new one on the same disk, and checks what it has recovered. Watches are lost."""
        if self._notes_calls:
            self._run.note("restarts your store")
        self.watches.clear()
        self._store = self._new_store()
        try:
            self.current_revision()
            self.entries("")
        except RuleViolationError as violation:
            if violation.rule == CRASH:
                raise
            message = f"After a restart, {violation.message}"
            raise RuleViolationError("not-recovered", message, violation.location) from None
        self._check_old_values_are_freed("After a restart", "")

    def current_revision(self) -> int:
        """Calls `current_revision`."""
        self._check("wrong-revision", "current_revision", [], Outcome(self.model.revision))
        return self.model.revision

    def get(self, key: str) -> Entry | None:
        """Calls `get`."""
        found = self._check("wrong-entry", "get", [key], Outcome(self.model.get(key)), as_entry)
        return None if found is None else Entry(*found)

    def write(self, key: str, value: str | None, expected: int | None = None) -> int | None:
        """Calls `put`, or `delete` if the value is None."""
        key_revision = self.model.revision_of(key)
        key_state = f"at {key_revision}" if key_revision else "did not exist"
        state = f"The store was at revision {self.model.revision}, and the key {key_state}."
        correct = outcome_of(partial(self.model.write, key, value, expected))
        due = [watch for watch in self.watches if correct.value and key.startswith(watch.prefix)]
        for watch in due:
            watch.pending.append(self.model.history[-1])
        if correct.value and self._is_durable:
            self._records_needed = len(self._disk.records) + 1
        method = "delete" if value is None else "put"
        revision: int | None = self._check("wrong-revision", method, [key, value, expected], correct, state=state)
        if len(self._disk.records) < self._records_needed:
            raise not_logged(f"{self._call_text} returned", self.location)
        self._check_delivered(due)
        return revision

    def entries(self, prefix: str, revision: int | None = None) -> list[Entry]:
        """Calls `list`."""
        correct = outcome_of(partial(self.model.entries, prefix, revision))
        return [Entry(*each) for each in self._check("wrong-list", "list", [prefix, revision], correct, as_entries)]

    def watch(self, prefix: str, after: int | None = None, receive: Callable[[Entry], None] | None = None) -> Watch:
        """Calls `watch`. `receive` gets each event that the store sends."""
        correct = outcome_of(partial(self.model.changes, prefix, self.model.revision if after is None else after))
        watch = Watch(prefix, deque(correct.value or ()), self._check_event, receive)

        def keep_cancel(cancel: object) -> object:
            watch.cancel = cancel
            return "a function" if callable(cancel) else cancel

        self._check("no-cancel", "watch", [prefix, watch, after], correct._replace(value="a function"), keep_cancel)
        self._check_delivered([watch])
        self.watches.append(watch)
        return watch

    def cancel(self, watch: Watch) -> None:
        """Calls the function that `watch` returned."""
        self.watches.remove(watch)
        self._call(f"cancel() of the watch on {watch.prefix!r}", watch.cancel)

    def compact(self, revision: int) -> None:
        """Calls `compact`."""
        self.model.compacted = max(self.model.compacted, revision)
        self._check("wrong-compaction", "compact", [revision], Outcome(), lambda _: None)
        self._check_old_values_are_freed(f"After compact({revision})", self.location)

    def _check_old_values_are_freed(self, when: str, location: str) -> None:
        dropped = [entry for entry in self.model.dropped_by_compaction() if TRACED.fullmatch(entry.value or "")]
        held = traced_values_in(self._run, self._store) if dropped else set()
        for entry in dropped:
            if entry.value in held:
                message = (
                    f"{when}, your store still holds the old value {entry.value!r} of {entry.key} in memory. It was "
                    f"overwritten or deleted at or before the compacted revision {self.model.compacted}."
                )
                raise RuleViolationError("history-kept", message, location)

    def _new_store(self) -> object:
        def import_class() -> object:
            store_class = getattr(self._run.import_file(FILE), "Store", None)
            if store_class is None:
                raise NameError(f"{FILE} must define the class Store")
            return store_class

        imported, location = call_student(self._run, import_class)
        if imported.error:
            raise RuleViolationError(CRASH, f"Importing {FILE} raised {imported.error}.", location)
        outcome = self._call("Store(disk)", imported.value, self._disk)
        if outcome.error:
            raise RuleViolationError("not-recovered", f"Store(disk) raised {outcome.error}.", self.location)
        return outcome.value

    def _call(self, text: str, function: Callable[..., object], *arguments: object) -> Outcome:
        self._call_text = text
        if self._notes_calls:
            self._run.note(f"calls {text}")
        try:
            outcome, self.location = call_student(self._run, function, *arguments)
        except RuleViolationError as crash:
            raise RuleViolationError(crash.rule, f"{crash.message}\nThe call was {text}.", crash.location) from None
        return outcome

    def _check(
        self,
        rule: str,
        method: str,
        arguments: list[object],
        correct: Outcome,
        normalize: Callable[[object], object] = lambda value: value,
        state: str = "",
    ) -> Any:
        """Calls a method without the arguments that are None. Returns or raises what it did, if that is correct."""
        given = [each for each in arguments if each is not None]
        text = f"{method}({', '.join(map(show, given))})"
        actual = self._call(text, lambda: getattr(self._store, method)(*given))
        if not actual.error:
            actual = Outcome(normalize(actual.value))
        if actual.error != correct.error or (not actual.error and actual.value != correct.value):
            errors = (actual.error, correct.error)
            if ConflictError.__name__ in errors:
                rule = "wrong-conflict"
            elif CompactedError.__name__ in errors:
                rule = "wrong-compaction"
                state = f"The compacted revision is {self.model.compacted}."
            message = f"{text} {describe_difference(actual, correct)}. {state}"
            raise RuleViolationError(rule, message.strip(), self.location)
        if self._bad_event is not None:
            raise self._bad_event
        if actual.error:
            raise ERRORS[actual.error]
        return actual.value

    def _check_event(self, watch: Watch, sent: object) -> None:
        """Keeps a violation for the end of the call, because the student's code could catch an exception."""
        entry: Any = as_entry(sent)
        is_due = bool(watch.pending) and entry == watch.pending[0]
        if is_due and len(self._disk.records) >= self._records_needed:
            watch.pending.popleft()
            if watch.receive is not None:
                watch.receive(Entry(*entry))
            return
        action = f"{self._call_text} sent {show(entry)} to the watch on {watch.prefix!r}"
        if is_due:
            violation = not_logged(action)
        elif watch.pending:
            due = watch.pending[0]
            message = f"{action}, but the next event of that watch is {show(due)}{hidden_difference(entry, due)}."
            violation = RuleViolationError("wrong-event", message)
        else:
            is_canceled = watch.cancel is not None and watch not in self.watches
            reason = "was canceled" if is_canceled else "must not receive an event now"
            violation = RuleViolationError("wrong-event", f"{action}, but that watch {reason}.")
        violation.location = self._run.caller_location()
        self._bad_event = self._bad_event or violation

    def _check_delivered(self, watches: list[Watch]) -> None:
        for watch in watches:
            if watch.pending:
                message = f"{self._call_text} did not send {show(watch.pending[0])} to a watch on {watch.prefix!r}."
                if (count := sum(each.prefix == watch.prefix for each in self.watches)) > 1:
                    message += f" There are {count} watches on that prefix."
                raise RuleViolationError("missing-event", message, self.location)


def not_logged(action: str, location: str = "") -> RuleViolationError:
    """Reports a write that became visible too early."""
    return RuleViolationError("not-logged", f"{action} before the write was appended to the disk.", location)


def outcome_of(call: Callable[[], object]) -> Outcome:
    """Calls the model."""
    try:
        return Outcome(call())
    except (ConflictError, CompactedError) as error:
        return Outcome(error=type(error).__name__)


def describe_difference(actual: Outcome, correct: Outcome) -> str:
    """What a call did and what it must do. Long lists are shortened, so the first difference is named."""
    did = f"raised {actual.error}" if actual.error else f"returned {show(actual.value)}"
    must = f"raise {correct.error}" if correct.error else f"return {show(correct.value)}"
    text = f"{did}, but it must {must}"
    if not (isinstance(actual.value, list) and isinstance(correct.value, list)):
        return text + hidden_difference(actual.value, correct.value)
    if show(actual.value) == show(correct.value):
        text = "returned a wrong list"
    index = first_difference(actual.value, correct.value)
    given, expected = actual.value[index : index + 1], correct.value[index : index + 1]
    found, needed = (show(each[0]) if each else "the end of the list" for each in (given, expected))
    text += f". The first difference is at index {index}: {found} instead of {needed}"
    missing = [f"{show(each)} is missing" for each in correct.value if each not in actual.value]
    extra = [f"{show(each)} must not be in the list" for each in actual.value if each not in correct.value]
    reason = next(iter(missing + extra), "Each key must occur once, in sorted order")
    return f"{text}{hidden_difference(given, expected)}. {reason}"


def hidden_difference(actual: object, correct: object) -> str:
    """A further sentence for two values that look the same, because a long string in them is shortened."""
    if show(actual) != show(correct):
        return ""
    if isinstance(actual, str) and isinstance(correct, str):
        index = first_difference(actual, correct)
        found, needed = (each[index : index + 20] for each in (actual, correct))
        return f". From index {index}, the shortened string has {found!r} instead of {needed!r}"
    if isinstance(actual, tuple | list) and isinstance(correct, tuple | list):
        index = first_difference(actual, correct)
        if index < min(len(actual), len(correct)):
            return hidden_difference(actual[index], correct[index])
    return ""


def first_difference(actual: Sequence[object], correct: Sequence[object]) -> int:
    """The first index at which two sequences differ, or the length of the shorter one."""
    length = min(len(actual), len(correct))
    return next((index for index in range(length) if actual[index] != correct[index]), length)
