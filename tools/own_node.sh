#!/usr/bin/env bash
# Runs a command as on a Linux machine of its own, where containerd, a kubelet and kube-proxy may do what they do.
# Needs root. Its network, processes and cgroups, and the folders that those programs write to, end with the command.
set -euo pipefail

# The folder of this process's cgroup in each mounted hierarchy.
own_cgroups() {
  findmnt -rn -t cgroup,cgroup2 -o TARGET | while read -r hierarchy; do
    grep -rlx --include=cgroup.procs $$ "$hierarchy" 2>/dev/null | xargs dirname
  done
}

# In cgroup v1, the processes of a paused container cannot be killed.
thaw() {
  find "$@" -name freezer.state -exec sh -c 'echo THAWED >"$0"' {} \; 2>/dev/null || true
}

# After a signal, processes may still be running in these cgroups.
remove_cgroups() {
  thaw "$@"
  for _ in $(seq 100); do
    find "$@" -name cgroup.procs -exec cat {} + 2>/dev/null | xargs -r kill -KILL 2>/dev/null || true
    find "$@" -depth -type d -delete 2>/dev/null || true
    ls -d "$@" 2>/dev/null | grep -q . || return 0
    sleep 0.2
  done
  echo "cannot remove the cgroups $*" >&2
}

outside() {
  mapfile -t parents < <(own_cgroups)
  cgroups=("${parents[@]/%//kubesim-node-$$}")  # Below our own, whose limits still hold.
  trap 'remove_cgroups "${cgroups[@]}"' EXIT
  mkdir "${cgroups[@]}"
  (
    for cgroup in "${cgroups[@]}"; do
      for file in cpuset.cpus cpuset.mems; do  # In cgroup v1 a new cpuset is empty, and takes no process.
        if [ -e "$cgroup/tasks" ] && [ -e "$cgroup/$file" ]; then cat "$cgroup/../$file" >"$cgroup/$file"; fi
      done
      echo $BASHPID >"$cgroup/cgroup.procs"
    done
    exec unshare --net --mount --uts --ipc --cgroup --pid --mount-proc --kill-child "$0" --inside "$@"
  )
}

# Shows a file with this line in the place of another.
cover() {
  echo "$2" >"/run/covers/${1##*/}"
  mount --bind "/run/covers/${1##*/}" "$1"
}

inside() {
  findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS | while read -r hierarchy type options; do
    umount "$hierarchy"
    mount -t "$type" -o "$options" "$type" "$hierarchy"  # Now its root is the new cgroup.
  done
  trap 'thaw /sys/fs/cgroup' EXIT
  resolver=$(realpath /etc/resolv.conf)  # Often a link into /run.
  for folder in /run /var/lib /var/log /usr/libexec; do mount -t tmpfs tmpfs $folder; done
  mkdir -p /run/covers "$(dirname "$resolver")"
  [ -e "$resolver" ] || touch "$resolver"
  cover "$resolver" "nameserver 127.0.0.1"
  # A kubelet sets these for the whole machine, whatever its namespaces. Here it finds them set.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    cover "/proc/sys/${setting%=*}" "${setting#*=}"
  done
  mount --make-rshared /
  # A kubelet takes its node's address from the default route. This one leads nowhere.
  ip link add eth0 type veth peer name nowhere
  ip address add 192.0.2.2/24 dev eth0
  for link in lo eth0 nowhere; do ip link set $link up; done
  ip route add default dev eth0
  KUBESIM_OWN_NODE=1 "$@"  # No exec: this shell stays process 1, which reaps orphans.
}

if [ "${1:-}" = --inside ]; then shift; inside "$@"; else outside "$@"; fi
