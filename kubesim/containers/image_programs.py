"""Decides which programs an image contains, so that a mistyped command fails as on a real node.

All programs of official images are known. For other well-known images only the shell is known. An unknown image is
assumed to contain any program. Upstream: opencontainers/runc's libcontainer (the error messages).
"""

from kubesim.containers.known_images import KnownImage

FOLDERS = ("/bin", "/usr/bin", "/sbin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin", "/busybox")


def words(text: str) -> frozenset[str]:
    """Splits a space-separated list of names."""
    return frozenset(text.split())


EVERYWHERE = words(
    """[ awk base64 basename cat chgrp chmod chown chroot cksum comm cp cut date dd df diff dmesg dirname du echo egrep
    env expand expr factor false fgrep find fold grep groups gunzip gzip head hostid hostname id install link ln
    logger login ls md5sum mkdir mkfifo mknod mktemp more mount mv nice nl nohup nproc od paste printenv printf pwd
    readlink realpath rm rmdir sed seq sha1sum sha256sum sha512sum shred shuf sleep sort split stat stty sum sync
    tac tail tar tee test timeout touch tr true truncate tsort tty umount uname unexpand uniq unlink wc which who
    whoami xargs yes arch clear cmp fallocate getconf rev setsid sh"""
)
BUSYBOX = words(
    """adduser addgroup arch arp ash bc bzip2 cal clear cmp crond dc ether-wake free fuser getopt halt hexdump httpd
    ifconfig ip ipcalc kill killall less losetup lsof lspci mkpasswd nc netstat nslookup passwd patch pgrep ping
    ping6 pkill poweroff ps pstree pwdx reboot renice reset rev route sha3sum su sysctl telnet telnetd time top
    traceroute udhcpc unzip uptime usleep vi watch wget whois xxd zcat busybox pidof"""
)
DEBIAN = words(
    """apt apt-get bash dash debconf dpkg getent hostnamectl ldconfig lsblk mawk nsenter pathchk perl runuser script
    service setpriv su tic unshare useradd"""
)
REDHAT = words("bash curl dnf getent kill microdnf rpm su useradd yum")
OF_BASE = {"alpine": BUSYBOX | {"apk", "getent"}, "busybox": BUSYBOX, "debian": DEBIAN | {"pidof"}, "redhat": REDHAT}


def missing_program_error(known: KnownImage | None, word: str) -> str:
    """runc's error if the image lacks the program; "" if it has or may have it.

    This check is shared by process 1, `kubectl exec`, probes and scripts.
    """
    if known is None:
        return ""
    folder, slash, name = word.rpartition("/")
    if slash and folder not in FOLDERS:
        is_there = not known.is_complete or _is_own(known, name) or folder.startswith(".")
    else:
        is_sure = known.is_complete or name == "bash" or (not known.shell and name in EVERYWHERE | BUSYBOX | REDHAT)
        is_there = has_program(known, name) or not is_sure
    if is_there:
        return ""
    return f"stat {word}: no such file or directory" if slash else "executable file not found in $PATH"


def has_program(known: KnownImage, name: str) -> bool:
    """Whether an image is known to have a program of this name."""
    return (known.shell and (name in EVERYWHERE or name in OF_BASE[known.base])) or _is_own(known, name)


def _is_own(known: KnownImage, name: str) -> bool:
    started = known.entrypoint or known.cmd[:1]
    return name in known.programs or any(word.rpartition("/")[2] == name for word in started)
