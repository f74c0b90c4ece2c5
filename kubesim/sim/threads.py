"""Cooperatively scheduled threads, which let blocking code run in virtual time.

They are real threads, but only one runs at a time, and the SimLoop waits meanwhile. A thread keeps its turn until it
would block: in a sleep, on a lock, on a socket or in the selector of its own event loop. There it calls `wait`, and the
SimLoop schedules its next turn. The operating system's scheduler decides nothing, so runs are reproducible.

`REPLACED` maps the blocking calls of the standard library to their replacements. Races between two non-blocking lines
of Python are not explored.
"""

import asyncio
import math
import sys
import threading
import time as wall
import traceback
from _thread import allocate_lock
from collections import deque
from collections.abc import Callable, Sequence
from concurrent import futures
from concurrent.futures.thread import BrokenThreadPool
from contextlib import AbstractContextManager, nullcontext, suppress
from contextvars import copy_context
from functools import partial
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any

from kubesim.sim.loop import NANOSECONDS_PER_SECOND, OWNER, SimLoop
from kubesim.sim.network import LIFE

TURN_SECONDS_MAX = 120.0  # Real seconds.
# A busy-waiting thread is charged POLLS_SECONDS of virtual time after POLLS_MAX polls or turns.
POLLS_MAX = 1000
POLLS_SECONDS = 0.001
# Likewise for a thread that reads a clock in a loop.
CLOCK_READS_MAX = 20_000
CLOCK_READS_SECONDS = 0.1
LAST_WAITS_MAX = 200  # A killed thread that keeps catching `Killed` is suspended forever after this many waits.
MONOTONIC_CLOCKS = ("CLOCK_MONOTONIC", "CLOCK_MONOTONIC_RAW", "CLOCK_BOOTTIME", "CLOCK_UPTIME_RAW")

Call = Callable[..., Any]


class Killed(asyncio.CancelledError):
    """Raised in a waiting thread when its process ends. Like a cancellation, `except Exception` does not catch it."""


class BlockedError(RuntimeError):
    """Code blocks in a way that virtual time cannot wait for."""


class Threads:
    """The threads of one simulated process. The context manager `switched` installs its environment for each turn."""

    def __init__(self, loop: SimLoop, switched: Callable[[], AbstractContextManager[object]] = nullcontext) -> None:
        self.loop = loop
        self.life = LIFE.get()
        self.is_killed = False
        self.switched = switched
        self.alive: list[Turns] = []  # In order of start.
        self.ready: deque[Turns] = deque()
        self.pools: dict[futures.Executor, Pool] = {}
        self._instant_ns = self._turns = 0  # When the last turn was queued, and how many were then.

    def make_ready(self, thread: Turns) -> None:
        """Queues a thread's next turn. Turns take no time, unless there are so many that time would stand still."""
        self.ready.append(thread)
        self._turns = self._turns + 1 if self._instant_ns == self.loop.now_ns else 1
        self._instant_ns = self.loop.now_ns
        if self._turns > POLLS_MAX:
            self.loop.call_later(POLLS_SECONDS, self.run_next)
        else:
            self.loop.call_soon(self.run_next)

    def run_next(self) -> None:
        """Gives the thread that has been ready for longest its turn."""
        if self.ready:
            self.ready.popleft().resume()

    def thread_failed(self, error: BaseException) -> None:
        """Called in a thread that ends with an uncaught exception. As in Python, the process goes on without it."""
        traceback.print_exception(error)

    def join(self) -> None:
        """Waits for the other non-daemon threads, as Python does at exit."""
        for pool in self.pools.values():
            pool.end_idle_workers()
        while others := [each for each in self.alive if not each.thread.daemon and each is not running()]:
            others[0].thread.join()

    def kill(self) -> None:
        """Ends all threads, the youngest first, since older ones wait for their results."""
        self.is_killed = True
        self.ready.clear()
        while self.alive:
            self.alive.pop().resume()


def owner() -> Threads | None:
    """The threads of the current simulated process, if they are scheduled cooperatively."""
    found = OWNER.get()
    return found if isinstance(found, Threads) and found.life is LIFE.get() else None


def running() -> Turns | None:
    """The calling thread, if it is scheduled cooperatively."""
    return getattr(threading.current_thread(), "kubesim_turns", None)


