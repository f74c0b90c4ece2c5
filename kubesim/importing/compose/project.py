"""Loads a Compose project: merges its files, resolves `extends` and `include`, and applies profiles."""

import os
import posixpath
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec
import yaml
from pydantic import ValidationError

from kubesim.api.go_yaml import SCALARS, StrictLoader, resolvers
from kubesim.importing.compose.errors import INVALID, ComposeError
from kubesim.importing.compose.interpolation import InterpolationError, Variables, interpolate, read_env_file
from kubesim.importing.compose.schema import Project, Service
from kubesim.importing.compose.short_forms import WINDOWS_PATH
from kubesim.kubectl.manifests import Manifest, ManifestError, compose, read_text
from kubesim.scenario.spec.problems import field_of, problems_of

# Reading one Compose file: interpolate variables, validate fields, expand short forms, and make paths absolute.

FieldPath = tuple[str | int, ...]
RESET = "!reset"
OVERRIDE = "!override"
REMOTE_CONTEXT = re.compile(r".*://|git@|github\.com/")


class Loader(StrictLoader):
    """Reads YAML as Compose does: `yes` and `on` are strings."""

    yaml_implicit_resolvers = resolvers(SCALARS | {"bool": "true|True|TRUE|false|False|FALSE"})


class ComposeFile(msgspec.Struct, frozen=True):
    """The content of one file in long form, without defaults."""

    path: Path
    document: Manifest
    data: dict[str, Any]
    tags: dict[FieldPath, str]  # `!reset` and `!override`, which say how a field is merged.
    variables: Variables  # An included file also has those of its own `.env`.


def read_compose_file(
    document: Manifest, folder: Path, variables: Variables, unset: Callable[[str], object]
) -> ComposeFile:
    """Reads a document whose paths are relative to `folder`. A ComposeError has one line per problem."""
    tags = dict(_tags(document.node, ()))
    try:
        raw = _interpolated(_without(document.object, tags), document, variables, unset)
        project = Project.model_validate(raw)
    except ValidationError as error:
        fields = dict.fromkeys(map(field_of, error.errors()))
        message = "\n".join(problems_of(error, document, Project))
        has_values = any(isinstance(each["input"], str) and str(each["input"]) in message for each in error.errors())
        places = "\n".join(f"{document.locate(field)}: {field}: {INVALID}" for field in fields)
        raise ComposeError(message, without_values=places if has_values else "") from None
    data = project.model_dump(exclude_unset=True)
    resolve_paths(data, folder)
    return ComposeFile(Path(document.source), document, data, tags, variables)


def _documents(path: Path) -> list[Manifest]:
    """The documents of a file, which are merged like separate files."""
    try:
        nodes, contents = compose(read_text(path), str(path), Loader)
    except ManifestError as error:
        raise ComposeError(str(error)) from None
    documents = [
        Manifest(content, str(path), node)
        for node, content in zip(nodes, contents, strict=True)
        if isinstance(content, dict) and isinstance(node, yaml.MappingNode)
    ]
    if len(documents) < len(nodes):
        raise ComposeError(f"{path}: a Compose file must be a mapping with a services key")
    return documents


def _tags(node: yaml.Node, path: FieldPath) -> list[tuple[FieldPath, str]]:
    """The paths of the fields that have a Compose-specific YAML tag."""
    if node.tag in (RESET, OVERRIDE):
        return [(path, node.tag)]
    if isinstance(node, yaml.MappingNode):
        return [found for key, value in node.value for found in _tags(value, (*path, key.value))]
    return []


def _without(value: Any, tags: dict[FieldPath, str], path: FieldPath = ()) -> Any:
    """The data without the fields that are reset."""
    if not isinstance(value, dict):
        return value
    return {
        name: _without(each, tags, (*path, name))
        for name, each in value.items()
        if tags.get((*path, name)) != RESET
    }  # fmt: skip


def _interpolated(data: Any, document: Manifest, variables: Variables, unset: Callable[[str], object]) -> Any:
    """Interpolates the variables in the data, and reports all errors together."""
    problems: dict[str, InterpolationError] = {}

    def walk(value: Any, path: FieldPath) -> Any:
        if isinstance(value, dict):
            return {name: walk(each, (*path, name)) for name, each in value.items()}
        if isinstance(value, list):
            return [walk(each, (*path, place)) for place, each in enumerate(value)]
        if not isinstance(value, str) or "$" not in value:
            return value
        try:
            return interpolate(value, variables, unset)
        except InterpolationError as error:
            problems[f"{document.locate('.'.join(map(str, path)))}: {'.'.join(map(str, path))}"] = error
            return value

    found = walk(data, ())
    if problems:
        raise ComposeError(
            "\n".join(f"{where}: {error}" for where, error in problems.items()),
            without_values="\n".join(f"{where}: {error.without_values}" for where, error in problems.items()),
        )
    return found


