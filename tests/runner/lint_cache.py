"""Remembers the C++ units in which a linter found nothing, so that it checks only what has changed."""

import functools
import hashlib
import re
import subprocess
from pathlib import Path

from steps import CACHE, ROOT

FOLDER = CACHE / "lint"
_INCLUDE = re.compile(rb'^\s*#\s*include "([^"]+)"', re.MULTILINE)
_LINTER_OR_HEADERS = re.compile(r"^(?:clang-19|clang-tidy-19|lib\S+-dev)(?::\w+)?\t.+", re.MULTILINE)


def packages_that_decide(listing: str) -> list[str]:
    """The lines of `dpkg-query -W` for the linters and the system headers.

    Other packages must not count: clang-format is installed between two runs of the linters in one `./dev test`.
    """
    return _LINTER_OR_HEADERS.findall(listing)


def _output(command: str) -> str:
    return subprocess.run(command, shell=True, check=False, capture_output=True, text=True).stdout


@functools.cache
def _versions() -> list[str]:
    """Of the linters and the system headers; without dpkg, only of the compiler."""
    return packages_that_decide(_output("dpkg-query -W")) or [_output("clang++-19 --version")]


@functools.cache
def _scan(path: Path) -> tuple[bytes, list[Path]]:
    """A file's digest, and the project's own and generated files that it includes."""
    text = path.read_bytes()
    roots = (path.parent, ROOT, ROOT / "build" / "release")
    candidates = [root / name.decode() for name in _INCLUDE.findall(text) for root in roots]
    return hashlib.sha256(text).digest(), [candidate for candidate in candidates if candidate.is_file()]


def stamp(sources: list[str], command: list[str]) -> Path:
    """The file that exists if `command` has passed on exactly this state of the sources."""
    inputs = repr((sources, command, _versions())).replace(str(ROOT), "")  # every clone shares the stamps
    digest, seen = hashlib.sha256(inputs.encode()), set[Path]()
    pending = [ROOT / ".clang-tidy", *(ROOT / source for source in sources)]
    while pending:
        path = pending.pop()
        if path not in seen:
            seen.add(path)
            content, includes = _scan(path)
            digest.update(content)
            pending += includes
    FOLDER.mkdir(parents=True, exist_ok=True)
    return FOLDER / digest.hexdigest()
