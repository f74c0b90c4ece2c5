"""The student's shell: kubectl among other programs, at a terminal and in scripts."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from kubesim.api.session import STDIN, session_pair
from kubesim.cluster import SimCluster
from kubesim.kubectl.process import ProcessTerminal
from kubesim.kubectl.shell import Console, StudentShell


async def with_web(cluster: SimCluster) -> StudentShell:
    await cluster.kubectl.run("run web --image=nginx:1.27")
    await cluster.run_for(20)
    return StudentShell(cluster.kubectl, files={"web.yaml": ""})


@asynccontextmanager
async def terminal(shell: StudentShell) -> AsyncIterator[Callable[[str], Awaitable[str]]]:
    """Gives a function that types, waits a second, and returns what has appeared."""
    ours, theirs = session_pair()
    screen = bytearray()
    ours.incoming.listen(lambda frame: screen.extend(frame.data if frame else b""))
    served = asyncio.ensure_future(shell.attach(theirs))

    async def press(keys: str) -> str:
        screen.clear()
        ours.send(STDIN, keys.encode())
        await asyncio.sleep(1)
        return screen.decode().replace("\r\n", "\n")

    assert await press("") == "~ $ "
    yield press
    ours.close()
    assert await served == 129


async def test_kubectl_works_with_pipes_redirections_and_substitution(cluster: SimCluster) -> None:
    shell, began = await with_web(cluster), cluster.sim.clock.now()
    script = "for p in $(k get pods -o name); do kubectl get $p -o yaml > p.yaml; done; cat p.yaml | k get -f - -o name"
    assert await shell.run(script) == ("pod/web\n", "", 0, "")
    assert await shell.run("kubectl get pod none 2>&1 | wc -l") == ("1\n", "", 0, "")
    assert await shell.run("kubectl exec -i web -- sh -c 'cat; exit 3' 2>/dev/null", "a\n") == ("a\n", "", 3, "")
    assert (await shell.run("kubectl exec -i web -- cat /dev/stdin", "a\n")).stdout == "a\n"
    assert cluster.sim.clock.now() == began


async def test_a_watch_in_a_pipeline_ends_when_its_reader_exits(cluster: SimCluster) -> None:
    shell, began = await with_web(cluster), cluster.sim.clock.now()
    assert (await shell.run("kubectl get pods -w -o name | head -1")).stdout == "pod/web\n"
    assert (await shell.run("timeout 5 kubectl get pods -w -o name; sleep 2")).stdout == "pod/web\n"
    assert cluster.sim.clock.now() - began == pytest.approx(1 + 5 + 2)


async def test_a_terminal_has_history_completion_and_interrupts(cluster: SimCluster) -> None:
    async with terminal(await with_web(cluster)) as press:
        assert await press("kubec\tge\tpods w\t--output=na\t\r") == "kubectl get pods web --output=name \npod/web\n~ $ "
        assert await press("\x1b[A-w\r") == "kubectl get pods web --output=name -w\npod/web\n"
        assert await press("\x03") == "^C\n~ $ "
        assert await press("k describe -n kube-s\t-f w\t\x03") == "k describe -n kube-system -f web.yaml ^C\n~ $ "
        await press("cat > note\rhello\r\x04")
        assert await press("cat note\r") == "cat note\nhello\n~ $ "


async def test_with_exec_it_all_keys_go_to_the_container(cluster: SimCluster) -> None:
    async with terminal(await with_web(cluster)) as press:
        assert (await press("kubectl exec -it web -- bash\r")).endswith("root@web:/# ")
        assert await press("") == ""
        await press("sleep 100\r")
        assert await press("\x03") == "^C\nroot@web:/# "
        assert await press("exit 4\r") == "exit 4\nexit\ncommand terminated with exit code 4\n~ $ "


async def test_port_forward_listens_on_the_localhost_of_the_shell(cluster: SimCluster) -> None:
    async with terminal(await with_web(cluster)) as press:
        assert "Forwarding from 127.0.0.1:8080 -> 80" in await press("kubectl port-forward web 8080:80 &\r")
        await press("\x03")
        assert "Welcome to nginx!" in await press("curl -s localhost:8080\r")
        assert "Welcome to nginx!" in await press("curl -s 0.0.0.0:8080\r")
        assert "address already in use" in await press("kubectl port-forward web 8080:80\r")
        await press("kill %1\r")
        assert "\n7\n" in await press("curl -s localhost:8080; echo $?\r")
        assert "kubesim: this shell reaches only the ports" in await press("curl -s 192.168.49.2:30080\r")
        await press("kubectl port-forward web 8080:81 &\r")
        assert "(52) Empty reply from server" in await press("curl -sS localhost:8080\r")


async def test_the_home_directory_is_saved_with_its_kubeconfig(cluster: SimCluster) -> None:
    async def editor(path: str, text: str) -> str:
        return f"{text}echo {path}\n"

    async def greet(words: Sequence[str], console: Console) -> int:
        console.out(await console.edit("x.yaml", f"{words[0]}\n"))
        return 0

    first = StudentShell(cluster.kubectl, editor=editor, programs={"greet": greet})
    script = "mkdir -p a/b; nano a/go; chmod +x a/go; ln -s a/go link; k config set-context --current -n shop"
    assert (await first.run(script)).stderr == ""
    assert (await first.run("greet ann")).stdout == "ann\necho /tmp/kubectl-edit-1.yaml\n"
    assert (await first.run("KUBE_EDITOR='sed -i s/ann/bob/' greet ann")).stdout == "bob\n"
    second = StudentShell(cluster.kubectl)
    second.restore(json.loads(json.dumps(first.save())))
    with pytest.raises(ValueError, match="not a saved shell state"):
        second.restore({"files": 1})
    assert (second.paths(), second.save()) == (["a/go", "link"], first.save())
    assert (await second.run("./link; k get pods"))[:2] == (
        "/home/student/a/go\n",
        "No resources found in shop namespace.\n",
    )
    assert cluster.kubectl.namespace == "default"


async def test_a_new_terminal_reads_bashrc(cluster: SimCluster) -> None:
    shell = StudentShell(cluster.kubectl)
    await shell.run(
        "echo 'alias one=\"kubectl get node node-1 -o name\"; export KUBECONFIG=~/.kube/config' >> ~/.bashrc"
    )
    assert (await shell.run("a=~/x b='~/y'; cat <<END\n~/z $a $b\nEND")).stdout == "~/z /home/student/x ~/y\n"
    async with terminal(shell) as press:
        assert await press("one\r") == "one\nnode/node-1\n~ $ "


async def test_the_shell_cannot_access_files_of_the_host(cluster: SimCluster, tmp_path: Path) -> None:
    (tmp_path / "mine").write_text("mine")
    shell = await with_web(cluster)
    assert (await shell.run(f"cat {tmp_path}/mine")).code == 1
    assert (
        await shell.run(f"k cp web:/etc/hostname {tmp_path}/mine >/dev/null; cat {tmp_path}/mine")
    ).stdout == "web\n"
    assert (tmp_path / "mine").read_text() == "mine"
    told = await shell.run(f"k config set users.kubesim.tokenFile {tmp_path}/mine; k get pods")
    assert 'cannot have "tokenFile"' in told.stderr


@pytest.mark.cluster(nodes=1)
async def test_port_forward_checks_addresses_and_permissions_before_it_listens(cluster: SimCluster) -> None:
    shell = await with_web(cluster)
    await shell.run("k create role a --verb=get --resource=pods; k create rolebinding a --role=a --user=ann")
    for flag, error in (("--address=", "at least 1 address"), ("--address=a", "valid IP"), ("--as=ann", "forbidden")):
        ended = await shell.run(f"timeout 1 kubectl port-forward web 80 {flag}")
        assert (ended.stdout, error in ended.stderr) == ("", True)


@pytest.mark.cluster(nodes=0)
async def test_an_empty_kubeconfig_variable_means_the_default_file(cluster: SimCluster) -> None:
    shell = StudentShell(cluster.kubectl)
    await shell.run("KUBECONFIG= kubectl config set-context --current --namespace=shop")
    assert "namespace: shop" in shell.read(".kube/config")
    assert ProcessTerminal({"KUBECONFIG": ""}).environment == ProcessTerminal({}).environment


@pytest.mark.cluster(nodes=0)
async def test_a_saved_file_replaces_one_of_another_type(cluster: SimCluster) -> None:
    for script in ("mv .kube/config mine; ln -s ../mine .kube/config", "rm -r .kube; touch .kube", "chmod 500 .kube"):
        first = StudentShell(cluster.kubectl)
        await first.run(script)
        second = StudentShell(cluster.kubectl)
        second.restore(first.save())
        assert second.save() == first.save()
