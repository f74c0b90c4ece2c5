"""The names of the trace records about what Pods depend on. All are details; see docs/reference/recordings.md."""

DEPENDENCY_READ = "dependency_read"
REFERENCED_OBJECTS = "referenced_objects"
REGISTRY_STATE = "registry_state"
VOLUME_FILES = "volume_files"

# The kinds in `referenced_objects`. The recorder does not watch them.
NETWORK_KINDS = ("Ingress", "NetworkPolicy")  # The record has these in full, and summaries of the others.
REFERENCED_KINDS = (
    "Secret", "PersistentVolume", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding",
    *NETWORK_KINDS,
)  # fmt: skip
