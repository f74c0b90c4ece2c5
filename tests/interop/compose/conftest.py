"""Fixtures that convert Compose projects from strings or files."""

import pytest

from kubesim.interop.compose import convert, load_project


@pytest.fixture
def load(tmp_path):
    """Reads texts as the files of a project, in order; keywords are variables of the environment."""

    def read(*texts, profiles=(), **environment):
        paths = [tmp_path / f"compose-{number}.yaml" for number in range(len(texts))]
        for path, text in zip(paths, texts, strict=True):
            path.write_text(text)
        return load_project(paths, environment, profiles=profiles)

    return read


@pytest.fixture
def converted(load):
    """The objects of such a project by kind and name, and the notes."""

    def read(*texts, **options):
        conversion = convert(load(*texts, **options))
        return {f"{each['kind']}/{each['metadata']['name']}": each for each in conversion.objects}, conversion.notes

    return read
