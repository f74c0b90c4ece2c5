"""`kubesim classroom`: shows a teacher the state of all students' clusters."""

import asyncio
import socket
import sys
from typing import TYPE_CHECKING, Any

import click

from kubesim.cli.shared.bus_options import broker
from kubesim.cli.shared.service_options import output_option, print_json, print_table
from kubesim.cli.visible import visible
from kubesim.system.event_loop import EventLoop

if TYPE_CHECKING:
    from rich.table import Table

    from kubesim.serve.bridge.address import BrokerAddress
    from kubesim.serve.bridge.roster import Roster

SETTLE_SECONDS = 1.5  # The time to receive a broker's retained messages.
REFRESH_SECONDS = 0.5
CONNECT_SECONDS_MAX = 15
POLL_SECONDS = 0.05
HEADS = ("CLUSTER", "BUS", "NODES", "PODS", "DATE", "SPEED", "GOALS", "HINTS", "IDLE", "TROUBLE")


@click.command(short_help="Monitor the students' clusters.")
@click.argument("url", metavar="URL")
@click.option("--once", is_flag=True, help="Print the table once and exit (the default without a terminal).")
@click.option("--page", is_flag=True, help="Serve a web page for a projector at http://127.0.0.1:PORT instead.")
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=8088,
    show_default=True,
    help="The port to serve on; 0 picks a free port.",
)
@click.option("--remove-gone", is_flag=True, help="First remove offline clusters from the broker.")
@output_option
def classroom(url: str, once: bool, page: bool, port: int, remove_gone: bool, output: str) -> None:
    """Monitor all clusters that were started with the same --classroom (or --mqtt) URL.

    URL is the address of an MQTT broker. Without a broker, use http://HOST:PORT/ROOM, where HOST is an address of this
    machine that the students can reach and ROOM is any name. Their clusters then post directly to this command.

    Each row shows the goals reached, the hints used, the idle time and the current problems. Students who need help are
    listed first. `--output json` prints the rows once, sorted by name.

    \b
    Example:
      kubesim classroom mqtt://broker:1883/classroom
      kubesim classroom mqtt://broker:1883/classroom --page
      kubesim classroom http://192.168.1.20:8089/monday --page
    """
    from kubesim.serve.bridge.roster import Roster

    address = broker(url)
    roster = Roster(address.prefix)
    if address.is_teacher:
        check_can_listen(address)
    with asyncio.Runner(loop_factory=EventLoop) as runner:
        if remove_gone:
            runner.run(remove_offline_clusters(address, roster))
        if page:
            runner.run(show_page(address, roster, port))
        elif once or output == "json" or not sys.stdout.isatty():
            runner.run(gather(address, roster))
            table = [cells(row) for row in roster.by_need()]
            print_json(roster.rows()) if output == "json" else print_table(HEADS, table)
        else:
            runner.run(show_table(address, roster))


def check_can_listen(address: BrokerAddress) -> None:
    """Raises ClickException if this machine cannot listen at the address."""
    try:
        family = socket.AF_INET6 if ":" in address.host else socket.AF_INET
        socket.create_server((address.host, address.port), family=family).close()
    except (OSError, TypeError) as error:
        advice = "use an address of this machine and a free port"
        raise click.UsageError(f"cannot listen at {address} ({error}); {advice}") from None


async def remove_offline_clusters(address: BrokerAddress, roster: Roster) -> None:
    """Removes the offline clusters from the roster and the broker."""
    from kubesim.serve.bridge.classroom_listener import remove_gone

    await gather(address, roster)
    if failure := await remove_gone(address, roster):
        raise click.UsageError(failure)


async def gather(address: BrokerAddress, roster: Roster) -> None:
    """Collects the broker's retained messages. Raises ClickException if it is unreachable."""
    from kubesim.serve.bridge.classroom_listener import listen
    from kubesim.serve.bridge.posting import POST_SECONDS

    failures: list[str] = []  # "" for a successful connection.
    listening = asyncio.create_task(listen(address, roster, failures.append))
    for _ in range(round(CONNECT_SECONDS_MAX / POLL_SECONDS)):
        if failures:
            break
        await asyncio.sleep(POLL_SECONDS)
    else:
        failures.append("no response")
    await asyncio.sleep(SETTLE_SECONDS + (POST_SECONDS if address.is_teacher else 0))
    listening.cancel()
    await asyncio.gather(listening, return_exceptions=True)
    if failures[-1]:
        raise click.UsageError(f"cannot reach the broker {address}: {failures[-1]}")


async def show_table(address: BrokerAddress, roster: Roster) -> None:
    """Shows a live table on the terminal until Ctrl-C."""
    from rich.live import Live

    from kubesim.serve.bridge.classroom_listener import listen

    state = [f"connecting to {address} …"]
    listening = asyncio.create_task(listen(address, roster, lambda failure: state.__setitem__(0, failure)))
    try:
        with Live(screen=True, auto_refresh=False) as live:
            while True:
                live.update(table_of(roster, f"{address}  {state[0]}"), refresh=True)
                await asyncio.sleep(REFRESH_SECONDS)
    finally:
        listening.cancel()


async def show_page(address: BrokerAddress, roster: Roster, port: int) -> None:
    """Serves the web page until Ctrl-C."""
    from kubesim.serve.bridge.page import serve_page

    try:
        await serve_page(address, roster, port, click.echo)
    except OSError as error:
        raise click.UsageError(f"port {port} cannot be used ({error.strerror}); choose another with --port") from None


def table_of(roster: Roster, caption: str) -> Table:
    """The rows as a terminal table, with problems in red."""
    from rich.table import Table
    from rich.text import Text

    table = Table(*HEADS, caption=Text(caption), box=None, padding=(0, 1, 0, 0))
    for head in ("CLUSTER", "TROUBLE"):  # A narrow terminal would truncate them.
        table.columns[HEADS.index(head)].overflow = "fold"
    for row in roster.by_need():
        *plain, trouble = cells(row)
        style = "" if row["online"] else "dim"
        table.add_row(*(Text(cell) for cell in plain), Text(trouble, style="bold red"), style=style)
    return table


def cells(row: dict[str, Any]) -> tuple[str, ...]:
    """One row, as text."""
    speed = "paused" if row["mode"] == "paused" else f"{row['speed']:g}x"
    goals = f"{sum(goal['holds'] for goal in row['goals'])}/{len(row['goals'])}" if row["goals"] else "-"
    undecided = sum(goal["undecided"] for goal in row["goals"])
    told = (
        row["cluster"],
        "on" if row["online"] else "off",
        f"{row['nodesReady']}/{row['nodes']}",
        f"{row['podsReady']}/{row['pods']}",
        row["date"] or "-",
        speed,
        f"{goals} ({undecided} undecided)" if undecided else goals,
        str(row["hints"] or "-"),
        f"{row['idleSeconds'] // 60}m" if row["online"] else "-",
        trouble_of(row),
    )
    return tuple(map(visible, told))


def trouble_of(row: dict[str, Any]) -> str:
    """A short summary of a cluster's problems."""
    told = list(row["troubles"])
    if row["dropped"]:
        told.append(f"{row['dropped']} messages dropped")
    if row["otherSchema"]:
        told.append("another version of kubesim")
    return "; ".join(told) or "-"
