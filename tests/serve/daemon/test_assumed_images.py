"""The warning about an image that is only assumed to exist."""

import pytest

from kubesim.api.resources import PODS
from kubesim.api.wire import Request
from kubesim.serve.control.images import change_registry, load_image
from kubesim.serve.daemon.assumed_images import AssumedImages
from tests.flags.test_manifests import served


@pytest.mark.parametrize(
    ("image", "words"),
    [
        ("team/app:1", "assumed to have been pushed"),
        ("shop:1", "assumed to have been built"),
        *((image, "") for image in ("nginx", "team/app:wrong-tag", "team/pushed:1", "team/pushed:2", "loaded:1")),
    ],
)
async def test_only_the_first_write_of_an_assumed_image_is_warned(tmp_path, image, words):
    async with served(tmp_path, minikube_env=True) as (cluster, _):
        change_registry(cluster, {"publish": "team/pushed:1"})
        load_image(cluster, {"name": "loaded:1"})
        images = AssumedImages(cluster)

        async def warnings(name):
            spec = {"containers": [{"name": "main", "image": image}]}
            pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}
            request = Request("create", PODS, "default", body=pod, credential=cluster.client.credential)
            return (await images.warn_in_response(cluster.client.transport.request, request)).warnings

        assert [words in each for each in await warnings("first")] == [True] * bool(words)
        assert await warnings("second") == ()
