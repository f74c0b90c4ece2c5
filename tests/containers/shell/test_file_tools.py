"""ls, stat, chmod, chown, hexdump and other tools that inspect or change files and their metadata."""

import pytest

from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.program import Write
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.files import Files, Volume

NOW_NS = 1_705_136_405 * 10**9


def run(script: str, environment: ContainerEnvironment | None = None, files: Files | None = None) -> str:
    """What a script prints on both streams."""
    around = environment or ContainerEnvironment("web", "10.0.0.2")
    program = Interpreter(around, files or Files(), lambda: NOW_NS).command(["sh", "-c", script])
    return b"".join(effect.data for effect in program if isinstance(effect, Write)).decode()


@pytest.mark.parametrize(
    ("script", "printed"),
    [
        ("touch a; ls -l a", "-rw-r--r--    1 root     root             0 Jan 13 09:00 a\n"),
        ("touch a; chmod 4750 a; stat -c '%a %A' a", "4750 -rwsr-x---\n"),
        ("mkdir d; chmod g+ws,o-rx d; stat -c '%a %A %F' d", "2770 drwxrws--- directory\n"),
        ("touch a; chmod u=rw,go= a; chown 1000:2000 a; stat -c '%a %u:%g' a", "600 1000:2000\n"),
        ("touch a; chmod x a", "kubesim: chmod: the mode x is not simulated. Use one such as 640 or u+x,go-w.\n"),
        ("stat -c %a /tmp", "1777\n"),
        ("printf 'hi' > a; chmod 700 a; cp a b; mv b c; stat -c '%a %s' c", "700 2\n"),
        ("printf 'ab\\n' | hexdump -C",
         "00000000  61 62 0a                                          |ab.|\n00000003\n"),
        ("dd if=/dev/zero of=z bs=1k count=2 2> /dev/null; stat -c %s z", "2048\n"),
        ("printf abc > a; printf abd > b; cmp a b", "a b differ: char 3, line 1\n"),
        ("sysctl kernel.shm_rmid_forced", "kernel.shm_rmid_forced = 0\n"),
        ("sysctl -w vm.max_map_count=262144", "sysctl: error setting key 'vm.max_map_count': Read-only file system\n"),
    ],
)  # fmt: skip
def test_files_have_modes_and_owners(script: str, printed: str) -> None:
    assert run(f"cd /tmp; {script}") == printed


def test_a_new_file_belongs_to_its_creator_or_inherits_the_group_of_its_directory() -> None:
    mounted = {"/data/": File(mode=0o2777, group=3000)}
    around = ContainerEnvironment(files=mounted, mounts=("/data",), user_id=1000, group_id=2000)
    files = Files((Volume("/data", {}),))
    script = "touch /tmp/a /data/a; stat -c '%u:%g' /tmp/a /data/a; chown 0 /data/a"
    assert run(script, around, files) == "1000:2000\n1000:3000\nchown: /data/a: Operation not permitted\n"


def test_file_modes_restrict_non_root_users() -> None:
    key = File(b"secret\n", 0o440, group=2000)
    around = ContainerEnvironment(
        files={"/keys/": File(mode=0o755), "/keys/a": key, "/keys/b": key._replace(group=0, mode=0o400)},
        mounts=("/keys",), user_id=1000, group_id=3000, groups=(2000,), image="busybox",
    )  # fmt: skip
    script = "cat /keys/a; cat /keys/b; touch /a; echo a > /etc/passwd; rm /etc/group; chmod 777 /etc; mkdir /tmp/a; id"
    assert run(script, around).splitlines() == [
        "secret",
        "cat: can't open '/keys/b': Permission denied",
        "touch: /a: Permission denied",
        "sh: can't create /etc/passwd: Permission denied",
        "rm: can't remove '/etc/group': Permission denied",
        "chmod: /etc: Operation not permitted",
        "uid=1000 gid=3000 groups=2000,3000",
    ]


def test_a_read_only_root_leaves_volumes_writable() -> None:
    around = ContainerEnvironment(mounts=("/data",), read_only=("/",))
    files = Files((Volume("/data", {}),))
    script = "echo a > /tmp/a; mkdir /x; rm /etc/passwd; echo b > /data/b; cat /data/b"
    assert run(script, around, files).splitlines() == [
        "sh: can't create /tmp/a: Read-only file system",
        "mkdir: can't create directory '/x': Read-only file system",
        "rm: can't remove '/etc/passwd': Read-only file system",
        "b",
    ]
