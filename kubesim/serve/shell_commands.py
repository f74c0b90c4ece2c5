"""The kubesim commands that a simulated shell offers. They always use the shell's cluster."""

COMMANDS = (
    "why", "explain-schedule", "trace-packet", "etcd get", "node stop", "node start", "node disconnect",
    "node reconnect", "component stop", "component start", "pause", "resume", "step", "speed", "clock",
)  # fmt: skip
COMMANDS_ABOUT_PODS = ("why", "explain-schedule", "trace-packet")
CONTEXT_NAMESPACE_OPTION = "--shell-namespace"  # A hidden option of those commands.
PAGE_COMMANDS = (*COMMANDS, "ssh", "compose up")  # The shell of a page implements these two itself.
