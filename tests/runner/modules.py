"""Finds the tests that an argument of `./dev test` names: a suite, or the tests of a file or folder."""

import os
import re
from dataclasses import replace
from pathlib import Path

import suites
from steps import ROOT
from suites import Suite

CALLER = Path(os.environ.get("KEELSON_CALLER_DIR", ROOT)).resolve()
# Modules whose tests are not in the folder that mirrors them.
TESTED_BY = {"backends/memory": "tests/backends/contract", "shim/tracing": "services", "tests/fuzz": "fuzz",
             "tests/conformance": "conformance", "tests/runner": "tests/dev", "docs": "tests/tidy",
             "cmake": "tests/dev", "api/proto": "tests/api/model", "tests/support": "unit",
             "shim/static": "archive", "deploy/archive": "archive", "deploy/helm": "deploy", "deploy/monitoring": "monitoring"}


def _module(folder: Path) -> Suite | None:
    """The tests that are declared in a folder and below it."""
    declarations = "".join(lists.read_text() for lists in sorted((ROOT / folder).rglob("CMakeLists.txt")))
    programs = re.findall(r"^keelson_test\(\s*(\w+)", declarations, re.MULTILINE)
    if not programs and "add_test(" not in declarations:
        return None
    return replace(suites.BY_NAME["unit"], name=str(folder), command=("-L", f"^{folder}(/|$)"),
                   targets=tuple(programs) or ("api_proto_headers",))  # building anything configures ctest


def _suite_of(path: Path) -> Suite | None:
    for module, tests in TESTED_BY.items():
        if path.is_relative_to(module):
            return suites.BY_NAME.get(tests) or _module(Path(tests))
    if path.parts[0] == "compat":
        if len(path.parts) > 2 and (owner := suites.owner(*path.parts[1:3])) in suites.HOSTED_BY:
            return suites.BY_NAME[owner]
        return next((suite for suite in suites.SUITES if suite.kind == "go" and len(path.parts) > 1
                     and suite.go_packages[0].package == f"{path.parts[1]}/..."), None)
    mirror = path if path.parts[0] == "tests" else "tests" / path
    # A sub-folder or a file is tested by its module's program.
    parents = [parent for parent in mirror.parents if len(parent.parts) > 1 and (ROOT / parent / "CMakeLists.txt").exists()]
    return next(filter(None, map(_module, (mirror, *parents))), None)


def suite_named(name: str) -> Suite | None:
    """The tests of a path in the caller's directory, else the suite of that name, else those of a path in the checkout."""
    def of_path(base: Path) -> Suite | None:
        path = (base / name).resolve()
        for hosted in suites.HOSTED_BY:  # compat/NAME names it, although there is no such folder
            if path.is_relative_to(suites.COMPAT / hosted):
                return suites.BY_NAME[hosted]
        return _suite_of(path.relative_to(ROOT)) if path.exists() and ROOT in path.parents else None

    return of_path(CALLER) or suites.BY_NAME.get(name) or of_path(ROOT)
