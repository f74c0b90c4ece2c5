#!/usr/bin/env bash
# Process 1 of the machine's namespaces: assembles the root file system and switches to it.
# Usage: boot.sh STATE DEBIAN CONDA KUBERNETES IMAGES, where STATE is a directory for everything that the machine writes.
set -euo pipefail
state=$1
debian=$2
conda=$3
kubernetes=$4
images=$5
root=$state/root

mkdir -p "$state"/{root,upper,work}
# This copy belongs to root, and does not change with the checkout.
overlay=$state/overlay
cp -r "$(dirname "$0")/overlay" "$overlay"
for registry in registry.k8s.io gcr.io; do ln -s docker.io "$overlay/etc/containerd/certs.d/$registry"; done
mount -t overlay -o "lowerdir=$overlay:$debian,upperdir=$state/upper,workdir=$state/work" overlay "$root"
cd "$root"
mkdir opt/node
mount -t overlay -o "lowerdir=$overlay:$debian" overlay opt/node
mount --bind -o ro "$conda" opt/conda
# Each program is mounted separately, because it may be a symbolic link to another directory.
for program in kubeadm kubelet kubectl; do
  touch opt/kubernetes/$program
  mount --bind -o ro "$kubernetes/$program" opt/kubernetes/$program
done
mount --bind -o ro "$images" srv
mount --bind "$state/home" root
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
# Container runtimes cannot keep their overlay file systems on another one.
for directory in run tmp dev sys/fs/cgroup var/lib/containerd var/lib/docker var/lib/kubelet; do
  mkdir -p $directory
  mount -t tmpfs -o mode=755 tmpfs $directory
done
chmod 1777 tmp
findmnt -rn -t cgroup -o TARGET | while read -r hierarchy; do
  mkdir ".$hierarchy"
  mount --bind "$hierarchy" ".$hierarchy"
done
# The lessons check timings, so on a busy host the cgroup of tools/own_node.sh gets the weight of 16 processes.
echo 16384 >sys/fs/cgroup/cpu/cpu.shares

# The machine gets no disks or other hardware.
cp -a /dev/{null,zero,full,random,urandom,tty,fd,stdin,stdout,stderr} dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx

pivot_root . mnt
umount --lazy /mnt
exec env -i container=kubesim PATH=/usr/sbin:/usr/bin /usr/local/bin/entrypoint
