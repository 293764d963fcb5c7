#!/usr/bin/env python3
"""Fails if a rebuilt library is configured otherwise than Debian's build, in a way that differences.toml does not list.

Debian ships no configuration of most of them. But a configuration shows in the result: in the functions of other libraries that
it calls, such as poll() or select(), and in the paths that it knows, such as that of a default socket.

usage: deploy/archive/compare_with_debian.py TRIPLET LIBRARIES_FOLDER
"""

import fnmatch
import re
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

# Each rebuilt library, and the archives of which it takes what it needs.
REBUILT = {"libwslay": (), "libcurl": (), "libpq": ("libpgcommon_shlib", "libpgport_shlib"), "libmariadb": ()}
DIFFERENCES = Path(__file__).with_name("differences.toml")


def output(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, errors="replace").stdout


def calls_and_paths(triplet: str, library: Path) -> set[str]:
    """Of a shared library. A function counts the same in its fortified and its large-file form."""
    symbols = output(f"{triplet}-nm", "--dynamic", "--undefined-only", "--without-symbol-versions", "--just-symbols", library)
    calls = {re.sub(r"^__(\w+)_(chk|2)$", r"\1", symbol).removesuffix("64") for symbol in symbols.split()}
    constants = output(f"{triplet}-readelf", "--string-dump=.rodata", library)
    # The bytes of a number can precede a path on its line.
    return calls | set(re.findall(r"/(?:dev|etc|run|tmp|usr|var)(?:/\S*)?$", constants, re.MULTILINE))


def link_shared(triplet: str, root: Path, name: str, folder: Path) -> Path:
    archives = root / "usr/local/lib"
    library = folder / f"{name}.so"
    output(f"{triplet}-gcc", f"--sysroot={root}", "-shared", "-o", library, "-Wl,--whole-archive", archives / f"{name}.a",
           "-Wl,--no-whole-archive", *(archives / f"{helper}.a" for helper in REBUILT[name]))
    return library


def unlisted(found: set[str], patterns: list[str]) -> list[str]:
    return sorted(item for item in found if not any(fnmatch.fnmatchcase(item, pattern) for pattern in patterns))


def main(triplet: str, root: Path) -> None:
    listed = tomllib.loads(DIFFERENCES.read_text())
    faults = []
    for name in REBUILT:
        with tempfile.TemporaryDirectory() as folder:
            ours = calls_and_paths(triplet, link_shared(triplet, root, name, Path(folder)))
        debians = calls_and_paths(triplet, root / "usr/lib" / triplet / f"{name}.so")
        entries = [entry for entry in listed.get(name, []) if entry.get("reason")]
        for kind, found in (("adds", ours - debians), ("lacks", debians - ours)):
            if items := unlisted(found, [pattern for entry in entries for pattern in entry.get(kind, [])]):
                faults.append(f"the rebuilt {name} {kind} {' '.join(items)}")
    if faults:
        sys.exit("\n".join([*faults, f"Correct its options, or list the difference with its reason in {DIFFERENCES}"]))


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