class Turns:
    """One thread. Of its two locks, `_go` is released to begin a turn and `_over` to end one."""

    def __init__(self, threads: Threads, thread: threading.Thread) -> None:
        self.threads = threads
        self.polls = 0
        self.clock_reads = 0
        self.ended = Lock()
        self.thread = thread
        self._go = allocate_lock()
        self._over = allocate_lock()
        self._is_waiting = True
        self._last_waits = 0
        for lock in (self._go, self._over, self.ended):
            lock.acquire()
        threads.alive.append(self)

    def live(self, run: Callable[[], None]) -> None:
        """The thread's main function: waits for the first turn, then calls `run`."""
        self._go.acquire()
        try:
            run()
        except Killed, SystemExit:
            pass
        except BaseException as error:
            if not self.threads.is_killed:
                self.threads.thread_failed(error)
        finally:
            if self in self.threads.alive:
                self.threads.alive.remove(self)
            self.ended.release()
            self._over.release()

    def resume(self) -> None:
        """Lets the thread run until it waits or ends."""
        self._is_waiting = False
        with self.threads.switched():
            self._go.release()
            while not self._over.acquire(timeout=TURN_SECONDS_MAX):
                stack = "".join(traceback.format_stack(sys._current_frames()[self.thread.ident or 0]))
                if "bdb.py" not in stack:  # A debugger may take its time.
                    self.threads.alive.remove(self)
                    raise BlockedError(f"a thread blocks on something outside of the simulation:\n{stack}")

    def wake(self) -> None:
        """Ends its `wait`."""
        if self._is_waiting and not self.threads.is_killed:
            self._is_waiting = False
            self.threads.make_ready(self)

    def wait(self, seconds: float | None = None, files: Sequence[tuple[int, int]] = ()) -> None:
        """Ends the turn until `wake`, until the virtual seconds are over, or until one of the files is ready.

        Each file is a descriptor with EVENT_READ or EVENT_WRITE.
        """
        self._raise_if_killed()
        loop = self.threads.loop
        self.polls = 0
        self.clock_reads = 0
        timer = None
        if seconds is not None:  # Round up: a thread that wakes early would wait for 0 ns in an endless loop.
            timer = loop.call_at_ns(loop.now_ns + math.ceil(seconds * NANOSECONDS_PER_SECOND), self.wake)
        for file, event in files:
            add = loop.add_reader if event == EVENT_READ else loop.add_writer
            add(file, self._wake_for_file, files)
        self._is_waiting = True
        self._over.release()
        self._go.acquire()
        if timer is not None:
            timer.cancel()
        self._unwatch(files)
        self._raise_if_killed()

    def _wake_for_file(self, files: Sequence[tuple[int, int]]) -> None:
        self._unwatch(files)  # The turn may be delayed, and a file that stays ready would stop time until then.
        self.wake()

    def _unwatch(self, files: Sequence[tuple[int, int]]) -> None:
        loop = self.threads.loop
        for file, event in files:
            remove = loop.remove_reader if event == EVENT_READ else loop.remove_writer
            remove(file)

    def _raise_if_killed(self) -> None:
        if self.threads.is_killed:
            self._last_waits += 1
            if self._last_waits > LAST_WAITS_MAX:
                self._over.release()
                self._go.acquire()
            raise Killed


