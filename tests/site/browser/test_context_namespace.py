"""kubesim's commands in the page's terminal use the namespace of its kubectl."""

from tests.site.browser.test_replay import Visit


def test_why_uses_the_namespace_of_the_context_unless_another_is_given(visit: Visit) -> None:
    page = visit()
    page.type("kubectl create namespace shop; sleep 1; kubectl run -n shop client --image=nginx; sleep 20")
    assert "add `-n shop`" in page.type("kubesim why pod/client")
    page.type("kubectl config set-context --current --namespace shop")
    for command in ("why pod/client", "why http://localhost --from client", "explain-schedule client"):
        assert "Error" not in page.type(f"kubesim {command}")
    assert "in the namespace shop" in page.type("kubesim why")
    assert "in the namespace default" in page.type("kubesim why -n default")
