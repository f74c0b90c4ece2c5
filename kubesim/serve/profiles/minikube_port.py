"""The port that the API server prefers in the environment of `kubesim minikube-env`."""

from kubesim.system.sockets import is_port_free

HOST = "127.0.0.1"
MINIKUBE_PORT = 8443


def api_port_notices(port: int) -> list[str]:
    """A notice if the API server is on another `port`, and minikube's port would lead to another program."""
    if port == MINIKUBE_PORT or is_port_free(MINIKUBE_PORT):
        return []
    return [
        f"{HOST}:{MINIKUBE_PORT} does not reach the API server: another program or cluster uses that port. "
        f"Use https://{HOST}:{port}"
    ]