class Lock:
    """A lock that ends the thread's turn instead of blocking. It also works in ordinary threads, after the run."""

    def __init__(self) -> None:
        self._real = allocate_lock()
        self._waiting: list[Turns] = []

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Like `threading.Lock.acquire`, with the timeout in virtual seconds."""
        thread = running()
        threads = owner()
        if threads is None or not blocking:
            return self._real.acquire(blocking, timeout)
        ends = threads.loop.time() + timeout
        while not self._real.acquire(False):
            if thread is None and threads.ready:  # The loop itself blocks, so no time can pass.
                threads.run_next()
            elif timeout >= 0 and (thread is None or threads.loop.time() >= ends):
                return False
            elif thread is None:
                raise BlockedError("the cluster's event loop blocks on a thread that waits: await the thread instead")
            else:
                self._waiting.append(thread)
                try:
                    thread.wait(ends - threads.loop.time() if timeout >= 0 else None)
                finally:
                    self._waiting.remove(thread)
        return True

    def release(self, *_: object) -> None:
        """Releases the lock, and wakes the waiting threads in order."""
        self._real.release()
        for thread in self._waiting:
            thread.wake()

    __enter__ = acquire
    __exit__ = release


class Pool:
    """The workers of a ThreadPoolExecutor in one process. The executor itself may outlive the process."""

    def __init__(self, threads: Threads, executor: Any) -> None:
        self._threads = threads
        self._executor = executor
        self._initializer = initializer_of(executor)
        self._keeps_workers = self._initializer is not None  # Otherwise a new thread can replace an idle one.
        self._calls: deque[tuple[futures.Future[Any], Call]] = deque()
        self._idle: list[Turns] = []
        self._workers = 0
        self._refusal: BaseException | None = None  # Why it accepts no more calls.

    def submit(self, call: Call) -> futures.Future[Any]:
        """Queues a call, and wakes or starts a worker."""
        if self._refusal is not None:
            raise self._refusal
        future: futures.Future[Any] = futures.Future()
        self._calls.append((future, call))
        if self._idle:
            self._idle.pop().wake()
        elif self._workers < self._executor._max_workers:
            self._start_worker()
        return future

    def shut_down(self, *, cancel_futures: bool) -> None:
        """Accepts no more calls."""
        self._refusal = RuntimeError("cannot schedule new futures after shutdown")
        while cancel_futures and self._calls:
            self._calls.popleft()[0].cancel()
        self.end_idle_workers()

    def end_idle_workers(self) -> None:
        """From now on, a worker exits when the queue is empty."""
        self._keeps_workers = False
        while self._idle:
            self._idle.pop().wake()

    def _start_worker(self) -> None:
        executor = self._executor
        submitted = Lock()
        name = f"{executor._thread_name_prefix}_{self._workers}"
        thread = threading.Thread(target=self._run_worker, args=(submitted,), name=name)
        self._workers += 1
        executor._threads = {thread, *(each for each in executor._threads if each.is_alive())}  # `shutdown` joins them.
        with submitted:
            thread.start()

    def _run_worker(self, submitted: Lock) -> None:
        try:
            submitted.acquire()  # Lets the caller continue first.
            if self._initializer is not None:
                self._initializer()
            while self._wait_for_call():
                run_call(*self._calls.popleft())
        except Killed as error:
            self._fail_calls(error)
        except BaseException:
            traceback.print_exc()
            self._fail_calls(BrokenThreadPool("the initializer of a worker thread failed"))
        finally:
            self._workers -= 1

    def _wait_for_call(self) -> bool:
        """Returns false if the worker should exit."""
        worker = running()
        assert worker is not None
        if self._threads.is_killed:
            raise Killed
        while self._keeps_workers and not self._calls:
            self._idle.append(worker)
            worker.wait()
        return bool(self._calls)

    def _fail_calls(self, error: BaseException) -> None:
        self._refusal = error
        while self._calls:
            future, _ = self._calls.popleft()
            if future.set_running_or_notify_cancel():
                future.set_exception(error)


def initializer_of(executor: Any) -> Call | None:
    """The executor's initializer, with its arguments."""
    context = executor._create_worker_context()
    return None if context.initializer is None else partial(context.initializer, *context.initargs)


def run_call(future: futures.Future[Any], call: Call) -> None:
    """Stores the result or the exception of a call in its future, unless that was cancelled."""
    try:
        if future.set_running_or_notify_cancel():
            future.set_result(call())
    except BaseException as error:
        if not future.done():
            future.set_exception(error)


# -- replacements for the standard library; each receives the process's threads and the original function --


def start(threads: Threads, real: Call, thread: threading.Thread) -> None:
    """Starts a thread and runs its first turn immediately, because the caller may busy-wait for it."""
    if thread.ident is not None:
        raise RuntimeError("threads can only be started once")
    turns = Turns(threads, thread)
    run = thread.run
    context = copy_context()
    vars(thread).update(kubesim_turns=turns, run=lambda: context.run(turns.live, run))
    # Python must not wait for this thread at exit.
    is_daemon = thread.daemon
    thread.daemon = True
    token = OWNER.set(None)  # The original `start` must block on a real lock.
    try:
        real(thread)
    except RuntimeError:  # The system has no resources for it. `kill` would wait forever for its turn to end.
        threads.alive.remove(turns)
        raise
    finally:
        OWNER.reset(token)
    vars(thread).update(_daemonic=is_daemon)
    turns.resume()


def join(_: Threads, real: Call, thread: threading.Thread, timeout: float | None = None) -> None:
    """Waits for a thread's last turn, and then for its real end."""
    turns: Turns | None = getattr(thread, "kubesim_turns", None)
    if turns is None or turns is running():
        real(thread, timeout)
    elif turns.ended.acquire(timeout=-1 if timeout is None else max(timeout, 0)):
        turns.ended.release()
        real(thread)


