"""`kubesim proxy`: shows the Service rules that kube-proxy has programmed on a node."""

from pathlib import Path

import click

from kubesim.cli.shared.service_options import output_option, print_json, print_table, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import existing_profile

MODES = ("iptables", "ipvs", "nftables")


@click.group(short_help="Show kube-proxy's rules on a node.", context_settings={"help_option_names": ["-h", "--help"]})
def proxy() -> None:
    """Show the Service rules that kube-proxy has programmed on a node.

    \b
    Example:
      kubesim proxy rules node-1 --service web
      kubesim proxy services node-1
    """


@proxy.command("rules")
@click.argument("node")
@click.option("--mode", type=click.Choice(MODES),
              help="Print the rules for another proxy mode. ipvs is deprecated since 1.35: use nftables.")  # fmt: skip
@click.option(
    "--service", metavar="NS/NAME", default="", help="Print only the rules of one Service and the base rules."
)
@profile_options
@output_option
def rules(node: str, mode: str | None, service: str, profile_name: str, home: Path, output: str) -> None:
    """Print a node's rules in the format of iptables-save, ipvsadm -Ln and ipset, or nft list.

    \b
    Example:
      kubesim proxy rules node-1
      kubesim proxy rules node-2 --mode nftables --service shop/web
    """
    answer = ask(
        existing_profile(home, profile_name), "POST", "proxy/rules", {"node": node, "mode": mode, "service": service}
    )
    if output == "json":
        print_json(answer)
        return
    if answer["staleSeconds"] is not None:
        click.echo(
            f"# stale: kube-proxy ({answer['kubeProxy']}) has received no update for {answer['staleSeconds']:g} s"
        )
    if answer.get("isLate"):
        click.echo("# late: a fault delays the watch events of this kube-proxy")
    click.echo("\n".join(answer["rules"]))


@proxy.command("services")
@click.argument("node")
@profile_options
@output_option
def services(node: str, profile_name: str, home: Path, output: str) -> None:
    """List the Services that a node has rules for, and their endpoints.

    \b
    Example:
      kubesim proxy services node-1
    """
    answer = ask(existing_profile(home, profile_name), "POST", "proxy/rules", {"node": node})
    if output == "json":
        print_json(answer["services"])
        return
    rows = [
        (each["name"], f"{each['clusterIP']}:{each['port']}/{each['protocol']}", str(each["nodePort"] or "-"),
         ",".join(each["endpoints"] or each["localEndpoints"]) or "<none>")
        for each in answer["services"]
    ]  # fmt: skip
    print_table(("SERVICE", "CLUSTER-IP", "NODEPORT", "ENDPOINTS"), rows)