def resolve_paths(data: dict[str, Any], folder: Path) -> None:
    """Makes the paths in a file absolute, because files from different directories can be merged."""

    def absolute(path: str) -> str:
        if path.startswith("/"):  # It may be a path on a node, to which Windows would add a drive.
            return posixpath.normpath(path)
        return path if WINDOWS_PATH.match(path) else os.path.normpath(folder / os.path.expanduser(path))

    for service in data.get("services", {}).values():
        for file in service.get("env_file", ()):
            file["path"] = absolute(file["path"])
        if "label_file" in service:
            service["label_file"] = [absolute(path) for path in service["label_file"]]
        for mount in service.get("volumes", ()):
            mount["target"] = posixpath.normpath(mount["target"])
            if mount["type"] == "bind" and mount.get("source"):
                mount["source"] = absolute(mount["source"])
        build = service.get("build") or {}
        if "context" in build and not REMOTE_CONTEXT.match(build["context"]):
            build["context"] = absolute(build["context"])
    for kind in ("configs", "secrets"):
        for shared in data.get(kind, {}).values():
            if shared.get("file"):
                shared["file"] = absolute(shared["file"])


DEFAULT_FILES = ("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
OVERRIDES = tuple(f"{stem}.override.{end}" for stem in ("compose", "docker-compose") for end in ("yml", "yaml"))


class ComposeProject(msgspec.Struct, frozen=True):
    """The merged content of a project's files."""

    name: str
    folder: Path
    project: Project
    services: dict[str, Service]  # The services of the selected profiles.
    variables: Mapping[str, str]  # `.env` and the environment.
    unset: list[str]  # Variables that the files use and that nothing sets.
    files: Sequence[ComposeFile]


def default_files(folder: Path, environment: Variables | None = None, env_files: Sequence[Path] = ()) -> list[Path]:
    """The files of COMPOSE_FILE, or else the nearest Compose file in or above a directory, with its override file."""
    variables = _variables(env_files or _dot_env(folder), environment or {})
    if named := variables.get("COMPOSE_FILE"):
        return [folder / name for name in named.split(variables.get("COMPOSE_PATH_SEPARATOR") or os.pathsep)]
    for each in (folder, *folder.resolve().parents):
        main, overrides = (
            [each / name for name in names if (each / name).is_file()] for names in (DEFAULT_FILES, OVERRIDES)
        )
        if main:
            return [main[0], *overrides[:1]]
    raise ComposeError(f"{folder}: there is no {DEFAULT_FILES[0]} and no {DEFAULT_FILES[2]} here")


def default_environment(folder: Path, environment: Variables) -> Variables:
    """The environment, with the variables of the directory's `.env` if COMPOSE_FILE selects the Compose files."""
    variables = _variables(_dot_env(folder), environment)
    return variables if variables.get("COMPOSE_FILE") else environment


def load_project(
    files: Sequence[Path], environment: Mapping[str, str], env_files: Sequence[Path] = (), profiles: Sequence[str] = ()
) -> ComposeProject:
    """Reads and validates a project; later files override earlier ones. A ComposeError lists all problems."""
    folder = files[0].resolve().parent
    variables = _variables(env_files or _dot_env(folder), environment)
    name = variables.get("COMPOSE_PROJECT_NAME") or _name_in(files, variables) or folder.name
    variables["COMPOSE_PROJECT_NAME"] = re.sub("[^a-z0-9_-]", "", name.lower()).lstrip("_-")
    reader = ProjectReader(variables)
    data = reader.read(files, folder)
    if not reader.files:
        raise ComposeError(f"{files[0]}: a Compose file must be a mapping with a services key")
    project = Project.model_validate(data)
    chosen = set(profiles or variables.get("COMPOSE_PROFILES", "").replace(",", " ").split())
    services = {
        name: service
        for name, service in project.services.items()
        if not service.profiles or "*" in chosen or chosen.intersection(service.profiles)
    }
    check_references(project, services, reader.files)
    name = name if name != folder.name else project.name or name  # A pipe can be read only once.
    return ComposeProject(name, folder, project, services, variables, sorted(reader.unset), reader.files)


def _name_in(files: Sequence[Path], variables: Variables) -> str:
    """The last `name` in the files. It is read first, because any other field may refer to it."""
    named = [
        document for path in files if path.is_file() for document in _documents(path) if document.object.get("name")
    ]
    if not named:
        return ""
    return str(_interpolated({"name": named[-1].object["name"]}, named[-1], variables, lambda _: None)["name"])


def _dot_env(folder: Path) -> list[Path]:
    return [path for path in [folder / ".env"] if path.is_file()]


def _variables(files: Sequence[Path], environment: Mapping[str, str]) -> dict[str, str]:
    """The variables available to the files. The environment overrides `.env`."""
    found: dict[str, str] = {}
    for path in files:
        found |= read_env_file(path, environment, found)
    return {**found, **environment}


class ProjectReader:
    """Reads Compose files and the files that they refer to."""

    def __init__(self, variables: Mapping[str, str]) -> None:
        self.variables = variables
        self.files: list[ComposeFile] = []
        self.unset: set[str] = set()

    def read(self, paths: Sequence[Path], folder: Path, reading: tuple[Path, ...] = ()) -> dict[str, Any]:
        """Merges the files in long form. `reading` has the files that include them."""
        data: dict[str, Any] = {}
        for path, document in ((each, found) for each in paths for found in _documents(each)):
            if path.resolve() in reading:
                raise ComposeError(f"{path}: this file includes itself")
            file = self._file(document, folder)
            data = merged(data, self._extended(file, folder), file.tags)
            for each in file.data.get("include", ()):
                data = merged(self._included(each, folder, (*reading, path.resolve())), data, {})
        for service in data.get("services", {}).values():
            if service.get("build") is not None:  # Only after merging: a default must not override an earlier file.
                service["build"].setdefault("context", str(folder))
        return data

    def _file(self, document: Manifest, folder: Path) -> ComposeFile:
        file = read_compose_file(document, folder, self.variables, self.unset.add)
        self.files.append(file)
        return file

    def _included(self, include: dict[str, Any], folder: Path, reading: tuple[Path, ...]) -> dict[str, Any]:
        paths = [folder / path for path in include["path"]]
        own = folder / include["project_directory"] if include.get("project_directory") else paths[0].parent
        files = [folder / path for path in include.get("env_file", ())]
        files = files or _dot_env(own)
        reader = ProjectReader(_variables(files, self.variables))
        reader.files = self.files
        reader.unset = self.unset
        data = reader.read(paths, own, reading)
        data.pop("name", None)
        for service in data.get("services", {}).values():
            for name, value in service.get("environment", {}).items():
                if value is None:
                    service["environment"][name] = reader.variables.get(name)
        return data

    def _extended(self, file: ComposeFile, folder: Path) -> dict[str, Any]:
        services = {name: self._service(file, folder, name, ()) for name in file.data.get("services", {})}
        return {**file.data, "services": services}

    def _service(self, file: ComposeFile, folder: Path, name: str, following: tuple[object, ...]) -> dict[str, Any]:
        """A service, merged with the services that it extends."""
        service: dict[str, Any] = file.data["services"][name]
        base = service.get("extends")
        if base is None:
            return service
        where = f"{file.document.locate(f'services.{name}.extends')}: services.{name}.extends"
        here = (file.path.resolve(), name)
        if here in following:
            raise ComposeError(f'{where}: "{name}" extends itself')
        source = file
        own = folder
        if base.get("file"):
            path = folder / base["file"]
            if not path.is_file():
                raise ComposeError(f"{where}: there is no file {path}")
            if not (documents := _documents(path)):
                raise ComposeError(f"{where}: {path} is empty")
            source = self._file(documents[0], path.parent)
            own = path.parent
        if base["service"] not in source.data.get("services", {}):
            raise ComposeError(f'{where}: there is no service "{base["service"]}" in {source.path}')
        found = self._service(source, own, base["service"], (*following, here))
        tags = {path[2:]: tag for path, tag in file.tags.items() if path[:2] == ("services", name)}
        result: dict[str, Any] = merged(found, service, tags)
        return {field: value for field, value in result.items() if field != "extends"}


# Cross-field validation: everything that a service refers to must exist, and dependencies must not form a cycle.

Problem = tuple[FieldPath, str]


def check_references(project: Project, services: Mapping[str, Service], files: Sequence[ComposeFile]) -> None:
    """Raises a ComposeError with one line for each invalid reference."""
    problems = [problem for name in services for problem in _of_service(project, services, name)]
    problems += _of_files(project, services)
    if not services:
        problems.append((("services",), "there is no service to run" + _other_profiles(project)))
    if not problems:
        problems = list(_rings(services))
    if problems:
        raise ComposeError(
            "\n".join(f"{_locate(path, files)}: {'.'.join(map(str, path))}: {words}" for path, words in problems)
        )


def _other_profiles(project: Project) -> str:
    names = sorted({profile for service in project.services.values() for profile in service.profiles})
    return f"; choose a profile: {', '.join(f'--compose-profile {name}' for name in names)}" if names else ""


def _of_service(project: Project, services: Mapping[str, Service], name: str) -> Iterator[Problem]:
    service = services[name]
    path = ("services", name)
    if not service.image and service.build is None and service.provider is None:
        yield path, "a service needs an image or a build section"
    for other, dependency in service.depends_on.items():
        if other in services or not dependency.required:
            continue
        profiles = project.services[other].profiles if other in project.services else []
        hint = f"; --compose-profile {profiles[0]} enables it" if profiles else ""
        yield (*path, "depends_on"), f'there is no service "{other}"{hint}'
    if any(mount.type == "bind" and not mount.source for mount in service.volumes):
        yield (*path, "volumes"), "a bind mount needs a source"
    volumes = {mount.source for mount in service.volumes if mount.type == "volume" and mount.source}
    for field, used, known in (
        ("volumes", volumes, project.volumes),
        ("networks", set(service.networks) - {"default"}, project.networks),
        ("configs", {mount.source for mount in service.configs}, project.configs),
        ("secrets", {mount.source for mount in service.secrets}, project.secrets),
    ):
        for missing in sorted(used - set(known)):
            yield (*path, field), f'"{missing}" is not defined in the top-level {field}'


def _of_files(project: Project, services: Mapping[str, Service]) -> Iterator[Problem]:
    """Checks that the configs and secrets used by services have content."""
    for kind in ("configs", "secrets"):
        used = {mount.source for service in services.values() for mount in getattr(service, kind)}
        for name, file in getattr(project, kind).items():
            if name not in used or file.external or file.environment or file.content is not None:
                continue
            if not file.file:
                yield (kind, name), "it needs a file, an environment variable, or `external: true`"
            elif not Path(file.file).is_file():
                yield (kind, name, "file"), f"there is no file {file.file}"


def _rings(services: Mapping[str, Service]) -> Iterator[Problem]:
    """The first dependency cycle among the services."""
    done: set[str] = set()

    def walk(name: str, waiting: tuple[str, ...]) -> tuple[str, ...]:
        if name in waiting:
            return (*waiting[waiting.index(name) :], name)
        if name in done or name not in services:
            return ()
        for other in services[name].depends_on:
            if ring := walk(other, (*waiting, name)):
                return ring
        done.add(name)
        return ()

    for name in services:
        if ring := walk(name, ()):
            yield (
                ("services", ring[0], "depends_on"),
                f"the services depend on each other in a cycle: {' → '.join(ring)}",
            )
            return


def _locate(path: FieldPath, files: Sequence[ComposeFile]) -> str:
    """The location of a field, or of its nearest parent, in the last file that has it."""

    def depth(file: ComposeFile) -> int:
        value: Any = file.document.object
        found = 0
        for part in path:
            if not isinstance(value, dict) or part not in value:
                break
            value = value[part]
            found = found + 1
        return found

    best: ComposeFile = max(reversed(files), key=depth)
    return best.document.locate(".".join(map(str, path)))


# Merging Compose files, and services that extend others.
#
# Mappings are merged field by field, and lists are concatenated. A later port, volume, config or secret replaces an
# earlier one with the same target. A later command, like any other value, replaces the earlier one entirely. The tag
# `!override` replaces a field, and `!reset` removes it.
# Upstream: compose-spec/compose-go, override/merge.go and uncity.go.

REPLACED = ("command", "entrypoint", "test")
PORT_FIELDS = ("host_ip", "target", "published", "protocol")


def merged(base: Any, later: Any, tags: Mapping[FieldPath, str], path: FieldPath = ()) -> Any:
    """Merges two files. `tags` are the YAML tags of the later one."""
    if later is None and isinstance(base, dict):
        return base
    if tags.get(path) == OVERRIDE or type(base) is not type(later):
        return later
    if isinstance(later, dict):
        kept = {name: value for name, value in base.items() if tags.get((*path, name)) != RESET}
        new = {
            name: merged(kept[name], value, tags, (*path, name)) if name in kept else value
            for name, value in later.items()
        }
        return {**kept, **new}
    if not isinstance(later, list) or path[-1] in REPLACED:
        return later
    found: dict[object, Any] = {}
    for place, item in enumerate([*base, *later]):
        found[_place(path[-1], item, place)] = item
    return list(found.values())


def _place(field: str | int, item: Any, place: int) -> object:
    """The merge key of a list item: items with the same key are duplicates."""
    if not isinstance(item, dict):
        return item
    if field in ("ports", "expose"):
        return tuple(str(item.get(name, "")) for name in PORT_FIELDS)
    if field in ("volumes", "configs", "secrets"):
        return item.get("target") or item.get("source")
    return item["path"] if field == "env_file" else place
