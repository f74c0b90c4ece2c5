"""Fixtures that convert Compose projects from strings or files."""

import pytest

from kubesim.importing.compose import convert, load_project


@pytest.fixture
def load(tmp_path):
    """Loads strings as a project's Compose files, in order. Keyword arguments are environment variables."""

    def read(*texts, profiles=(), **environment):
        paths = [tmp_path / f"compose-{number}.yaml" for number in range(len(texts))]
        for path, text in zip(paths, texts, strict=True):
            path.write_text(text)
        return load_project(paths, environment, profiles=profiles)

    return read


@pytest.fixture
def converted(load):
    """Converts a project, and returns its objects by kind and name, and the conversion notes."""

    def read(*texts, **options):
        conversion = convert(load(*texts, **options))
        return {f"{each['kind']}/{each['metadata']['name']}": each for each in conversion.objects}, conversion.notes

    return read
