"""Reads the profiles of programs that were built with KEELSON_COVERAGE, and reports which of the product's lines ran."""

import json
import os
import shutil
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from progress import say
from steps import ROOT

PRODUCT = ("api", "backends", "raft", "shim")
LEAST_COVERED_FILES = 20


@dataclass(frozen=True)
class Lines:
    run: int = 0
    total: int = 0

    @property
    def percent(self) -> float:
        return 100 * self.run / self.total if self.total else 0

    def __add__(self, other: "Lines") -> "Lines":
        return Lines(self.run + other.run, self.total + other.total)


def empty_profile_folder(build: Path) -> Path:
    folder = build / "profiles"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    folder.chmod(0o1777)  # some servers run as another user
    return folder


def merge(profiles: Path, programs: Iterable[Path]) -> list[str]:
    """Merges the folder's *.raw files. Returns the arguments by which llvm-cov reads the result."""
    merged = profiles / "all"
    # A program that was killed as it started leaves an unreadable profile.
    subprocess.run(["llvm-profdata-19", "merge", "-sparse", "-failure-mode=all", "-o", merged, *sorted(profiles.glob("*.raw"))],
                   check=True)
    return [f"-instr-profile={merged}", *(f"-object={program}" for program in programs)]


def by_file(merged: list[str]) -> dict[str, Lines]:
    """By paths relative to the repository. `merged` is the result of merge()."""
    text = subprocess.run(["llvm-cov-19", "export", "-summary-only", *merged], check=True, capture_output=True, text=True).stdout
    summaries = {os.path.relpath(os.path.realpath(file["filename"]), ROOT): file["summary"]["lines"]
                 for file in json.loads(text)["data"][0]["files"]}
    return {path: Lines(lines["covered"], lines["count"]) for path, lines in summaries.items()}


def by_module(files: dict[str, Lines]) -> dict[str, Lines]:
    """A file belongs to the nearest folder that has a CMakeLists.txt."""
    modules = dict[str, Lines]()
    for path, lines in sorted(files.items()):
        module = str(next(folder for folder in Path(path).parents if (ROOT / folder / "CMakeLists.txt").exists()))
        modules[module] = modules.get(module, Lines()) + lines
    return modules


def _say_table(heading: str, rows: Iterable[tuple[str, Lines]]) -> None:
    say(f"\n{heading:<60} {'lines':>7} {'not run':>8} {'run':>7}")
    for name, lines in rows:
        say(f"{name:<60} {lines.total:>7} {lines.total - lines.run:>8} {lines.percent:>5.1f} %")


def report(build: Path) -> None:
    """Prints the coverage of each module and of the least covered files, and writes that of each line as HTML."""
    programs = [path for pattern in ("keelson", "keelson-lab", "tests/**/*_test") for path in sorted(build.glob(pattern))]
    merged = merge(build / "profiles", programs)
    files = {path: lines for path, lines in by_file(merged).items() if Path(path).parts[0] in PRODUCT and lines.total}
    _say_table("module", [*by_module(files).items(), ("all", sum(files.values(), Lines()))])
    # llvm-cov drops the counts of an inline function if the first program has it unused, which understates small headers.
    sources = [(path, lines) for path, lines in files.items() if path.endswith(".cc")]
    _say_table("least covered sources", sorted(sources, key=lambda source: source[1].percent)[:LEAST_COVERED_FILES])
    subprocess.run(["llvm-cov-19", "show", "-format=html", "-show-instantiations=false", f"-output-dir={build / 'html'}", *merged,
                    "-sources", *(ROOT / folder for folder in PRODUCT)], check=True)
    say(f"\neach line: {build / 'html/index.html'}")
