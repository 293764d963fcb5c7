"""The linters, each of which counts as one test. A finding is a line `file:line: what`, and fails it."""

import os
import re
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import counts
import lint_cache
import merged
import steps
from steps import ROOT

FOLDER = ROOT / "build" / "lint"
GO = ". compat/tools/go-env && cd compat && "
GO_MODULES = ("compat", "compat/examples/controller")
FILL_CACHES = steps.Step("running the linters", "python3 tests/runner/lint.py")
# Sources that clang-tidy reads at once, in 2.5 GB. The headers of a unit cost as much as 60 of them.
MOST_IN_A_UNIT = 170


def _run(command: str) -> str:
    """What a bash command says, where it fails; its findings name files relative to the repository."""
    done = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=ROOT, check=False,
                          capture_output=True, text=True, errors="replace")
    if done.returncode == 0:
        return ""
    return (done.stdout + done.stderr).replace(f"{ROOT}/", "") or f"ended with {done.returncode}"


def _files(*patterns: str) -> list[str]:
    names = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard", *patterns], cwd=ROOT,
                           check=True, capture_output=True, text=True)
    return [name for name in names.stdout.splitlines() if (ROOT / name).is_file()]


def _clang_format() -> str:
    return _run("tests/runner/tool clang-format --dry-run --Werror " + " ".join(_files("*.h", "*.cc")))


def _clang_tidy_command(unit: str, flags: list[str]) -> list[str]:
    # GCC does not know the attributes of api/base/mutex.h.
    return ["clang-tidy-19", "--quiet", unit, "--", "-Wthread-safety", *flags]


def _read_unit(units: merged.Units, members: list[str]) -> set[str]:
    """What clang-tidy finds in these sources; in halves where they do not compile as one unit."""
    command = _clang_tidy_command(str(units.write(members)), units.flags)
    done = subprocess.run(command, cwd=ROOT, check=False, capture_output=True, text=True, errors="replace")
    output = done.stdout + done.stderr
    if "[clang-diagnostic-error" in output and len(members) > 1:
        half = len(members) // 2
        return _read_unit(units, members[:half]) | _read_unit(units, members[half:])
    found = re.findall(r"^\S+:\d+:\d+: (?:error|warning): .*", output, re.MULTILINE)
    if done.returncode != 0 and not found:
        found = [f"{' '.join(members)}: clang-tidy ended with {done.returncode}\n{output}"]
    return {line.replace(f"{ROOT}/", "") for line in found}


def _clang_tidy() -> str:
    """Of all sources, tests included, and the headers that they include."""
    units = merged.Units(ROOT, ROOT / "build" / "release", FOLDER / "units")

    def check(members: list[str]) -> set[str]:
        stamp = lint_cache.stamp(members, _clang_tidy_command("", units.flags))
        found = set[str]() if stamp.exists() else _read_unit(units, members)
        if not found:
            stamp.touch()
        return found

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return "\n".join(sorted(set[str]().union(*pool.map(check, units.groups(units.sources, MOST_IN_A_UNIT)))))


def _gofmt() -> str:
    return _run(GO + "gofmt -l . | sed 's|.*|compat/&:1: gofmt would change it|' | (! grep .)")


def _in_go_modules(linter: str) -> str:
    return "".join(_run(f". compat/tools/go-env && cd {module} && {linter} | sed 's|^[^[:space:]]*[.]go:|{module}/&|'")
                   for module in GO_MODULES)


def _shellcheck() -> str:
    scripts = [name for name in _files() if "." not in Path(name).name or name.endswith(".sh")]
    shell = re.compile(rb"#!.*\b(?:ba)?sh\b|# shellcheck shell=")
    scripts = [name for name in scripts if shell.match((ROOT / name).read_bytes())]
    return _run("shellcheck --format gcc --exclude SC1091 " + " ".join(scripts))


LINTERS: dict[str, Callable[[], str]] = {
    "ruff": lambda: _run("tests/runner/tool ruff check --quiet --output-format concise ."),
    "mypy": lambda: _run("mypy --strict --cache-dir build/lint/mypy tests/runner deploy/archive"),
    "shellcheck": _shellcheck,
    "clang-format": _clang_format,
    "gofmt": _gofmt,
    "go vet": lambda: _in_go_modules("go vet ./... 2>&1"),
    "staticcheck": lambda: _in_go_modules('"$KEELSON_ROOT/compat/bin/staticcheck" ./...'),
    "clang-tidy": _clang_tidy,
}


def run(only: str) -> counts.Result:
    """Runs all linters, or the one that a non-empty `only` names."""
    total = counts.Result()
    for name, linter in LINTERS.items():
        if only in ("", name):
            findings = linter()
            total.add(counts.failure(name, findings, name) if findings else counts.Result(passed=1))
    return total


if __name__ == "__main__":  # FILL_CACHES: run() then repeats only the checks that found something
    for cached in ("go vet", "staticcheck", "clang-tidy"):
        LINTERS[cached]()
