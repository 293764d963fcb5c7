"""Merges C++ sources into few translation units, so that a tool reads the headers they share once.

A unit includes sources whose own names do not clash. Where one does not compile all the same, its halves
are tried, down to single files: merging never decides what is found wrong.
"""

import json
import re
import shlex
from pathlib import Path

# What a source defines at the left margin: macros, types, functions, constants, tests.
_NAMES = re.compile(
    r"^#\s*define (\w+)"
    r"|^(?:struct|class|union|enum(?: class)?) (\w+)"
    r"|^using (\w+) ="
    r"|^(?:TEST|TEST_F|TEST_P|INSTANTIATE_TEST_SUITE_P)\((\w+,\s*\w+)"
    r"|^(?:\[\[.*\]\] )?(?!return|using|namespace|template)[A-Za-z_][\w:<>,*& ]*?[ *&](\w+)(?:\(| =|\[|\{|;)",
    re.MULTILINE)
_NAMESPACE = re.compile(r"^namespace ([\w:]+) \{", re.MULTILINE)
_UNITY_INCLUDE = re.compile(r'^#include "(.+)"', re.MULTILINE)


def _flags(entry: dict[str, str]) -> tuple[str, list[str]]:
    """An entry's source and those of its flags that change what the code means."""
    words, flags = shlex.split(entry["command"]), []
    for word, following in zip(words, words[1:] + [""]):
        if word.startswith(("-D", "-I", "-std=", "-m")):
            flags.append(word)
        elif word == "-isystem":
            flags.append(f"-isystem{following}")
    return entry["file"], flags


def _defined_names(text: str) -> set[str]:
    """In each of the source's namespaces, except for macros and main(), which have none."""
    namespaces = _NAMESPACE.findall(text) or [""]
    names = set[str]()
    for macro, *others in _NAMES.findall(text):
        name = macro or "".join(others)
        is_global = bool(macro) or name == "main"
        names.update([name] if is_global else (f"{namespace}::{name}" for namespace in namespaces))
    return names


class Units:
    """The sources of a build as merged units, with a compile_commands.json of their own in `folder`."""

    def __init__(self, root: Path, build: Path, folder: Path) -> None:
        self.root, self.folder, self.flags = root, folder, list[str]()
        self.sources = list[str]()
        for entry in json.loads((build / "compile_commands.json").read_text()):
            path, flags = _flags(entry)
            paths = _UNITY_INCLUDE.findall(Path(path).read_text()) if "/Unity/" in path else [path]
            own = [str(Path(each).relative_to(root)) for each in paths if not Path(each).is_relative_to(build)]
            if own:
                self.sources += own
                self.flags += [flag for flag in flags if flag not in self.flags]
        self.sources = sorted(set(self.sources))
        self._number = 0
        folder.mkdir(parents=True, exist_ok=True)

    def groups(self, sources: list[str], most: int) -> list[list[str]]:
        """These sources in groups of at most `most` without a name in common; neighbours stay together."""
        groups: list[tuple[list[str], set[str]]] = []
        for source in sources:
            names = _defined_names((self.root / source).read_text())
            for members, taken in groups:
                if len(members) < most and not taken & names:
                    members.append(source)
                    taken |= names
                    break
            else:
                groups.append(([source], names))
        return [members for members, _ in groups]

    def write(self, members: list[str]) -> Path:
        """A new unit of these sources."""
        self._number += 1
        unit = self.folder / f"unit_{self._number}.cc"
        unit.write_text("".join(f'#include "{member}"\n' for member in members))
        return unit
