"""A fake `minikube` and `docker` that accepts only the documented forms of the commands that we use.

The first argument selects the program. Each accepted command is appended to $STAND_IN_LOG as one line. Anything else
exits with code 64, as the real parsers reject it. With $STAND_IN_PROFILE it acts on that simulated cluster's nodes.
"""

import os
import re
import subprocess
import sys

NODE = r"[a-z0-9][a-z0-9-]*"
# https://minikube.sigs.k8s.io/docs/commands/{node,ssh}, https://docs.docker.com/reference/cli/docker
ACCEPTED = {
    "minikube": (
        (rf"node stop (?P<node>{NODE}) -p {NODE}", "stop"),
        (rf"node start (?P<node>{NODE}) -p {NODE}", "start"),
        (rf"node add -p {NODE}", "add"),
        (rf"node delete (?P<node>{NODE}) -p {NODE}", "delete"),
        (rf"ssh -p {NODE} -n (?P<node>{NODE}) -- sudo systemctl stop kubelet", "stop"),
        (rf"ssh -p {NODE} -n (?P<node>{NODE}) -- sudo systemctl start kubelet", "start"),
        (rf"ssh -p {NODE} -n {NODE} -- sudo mv \S+ \S+", ""),
        (rf"ssh -p {NODE} -n {NODE} -- sudo (systemctl (stop|start) containerd|sh -c '[^']+')", ""),
    ),
    "docker": (
        (rf"pause (?P<node>{NODE})", "stop"),
        (rf"unpause (?P<node>{NODE})", "start"),
        (rf"stop(?: -t \d+)? (?P<node>{NODE})", "stop"),
        (rf"start (?P<node>{NODE})", "start"),
        (rf"exec (?P<node>{NODE}) systemctl stop kubelet", "stop"),
        (rf"exec (?P<node>{NODE}) systemctl start kubelet", "start"),
        (rf"exec {NODE} mv \S+ \S+", ""),
        (rf"exec {NODE} (systemctl (stop|start) containerd|sh -c [^']+)", ""),
        (rf"network disconnect {NODE} (?P<node>{NODE})", "stop"),
        (rf"network connect {NODE} (?P<node>{NODE})", "start"),
    ),
}


def main() -> int:
    program, line = sys.argv[1], " ".join(sys.argv[2:])
    for pattern, deed in ACCEPTED[program]:
        match = re.fullmatch(pattern, line)
        if match is None:
            continue
        with open(os.environ["STAND_IN_LOG"], "a") as log:
            log.write(f"{program} {line}\n")
        return act(deed, match.groupdict().get("node", ""))
    print(f'unknown command or flag: "{program} {line}"', file=sys.stderr)
    return 64


def act(deed: str, node: str) -> int:
    profile = os.environ.get("STAND_IN_PROFILE")
    if not profile or not deed:
        return 0
    command = [sys.executable, "-m", "kubesim.cli.main", "node", deed, *([node] if node else []), "-p", profile]
    return subprocess.run(command, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
