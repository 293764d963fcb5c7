"""Finds the tests of a path, for `./dev test PATH`."""

import os
import re
from dataclasses import replace
from pathlib import Path

import suites
from steps import ROOT
from suites import Suite


def _programs(folder: Path) -> list[str]:
    """The GoogleTest programs that are declared in a folder and below it."""
    return [name for lists in sorted(folder.rglob("CMakeLists.txt"))
            for name in re.findall(r"^keelson_test\(\s*(\w+)", lists.read_text(), re.MULTILINE)]


def suite_of(argument: str) -> Suite | None:
    """The tests of a file or folder, relative to the caller's directory or the checkout; None if it has none."""
    candidates = [(base / argument).resolve() for base in (Path(os.environ.get("KEELSON_CALLER_DIR", ROOT)), ROOT)]
    path = next((each.relative_to(ROOT) for each in candidates if each.exists() and each.is_relative_to(ROOT)), None)
    if path is None or not path.parts:
        return None
    if path.parts[0] == "compat":
        return next((suite for suite in suites.SUITES if suite.kind == "go" and len(path.parts) > 1
                     and suite.go_packages[0].package == f"{path.parts[1]}/..."), None)
    mirror = path if path.parts[0] == "tests" else "tests" / path
    # A sub-folder or a file is tested by its module's program.
    for folder in (mirror, *(parent for parent in mirror.parents if (ROOT / parent / "CMakeLists.txt").exists())):
        if programs := _programs(ROOT / folder) if len(folder.parts) > 1 or folder == mirror else []:
            return replace(suites.BY_NAME["unit"], name=str(folder), seconds=5 * len(programs), targets=tuple(programs),
                           command=("-L", f"^{folder}(/|$)"))
    return None