def submit(threads: Threads, _: Call, executor: Any, work: Call, /, *arguments: Any, **named: Any) -> Any:
    """Queues a call for the workers that the executor has in this process."""
    pool = threads.pools.setdefault(executor, Pool(threads, executor))
    return pool.submit(partial(work, *arguments, **named))


def shutdown(threads: Threads, real: Call, executor: Any, wait: bool = True, *, cancel_futures: bool = False) -> None:
    """Ends the workers that the executor has in this process."""
    pool = threads.pools.setdefault(executor, Pool(threads, executor))
    pool.shut_down(cancel_futures=cancel_futures)
    real(executor, wait)


def sleep(_: Threads, real: Call, seconds: float) -> None:
    """Sleeps in virtual time."""
    thread = running()
    if thread is None or seconds < 0:  # The original rejects a negative time.
        real(seconds)
    else:
        thread.wait(seconds)


def monotonic(threads: Threads, real: Callable[[], float]) -> float:
    """Returns virtual time, which an event loop in a thread also uses for its timers."""
    return real() if running() is None else monotonic_ns(threads, real) / NANOSECONDS_PER_SECOND


def monotonic_ns(threads: Threads, real: Callable[[], float]) -> float:
    """Returns virtual time in nanoseconds."""
    thread = running()
    if thread is None:
        return real()
    thread.clock_reads += 1
    if thread.clock_reads > CLOCK_READS_MAX:
        thread.wait(CLOCK_READS_SECONDS)
    return threads.loop.now_ns


def clock_gettime(virtual: Call, threads: Threads, real: Call, clock: int) -> Any:
    """Reads a monotonic clock with `virtual`."""
    is_monotonic = any(clock == getattr(wall, name, None) for name in MONOTONIC_CLOCKS)
    return virtual(threads, partial(real, clock)) if is_monotonic else real(clock)


def init_scheduler(_: Threads, real: Call, scheduler: Any, timefunc: Any = None, delayfunc: Any = None) -> None:
    """Replaces the default arguments of `sched.scheduler`, which are the original functions."""
    real(scheduler, timefunc or wall.monotonic, delayfunc or wall.sleep)


def select(_: Threads, real: Call, selector: Any, timeout: float | None = None) -> Any:
    """Ends the turn when a thread's event loop is idle."""
    thread = running()
    if thread is None:
        return real(selector, timeout)
    events = real(selector, 0)
    thread.polls += 1
    try:
        if not events and (timeout is None or timeout > 0):
            thread.wait(timeout, files_of(selector))
        elif thread.polls > POLLS_MAX:
            thread.wait(POLLS_SECONDS)
        else:
            return events
    except Killed:
        # Tasks are cancelled whenever they wait, until none is left. No time passes meanwhile, so the timers that they
        # set as they end never go off: kopf sets one that kills its whole process.
        with suppress(RuntimeError):
            loop = asyncio.get_running_loop()
            loop.set_exception_handler(lambda *_: None)
            for transport in list(vars(loop)["_transports"].values()):
                transport.abort()
            if sum(task.cancel() for task in asyncio.all_tasks()):
                return []
        raise
    return real(selector, 0)


def files_of(selector: Any) -> list[tuple[int, int]]:
    """What to wait for instead of a selector. Except on Windows it is itself a file, readable when it has events."""
    if hasattr(selector, "fileno"):
        return [(selector.fileno(), EVENT_READ)]
    keys = selector.get_map().values()
    return [(key.fd, event) for key in keys for event in (EVENT_READ, EVENT_WRITE) if key.events & event]


REPLACED: dict[str, Call] = {
    "threading:Thread.start": start,
    "threading:Thread.join": join,
    "threading:Lock": lambda *_: Lock(),
    "threading:_allocate_lock": lambda *_: Lock(),  # What conditions, events, semaphores and queues wait at.
    "threading:RLock": lambda *_: vars(threading)["_PyRLock"](),
    "threading:_time": monotonic,
    "queue:SimpleQueue": lambda *_: sys.modules["queue"]._PySimpleQueue(),
    "queue:time": monotonic,
    "concurrent.futures:ThreadPoolExecutor.submit": submit,
    "concurrent.futures:ThreadPoolExecutor.shutdown": shutdown,
    "time:sleep": sleep,
    "time:monotonic": monotonic,
    "time:monotonic_ns": monotonic_ns,
    "time:perf_counter": monotonic,
    "time:perf_counter_ns": monotonic_ns,
    "timeit:default_timer": monotonic,
    "sched:scheduler.__init__": init_scheduler,
    "selectors:DefaultSelector.select": select,
}
