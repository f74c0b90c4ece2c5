"""How `minikube ip` knows that a tunnel is running."""

from kubesim.serve.profiles.profile import Profile
from kubesim.serve.profiles.tunnel_lock import has_tunnel, marking_tunnel


def test_a_profile_has_a_tunnel_only_while_it_runs(tmp_path):
    profile = Profile(tmp_path)
    profile.folder.mkdir()
    assert not has_tunnel(profile)
    with marking_tunnel(profile):
        assert has_tunnel(profile)
    assert not has_tunnel(profile)
