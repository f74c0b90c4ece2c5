"""Lists in pages."""

import pytest

from kubesim.api.errors import ExpiredError
from kubesim.api.resources import CONFIG_MAPS
from kubesim.api.wire import NO_OPTIONS
from kubesim.client import pager
from kubesim.cluster import SimCluster


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize(("expires", "limits"), [(False, [2, 2, 2]), (True, [2, 2, 0])])
async def test_each_object_is_listed_once_also_if_the_continue_token_expires(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch, expires: bool, limits: list[int]
) -> None:
    for name in "abcd":
        await cluster.kubectl.run(f"create configmap {name}")
    list_page = cluster.client.list
    sent = []

    async def list_or_expire(resource, namespace, options=NO_OPTIONS):
        sent.append(options.limit)
        if expires and options.continue_:
            raise ExpiredError("the continue token is too old")
        return await list_page(resource, namespace, options)

    monkeypatch.setattr(pager, "PAGE_SIZE", 2)
    with monkeypatch.context() as patch:
        patch.setattr(cluster.client, "list", list_or_expire)
        items = await pager.list_in_pages(cluster.client, CONFIG_MAPS, "default")
    assert [item.name for item in items] == [*"abcd", "kube-root-ca.crt"]
    assert sent == limits
